/** A simulated cloud of equal hypervisors that all need a reboot, on which a test harms servers or acts as their owner. */
import { onTestFinished } from 'vitest';
import checkMovedServers from '../../../jobs/check-moved-servers.ts';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import type { BackgroundContext } from '../../../src/core/installation/background-work.ts';
import { harmWatch } from '../../../src/modules/hypervisors/watch/watch-between-runs.ts';
import { keepWatch } from '../../../src/modules/hypervisors/watch/watch-loop.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../src/modules/openstack/api/settings/settings.ts';
import { parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import type { FaultRule } from '../../../src/simulation/cloud/failures.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { DEFRAGMENT_JOBS } from '../defragment-jobs.ts';
import { ON_DEMAND_JOBS } from '../on-demand.ts';
import { REBOOT_JOBS } from '../reboot-jobs.ts';
import { openRehearsal, type Rehearsal } from '../rehearsal.ts';
import { actAsOwner, type OwnerAction } from './owner-actions.ts';

interface Layout {
  readonly seed?: number;
  readonly hosts?: number;
  readonly serversPerHost?: number;
  /** The zones of the first hypervisors. */
  readonly zones?: readonly string[];
  readonly faults?: readonly FaultRule[];
}

/** The kernel that every hypervisor boots next. */
export const NEW_KERNEL = '6.1.0-28-amd64';

const OPERATORS = 'ops@example.org';

/** The hypervisors are hv1, hv2 and so on, and the servers of hv1 are web-hv1-0, web-hv1-1 and so on. */
export async function openHarmSite({
  seed = 1,
  hosts = 3,
  serversPerHost = 2,
  zones = [],
  faults = [],
}: Layout = {}) {
  const hypervisors = Array.from({ length: hosts }, (_, i) => ({
    name: `hv${i + 1}`,
    az: zones[i],
    vcpus: 96,
    ramMb: 131_072,
    diskGb: 3000,
  }));
  const servers = hypervisors.flatMap(({ name: hypervisor }) =>
    Array.from({ length: serversPerHost }, (_, i) => ({
      id: `web-${hypervisor}-${i}`,
      hypervisor,
      vcpus: 2,
      ramMb: 4096,
      diskGb: 10,
    })),
  );
  const file = { format: 'fleet/1', name: 'equal', migrationGbps: 10, groups: [], hypervisors, servers };
  const site = await openRehearsal(
    { ...REBOOT_JOBS, ...DEFRAGMENT_JOBS, ...ON_DEMAND_JOBS, 'check-moved-servers': checkMovedServers },
    { seed, fleet: parseFleet(JSON.stringify(file), 'equal') },
    { armed: true, operators: [OPERATORS] },
  );
  onTestFinished(() => site.close());
  const { world } = site.simulator;
  world.state.faults.rules.push(...structuredClone(faults));
  return {
    ...site,
    ...openDaemonWatch(site),
    world,
    campaign: (options: Record<string, Json> = {}) =>
      site.play('reboot-hypervisors', { limit: 100, pollMs: 10_000, ...options }),
    mailsToOperators: async () => (await site.mails()).filter(({ to }) => to.includes(OPERATORS)),
    events: <What extends LoggedEvent['what']>(what: What) =>
      world.log.filter((event): event is LoggedEvent & { what: What } => event.what === what),
    disabled: () =>
      Object.values(world.state.hypervisors).flatMap(({ name, disabled }) => (disabled ? [name] : [])),
    openBreakers: async () =>
      [...(await site.control.rows(BREAKERS))]
        .flatMap(([name, { state }]) => (state === 'open' ? [name] : []))
        .toSorted(),
    actAsOwner: (id: string, action: OwnerAction) => actAsOwner(world, id, action),
  };
}

/** The daemon's watch between runs, with a client of its own. */
function openDaemonWatch({ simulator, engine, pass }: Rehearsal) {
  const { env, inProcess } = simulator;
  /** The paths that the watch has requested. */
  const requests: string[] = [];
  const cloud = openStackCloud(readOpenStackSettings({ env, cwd: '/', home: '/' }), (request) => {
    requests.push(request.url.pathname);
    return inProcess.exchange(request);
  });
  const task = keepWatch(
    {
      config: { dryRun: false, jobs: { 'reboot-hypervisors': { armed: true } } },
      clientsOf: () => ({ cloud, host: (name: string) => inProcess.host(name) }),
      engine: () => engine,
    } as unknown as BackgroundContext,
    harmWatch,
  );
  return {
    requests,
    async watchFor(this: void, ms: number): Promise<void> {
      for (let passed = 0; passed < ms; passed += task.everyMs) {
        await task.work();
        await pass(task.everyMs);
      }
    },
  };
}
