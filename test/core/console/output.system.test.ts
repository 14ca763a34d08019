/** What a real command prints is what people read: on the command line, in the API, and live in the console. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DomUtils, parseDocument } from 'htmlparser2';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM_PATH, launchChromium, openUser } from './support/browser.ts';
import { ConsoleClient } from './support/client.ts';
import { type OutputSite, openOutputSite, SECRET } from './support/output-site.ts';
import { tokenOf } from './support/site.ts';

const HOSTS = ['web01', 'web02'];
const PROGRAMS = {
  table: String.raw`printf '\n\nNAME\tSIZE   \n  sda1      1G\n \n\t\ndone\nthen: nightshift status\nü 🙂 "a\\b"\n\n\n'`,
  errors: String.raw`printf '\n  Traceback:\n\n\tline 1 \n\n\n' >&2`,
  wide: String.raw`printf '%060000d \n' 7`,
  many: 'seq 5000',
};
const UNTRUSTED = String.raw`printf '</samp></pre><img src=x> &amp; \033[31mred\033[0m\033]0;title\007 \b\302\233\342\200\256 %s\n' "$PASSWORD"`;
const MADE_SAFE = '</samp></pre><img src=x> &amp; red ��� [secret]\n';
const sh = (name: string, script: string) => ({ name, ssh: ['sh', '-c', script] });
const printedBy = (script: string) =>
  execFileSync('sh', ['-c', `exec 2>&1; ${script}`], { encoding: 'utf8' });

let site: OutputSite;
let id: string;

beforeAll(async () => {
  const targets = { from: 'hosts', where: { tag: 'all' }, pool: 2, maxFailed: '100%' };
  site = await openOutputSite(HOSTS, (dir) => ({
    print: {
      targets,
      steps: [
        ...Object.entries(PROGRAMS).map(([name, script]) => sh(name, script)),
        { name: 'each', forEach: ['a', 'b'], ssh: ['echo', '{{ item }}'] },
        { ...sh('untrusted', `${UNTRUSTED}; exit 1`), env: { PASSWORD: '{{ secrets.database }}' } },
      ],
    },
    small: { targets, steps: [sh('table', PROGRAMS.table)] },
    parent: {
      steps: [
        { ...sh('table', PROGRAMS.table), on: 'web01' },
        { name: 'child', job: { name: 'small' } },
      ],
    },
    lone: { steps: [{ ssh: ['true'], on: 'web01', effect: 'read' }] },
    race: {
      targets,
      steps: [
        {
          name: 'work',
          ssh: [
            'sh',
            '-c',
            'echo "on $1"; until test -e "$0/end-$1"; do sleep 0.1; done; grep -x ok "$0/end-$1"',
            dir,
            '{{ target.name }}',
          ],
        },
      ],
    },
    live: {
      targets: { from: 'hosts', where: { name: 'web01' } },
      steps: [
        sh('tail', `exec <${dir}/feed; until grep -q quit ${dir}/feed; do cat; sleep 0.1; done; cat; exit 1`),
      ],
    },
  }));
  id = await site.go('print');
  await site.ended(id);
});
afterAll(() => site?.close());

const output = async (...args: string[]) => (await site.nightshift('log', id, '--output', ...args)).out;
const open = async (path: string) => (await ConsoleClient.signedIn(site.url, tokenOf('lee'))).open(path);
const boxesOn = (html: string) =>
  DomUtils.getElementsByTagName('pre', parseDocument(html)).map((box) => DomUtils.textContent(box));
const withHost = (host: string, text: string) => text.replaceAll(/^(?=.*\n)/gm, `${host}: `);

describe('the text', () => {
  it.each(Object.entries(PROGRAMS))('is what the command printed: %s', async (step, script) => {
    const query = `?host=web02&step=${step}`;
    const headers = { authorization: `Bearer ${tokenOf('lee')}`, accept: 'text/plain' };

    expect(await output('--host', 'web02', '--step', step)).toBe(printedBy(script));
    expect((await open(`/runs/${id}/output${query}`)).html).toBe(printedBy(script));
    const response = await fetch(`${site.url}/api/v1/runs/${id}/log${query}`, { headers });
    expect(await response.text()).toBe(printedBy(script));
  });

  it('is grouped by host', async () => {
    const expected = HOSTS.map((host) => withHost(host, printedBy(PROGRAMS.many))).join('');

    expect(await output('--step', 'many')).toBe(expected);
  });

  it('has no secrets, and cannot control a terminal or add markup', async () => {
    const page = await open(`/runs/${id}`);
    const all = await page.follow('Output of all hosts');
    const log = (await site.nightshift('log', id, '--step', 'untrusted')).out;

    expect(await output('--host', 'web01', '--step', 'untrusted')).toBe(MADE_SAFE);
    expect(log).toContain(`untrusted web01  ${MADE_SAFE}`);
    expect(all.html).toContain(`web02: ${MADE_SAFE}`);
    expect(all.headers.get('x-content-type-options')).toBe('nosniff');
    expect(page.html).not.toContain('<img src=x');
    expect(page.html + all.html + log).not.toContain(SECRET);
  });

  it('is not for strangers', async () => {
    expect((await fetch(`${site.url}/runs/${id}/output`)).status).toBe(401);
  });

  it('says so if there is none, and is refused with --json', async () => {
    const none = await site.nightshift('log', id, '--output', '--host', 'web03');
    const json = await site.nightshift('--json', 'log', id, '--output');

    expect(none).toMatchObject({ exit: 0, out: '', err: expect.stringContaining('no output for that host') });
    expect(json).toMatchObject({ exit: 2, err: expect.stringContaining('cannot be combined') });
  });

  it('keeps its layout and its host in a parent run, also while it is followed', async () => {
    const table = printedBy(PROGRAMS.table);
    const { out } = await site.nightshift('run', 'parent', '--go', '--follow');
    const run = (await site.json<{ id: string }>('show', 'parent')).id;

    expect(out).toContain('  table  NAME\tSIZE   \n');
    expect(out).toContain('  child web02    sda1      1G\n');
    expect(out).toContain('  child web02  done\n');
    expect((await site.nightshift('log', run, '--output', '--step', 'child')).out).toBe(
      HOSTS.map((host) => withHost(host, table)).join(''),
    );
    expect(boxesOn((await open(`/runs/${run}`)).html)).toEqual([table]);
  });

  it('is found by the host that a step of a job without targets names', async () => {
    const runsOn = (host: string) => site.json<object[]>('runs', '--job', 'lone', '--host', host);
    await site.ended(await site.go('lone'));

    expect([await runsOn('web01'), await runsOn('web02')]).toMatchObject([[{ job: 'lone' }], []]);
  });
});

it('the page of a run shows the end of each step with all items, and opens the step that has failed', async () => {
  const page = await open(`/runs/${id}?host=web02`);
  const [table, errors, wide, many, ...others] = boxesOn(page.html);

  expect([table, errors, wide]).toEqual([PROGRAMS.table, PROGRAMS.errors, PROGRAMS.wide].map(printedBy));
  expect(printedBy(PROGRAMS.many).endsWith(`\n${many}`)).toBe(true);
  expect(others).toEqual(['a\nb\n', MADE_SAFE]);
  expect(page.text.match(/Show \d+ earlier lines/g)).toHaveLength(1);
  expect(page.html).toMatch(/<details class="step" id="\S+" open>\s*<summary>.*untrusted/);
  expect((await page.follow('Open the whole text')).html).toBe(table);
  expect(page.html).toContain('data-events="/events"');
});

describe.skipIf(!existsSync(CHROMIUM_PATH))('in Chromium', () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => browser?.close());

  it('the output moves to a failure, stays on a chosen host and can be saved, and the run shows its retry', async () => {
    const user = await openUser(browser, { device: 'desktop', scheme: 'light', script: true }, site.url);
    const { page } = user;
    const title = () => page.locator('#output h2').textContent();
    const run = await site.go('race');
    await page.goto(`/runs/${run}`);
    await user.signIn('kim');
    await page.locator('#output').getByText('on web01').waitFor();

    site.write('end-web02', 'broken');
    await page.locator('#output').getByText('Output from web02', { exact: true }).waitFor();
    await page.locator('.matrix').getByRole('link', { name: 'web01' }).click();
    await page.waitForURL((url) => url.searchParams.has('host'));
    site.write('end-web01', 'ok');
    await page.getByRole('link', { name: 'Retry failed hosts' }).waitFor();
    await page.locator('#log summary').click();
    for (const [label, parameter] of [
      ['Search this log', 'q'],
      ['Host name', 'filter'],
      ['Search the output', 'find'],
    ] as const) {
      await page.getByLabel(label).fill(parameter === 'find' ? 'ok' : 'web02');
      await page.getByLabel(label).press('Enter');
      await page.waitForURL((url) => url.searchParams.has(parameter));
      expect(await title()).toBe('Output from web01');
    }
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('link', { name: 'Download all output from web01' }).click(),
    ]);
    expect(file.suggestedFilename()).toMatch(/^race.*-web01\.txt$/);
    expect(readFileSync(await file.path(), 'utf8')).toBe('on web01\nok\n');

    site.write('end-web02', 'ok');
    await page.getByRole('link', { name: 'Retry failed hosts' }).click();
    await page.getByRole('button', { name: 'Retry failed hosts' }).click();
    await page.getByRole('link', { name: 'Earlier run' }).click();
    await page.locator('#retries').getByText('It has finished web02').waitFor();
    expect(await page.getByRole('link', { name: /Retry \w* ?failed host/ }).count()).toBe(0);
    const { out } = await site.nightshift('show', run);
    expect(out).toContain('has finished web02');
    expect(out).not.toContain('job retry');
  });

  it('output is live, and stands still while somebody has scrolled up or selected text', async () => {
    const user = await openUser(browser, { device: 'phone', scheme: 'dark', script: true }, site.url);
    const { page } = user;
    const box = page.locator('.printed');
    const print = (text: string) => appendFileSync(join(site.dir, 'feed'), `${text}\n`);
    const isIn = (place: string, text: string) => page.locator(place).getByText(text).first().waitFor();
    print(printedBy(`seq 100; printf '%0200d' 0`));
    const run = await site.go('live');
    const follower = site.start('log', run, '--output', '--follow', '--host', 'web01');
    await page.goto(`/runs/${run}`);
    await user.signIn('lee');
    await isIn('.printed', '100');
    await user.audit();
    // A heartbeat would show the lines too, but much later.
    expect(await page.locator('body').getAttribute('data-events')).toContain('logs=live');

    await page.evaluate('document.querySelector(".printed").scrollTop = -300');
    await page.getByRole('link', { name: 'Follow', exact: true }).waitFor();
    print('while scrolled');
    await isIn('#output summary', '102 lines');
    expect(await box.textContent()).not.toContain('while scrolled');
    expect(await page.evaluate('document.querySelector(".printed").scrollTop')).toBe(-300);
    await page.evaluate('document.querySelector(".printed").scrollTop = 0');
    await isIn('.printed', 'while scrolled');
    await user.sees('Following');

    const text = (line: number) => `document.querySelectorAll(".printed samp")[${line - 1}].firstChild`;
    await page.evaluate(`getSelection().setBaseAndExtent(${text(2)}, 0, ${text(4)}, 1)`);
    print('quit while selected');
    await site.ended(run);
    await page.locator('body[data-events="/events"]').waitFor();
    await isIn('#output summary', '103 lines');
    expect(await page.evaluate('getSelection().toString()')).toBe('2\n3\n4');
    expect(await box.textContent()).not.toContain('while selected');
    await page.evaluate('getSelection().removeAllRanges()');
    await isIn('.printed', 'while selected');
    expect((await follower.ended).out).toMatch(/^1\n2\n.*0\nwhile scrolled\nquit while selected\n/s);
  });
});
