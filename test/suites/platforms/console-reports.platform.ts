/**
 * The console's reports in Debian's Chromium, at both widths and in both colour schemes: after real runs, and with the
 * stored history of a small and a large fleet. Screenshots are written to var/test/console.
 */
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import {
  type BrowserUser,
  type BrowserVariant,
  launchChromium,
  openUser,
} from '../../core/console/support/browser.ts';
import { KIM } from '../../core/engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../../core/http/support/server.ts';
import { type NightSite, openNightSite } from '../../modules/hypervisors/support/night-site.ts';
import { pastNights } from '../../modules/hypervisors/support/past-nights.ts';

const SCREENSHOTS = join(import.meta.dirname, '../../../var/test/console');
const VARIANTS = (['desktop', 'phone'] as const).flatMap((device) =>
  (['light', 'dark'] as const).map((scheme): [string, BrowserVariant] => [
    `${device}-${scheme}`,
    { device, scheme, script: true },
  ]),
);

let browser: Browser;
beforeAll(async () => {
  browser = await launchChromium();
});
afterAll(() => browser.close());

async function signedIn({ url }: TestServer, variant: BrowserVariant): Promise<BrowserUser> {
  const kim = await openUser(browser, variant, url);
  await kim.page.goto('/');
  await kim.page.getByLabel('Token').fill(OPERATE);
  await kim.tap('Sign in');
  await kim.page.locator('#content').waitFor();
  kim.taps = 0;
  return kim;
}

async function audit(kim: BrowserUser, folder: string, pages: Record<string, string>): Promise<void> {
  for (const [name, path] of Object.entries(pages)) {
    expect.soft((await kim.page.goto(path))?.status(), path).toBe(200);
    await kim.page.screenshot({
      path: join(SCREENSHOTS, folder, `${name}.png`),
      fullPage: true,
      caret: 'initial',
    });
    await kim.page.evaluate(`document.querySelectorAll('details').forEach((one) => { one.open = true; })`);
    await kim.audit();
  }
}

describe('after real runs', () => {
  let site: NightSite;
  beforeAll(async () => {
    site = await openNightSite();
  });
  afterAll(() => site.close());

  it.each(VARIANTS)('finds no accessibility or layout problem on the pages in %s', async (name, variant) => {
    await audit(await signedIn(site, variant), name, {
      start: '/',
      reboot: `/runs/${site.campaign}~hv1`,
      'failed-reboot': `/runs/${site.campaign}~hv2`,
      'real-night': site.nightPath,
      blocked: '/hypervisors/hv4',
      server: '/servers/a',
      hosts: `/runs/${site.hostsRun}`,
    });
  });

  it.each([
    ['what happened last night', ['View the night'], 'Nightshift rebooted 1 hypervisor.'],
    ['why hv4 was not rebooted', ['View the night'], /gpu-308/],
    ['where web-298 went', ['View the night', 'hv1', 'web-298'], 'live-migrated it from hv1 to hv3'],
    ['which check failed', ['View the night', 'hv2'], 'The kernel check failed.'],
    ['how to retry the failed hosts', ['Retry 1 failed host…'], 'The job will run again on web2'],
    ['how far the campaign has come', ['View the map', 'Nights'], '2 of 4 hypervisors still needed a reboot'],
  ])('in at most three clicks, an operator can find out %s', async (_, clicks, answer) => {
    const kim = await signedIn(site, VARIANTS[0]![1]);
    for (const name of clicks) await kim.tap(name);
    await kim.sees(answer);
    expect(kim.taps).toBeLessThanOrEqual(3);
  });
});

describe.each([24, 1000])('with the history of %i hypervisors', (size) => {
  const date = new Date(Date.now() - 2 * DAY_MS).toISOString().slice(0, 10);
  let site: TestServer;
  beforeAll(async () => {
    site = await openTestServer();
    for (const [table, rows] of Object.entries(pastNights(size, date)))
      await Promise.all(
        Object.entries(rows).map(([key, value]) => site.engine.control.setRow({ table, key, value }, KIM)),
      );
  });
  afterAll(() => site.close());

  it.each(VARIANTS)('finds no accessibility or layout problem on the pages in %s', async (name, variant) => {
    await audit(await signedIn(site, variant), name, {
      [`night-${size}`]: `/nights/${date}`,
      [`fleet-${size}`]: '/hypervisors',
      ...(size === 24 && { nights: '/nights', hypervisor: '/hypervisors/hv03', trend: '/compliance' }),
    });
  });
});
