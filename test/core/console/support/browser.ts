/** A person at Debian's Chromium, whose taps are counted and whose pages can be audited. */
import { readFileSync } from 'node:fs';
import type { AxeResults } from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { tokenOf } from './site.ts';

export const CHROMIUM_PATH = '/usr/bin/chromium';
const AXE = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');
const VIEWPORTS = { desktop: { width: 1360, height: 900 }, phone: { width: 390, height: 844 } };

export interface BrowserVariant {
  readonly device: keyof typeof VIEWPORTS;
  readonly scheme: 'light' | 'dark';
  readonly script: boolean;
}

export interface BrowserUser {
  readonly page: Page;
  taps: number;
  /** Presses the visible link or button with exactly this name. */
  tap(name: string): Promise<void>;
  sees(text: string | RegExp): Promise<void>;
  /** On the sign-in page. The token is filled in as a password manager would, without a tap. */
  signIn(name: string): Promise<void>;
  /** Findings of axe, horizontal scrolling, and the policy violations and script errors since the last call. */
  findings(): Promise<string[]>;
  /** Fails if there are findings. */
  audit(): Promise<void>;
}

export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: CHROMIUM_PATH, args: ['--disable-gpu'] });
}

/** At the end of the test, fails if any page violated the security policy or threw an error. */
export async function openUser(
  browser: Browser,
  { device, scheme, script }: BrowserVariant,
  url: string,
): Promise<BrowserUser> {
  const options = { baseURL: url, viewport: VIEWPORTS[device], colorScheme: scheme };
  const page = await browser.newPage({ ...options, javaScriptEnabled: script });
  page.setDefaultTimeout(90_000);
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on(
    'console',
    (message) => /Content.Security.Policy/i.test(message.text()) && errors.push(message.text()),
  );
  let copy: Page | undefined;
  onTestFinished(async () => {
    await Promise.all([page.close(), copy?.close()]);
    expect(errors).toEqual([]);
  });

  const user: BrowserUser = {
    page,
    taps: 0,
    async tap(name) {
      user.taps += 1;
      await page
        .getByRole('button', { name, exact: true })
        .or(page.getByRole('link', { name, exact: true }))
        .first()
        .click();
    },
    sees: (text) => page.getByText(text).filter({ visible: true }).first().waitFor(),
    async signIn(name) {
      await page.getByLabel('Token').fill(tokenOf(name));
      await user.tap('Sign in');
      try {
        await page.locator('#content').waitFor();
      } catch (cause) {
        const shown = await page.locator('body').innerText();
        throw new Error(`After signing in, ${page.url()} shows: ${shown}`, { cause });
      }
    },
    async audit() {
      expect.soft(await user.findings(), page.url()).toEqual([]);
    },
    async findings() {
      await page.waitForLoadState();
      const tooWide = await page.evaluate<string[]>(OVERFLOWING);
      if (!script) {
        copy ??= await mirrorOf(page, browser, options);
        // The pictures of the manual need the session.
        await copy.context().addCookies(await page.context().cookies());
        await copy.goto('/copy');
      }
      const audited = copy ?? page;
      await audited.evaluate(`if (!window.axe) { ${AXE} }`);
      const violations = await audited.evaluate<AxeResults['violations']>(RUN_AXE);
      const findings = violations.map(
        ({ id, nodes: [node] }) => `${id}: ${node?.html} ${node?.failureSummary}`,
      );
      return [...findings, ...tooWide.map((element) => `too wide: ${element}`), ...errors.splice(0)];
    },
  };
  return user;
}

/** Cards cut off what is too wide for them, so they are checked as well as the page. */
const OVERFLOWING = `[...document.querySelectorAll('html, dialog, .card, .sheet, .log')]
  .filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.outerHTML.slice(0, 120))`;

/** The default rules, and the one for WCAG 2.2 that is off by default. */
const RUN_AXE = `axe.run({ resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } }).then(({ violations }) => violations)`;

/** axe needs JavaScript. This page shows the current document of another one at /copy, without the console's script. */
async function mirrorOf(page: Page, browser: Browser, options: BrowserContextOptions): Promise<Page> {
  const copy = await browser.newPage(options);
  await copy.route('/copy', async (route) =>
    route.fulfill({
      contentType: 'text/html',
      body: (await page.content()).replace(/<script.*?<\/script>/, ''),
    }),
  );
  return copy;
}
