/** How the hypervisors and servers of a maintenance stand, according to its row. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { OutageTimes } from '../../names/outage-plan.ts';
import { isOpenIn } from '../../tables/maintenance-periods.ts';
import {
  type HostMaintenance,
  type HostStage,
  listMaintainedServers,
  listOpenHosts,
  type MaintainedHost,
  type MaintainedServer,
  type Maintenance,
  toHostMaintenance,
} from '../../tables/maintenances.ts';

/** The time that the daemon has to find a host ready. */
const GRACE_MS = 5 * MINUTE_MS;

export const SERVER_STATES = [
  'failed',
  'left-to-you',
  'goes-off',
  'restarts',
  'moves',
  'not-moved',
  'stopping',
  'crashed',
  'off',
  'left-off',
  'was-off',
  'started',
  'kept-running',
  'moved',
  'deleted',
] as const;
export type ServerState = (typeof SERVER_STATES)[number];

export type ServerInMaintenance = Pick<MaintainedServer, 'name' | 'host'> &
  Partial<Pick<MaintainedServer, 'fate' | 'end' | 'coldFailures'>> & {
    readonly id: string;
    readonly state: ServerState;
  };

/** The one that holds it comes first, and those that are only planned follow in the order of their starts. */
export function listMaintenancesOf(
  hypervisor: string,
  { maintenances = [] }: { readonly maintenances?: readonly Maintenance[] },
): Maintenance[] {
  return maintenances.filter((row) => isOpenIn(row, hypervisor));
}

/** The date of an outage also comes if no daemon is running, or work is frozen. */
export function stageAt({ hosts, outage }: Maintenance, hypervisor: string, now: EpochMs): HostStage {
  const { stage, askedBack } = hosts[hypervisor]!;
  if (askedBack !== undefined && stage !== 'back' && stage !== 'late') return 'returning';
  const isPreparing = stage === 'planned' || stage === 'draining' || stage === 'shutting-down';
  return isPreparing && outage !== undefined && now > outage.from + GRACE_MS ? 'not-ready' : stage;
}

export function hostMaintenanceAt(row: Maintenance, hypervisor: string, now: EpochMs): HostMaintenance {
  const host = { ...row.hosts[hypervisor]!, stage: stageAt(row, hypervisor, now) };
  return toHostMaintenance({ ...row, hosts: { [hypervisor]: host } }, hypervisor);
}

/** An urgent outage is planned after its usual time for the shutdown, which then begins as soon as its hosts are disabled. */
export function findFirstStop({ stopAt, closeAt }: OutageTimes): EpochMs {
  return Math.max(stopAt, closeAt);
}

/** Whether the hypervisors would return without checks, because their outage has shut nothing down yet. */
export function canBeCalledOff(
  { hosts, outage }: Maintenance,
  names: readonly string[],
  now: EpochMs,
): boolean {
  const isUntouched = (name: string): boolean => ['planned', 'draining'].includes(hosts[name]!.stage);
  return outage !== undefined && now < outage.stopAt && names.every(isUntouched);
}

/** The hypervisors for which somebody has to act. */
export function listHostsInTrouble(row: Maintenance, now: EpochMs): string[] {
  return listOpenHosts(row).filter((name) => hostMaintenanceAt(row, name, now).state === NEEDS_ATTENTION);
}

/** The servers that need most attention come first. */
export function listServerStates(row: Maintenance): ServerInMaintenance[] {
  return listMaintainedServers(row)
    .map((server) => ({ ...server, state: stateOfServer(server, row.hosts[server.host]) }))
    .toSorted((a, b) => SERVER_STATES.indexOf(a.state) - SERVER_STATES.indexOf(b.state));
}

function stateOfServer({ fate, off, end }: MaintainedServer, host: MaintainedHost | undefined): ServerState {
  const { stage, refusal, askedBack } = host ?? {};
  if (end?.kind === 'running') return off === undefined ? 'kept-running' : 'started';
  if (end !== undefined) return end.kind === 'left' ? 'left-off' : end.kind;
  if (off?.kind === 'crashed') return 'crashed';
  // A stop is recorded before it is requested. It has succeeded once its host has no refusal left.
  if (off !== undefined)
    return (stage === 'shutting-down' && refusal !== undefined) || stage === 'not-ready' ? 'stopping' : 'off';
  if (askedBack && (stage === 'planned' || stage === 'draining') && fate.kind !== 'was-off')
    return 'kept-running';
  if (stage === 'ready' || stage === 'running-commands') return 'was-off';
  return fate.kind === 'moves' && fate.way === 'restart' ? 'restarts' : fate.kind;
}

/** Whether it is down because of the maintenance. */
export function isOff({ state }: ServerInMaintenance): boolean {
  return state === 'off' || state === 'crashed' || state === 'failed';
}

export function mayStillRun({ state }: ServerInMaintenance): boolean {
  return ['left-to-you', 'goes-off', 'restarts', 'moves', 'not-moved', 'stopping'].includes(state);
}
