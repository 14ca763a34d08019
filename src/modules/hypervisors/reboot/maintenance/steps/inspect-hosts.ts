/** Finds the present state of the hosts of a maintenance. It changes nothing, so runs and the daemon share it. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { formatCount, formatList } from '../../../../../common/format.ts';
import { plainName, serverName } from '../../../../../common/names.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { ServiceState } from '../../../../openstack/fleet/cloud.ts';
import { readData } from '../../../drain/steps/read-data.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { askBoot, askGuests } from '../../../machine/probes/steps/ask-host.ts';
import { probeMachines, unlessCloudIsAway } from '../../../machine/probes/steps/probe-machines.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { isOfAnotherRun, maintenanceReason } from '../../../tables/disable-reason.ts';
import {
  findHoldingClaim,
  isRetirement,
  listMaintainedServers,
  listOpenHosts,
  type MaintainedHost,
  type Maintenance,
} from '../../../tables/maintenances.ts';
import type { ExpectedHost } from '../../boot-checks/post-reboot-checks.ts';
import type { CheckingClients, CheckingScope } from '../../boot-checks/steps/verify-host.ts';
import type { FailedWork } from '../../repair/failed-work.ts';
import { findPresentState } from '../../repair/steps/judge-failed-host.ts';
import { findReadinessTime, findReturnTime, isUntouched } from '../due.ts';
import type { HostFinding } from '../judge-host.ts';
import { findRunningServers } from './find-running.ts';

export const HOSTS_AT_ONCE = 32;

interface Look {
  readonly clients: CheckingClients;
  readonly scope: CheckingScope;
  readonly row: Maintenance;
  readonly now: EpochMs;
}

/** Hosts from which nothing is expected yet are left out, and cost no request. */
export async function inspectHosts(look: Look): Promise<Record<string, HostFinding>> {
  const { clients, scope, row, now } = look;
  const isOut = (host: MaintainedHost): boolean => {
    if (row.outage === undefined) return !isUntouched(host);
    return row.outage.isFinal ? host.stage !== 'planned' : now >= findReadinessTime(row.outage, host);
  };
  const inspectOutgoing = isRetirement(row) ? inspectData : inspectGuests;
  const names = listOpenHosts(row).filter(
    (name) => findReturnTime(row, name, now) !== undefined || isOut(row.hosts[name]!),
  );
  if (names.length === 0) return {};
  const services = await unlessCloudIsAway(() => clients.cloud.serviceStates(names));
  const claims = Object.fromEntries(await scope.table(CLAIMS).all());
  const findings = await mapWithLimit(names, HOSTS_AT_ONCE, async (name): Promise<[string, HostFinding]> => {
    const service = services?.get(name);
    if (services !== undefined && service === undefined) return [name, { kind: 'removed' }];
    const isReturning = findReturnTime(row, name, now) !== undefined;
    const claim = findHoldingClaim(row, name, currentClaim(claims, name, now));
    // Whatever the person who has claimed the host does to it says nothing about its kernel.
    const found: HostFinding =
      isReturning && claim !== undefined && !row.hosts[name]!.waitsForOperator
        ? { kind: 'unknown' }
        : await (isReturning ? inspectReturn : inspectOutgoing)(look, name, service);
    const running =
      isReturning && service?.up && now >= (row.outage?.from ?? Infinity)
        ? await unlessCloudIsAway(() => findRunningServers(clients, row, name, { now, signal: scope.signal }))
        : undefined;
    const isDark = (found.kind === 'away' && !service?.up) || undefined;
    return [name, { ...found, running, isDark, claim, disabled: service && (service.disabled ?? null) }];
  });
  return Object.fromEntries(findings);
}

/** A maintenance expects neither a reboot nor a particular kernel. Undefined if the host was never prepared. */
export function readWork({ hosts }: Maintenance, name: string): FailedWork | undefined {
  const { expected, askedBack } = hosts[name]!;
  if (expected === undefined) return undefined;
  const accepted = askedBack?.acceptChanges ? ['*'] : [];
  return { stage: 'drain', expected: { ...(expected as unknown as ExpectedHost), accepted } };
}

async function inspectReturn(
  { clients, scope, row, now }: Look,
  name: string,
  service: ServiceState | undefined,
): Promise<HostFinding> {
  const host = row.hosts[name]!;
  const isCalledOff = isUntouched(host) && now < (row.outage?.stopAt ?? 0);
  const needsLook = host.waitsForOperator
    ? host.checks !== undefined
    : row.outage !== undefined && !isCalledOff;
  if (service === undefined || !needsLook) return { kind: 'unknown' };
  const services = new Map([[name, service]]);
  const reading = (await probeMachines(clients, [name], { services, signal: scope.signal })).get(name)!;
  const work = readWork(row, name);
  const state = await unlessCloudIsAway(() => findPresentState(clients, scope, { name, work }, reading));
  if (state === undefined) return { kind: 'unknown' };
  const bootedAt = reading.answer.kind === 'answered' ? reading.answer.bootedAt : undefined;
  if (state.kind === 'sound') return { kind: 'sound', bootedAt };
  const { kind, why, findings } = state;
  if (findings === undefined) return { kind, why };
  const { isVersionStopped } = findings;
  return { kind: 'broken', why, isVersionStopped, failsSince: isVersionStopped ? undefined : bootedAt };
}

/** Nova lets owners start their stopped servers on a disabled hypervisor. Only the host itself can show that it is empty. */
async function inspectGuests(
  look: Look,
  name: string,
  service: ServiceState | undefined,
): Promise<HostFinding> {
  const { clients, scope, row } = look;
  const { stage, needsLook = false } = row.hosts[name]!;
  const isFirstLook = stage === 'shutting-down' || isUntouched(row.hosts[name]!) || needsLook;
  if (row.outage !== undefined && !isFirstLook && !service?.up) return { kind: 'unknown' };
  const running = await listRunning(look, name, service);
  if (stage === 'ready') {
    if (running.length === 0) return { kind: 'unknown' };
    const why = `the hypervisor is no longer empty, so do not switch it off. Somebody has started ${formatList(running, 3)}`;
    return { kind: 'occupied', why };
  }
  if (row.outage === undefined && !needsLook) return { kind: 'unknown' };
  const guests = await askGuests(clients, name, clients.options.listDomains, scope.signal);
  if (!guests.known && (!isFirstLook || (needsLook && service === undefined))) return { kind: 'unknown' };
  if (!guests.known && service?.up) return { kind: 'occupied', why: guests.why };
  const count = guests.known ? Math.max(guests.domains.length, guests.processes) : running.length;
  if (count === 0)
    return {
      kind: 'empty',
      wasOff: stage === 'not-ready' && guests.known ? await hasBeenOff(look, name) : undefined,
    };
  const names = running.length === 0 ? 'Nova does not list them' : formatList(running, 3);
  const why = guests.known
    ? `it still runs ${formatCount(count, 'guest')}: ${names}`
    : `it has gone down with ${formatCount(count, 'running server')}: ${names}`;
  return { kind: 'occupied', why };
}

/** A retiring host is asked only once Nova lists no server on it. Once it is ready, it may be switched off. */
async function inspectData(
  { clients, scope, row }: Look,
  name: string,
  service: ServiceState | undefined,
): Promise<HostFinding> {
  const { stage, advancingRun } = row.hosts[name]!;
  const isLent = isOfAnotherRun(service?.disabled ?? '', maintenanceReason(row.run, row.reason));
  const hasMoves = Object.values(row.servers).some(
    ({ host, fate, end }) => host === name && fate.kind === 'moves' && !end,
  );
  const mayBeAsked = service !== undefined && !isLent && !hasMoves && advancingRun === undefined;
  const occupancy = mayBeAsked ? await unlessCloudIsAway(() => clients.cloud.occupancy(name)) : undefined;
  if (occupancy === undefined) return { kind: 'unknown' };
  // A host that somebody has enabled can get a server at any moment.
  if (occupancy.servers.length > 0 || service!.disabled === undefined) return { kind: 'in-use' };
  if (stage === 'ready') return { kind: 'unknown' };
  return { kind: 'vacated', data: await readData(clients, scope, name, { keeps: [] }) };
}

async function hasBeenOff({ clients, scope, row }: Look, name: string): Promise<true | undefined> {
  const boot = await askBoot(clients, name, scope.signal);
  const bootedAt = 'away' in boot ? undefined : parseBootTime(boot);
  return (bootedAt ?? 0) > (row.outage?.from ?? Infinity) || undefined;
}

/** While Nova is away, the row says which servers were left running. */
async function listRunning(
  { clients, row }: Look,
  name: string,
  service: ServiceState | undefined,
): Promise<string[]> {
  const occupancy = service && (await unlessCloudIsAway(() => clients.cloud.occupancy(name)));
  if (occupancy !== undefined)
    return occupancy.servers.filter(({ status }) => status === 'ACTIVE').map(serverName);
  if (row.hosts[name]!.stage !== 'shutting-down' && !isUntouched(row.hosts[name]!)) return [];
  return listMaintainedServers(row)
    .filter(({ host, fate, off, end }) => host === name && fate.kind !== 'was-off' && !off && !end)
    .map((server) => plainName(server.name));
}
