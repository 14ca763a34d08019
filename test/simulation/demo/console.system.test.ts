/** The questions of a new operator, each answered in the demo's console in at most three clicks from the start page. */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { simpleParser } from 'mailparser';
import { beforeAll, describe, expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { wrap } from '../../../src/core/reports/text-width.ts';
import { loadState } from '../../../src/simulation/cloud/persistence.ts';
import { NEW_KERNEL } from '../../../src/simulation/cloud/seed.ts';
import { TOKEN } from '../../../src/simulation/demo/site.ts';
import { ConsoleClient, type FetchedPage } from '../../core/console/support/client.ts';
import { runCommand } from '../../support/command-hosts.ts';
import { demos, ROOT } from './demos.ts';
import { failServiceCheck } from './failed-check.ts';

const { home, demoOnTerminal } = demos();

function readMails() {
  const folder = join(home, 'demo/mail');
  // A mail that is still being written has another ending.
  const files = readdirSync(folder).filter((file) => file.endsWith('.eml'));
  return Promise.all(files.map((file) => simpleParser(readFileSync(join(folder, file)))));
}

describe.skipIf(!existsSync('/usr/bin/script'))("in the demo's console, a new operator", () => {
  let operator: ConsoleClient;
  let start: FetchedPage;
  let url: string;
  let screen: string[];

  beforeAll(async () => {
    const demo = demoOnTerminal('--pace', '600');
    [, url = ''] = await demo.says(/(http:[\d/.:]+)\/api\/v1\/jobs\/[^]*\[J/);
    screen = demo.screen();
    operator = await ConsoleClient.signedIn(url, TOKEN);
    start = await operator.open('/');
    return () => demo.interrupt();
  });

  it('has read the whole story on one screen of 80 by 24, with servers by name', () => {
    // The terminal of the test is wide. A narrow one wraps the paragraph about the rule, as the demo does.
    const inClone = screen
      .map((line) => line.replace('nightshift -c', 'npx $&').replace(home, 'var'))
      .flatMap((line) => (line.includes('are patched') ? wrap(line, { width: 80, hang: 0 }) : [line]));

    expect(inClone.length).toBeLessThan(24);
    expect(inClone.filter((line) => line.length > 80)).toEqual([]);
    expect(screen.join('\n')).toMatch(
      /Pakiti.*verified.*gpu-308.*Defragmentation has emptied.*kill -9.*repeated no migration.*empty ones first.*in time for the deadline/s,
    );
  });

  it('finds the counts of the terminal in the cloud, the console and the mails', async () => {
    const count = (pattern: RegExp) => Number(pattern.exec(screen.join('\n'))?.[1]);
    const rebooted = count(/(\d+) hypervisors are updated and rebooted/);
    const { state } = loadState(join(home, 'demo/cloud.json'))!;
    const lastNight = Date.now() - 14 * HOUR_MS;
    const hosts = Object.values(state.hypervisors);
    const migrations = state.migrations.filter(({ createdAt }) => createdAt > lastNight);
    const { text } = await start.follow('View the night');
    const mails = await readMails();

    expect(hosts.filter(({ boot }) => boot.at > lastNight)).toHaveLength(rebooted);
    expect(hosts.filter(({ boot }) => boot.kernel === NEW_KERNEL)).toHaveLength(count(/(\d+) of 24/));
    expect(migrations.filter(({ status }) => status !== 'completed')).toEqual([]);
    expect(text).toMatch(
      new RegExp(`Hypervisors rebooted ?${rebooted} .*Live migrations ?${migrations.length} `),
    );
    expect(mails.map(({ subject }) => subject)).toContainEqual(
      expect.stringContaining(`${rebooted} hypervisors patched`),
    );
    const notices = mails.filter(({ messageId }) => messageId?.startsWith('<patch-compliance.'));
    expect(new Set(notices.flatMap(({ to }) => [to].flat().map((one) => one?.text))).size).toBe(
      count(/(\d+) owners get/),
    );
  });

  it('can open the result of each of the four jobs, with the links that the demo prints', async () => {
    const open = async (label: string) =>
      (await operator.open(screen.find((line) => line.startsWith(`  ${label} `))!.split(url)[1]!)).text;

    expect(await open('Last night')).toMatch(
      /Servers stopped ?0 .*Window used ?\d h .*from 22:\d\d to 0\d:\d\d/,
    );
    expect(await open('Defragmentation')).toMatch(/\d+ hypervisors were emptied/);
    expect(await open('Mailed owners')).toContain('@');
    expect(await open('The bundle')).toMatch(/2\.4\.0.*Verified.*signed by PGP/);
  });

  it('sees the takeover on the timeline, and in the one run that the crash has hit', async () => {
    const [, hit = ''] = /kill -9.* leaves (hv\d+)/.exec(screen.join('\n')) ?? [];
    const night = await start.follow('View the night');
    const args = ['-c', join(home, 'demo/nightshift.yaml'), 'show', hit];

    const { out } = await runCommand({ args, cwd: ROOT, env: { PATH: process.env.PATH, HOME: home } });

    expect(night.text.match(/took over after a crash/g)).toHaveLength(1);
    for (const text of [out, (await night.follow(hit)).text]) expect(text).toMatch(/Recovered.*had crashed/);
  });

  it('can open every link in the mails', async () => {
    const texts = (await readMails()).map(({ text, html }) =>
      `${text} ${html}`.replaceAll(/&(amp|#38);/g, '&'),
    );
    const links = new Set(texts.flatMap((text) => text.match(/http:\/\/127[^\s"<]+/g) ?? []));
    const pages = await Promise.all([...links].map((link) => operator.open(link.replace(url, ''))));

    expect(links.size).toBeGreaterThan(2);
    expect(pages.filter(({ status }) => status !== 200).map(({ path }) => path)).toEqual([]);
  });

  it('can answer as an owner, with the link that the demo prints', async () => {
    const link = screen.find((line) => line.includes('/mail/reply/'))!.trim();

    expect(await (await fetch(link)).text()).toMatch(/gpu-308.*<form/s);
  });

  it('in one click, a new operator can see why hv23 was not rebooted, and what is left of the round', async () => {
    const { text } = await start.follow('View the night');

    expect(text).toMatch(/Not rebooted.*hv23.*gpu-308.*owner/);
    expect(text).toMatch(/2 of 24 hypervisors still need.*on track/);
  });

  it('with one search, a new operator can find out where a server was migrated to', async () => {
    const { servers, migrations } = loadState(join(home, 'demo/cloud.json'))!.state;
    const { name, host } = servers[migrations.at(-1)!.server]!;

    expect((await operator.open(`/search?q=${name}`)).text).toMatch(
      new RegExp(`${name} ?on ${host}, .*live-migrated it from hv\\d+ to ${host}`),
    );
  });

  it('finds nothing that needs attention', () => {
    expect(start.text).toContain('Nothing needs attention');
  });

  it('in three clicks, a new operator can retry a job on the hosts where it failed', async () => {
    await failServiceCheck(home, (args) =>
      runCommand({ args, cwd: ROOT, env: { PATH: process.env.PATH, HOME: home } }),
    );
    const needs = await operator.open('/needs');
    const retry = await (await needs.follow('Retry 2 failed hosts…')).press('Retry failed hosts');

    await expect
      .poll(async () => (await operator.open(retry.path)).text, { interval: 500 })
      .toMatch(/Check services, [^,]*Succeeded.*Hosts 2/);
  });
});
