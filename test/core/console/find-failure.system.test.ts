/** In Chromium and over real SSH: an operator finds yesterday's failure, sends a link to its line, and repairs its hosts. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Locator } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { eventually } from '../../support/engine.ts';
import { type BrowserVariant, CHROMIUM_PATH, launchChromium, openUser } from './support/browser.ts';
import { type OutputSite, openOutputSite } from './support/output-site.ts';

const HOSTS = ['web1', 'web2', 'web3', 'web4'];
const RUNS = 200;
const ERROR = 'ERROR: disk full';
/** On a full disk, line 1201 has the error, and 300 more follow. */
const INSTALL = `seq -f 'unpacking file %g' 1200
if [ -e "$0/full-$1" ]; then echo '${ERROR}'; seq -f 'rolling back file %g' 300; exit 1; fi
echo "$1 $2" >>"$0/installed"`;

describe.skipIf(!existsSync(CHROMIUM_PATH))('a failure among many runs', () => {
  let site: OutputSite;
  let browser: Browser;
  let failed: string;

  beforeAll(async () => {
    const targets = { from: 'hosts', where: { tag: 'all' }, pool: 2, maxFailed: '100%' };
    const options = { version: { type: 'string', default: '1.0' } };
    site = await openOutputSite(HOSTS, (dir) => ({
      deploy: {
        targets,
        options,
        steps: [
          {
            name: 'install',
            ssh: ['sh', '-c', INSTALL, dir, '{{ target.name }}', '{{ options.version }}'],
            effect: 'idempotent',
          },
        ],
      },
      // Its runs have targets, but need no login.
      routine: {
        targets,
        options,
        steps: [{ ssh: ['true'], when: { value: '{{ options.version }}', is: 'never' } }],
      },
    }));
    for (const host of ['web2', 'web4']) site.write(`full-${host}`, '');
    failed = await site.go('deploy', { version: '2.4' });
    await site.ended(failed);
    await backdate(failed);
    for (let n = 1; n < RUNS; n += 1)
      await site.ended(await site.go('routine', { version: `3.${n}`, onlyHosts: [HOSTS[n % HOSTS.length]] }));
    browser = await launchChromium();
  });
  afterAll(async () => {
    await browser?.close();
    await site?.close();
  });

  async function backdate(id: string): Promise<void> {
    const { redis } = site;
    for (const field of ['createdAt', 'startedAt', 'endedAt'])
      await redis.hincrby(`{nightshift}:run:${id}`, field, -DAY_MS);
    for (const list of ['runs', 'runs:deploy']) await redis.zincrby(`{nightshift}:${list}`, -DAY_MS, id);
  }

  async function signedIn(name: string, address: string, variant: Partial<BrowserVariant> = {}) {
    const user = await openUser(
      browser,
      { device: 'desktop', scheme: 'light', script: true, ...variant },
      site.url,
    );
    await user.page.goto(address);
    await user.signIn(name);
    return user;
  }

  /** Whether nothing hides the element, and it is in the window without scrolling. */
  async function isInView(element: Locator): Promise<boolean> {
    const { x, y, height } = (await element.boundingBox())!;
    const seen = await element
      .page()
      .evaluateHandle(`document.elementFromPoint(${x + 2}, ${y + height / 2})`);
    return element.evaluate((one, hit) => one.contains(hit), seen);
  }

  it('is found by its host, person and option, opens at its error, and a link leads a colleague to its lines', async () => {
    const kim = await signedIn('kim', '/runs');
    const { page } = kim;
    const listed = page.locator('.runs tbody tr');
    expect(await listed.filter({ hasText: 'Deploy' }).count()).toBe(0);

    await page.getByLabel('Host', { exact: true }).fill('web4');
    await page.getByLabel('Started by').fill('kim');
    await page.getByLabel('Option').fill('version=2.4');
    await kim.tap('Filter');
    await page.waitForURL(/option=/);
    expect(await listed.allInnerTexts()).toEqual([expect.stringMatching(/yesterday.*ERROR: disk full/s)]);
    await kim.audit();
    await listed.getByRole('link', { name: 'Deploy' }).click();

    const error = page.locator('.line.error');
    await eventually('the error to be in view', () => isInView(error));
    expect((await page.locator('#content').textContent())?.match(/rolling back file 1\n/g)).toHaveLength(1);
    await page.getByRole('link', { name: 'Line 1200', exact: true }).click();
    await error.getByRole('link').click({ modifiers: ['Shift'] });
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await kim.tap('Copy link');
    await page.getByRole('button', { name: 'Copied' }).waitFor();
    const link = await page.evaluate<string>('navigator.clipboard.readText()');
    await kim.audit();

    for (const script of [true, false]) {
      const lee = await signedIn('lee', link, { device: 'phone', scheme: 'dark', script });
      const selected = lee.page.locator('.line.selected');
      expect(await selected.allTextContents()).toEqual(['unpacking file 1200\n', `${ERROR}\n`]);
      await eventually('the linked line to be in view', () => isInView(selected.first()));
      if (script) await lee.audit();
      await lee.page.close();
    }
  });

  it('shows matches with their context, and loads every line once while somebody scrolls', async () => {
    const lee = await signedIn('lee', `/runs/${failed}?host=web4#output`);
    const { page } = lee;
    const lines = page.locator('.line');
    expect(page.url()).toMatch(/#output$/);

    await page.getByLabel('Search the output').fill('FILE 777');
    await page.getByLabel('Search the output').press('Enter');
    await page.getByText('1 line contains "FILE 777".').waitFor();
    expect(await lines.allTextContents()).toEqual(
      [775, 776, 777, 778, 779].map((n) => `unpacking file ${n}\n`),
    );
    await lee.audit();
    await page.getByRole('link', { name: 'Line 777' }).click();
    await page.locator('.line.selected').waitFor();
    await eventually('all lines to be loaded', async () => {
      await page.evaluate('document.querySelector(".more")?.scrollIntoView()');
      return (await page.locator('.more').count()) === 0;
    });

    const whole = await page.request.get(`/runs/${failed}/output?host=web4`);
    expect((await lines.allTextContents()).join('')).toBe(await whole.text());
  });

  it('is repaired on only the hosts that lack the change', async () => {
    const installed = () => readFileSync(join(site.dir, 'installed'), 'utf8').trim().split('\n').toSorted();
    expect(installed()).toEqual(['web1 2.4', 'web3 2.4']);
    for (const host of ['web2', 'web4']) rmSync(join(site.dir, `full-${host}`));
    const kim = await signedIn('kim', '/jobs/deploy', { device: 'phone' });
    await kim.sees('4, of which 2 lack a change');

    await kim.page.getByRole('row', { name: /^web2/ }).getByRole('link', { name: 'version=2.4' }).click();
    await kim.tap('Retry failed hosts…');
    await kim.page.locator('dialog').getByText('web2 and web4').first().waitFor();
    await kim.page.getByRole('button', { name: 'Retry failed hosts' }).click();
    await kim.sees('2 hosts succeeded');

    expect(installed()).toEqual(HOSTS.map((host) => `${host} 2.4`));
    await kim.page.goto('/jobs/deploy');
    expect(await kim.page.locator('#hosts h2').textContent()).toBe('Hosts 4');
  });
});
