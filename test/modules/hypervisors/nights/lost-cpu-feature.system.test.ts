/** Rounds with an update that takes a CPU feature away. By default, Nova compares no CPUs here. */

import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import type { ActionContext } from '../../../../src/core/actions/action.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { ACCEPT_DIFFERENCES } from '../../../../src/modules/hypervisors/actions/reboot-requests.ts';
import { ACCEPTED_DIFFERENCES } from '../../../../src/modules/hypervisors/tables/accepted-differences.ts';
import type { KernelFault } from '../../../../src/simulation/cloud/faults.ts';
import { openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';
import { explain } from '../support/explain.ts';

const MPX = 'HW_CPU_X86_MPX';
const RESTARTS = { by: '2027-01-25', owners: { ask: true, otherwise: 'restart' } };

const loses = (feature: string): KernelFault => ({ what: 'loses CPU feature', feature });

/** Four hosts with three servers each, and room for seven. */
async function openSite(fault: KernelFault, options: Record<string, Json> = {}, fleet = smallFleet()) {
  const issueLinks = async () => ({ id: randomUUID(), verify: '', reply: 'https://site.example/reply' });
  const site = await openPatchSite(
    fleet,
    { limit: 100, pollMs: 60_000, ...options },
    { clients: { issueLinks } },
  );
  onTestFinished(site.close);
  const { world, engine } = site;
  world.state.skipsCpuCheck = true;
  for (const host of Object.values(world.state.hypervisors)) {
    host.cpuInfo = { model: 'Skylake', features: ['aes', 'rtm'] };
    host.traits = [...host.traits, 'HW_CPU_X86_AVX2', MPX, 'CUSTOM_FAST'];
  }
  const kernel = world.named('hv1').kernels.at(-1)!;
  site.faults.kernels = { [kernel]: fault };
  const operator = { control: engine.control, by: 'operator', now: new Date(world.now) } as ActionContext;
  return {
    ...site,
    kernel,
    count: (what: string) => world.log.filter((event) => event.what === what).length,
    countFailures: () => world.state.migrations.filter(({ status }) => status === 'failed').length,
    stops: async () =>
      [...(await engine.control.rows(BREAKERS))].flatMap(([name, { state }]) =>
        state === 'open' ? name : [],
      ),
    mailed: async () =>
      (await site.mails())
        .map(({ text }) => text)
        .join()
        .replaceAll(/\s+/g, ' '),
    async acceptForKind(difference: string, hypervisor = 'hv1') {
      await site.dryRun('reboot-hypervisors');
      return ACCEPT_DIFFERENCES.run(
        { hypervisor, differences: [difference], wholeKind: true, why: '' },
        operator,
      );
    },
  };
}

it.each(['rtm', MPX])(
  'stops at the first host that loses %s, and says what accepting costs',
  async (feature) => {
    const site = await openSite(loses(feature));

    await site.passDays(2);

    expect([site.count('booted'), site.patched().size, site.countFailures()]).toEqual([1, 0, 0]);
    expect(await site.stops()).toEqual([`kernel ${site.kernel}`]);
    expect(await site.mailed()).toMatch(/12 running servers \(hv1-s1, .*\) on hv2, hv3 and hv4/);
    expect(await site.mailed()).toContain('nightshift why hv1');
    expect(await explain(site, 'hv1')).toContain(
      `reboot accept hv1 --difference 'cpu:${feature}' --whole-kind`,
    );
  },
);

it.each<[string, string[], Record<string, Json>]>([
  ['have guests', [], {}],
  ['are empty', ['hv1', 'hv2'], { rings: [] }],
])('stops an update whose loss Nova does not show, if its first hosts %s', async (_, empty, options) => {
  const fleet = smallFleet({ hypervisors: 6 });
  const servers = fleet.servers.filter(({ hypervisor }) => !empty.includes(hypervisor));
  const site = await openSite({ what: 'guests cannot arrive' }, options, { ...fleet, servers });

  await site.passDays(3);
  const moves = site.moves().length;
  await site.passDays(1);

  const failures = site.world.state.migrations.filter(({ status }) => status === 'failed');
  const refused = new Set(failures.map(({ server }) => server));
  expect([site.count('booted'), refused.size, site.moves().length]).toEqual([2, 3, moves]);
  expect(await site.stops()).toEqual([`kernel ${site.kernel}`]);
});

it('does not mind a lost trait that is not of the CPU', async () => {
  const site = await openSite(loses('CUSTOM_FAST'), { rings: [] });

  await site.passDays(1);

  expect(site.patched().size).toBe(4);
});

it.each([
  ['rtm', 1],
  [MPX, 0],
])(
  'restarts servers once the loss of %s is accepted, after %i of them have failed to move',
  async (feature, failed) => {
    const site = await openSite(loses(feature), RESTARTS);
    await site.acceptForKind(`cpu:${feature}`);

    await site.passDays(8);

    expect([site.patched().size, await site.stops()]).toEqual([4, []]);
    expect(site.countFailures()).toBe(failed);
    expect(await site.mailed()).toContain('lack a CPU feature');
    expect(await site.mailed()).not.toMatch(/(?:little|no|of) room|reach libvirt/);
  },
);

it('binds an accepted loss after one refusal, where Nova compares CPUs', async () => {
  const site = await openSite(loses('rtm'), { acceptDifferences: ['cpu:rtm'] });
  site.world.state.skipsCpuCheck = false;

  await site.passDays(3);

  const left = ['hv1', 'hv2', 'hv3', 'hv4'].filter((name) => !site.patched().has(name));
  const reason = expect.stringContaining('lack the CPU feature rtm');
  expect(await Promise.all(left.map((name) => site.why(name)))).toEqual([reason, reason]);
  expect(site.world.state.migrations.filter(({ status }) => status === 'error')).toHaveLength(1);
});

it('names the feature as the obstacle if servers may not be restarted', async () => {
  const site = await openSite(loses('rtm'), { acceptDifferences: ['cpu:rtm'] });

  await site.passDays(3);

  const left = ['hv1', 'hv2', 'hv3', 'hv4'].filter((name) => !site.patched().has(name));
  const reason = expect.stringContaining('lack the CPU feature rtm');
  expect(await Promise.all(left.map((name) => site.why(name)))).toEqual([reason, reason]);
});

it('keeps migrating guests with a custom CPU model, even after a stray failure', async () => {
  const site = await openSite(loses('rtm'), RESTARTS);
  site.world.state.customCpu = ['aes'];
  site.faults.rules.push({ what: 'unreachable', when: { hypervisor: 'hv1', nth: 2 } });
  await site.acceptForKind('cpu:rtm');

  await site.passDays(2);

  expect([site.patched().size, site.countFailures(), site.count('guest stopped')]).toEqual([4, 1, 0]);
});

it('does not accept the loss on another kind', async () => {
  const site = await openSite(loses('rtm'));
  site.world.named('hv4').cpuInfo = { model: 'Icelake', features: ['aes', 'rtm'] };
  await site.acceptForKind('cpu:rtm', 'hv4');

  await site.passDays(1);

  expect(site.world.named('hv1')).toMatchObject({ boots: 1, disabled: true });
});

it.each([
  ['cpu:*', 'hv1', /by its full name/],
  ['memory', 'hv1', /only a lost CPU feature/],
  ['cpu:rtm', 'hv9', /hv9/],
])('refuses to accept %s for the kind of %s', async (difference, hypervisor, refusal) => {
  const site = await openSite(loses('rtm'));

  await expect(site.acceptForKind(difference, hypervisor)).rejects.toThrow(refusal);
  expect((await site.engine.control.rows(ACCEPTED_DIFFERENCES)).size).toBe(0);
});
