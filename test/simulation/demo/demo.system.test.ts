/** End-to-end test of the demo without a terminal: a small cloud, killed and continued. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { loadState } from '../../../src/simulation/cloud/persistence.ts';
import { NEW_KERNEL } from '../../../src/simulation/cloud/seed.ts';
import { readMails } from '../../../src/simulation/demo/mails.ts';
import { runCommand } from '../../support/command-hosts.ts';
import { demos, ROOT, SMALL } from './demos.ts';

const { home, demo } = demos();

async function nightshift(folder: string, ...args: readonly string[]): Promise<string> {
  const config = join(home, folder, 'nightshift.yaml');
  return (await runCommand({ args: ['--config', config, '--json', ...args], cwd: ROOT, env: process.env }))
    .out;
}

function hypervisors(folder: string) {
  return Object.values(loadState(join(home, folder, 'cloud.json'))!.state.hypervisors);
}

describe('the demo', () => {
  it('the demo continues after it is killed, shows its four jobs, and reboots each hypervisor once', async () => {
    const first = demo(...SMALL);
    await first.says(/Defragmentation has emptied/);
    await first.kill();
    const before = hypervisors('demo').filter(({ boots }) => boots > 0);

    const { exit, out, err } = await demo(...SMALL).ended;

    expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
    expect(out).toContain('The interrupted night continues.');
    for (const job of [/Pakiti has/, /downloaded and verified/, /has emptied[^]*kill -9[^]*empty ones first/])
      expect(out).toMatch(job);
    expect(before.length).toBeGreaterThan(0);
    const rebooted = hypervisors('demo').filter(({ boots }) => boots > 0);
    expect(rebooted.length).toBeGreaterThan(before.length);
    expect(rebooted.map(({ boots, boot, disabled }) => [boots, boot.kernel, disabled])).toEqual(
      rebooted.map(() => [1, NEW_KERNEL, false]),
    );
    const patched = hypervisors('demo').filter(({ boot }) => boot.kernel === NEW_KERNEL);
    expect(out).toMatch(
      new RegExp(
        `^${patched.length} of 8 hypervisors are patched.* in time for the deadline.* Nothing needs attention`,
        'm',
      ),
    );
    const lines = out.split('\n').filter((line) => line !== '');
    expect(lines).toEqual([...new Set(lines)]);
    expect(out).not.toContain('\u001b');
  });

  it('the demo leaves behind a configuration that lets commands query its runs', async () => {
    const runs = JSON.parse(await nightshift('demo', 'runs', '--job', 'reboot-hypervisors')) as object[];
    const why = await nightshift('demo', 'why', 'hypervisor hv08');

    expect(runs).toMatchObject([{ state: 'succeeded' }, { state: 'succeeded' }]);
    expect(why).toContain('disk swap, ask Kim');
    // Each night has one morning report, although the demo was killed and continued.
    const mails = readdirSync(join(home, 'demo', 'mail'));
    expect(mails.filter((name) => /^reboot-hypervisors~.*\.report@/.test(name))).toHaveLength(2);
  });

  it('the demo has no warning in its patch report, and says how its rings differ from those of init', async () => {
    const mails = await readMails(join(home, 'demo', 'mail'));
    const reports = mails.filter(({ messageId }) => messageId.startsWith('<patch-compliance~'));

    expect(reports.map(({ subject }) => subject)).toEqual([expect.stringContaining('nothing to do')]);
    expect(readFileSync(join(home, 'demo', 'nightshift.yaml'), 'utf8')).toMatch(/^#.* rings lack the wave/m);
  });

  it.each([
    { args: ['--hypervisors', '3'], words: 'Must be an integer from 6 to 99.' },
    { args: ['--sead', '8'], words: "unknown option '--sead'" },
  ])('the demo rejects the arguments $args', async ({ args, words }) => {
    const { exit, err } = await demo(...args).ended;

    expect({ exit, err }).toEqual({ exit: 2, err: expect.stringContaining(words) });
  });
});
