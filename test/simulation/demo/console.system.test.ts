/** The questions of a new operator, each answered in the demo's console in at most three clicks from the start page. */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { simpleParser } from 'mailparser';
import { beforeAll, describe, expect, it } from 'vitest';
import { loadState } from '../../../src/simulation/cloud/persistence.ts';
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
  let failedHost: string;
  let url: string;
  let screen: string[];

  beforeAll(async () => {
    const demo = demoOnTerminal('--pace', '600');
    await demo.says(/Ctrl-C stops it/);
    [, url = ''] = await demo.says(/console +(http:[\d/.:]+)\//);
    [, failedHost = ''] = await demo.says(/The demo made (hv\d+) boot its old kernel/);
    screen = demo.screen();
    operator = await ConsoleClient.signedIn(url, TOKEN);
    start = await operator.open('/');
    return () => demo.interrupt();
  });

  it('has read the whole story on one screen of 80 by 24, with servers by name', () => {
    const inClone = screen.map((line) => line.replace('nightshift -c', 'npx $&').replace(home, 'var'));

    expect(inClone.length).toBeLessThan(24);
    expect(inClone.filter((line) => line.length > 80)).toEqual([]);
    expect(screen.join('\n')).toMatch(
      /advisory.*gpu-308.*reply page.*old kernel.*are patched.*CVE-2026-1234 must be fixed by/s,
    );
  });

  it('finds the counts of the terminal in the cloud, the console and the mail', async () => {
    const count = (pattern: RegExp) => Number(pattern.exec(screen.join('\n'))?.[1]);
    const [rebooted, migrations] = [count(/(\d+) hypervisors were rebooted/), count(/(\d+) live migrations/)];
    const { state } = loadState(join(home, 'demo/cloud.json'))!;
    const { text } = await start.follow('View the night');

    expect(Object.values(state.hypervisors).filter((one) => one.boots > 0 && !one.disabled)).toHaveLength(
      rebooted,
    );
    expect(state.migrations.filter(({ status }) => status === 'completed')).toHaveLength(migrations);
    expect(count(/(\d+) of 24 hypervisors are patched/)).toBe(24 - count(/kernel on (\d+)/) + rebooted);
    expect(text).toMatch(new RegExp(`Hypervisors rebooted ?${rebooted} .*Live migrations ?${migrations} `));
    expect((await readMails()).map(({ subject }) => subject)).toContainEqual(
      expect.stringContaining(`${rebooted} hypervisors rebooted`),
    );
  });

  it('gets one mail about the failed hypervisor, which links to the page that resumes its run', async () => {
    const mails = await readMails();

    expect(
      mails.filter(({ subject }) => /needs attention|reboot-hypervisors.* fail/.test(subject ?? '')),
    ).toMatchObject([{ html: expect.stringContaining(`${url}/do/resume?run=`) }]);
  });

  // The first check of the required fix surveys the cloud while the wait disables its hypervisor.
  it('reads in the report of the night that the owners have been asked', async () => {
    const report = (await readMails()).find(({ subject }) => subject?.includes('needs attention'));

    expect(report?.text).toMatch(/approve hv\d+ gpu-\d+ --answer yes/);
  });

  it('can open every link in the mails', async () => {
    const texts = (await readMails()).map(({ text, html }) =>
      `${text} ${html}`.replaceAll(/&(amp|#38);/g, '&'),
    );
    const links = new Set(texts.flatMap((text) => text.match(/http:\/\/127[^\s"<]+/g) ?? []));
    const pages = await Promise.all([...links].map((link) => operator.open(link.replace(url, ''))));

    expect(pages.filter(({ status }) => status !== 200).map(({ path }) => path)).toEqual([]);
    // On a working day, the digest of patch notices adds reply links of its own.
    const questions = texts.filter((text) => !text.includes('missing security updates'));
    expect(new Set(questions.join(' ').match(/\/mail\/reply\/[^\s"<]+/g)).size).toBe(2);
  });

  it('can answer as the other owner, with the link that the demo prints', async () => {
    const link = screen.find((line) => line.includes('/mail/reply/'))!.trim();

    expect(await (await fetch(link)).text()).toMatch(/<form.*gpu-308/s);
  });

  it('in one click, a new operator can see what happened last night', async () => {
    const { text } = await start.follow('View the night');

    expect(text).toMatch(new RegExp(`Nightshift rebooted \\d+ hypervisors\\. ${failedHost} failed`));
    expect(text).toMatch(/Live migrations ?[1-9]\d+ .*Servers stopped ?0 /);
  });

  it("a new operator needs one click to see why the hypervisor hv23 was not rebooted, and two to see the server owners' answers", async () => {
    const night = await start.follow('View the night');

    expect(night.text).toMatch(/Not rebooted.*hv23 ?Blocked.*gpu-308.*owner/);
    expect((await night.follow('hv23')).text).toMatch(/Owners asked.*gpu-308.*@.*gpu-309.*@.*agree/);
  });

  it('with one search, a new operator can find out where the server web-298 was migrated to', async () => {
    const { servers } = loadState(join(home, 'demo/cloud.json'))!.state;
    const { host } = Object.values(servers).find(({ name }) => name === 'web-298')!;

    expect((await operator.open('/search?q=web-298')).text).toMatch(
      new RegExp(`web-298 ?on ${host}, .*live-migrated it from hv\\d+ to ${host}`),
    );
  });

  it('in one click, a new operator can see which post-reboot check failed', async () => {
    expect((await start.follow(failedHost)).text).toMatch(
      /The kernel check failed.*Kernel ?Failed.*6\.1\.0-28/,
    );
  });

  it('in one click, a new operator can see what is left of the round', async () => {
    expect((await start.follow('View the night')).text).toContain('2 of 24 hypervisors still need');
  });

  it('finds only the two problems of the story, and no overdue fix', async () => {
    expect(start.text).toContain('2 items need attention');
    expect(screen.join('\n')).toContain('CVE-2026-0977 is done');
    expect((await readMails()).map(({ subject }) => subject).join('\n')).not.toContain('CVE-2026-0977');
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
