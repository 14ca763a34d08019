/** The manual and its search in Chromium. */
import { existsSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  type BrowserVariant,
  CHROMIUM_PATH,
  launchChromium,
  openUser,
} from '../core/console/support/browser.ts';
import { openTestServer, READ, type TestServer } from '../core/http/support/server.ts';

describe.skipIf(!existsSync(CHROMIUM_PATH))('the manual in Chromium', () => {
  let server: TestServer;
  let browser: Browser;
  beforeAll(async () => {
    [server, browser] = await Promise.all([openTestServer({}), launchChromium()]);
  });
  afterAll(() => Promise.all([browser?.close(), server?.close()]));

  async function signIn(variant: BrowserVariant) {
    const user = await openUser(browser, variant, server.url);
    await user.page.goto('/sign-in');
    await user.page.getByLabel('Token').fill(READ);
    await user.tap('Sign in');
    return user;
  }

  it('finds the right page among the first three results, without JavaScript', async () => {
    const user = await signIn({ device: 'desktop', scheme: 'light', script: false });
    await user.tap('Manual');
    for (const [text, path] of [
      ['GPU', '/manual/guides/gpu-nodes'],
      ['Pakiti', '/manual/jobs/patch-compliance'],
      ['restore', '/manual/guides/backup'],
      ['skip a week', '/manual/normal-week'],
    ] as const) {
      await user.page.getByRole('searchbox', { name: 'Search the manual' }).fill(text);
      await user.tap('Search');
      await user.page.waitForURL(({ searchParams }) => searchParams.get('q') === text);
      const links = (await user.page.locator('.hits a').all()).slice(0, 3);
      const found = await Promise.all(
        links.map(async (link) => (await link.getAttribute('href'))?.split('#')[0]),
      );
      expect.soft(found, text).toContain(path);
    }
    await user.audit();
    await user.page.locator('.hits a').first().click();
    expect(await user.page.locator(':target').textContent()).toContain('skip a week');
  });

  it('shows a page with tables, code and pictures on a phone', async () => {
    const user = await signIn({ device: 'phone', scheme: 'dark', script: true });
    await user.tap('More');
    await user.tap('Manual');
    await user.tap('Concepts');
    await user.page.waitForURL('**/concepts');
    await user.audit();
    const widths = await user.page.evaluate<number[]>(
      `[...document.querySelectorAll('.prose img')].map((image) => image.naturalWidth)`,
    );
    expect(Math.min(...widths)).toBeGreaterThan(0);
    expect(widths).not.toEqual([]);
  });
});
