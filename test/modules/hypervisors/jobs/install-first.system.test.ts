/** The order of an update and the shutdowns, on the simulated cloud with its package manager. */
import { expect, it, vi } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { RequiredFix } from '../../../../src/modules/hypervisors/options/required-fixes.ts';
import { rebootStory } from '../../../../src/modules/hypervisors/reboot/reboot-story.ts';
import { HostPackageState } from '../../../../src/simulation/cloud/hosts/packages.ts';
import type { SimulatedPackages } from '../../../../src/simulation/cloud/state.ts';
import { FIXED_KERNEL, KERNEL_FIX, NO_NESTING, openFixSite } from '../../../support/campaigns/fix-site.ts';

const KIM = { by: 'kim', why: 'repaired it' };
const KERNEL = { kernel: FIXED_KERNEL };
const LIBRARY_FIX: RequiredFix = { ...KERNEL_FIX, fixedIn: { 'debian 12': { libssl3: '3.0.18-1~deb12u1' } } };

/** Reboots a hypervisor whose two servers have the drain policy `stop`. */
async function reboot(
  packages: SimulatedPackages,
  {
    options,
    fix,
    startError,
  }: { options?: Record<string, Json>; fix?: RequiredFix; startError?: string } = {},
) {
  const settings = { install: 'needed', allow: { stop: true }, owners: false, ...options };
  await using site = await openFixSite({ hypervisors: 1, servers: 2 }, settings, fix);
  const servers = Object.values(site.world.state.servers);
  for (const { metadata } of servers) metadata['nightshift:drain'] = 'stop';
  if (startError !== undefined) site.simulator.faults.starts = { [servers[0]!.id]: startError };
  site.change(packages);

  await site.campaign();

  const { runs } = site.engine;
  const { id } = (await runs.list({ job: 'reboot-hypervisor' }))[0]!;
  const journal = await runs.journal(id);
  const acts = journal.flatMap(({ key }) => /^(install|mitigate|update|stop|reboot) /.exec(key)?.[1] ?? []);
  return {
    order: acts.join(' '),
    running: servers.filter(({ vmState }) => vmState === 'active').length,
    story: rebootStory(journal, { hasRunEnded: true }),
    run: (await runs.get(id))!,
  };
}

it('installs a kernel and QEMU before it shuts the servers down', async () => {
  const { order, running, story, run } = await reboot({
    mirror: { ...KERNEL, 'qemu-system-x86': '1:7.2+dfsg-7+deb12u99' },
  });

  expect([order, running, run.state]).toEqual(['install stop stop reboot', 2, 'succeeded']);
  expect(story.moves.map(({ outcome }) => outcome)).toEqual(['stopped', 'stopped']);
  expect(story.phases.reboot.from! >= story.phases.drain.to!).toBe(true);
});

it.each([
  [KERNEL, 'install stop stop reboot'],
  [{ ...KERNEL, libssl3: '3.0.18-1~deb12u1' }, 'install stop stop install reboot'],
])('with install: all and the updates %j, works in the order "%s"', async (mirror, expected) => {
  const { order, running, run } = await reboot({ mirror }, { options: { install: 'all' } });

  expect([order, running, run.state]).toEqual([expected, 2, 'succeeded']);
  expect(run.notes.map(({ why }) => why).join()).toMatch(
    'libssl3' in mirror ? /libssl3.*linux-image|linux-image.*libssl3/ : /linux-image/,
  );
});

it("takes Ceph's precautions before an installation, also in a run that was resumed", async () => {
  await using site = await openFixSite({ hypervisors: 3, servers: 0 }, { install: 'all', limit: 1 });
  for (const host of site.hosts) host.setup = { services: ['ceph-osd'] };
  site.change({ mirror: KERNEL });
  const flagged: boolean[] = [];
  using install = vi.spyOn(HostPackageState.prototype, 'install');
  install.mockImplementation(() => {
    flagged.push(site.hosts[0]?.noout === true);
    return false;
  });
  await site.campaign();
  const [run] = await site.engine.runs.list({ job: 'reboot-hypervisor' });

  await site.engine.control.resume(run!.id, KIM);
  await site.pass(3_600_000);

  expect(flagged).toEqual([true, true]);
});

it.each<[string, Parameters<typeof reboot>, string]>([
  ['another package', [{ mirror: { libssl3: '3.0.18-1~deb12u1' } }, { fix: LIBRARY_FIX }], 'install'],
  ['a mitigation', [{}, { fix: { ...KERNEL_FIX, mitigation: NO_NESTING } }], 'mitigate'],
  [
    "the site's own command",
    [{ mirror: KERNEL }, { options: { update: 'sudo apt-get install linux-image-amd64=6.1.177-1' } }],
    'update',
  ],
])('empties the host first for %s', async (_, site, step) => {
  expect(await reboot(...site)).toMatchObject({ order: `stop stop ${step} reboot`, running: 2 });
});

it.each([
  ['installation fails', 'needed', 'install'],
  ['initramfs cut off', 'needed', 'install'],
  ['installation fails', 'all', 'install'],
] as const)(
  'leaves the servers running after the fault "%s" with install: %s',
  async (fault, install, order) => {
    const ended = await reboot({ mirror: KERNEL, fault }, { options: { install } });

    expect(ended).toMatchObject({ order, running: 2, run: { state: 'failed' } });
  },
);

it("reads the reason for a failed start from the events of Nova's action", async () => {
  const { run, running } = await reboot({ mirror: KERNEL }, { startError: 'libvirtError' });

  expect([running, run.error]).toEqual([1, expect.stringContaining('Nova says "libvirtError"')]);
});
