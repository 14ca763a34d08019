/** What `check-config --connect` says about the hosts on which the site's own commands run. */
import { expect, it } from 'vitest';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { checkCommandHosts } from '../../../../src/modules/hypervisors/clients/check-command-hosts.ts';
import { readSiteRules } from '../../../../src/modules/hypervisors/options/site-rules.ts';

const OPTIONS = {
  monitor: { on: 'net1' },
  holdOff: [
    { name: 'backups', on: 'net1', before: ['pause'], after: ['resume'] },
    { name: 'agent', on: '{{ hypervisor }}', before: ['pause'], after: ['resume'] },
  ],
  before: [{ on: 'aquilon', run: ['aq', 'compile', '{{ machine }}'] }],
};

async function check(options: Record<string, unknown>, answer: (name: string) => number) {
  const commands: string[] = [];
  const host = (name: string) =>
    ({
      async run(argv) {
        commands.push(`${name}: ${argv.join(' ')}`);
        return { exit: answer(name), stdout: '', stderr: 'This account is not available.' };
      },
    }) as Host;
  return { checks: await checkCommandHosts({ host }, readSiteRules({ optionsOf: () => options })), commands };
}

it('logs in once to each host that an option names, and runs none of the commands of the site', async () => {
  expect(await check(OPTIONS, () => 0)).toEqual({
    checks: [
      { name: 'host net1', result: 'ok', detail: expect.stringContaining('`monitor` and `holdOff`') },
      { name: 'host aquilon', result: 'ok', detail: expect.stringContaining('`before`') },
    ],
    commands: ['net1: true', 'aquilon: true'],
  });
});

it('fails for a host whose key is unknown, and says how to add it', async () => {
  const { checks } = await check(OPTIONS, (name) => {
    if (name === 'net1') throw new Error('the host key of net1 is unknown');
    return 0;
  });

  expect(checks).toMatchObject([
    { result: 'failed', detail: 'the host key of net1 is unknown', fix: expect.stringContaining('by hand') },
    { result: 'ok' },
  ]);
});

it('fails for an account that cannot run commands', async () => {
  const { checks } = await check({ monitor: { on: 'net1' } }, () => 1);

  expect(checks).toMatchObject([{ result: 'failed', detail: expect.stringContaining('not available') }]);
});

it('checks nothing if no option names a host', async () => {
  expect(await check({}, () => 0)).toEqual({ checks: [], commands: [] });
});
