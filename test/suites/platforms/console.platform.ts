/**
 * The console in Debian's Chromium: desktop and phone, light and dark, with and without JavaScript. Runs the scenarios in
 * each variant, then audits every page during an eventful night. Screenshots are written to var/test/console.
 */
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PAGES } from '../../../src/core/console/routes.ts';
import { ADDRESSES } from '../../../src/modules/openstack/owners/delivery-problems.ts';
import { OWNER_REPLIES } from '../../../src/modules/openstack/owners/tables.ts';
import { type BrowserVariant, launchChromium, openUser } from '../../core/console/support/browser.ts';
import { ASKED_FINDING, BOUNCE, ownerReply } from '../../core/console/support/rows.ts';
import { defineLongScenarios, defineShortScenarios } from '../../core/console/support/scenarios.ts';
import { type ConsoleSite, openConsoleSite, tokenOf } from '../../core/console/support/site.ts';
import { releaseRows } from '../../modules/ai-factory/support/release-rows.ts';

const SCREENSHOTS = join(import.meta.dirname, '../../../var/test/console');

const VARIANTS = (['desktop', 'phone'] as const).flatMap((device) =>
  (['light', 'dark'] as const).flatMap((scheme) =>
    [true, false].map((script): [string, BrowserVariant] => [
      `${device}-${scheme}-${script ? 'script' : 'plain'}`,
      { device, scheme, script },
    ]),
  ),
);
const DESKTOP = VARIANTS[0]![1];

let browser: Browser;
beforeAll(async () => {
  browser = await launchChromium();
});
afterAll(() => browser.close());

describe('scenarios', () => {
  let site: ConsoleSite;
  beforeAll(async () => {
    site = await openConsoleSite({ hypervisors: 5, servers: 0 });
  });
  afterAll(() => site.close());

  describe.each(VARIANTS)('%s', (_, variant) => {
    defineShortScenarios(() => ({ site, browser, variant }));
    defineLongScenarios(() => ({ site, browser, variant }));
  });

  it('the web console keeps input, focus and open sections during a live update, supports keyboard shortcuts, and leaves the page after sign-out', async () => {
    const kim = await openUser(browser, DESKTOP, site.url);
    const { page } = kim;
    await page.goto('/jobs/reboot-hypervisors');
    await kim.signIn('kim');
    await page.getByText('More options').click();
    await page.getByText('Approvals and when to stop').click();
    await page.getByLabel('Ask before each hypervisor').selectOption('true');
    await page.getByLabel('Limit', { exact: true }).fill('1');

    await site.api('POST', '/freeze');
    await kim.sees('Frozen since');
    await page.keyboard.type('2');

    expect(await page.getByLabel('Limit', { exact: true }).inputValue()).toBe('12');
    expect(await page.getByLabel('Ask before each hypervisor').filter({ visible: true }).inputValue()).toBe(
      'true',
    );
    await site.api('POST', '/thaw');
    await page.locator('h1').click();
    await page.keyboard.type('gr');
    await page.waitForURL('/runs');
    await site.api('DELETE', '/sessions/kim');
    await page.getByLabel('Token').waitFor();
  });

  it.each([true, false])(
    'detects accessibility problems that were added on purpose (JavaScript: %s)',
    async (script) => {
      const user = await openUser(browser, { ...DESKTOP, script }, site.url);
      await user.page.goto('/sign-in');
      await user.page.evaluate(
        `document.querySelector('main').innerHTML += '<input style="color: red"><pre>${'x'.repeat(500)}</pre>'`,
      );
      expect((await user.findings()).join()).toMatch(/label: .*too wide.*Content Security Policy/s);
    },
  );

  it('a bookmark with Basic credentials opens a read-only page with live updates', async () => {
    const display = await openUser(browser, DESKTOP, site.url);
    await display.page.goto(site.url.replace('//', `//wall:${tokenOf('kim')}@`), { waitUntil: 'commit' });
    await display.sees('may only read');
    await display.tap('Runs');
    await display.sees('Export CSV');
    await display.page.getByRole('img', { name: 'Live' }).waitFor();
  });
});

describe('every page', () => {
  let site: ConsoleSite;
  let pages: Record<string, string>;
  beforeAll(async () => {
    site = await openConsoleSite({ hypervisors: 18, servers: 110 });
    pages = await stageNight(site);
  });
  afterAll(() => site.close());

  it.each(VARIANTS)(
    'finds no accessibility or layout problem in %s',
    { timeout: 900_000 },
    async (variantName, variant) => {
      const kim = await openUser(browser, variant, site.url);
      const inspect = async (name: string, path: string): Promise<void> => {
        expect.soft((await kim.page.goto(path))?.status(), path).toBe(name === 'not-found' ? 404 : 200);
        if (variant.script)
          await kim.page.screenshot({
            path: join(SCREENSHOTS, variantName, `${name}.png`),
            fullPage: true,
            caret: 'initial',
          });
        await kim.page.evaluate(
          `document.querySelectorAll('details').forEach((one) => { one.open = true; })`,
        );
        await kim.audit();
      };
      await inspect('sign-in', '/sign-in?next=/settings');
      await kim.signIn('kim');
      await kim.tap('Check connections');
      await kim.sees('The check has started');
      for (const [name, path] of Object.entries(pages)) await inspect(name, path);
    },
  );
});

/** A campaign with a failed hypervisor, another in progress, a question, findings and releases. Returns paths by name. */
async function stageNight(site: ConsoleSite): Promise<Record<string, string>> {
  const { hypervisors, faults } = site.simulator.world.state;
  for (const [i, one] of Object.values(hypervisors).entries())
    one.kernels = i < 12 ? [one.boot.kernel, '6.1.0-40-amd64'] : [one.boot.kernel];
  faults.rules.push({ what: 'old kernel', when: { nth: 3 } });
  const tables = {
    ...(await releaseRows()),
    [OWNER_REPLIES.name]: { 1: ownerReply('1') },
    'patch-cases': { 'id-of-1': ASKED_FINDING },
    [ADDRESSES]: { 'gone@alpha.example': BOUNCE },
  };
  for (const [table, rows] of Object.entries(tables))
    for (const [key, row] of Object.entries(rows))
      await site.redis.hset(`{nightshift}:table:${table}`, key, JSON.stringify(row));
  await site.api('PUT', '/claims/hv06', { until: '2d', reason: 'disk swap' });
  await site.api('POST', '/exemptions', {
    cve: 'CVE-2026-22871',
    until: '2w',
    reason: 'the module is not loaded here',
  });
  await site.run('patch-compliance', 'succeeded');
  const failed = await site.run('reboot-hypervisors', 'failed', { limit: 4, maxFailed: 1, rings: [] });
  const { id: preview } = await site.api<{ id: string }>('POST', '/jobs/reboot-hypervisors/runs');
  await site.reaches(preview, 'succeeded');
  const campaign = await site.run('reboot-hypervisors', 'waiting', { limit: 3, soakMinutes: 60, rings: [] });
  const question = await site.run('restart-switch', 'waiting');
  const { owners } = await site.api<{ owners: { email: string }[] }>('GET', '/owners');
  const fleet = await site.api<{ hypervisors: { name: string }[] }>('GET', '/hypervisors');
  const plain = Object.keys(PAGES).filter((path) => !/[:.]/.test(path));
  return {
    ...Object.fromEntries(plain.map((path) => [path.split('/').at(-1) || 'tonight', path])),
    notice: `/compliance/notice?owner=${owners[0]?.email}`,
    why: `/why?subject=owner+${owners[0]?.email}`,
    release: '/why?subject=release+2.4.0',
    search: '/search?q=hv0',
    run: `/runs/${failed}`,
    job: `/jobs/reboot-hypervisors?preview=${preview}`,
    hypervisor: `/hypervisors/${fleet.hypervisors[0]?.name}`,
    answer: `/do/answer?run=${question}&answer=yes`,
    stop: `/do/stop?run=${campaign}`,
    'not-found': '/hypervisor',
  };
}
