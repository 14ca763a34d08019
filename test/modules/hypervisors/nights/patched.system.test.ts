/** Whole nights at sites whose packages are untidy: what is called patched, and which deadline a machine has. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { SHOW_STATUS } from '../../../../src/core/actions/status.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { stateName } from '../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { deleteServer, purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { type ConfiguredSite, openConfiguredSite } from '../../../support/campaigns/configured-site.ts';
import { FIXED_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';
import { readWholeEvidence } from '../../../support/whole-evidence.ts';

const top = { patchWithin: '7d' };
const RESTARTS = { install: 'needed', owners: { otherwise: 'restart' } };
const QEMU = '1:7.2+dfsg-7+deb12u19';
const SNAPSHOTS = {
  before: [{ on: '{{ machine }}', run: ['sudo', '-n', 'select-snapshot', '{{ snapshot }}'] }],
  snapshotProbe: 'cat /etc/snapshot',
};
const WITH_FIX = { mirror: { kernel: FIXED_KERNEL } };

async function playNights(site: ConfiguredSite, count: number): Promise<void> {
  for (let night = 0; night < count; night += 1) await site.night();
}

async function listEvidence(site: ConfiguredSite): Promise<string[]> {
  const { updates } = await readWholeEvidence(site.engine.control, await site.view(), {});
  return updates.map((row) => `${row.package} ${row.firstSeen?.slice(5, 10)} ${row.state}`).toSorted();
}

it('restarts the servers of a GPU node in time for a selected snapshot', async () => {
  const options = { ...RESTARTS, ...SNAPSHOTS, snapshot: 20270101 };
  await using site = await openConfiguredSite({ top, options }, smallFleet({ hypervisors: 0, gpus: [1] }));
  const host = site.hosts[0]!;
  host.packages = { snapshot: '20270101', snapshots: { 20270111: { mirror: { kernel: FIXED_KERNEL } } } };
  await site.dryRun({ snapshot: 20270111 });
  expect((await site.view()).rule?.machines).toMatchObject([{ state: 'up-to-date' }]);

  await site.edit({ options: { snapshot: 20270111 } });
  await site.night();
  expect((await site.view()).rule?.machines).toMatchObject([{ state: 'due' }]);
  await playNights(site, 4);

  expect(host.boot.kernel).toBe(FIXED_KERNEL);
  expect(await listEvidence(site)).toEqual(['kernel 01-11 on-time', 'snapshot 01-11 on-time']);
});

it('gives a hypervisor that has waited for its servers the snapshot that is selected by then', async () => {
  const options = { ...SNAPSHOTS, install: 'needed', snapshot: 20270111, owners: { otherwise: 'wait' } };
  await using site = await openConfiguredSite({ options }, smallFleet({ hypervisors: 0, gpus: [1] }));
  const host = site.hosts[0]!;
  host.packages = { snapshot: '20270101', snapshots: { 20270111: WITH_FIX, 20270112: WITH_FIX } };
  await site.night();
  expect(host.disabled).toBe(true);

  await site.edit({ options: { snapshot: 20270112 } });
  for (const { id } of site.world.aboard(host.host)) deleteServer(site.world, site.world.server(id)!);
  await site.night();

  expect([host.packages.snapshot, host.boots]).toEqual(['20270112', 1]);
});

it('ends the wait for a hypervisor that an operator has retired', async () => {
  await using site = await openConfiguredSite(
    { options: { install: 'needed', owners: { otherwise: 'wait' } } },
    smallFleet({ hypervisors: 1, gpus: [1] }),
  );
  const host = site.hosts.at(-1)!;
  host.packages = WITH_FIX;
  const campaign = await site.night();
  expect(host.disabled).toBe(true);

  for (const { id } of site.world.aboard(host.host)) purgeServer(site.world, id);
  site.world.retireHypervisor(host);
  await site.pass(DAY_MS / 2);

  expect((await site.engine.runs.why(`hypervisor ${host.name}`))?.note).toMatchObject({
    verdict: 'skipped',
    why: 'it has been removed from Nova',
  });
  expect([campaign.state, await site.engine.control.rows('waits')]).toEqual(['succeeded', new Map()]);
});

it('does not boot a kernel whose breaker is open, although only the new snapshot reveals it', async () => {
  const options = { ...SNAPSHOTS, install: 'needed', snapshot: 20270111 };
  await using site = await openConfiguredSite({ options }, smallFleet({ hypervisors: 3, each: 1 }));
  for (const host of site.hosts) host.packages = { snapshot: '20270101', snapshots: { 20270111: WITH_FIX } };
  const value = { state: 'open', since: site.world.now, why: 'a controller has crashed' } as const;
  await site.engine.control.setRow(
    { table: BREAKERS, key: `kernel ${FIXED_KERNEL}`, value },
    { by: 'kim', why: '' },
  );

  await site.night();

  expect(site.hosts.map(({ boots, disabled }) => [boots, disabled])).toEqual([
    [0, false],
    [0, false],
    [0, false],
  ]);
});

it('does not blame the running kernel if a new snapshot cannot be read', async () => {
  const options = { ...SNAPSHOTS, install: 'needed', snapshot: 20270111, maxFailed: 0 };
  await using site = await openConfiguredSite({ options }, smallFleet({ hypervisors: 2, each: 0 }));
  for (const host of site.hosts)
    host.packages = { snapshot: '20270101', snapshots: { 20270111: WITH_FIX }, fault: 'mirror down' };

  expect(await site.night()).toMatchObject({ state: 'failed' });

  expect([...(await site.engine.control.rows(BREAKERS)).keys()]).toEqual(['reboot-hypervisors']);
});

it('expects a machine that is back on an old snapshot to get its kernel with the switch', async () => {
  const options = { ...SNAPSHOTS, install: 'needed', snapshot: 20270111 };
  await using site = await openConfiguredSite({ top, options }, smallFleet({ hypervisors: 1, each: 0 }));
  const host = site.hosts[0]!;
  host.packages = { snapshot: '20270111', ...WITH_FIX };
  await site.dryRun();

  host.packages = {
    snapshot: '20270101',
    contentAt: site.world.now - DAY_MS,
    snapshots: { 20270111: WITH_FIX },
  };
  await site.dryRun();

  const { machines, dueMachines } = (await site.view()).rule!;
  expect(machines[0]?.openUpdates[0]).toMatchObject({ package: 'kernel', stage: 'missing' });
  expect(dueMachines).toMatchObject([{ needsMoreThanReboot: false }]);
});

it('names the cure in status if only a held package keeps a hypervisor from being patched', async () => {
  await using site = await openConfiguredSite(
    { top, options: RESTARTS },
    smallFleet({ hypervisors: 1, each: 0 }),
  );
  site.hosts[0]!.packages = { mirror: { 'qemu-system-x86': QEMU }, held: ['qemu-system-x86'] };

  await site.night();

  expect(JSON.stringify((await SHOW_STATUS.run({}, site.context())).needs)).toContain('Remove the hold');
});

it('asks for no newer snapshot while a host has yet to be switched to the selected one', async () => {
  const fixes = { 'CVE-1': { by: '2027-01-25', fixedIn: { 'debian 12': { qemu: QEMU } } } };
  const options = { ...SNAPSHOTS, install: 'needed', snapshot: 20270111 };
  await using site = await openConfiguredSite(
    { top: { fixes }, options },
    smallFleet({ hypervisors: 2, each: 0 }),
  );
  const snapshots = { 20270111: { mirror: { 'qemu-system-x86': QEMU } } };
  for (const host of site.hosts) host.packages = { snapshot: '20270101', snapshots };

  await site.dryRun();
  expect((await site.view()).fixes[0]?.dueMachines).toMatchObject([
    { needsMoreThanReboot: false, estimate: { kind: 'dated' } },
    { needsMoreThanReboot: false, estimate: { kind: 'dated' } },
  ]);

  await site.night();
  expect((await site.view()).fixes[0]?.unpatched).toEqual([]);
});

it('restarts the servers of a GPU node in time for a kernel, although QEMU has been held for longer', async () => {
  await using site = await openConfiguredSite(
    { top, options: RESTARTS },
    smallFleet({ hypervisors: 0, gpus: [1] }),
  );
  const host = site.hosts[0]!;
  host.packages = { mirror: { 'qemu-system-x86': QEMU }, held: ['qemu-system-x86'] };
  await site.night();
  host.packages = { ...host.packages, mirror: { ...host.packages.mirror, kernel: FIXED_KERNEL } };

  await site.night();
  const why = (await explainSubject(site.engine, 'patching', site.context()))?.present?.join(' ');
  await playNights(site, 4);

  expect(why).toMatch(/update of qemu .* Remove the hold.* update of the kernel/);
  expect(await listEvidence(site)).toEqual(['kernel 01-12 on-time', 'qemu 01-11 due']);
});

it.for([top, {}])(
  'gives one word and one count for a host with an update of a library, given %j',
  async (rule) => {
    await using site = await openConfiguredSite({ top: rule }, smallFleet({ hypervisors: 2, each: 0 }));
    site.hosts[0]!.packages = { mirror: { libssl3: '3.0.18-1~deb12u1' } };

    await site.night();

    const { hypervisors } = await site.view();
    expect(hypervisors.map((one) => [one.label, stateName(one)])).toEqual([
      ['needs-update', 'patched'],
      ['up-to-date', 'patched'],
    ]);
    const { facts } = await SHOW_STATUS.run({}, site.context());
    expect(facts.map(({ text }) => text).join(' ')).toMatch(
      /(2 of 2|All 2 hypervisors) are patched\. The repositories are from \w+ \d+ Jan/,
    );
  },
);

it('calls a host patched after an unmarked update of QEMU of which one package was rebuilt', async () => {
  await using site = await openConfiguredSite(
    { top, options: { install: 'needed' } },
    smallFleet({ hypervisors: 1, each: 0 }),
  );
  const mirror = { 'qemu-system-x86': `${QEMU}+b3` };
  site.hosts[0]!.packages = { mirror, hasQemuData: true, unmarked: ['qemu-system-x86'] };

  await playNights(site, 2);

  const { rule, hypervisors } = await site.view();
  expect([rule?.machines[0]?.state, hypervisors[0]?.label]).toEqual(['up-to-date', 'up-to-date']);
  expect(await listEvidence(site)).toEqual(['qemu 01-11 on-time']);
});

it('has one item for all hosts of a frozen mirror, until it is renewed', async () => {
  await using site = await openConfiguredSite({ top, options: { install: 'needed' } });
  for (const host of site.hosts) host.packages = { contentAt: site.world.now - 400 * DAY_MS };
  const needs = async () => (await SHOW_STATUS.run({}, site.context())).needs;

  await site.night();
  expect(JSON.stringify(await needs())).toContain('have published nothing since Sun 7 Dec 2025');
  expect(await needs()).toHaveLength(1);
  expect((await site.view()).hypervisors.map(({ label }) => label)).toEqual([
    'unknown',
    'unknown',
    'unknown',
  ]);
  expect((await site.mails()).map(({ text }) => text)).toEqual([
    expect.stringMatching(/Update\s+the\s+mirror/),
  ]);

  expect((await site.mails())[0]?.text.match(/published/g)).toHaveLength(1);

  for (const host of site.hosts) host.packages = {};
  await site.night();
  expect(await needs()).toEqual([]);
});
