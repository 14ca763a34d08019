/** A simulated site with a required fix, whose hypervisors run Debian's kernel 6.1.176-1 and have no updates yet. */

import drainHypervisor from '../../../jobs/drain-hypervisor.ts';
import watchDeadline from '../../../jobs/watch-deadline.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { listHypervisors } from '../../../src/modules/hypervisors/actions/hypervisors.ts';
import { readView } from '../../../src/modules/hypervisors/actions/read-view.ts';
import type { RequiredFix } from '../../../src/modules/hypervisors/options/required-fixes.ts';
import type { Seed } from '../../../src/simulation/cloud/seed.ts';
import type { SimulatedHypervisor, SimulatedPackages } from '../../../src/simulation/cloud/state.ts';
import { REBOOT_JOBS } from '../reboot-jobs.ts';
import { openRehearsal } from '../rehearsal.ts';

export const CVE = 'CVE-2026-53359';
export const OLD_KERNEL = '6.1.0-50-amd64';
export const FIXED_KERNEL = '6.1.0-51-amd64';
export const NEWER_KERNEL = '6.1.0-52-amd64';
export const KERNEL_FIX: RequiredFix = {
  by: '2026-12-01',
  fixedIn: { 'debian 12': { kernel: '6.1.177-1' } },
};
export const NO_NESTING = {
  check: 'cat /sys/module/kvm_*/parameters/nested | grep -q N',
  apply: 'sudo disable-nested-kvm',
};

type Options = Record<string, Json>;

/** The first night is Tue 24 Nov 2026. Without a fix, the configuration has no section `fixes`. */
export async function openFixSite(
  seed: Partial<Seed>,
  given: Options,
  fix?: RequiredFix,
  patchWithin?: string,
) {
  const options = { limit: 100, pollMs: 30_000, backWithinMinutes: 10, ...given };
  const fixes = fix && { [CVE]: fix };
  const jobs = { ...REBOOT_JOBS, 'watch-deadline': watchDeadline, 'drain-hypervisor': drainHypervisor };
  const rehearsal = await openRehearsal(
    jobs,
    { hypervisors: 3, ...seed },
    { optionsOf: () => options, patchWithin, ...(fixes && { fixes }) },
  );
  const { world } = rehearsal.simulator;
  const hosts = Object.values(world.state.hypervisors);
  for (const host of hosts)
    Object.assign(host, {
      disabled: false,
      disabledReason: null,
      kernels: [OLD_KERNEL],
      boot: { ...host.boot, kernel: OLD_KERNEL },
    });
  // Every server can run on every hypervisor.
  Object.assign(world.state, { aggregates: [] });
  for (const server of Object.values(world.state.servers))
    Object.assign(server, { zone: undefined, group: undefined });
  const config = { timezone: 'UTC', fixes, patchWithin, jobs: { 'reboot-hypervisors': { options } } };
  const status = async () =>
    (await readView(rehearsal.engine, { config, now: new Date(world.now) })).fixes[0]!;
  const campaign = (more: Options = {}) => rehearsal.play('reboot-hypervisors', { ...options, ...more });
  return {
    ...rehearsal,
    world,
    hosts,
    fixes,
    config,
    campaign,
    dryRun: () => rehearsal.play('reboot-hypervisors', options, false),
    status,
    /** Plays a campaign and the rest of its 24 hours. */
    async day(): Promise<void> {
      const start = world.now;
      await campaign();
      await rehearsal.pass(start + DAY_MS - world.now);
    },
    change(packages: SimulatedPackages, some: readonly SimulatedHypervisor[] = hosts): void {
      for (const host of some) host.packages = { ...host.packages, ...packages };
      world.changed();
    },
    states: async () => (await status()).hosts.map(({ state }) => state),
    labels: async () =>
      (await listHypervisors(rehearsal.engine, new Date(world.now)))
        .toSorted((a, b) => a.name.localeCompare(b.name))
        .map(({ label }) => label),
    wasDisabled: () => world.log.some(({ what }) => what === 'cordoned'),
    [Symbol.asyncDispose]: () => rehearsal.close(),
  };
}
