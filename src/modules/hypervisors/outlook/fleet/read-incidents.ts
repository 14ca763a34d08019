/** Reads the incidents of the fleet, each with the machines that wait for it and with its deadline. */

import { once } from '../../../../common/once.ts';
import { BREAKERS, onlyPartOf, resetCommand } from '../../../../core/breakers/breakers.ts';
import type { ReportItem } from '../../../../core/reports/report.ts';
import { reportText } from '../../../../core/reports/text.ts';
import {
  listCrashes,
  listOpenCrashes,
  listSilences,
  stateOfMachine,
} from '../../harm/crashed-machines/crashes.ts';
import {
  type HostFailure,
  hasDisabledHost,
  type Incident,
  type IncidentFacts,
  listIncidents,
  listTroubledHosts,
  withExposed,
} from '../../harm/incidents/incidents.ts';
import { mayBeHarmed } from '../../harm/signs/suspects.ts';
import { asSystemVersion } from '../../names/stand-ins.ts';
import { judgeSystem } from '../../names/system.ts';
import { Verdict } from '../../names/verdict.ts';
import { isRejected } from '../../tables/bad-kernels.ts';
import { currentClaim, describeClaim } from '../../tables/claims.ts';
import { isLossReason } from '../../tables/disable-reason.ts';
import { kernelBreaker, listAccused, runsAccused } from '../../tables/reboot-breakers.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { isLeftOffBy, SERVER_MOVES } from '../../tables/servers.ts';
import { WATCHED_MACHINES, type WatchedMachines } from '../../tables/watched-machines.ts';
import { LOST_SERVERS, WATCHED_SERVERS } from '../../tables/watched-servers.ts';
import { findOpenBreaker } from './current-reasons.ts';
import { findFailedMove } from './failed-move-obstacles.ts';
import type { FleetView } from './fleet-view.ts';
import type { HypervisorStatus, MachineStatus } from './hypervisor-status.ts';
import { labelStoredKind } from './kind-labels.ts';
import { needsSomebody } from './obstacles.ts';
import { obstructedItem } from './obstructed.ts';
import { findRejectedKernel } from './stopped-kernel.ts';
import type { FactSource } from './stored-facts.ts';

export async function readIncidents(source: FactSource, view: FleetView): Promise<Incident[]> {
  const { observed, claims = {}, now } = view;
  const [breakers, lost, watched, machineRows] = await Promise.all([
    source.rows(BREAKERS),
    source.rows(LOST_SERVERS),
    source.rows(WATCHED_SERVERS),
    source.rows(WATCHED_MACHINES),
  ]);
  // Whoever has drained a host for maintenance may switch it off.
  const mayBeOff = (name: string) => (observed.get(name)?.maintenance?.stage ?? 'draining') !== 'draining';
  const machines = Object.fromEntries([...machineRows].filter(([name]) => !mayBeOff(name)));
  const incidents = listIncidents({
    breakers,
    failures:
      observed.size === 0 ? await readUncheckedFailures(source, breakers) : await readFailures(source, view),
    crashes: listLatestCrashes(machines, view),
    silences: listSilences(machines, now),
    lost: [...lost.values()],
    suspects: [...watched.values()].filter((server) => mayBeHarmed(server, breakers)),
    disabledAfterLoss: [...observed].flatMap(([name, { seen }]) =>
      isLossReason(seen.disabled ?? '') ? name : [],
    ),
    claimOf: (host) => currentClaim(claims, host, now),
  });
  return incidents.map((incident) => withConsequences(incident, view, machines));
}

/** Adds the other machines that run its stopped update or wait for its stops, and their deadline. */
export function withConsequences(incident: Incident, view: FleetView, machines: WatchedMachines): Incident {
  const { reinstall } = view.site.rules;
  // Only the first boot of a system records it, but the host reports it ever after.
  const hasAccusedSystem = (name: string, breaker: string): boolean =>
    reinstall !== undefined &&
    listAccused(breaker).includes(asSystemVersion(reinstall.to)) &&
    judgeSystem(view.observed.get(name)?.seen.system, reinstall) === 'new';
  const runningIt = view.hypervisors.flatMap(({ name, kernel }) => {
    const runs = ({ name: breaker }: Incident['stops'][number]): boolean =>
      kernel !== undefined &&
      (runsAccused({ ...machines[name]?.boot, kernel }, breaker) || hasAccusedSystem(name, breaker));
    return incident.stops.some(runs) ? name : [];
  });
  const kinds = incident.stops.flatMap((stop) => onlyPartOf(stop) ?? []);
  const kindLabels = Object.fromEntries(kinds.map((kind) => [kind, labelStoredKind(kind, view.observed)]));
  return { ...withWaiting(withExposed(incident, runningIt), view), kindLabels };
}

/**
 * The machines of which the incidents tell all that matters: their own, and those that wait for a stop, unless an operator
 * has something else to do for them. No owner can help a stopped machine by clearing it.
 */
export function listExplained(incidents: readonly Incident[], view: FleetView): Set<string> {
  const waiting = new Set(incidents.flatMap((incident) => incident.waiting ?? []));
  // The hosts of an image's harmed guests may not have had their own turn yet.
  const named = listTroubledHosts(
    incidents.flatMap(({ stops, troubles }) => (stops.length > 0 ? troubles : [])),
  );
  const isHeld = ({ name, obstacles }: MachineStatus): boolean =>
    waiting.has(name) || (named.includes(name) && obstacles.some(({ code }) => code === 'breaker-open'));
  const followsFromStop = (name: string, code: string): boolean =>
    FROM_STOPS.has(code) || (code === 'capacity-missing' && lacksRoomOf([...named, ...waiting], name, view));
  const onlyWaiting = [...view.hypervisors, ...view.controllers]
    .filter(isHeld)
    .filter(({ name, obstacles }) =>
      obstacles.every(({ code, who }) => who !== 'operator' || followsFromStop(name, code)),
    );
  const outOfOrder = incidents
    .flatMap(({ troubles }) => troubles)
    .filter((trouble) => hasDisabledHost(trouble) || !(trouble.isOver || 'servers' in trouble));
  const troubled = listTroubledHosts(incidents.flatMap(({ troubles }) => troubles));
  const onlyAwaitingRepair = view.hypervisors.filter(
    (host) => troubled.includes(host.name) && awaitsOnlyRepair(host, view),
  );
  return new Set([
    ...listTroubledHosts(outOfOrder),
    ...[...onlyWaiting, ...onlyAwaitingRepair].map(({ name }) => name),
  ]);
}

/** Whether all that people have to do for the hypervisor is to repair the servers whose migrations have failed. */
function awaitsOnlyRepair({ name, obstacles }: HypervisorStatus, { observed }: FleetView): boolean {
  const facts = observed.get(name)!;
  const lasting = obstacles.filter(({ who }) => who !== 'nobody');
  return lasting.length > 0 && lasting.every((obstacle) => findFailedMove(obstacle, facts) !== undefined);
}

const FROM_STOPS = new Set(['breaker-open', 'no-safe-target', 'out-of-reach']);

/** Whether the hypervisor's servers lack room while suitable hosts are out of service, all of which are among `hosts`. */
function lacksRoomOf(hosts: readonly string[], name: string, { observed }: FleetView): boolean {
  const missed = (observed.get(name)?.plan?.reasons ?? []).flatMap(({ code, facts }) =>
    code === 'capacity-missing' ? facts.outOfService : [],
  );
  return missed.length > 0 && missed.every((host) => hosts.includes(host));
}

async function readFailures(
  source: FactSource,
  { hypervisors, observed, now }: FleetView,
): Promise<HostFailure[]> {
  const readMoves = once(async () => [...(await source.rows(SERVER_MOVES)).values()]);
  const failures: HostFailure[] = [];
  for (const status of hypervisors.filter(({ state }) => state === 'failed')) {
    const { name } = status;
    const { reboot: record, repairCheck, maintenance, awaitsSecondLook, retriesStart } = observed.get(name)!;
    if (record === undefined || maintenance !== undefined) continue;
    const mayHaveServersOff = record.hasStoppedServers === true && status.servers !== 0;
    failures.push({
      name,
      record,
      repair: repairCheck,
      isLeftToDaemon: awaitsSecondLook,
      retriesStart,
      isKernelRejected: isRejected(observed.get(name)?.breakers ?? {}, record.kernel),
      hasServersOff: mayHaveServersOff && (await readMoves()).some((moves) => isLeftOffBy(record.run, moves)),
      canResume: await canResume(source, record),
      facts: obstructedItem({ ...status, names: [name] }, now).facts,
    });
  }
  return failures;
}

/** A YAML job can reboot a host before any check of the fleet, so that only the record of that reboot is known. */
async function readUncheckedFailures(
  source: FactSource,
  breakers: IncidentFacts['breakers'],
): Promise<HostFailure[]> {
  const failed = [...(await source.rows(REBOOTS))].filter(([, { verdict }]) => verdict === Verdict.failed);
  const moves = failed.length === 0 ? [] : [...(await source.rows(SERVER_MOVES)).values()];
  return Promise.all(
    failed.map(async ([name, record]) => ({
      name,
      record,
      isKernelRejected: isRejected(Object.fromEntries(breakers), record.kernel),
      hasServersOff: moves.some((ofServer) => isLeftOffBy(record.run, ofServer)),
      canResume: await canResume(source, record),
    })),
  );
}

async function canResume(source: FactSource, { isCancelled, run }: HostFailure['record']): Promise<boolean> {
  return !isCancelled && ((await source.mayResume?.(run)) ?? true);
}

/** A crash that is over still accounts for its stop. */
function listLatestCrashes(
  machines: WatchedMachines,
  { observed, now }: FleetView,
): IncidentFacts['crashes'] {
  const open = listOpenCrashes(machines, now, (name) => {
    const seen = observed.get(name)?.seen;
    return seen?.up === false && seen.answer?.need === 'unclear';
  });
  const past = listCrashes(machines)
    .filter(({ name, isBlamed }) => isBlamed && stateOfMachine(machines[name], now) !== 'silent')
    .map((crash) => ({ ...crash, isDown: machines[crash.name]?.boot?.bootId === undefined, isOver: true }));
  return [...new Map([...past, ...open].map((crash) => [crash.name, crash])).values()];
}

function withWaiting(incident: Incident, view: FleetView): Incident {
  const { hypervisors, controllers, observed, dueMachines } = view;
  const own = listTroubledHosts(incident.troubles);
  const breakers = Object.fromEntries(incident.stops.map((stop) => [stop.name, stop]));
  const resets = new Set(incident.stops.map(({ name }) => resetCommand(name)));
  const hasStopAsObstacle = ({ obstacles }: MachineStatus): boolean =>
    obstacles.some(({ actions }) => actions.some(({ command = '' }) => resets.has(command)));
  // A stop is no obstacle yet while the daemon may end it, or while something else is in the way too.
  const wouldBeStopped = ({ name, state, unpatchedSince }: HypervisorStatus): boolean =>
    state !== 'failed' &&
    unpatchedSince !== undefined &&
    findOpenBreaker({ ...observed.get(name)!, breakers }) !== undefined;
  const held =
    resets.size === 0
      ? []
      : [
          ...hypervisors.filter((host) => hasStopAsObstacle(host) || wouldBeStopped(host)),
          ...controllers.filter(hasStopAsObstacle),
        ];
  const stopped = held.map(({ name }) => name);
  const outOfService = resets.size === 0 ? [] : [...own, ...stopped];
  const withoutRoom = hypervisors.flatMap(({ name, obstacles }) =>
    obstacles.some(({ code }) => code === 'capacity-missing') && lacksRoomOf(outOfService, name, view)
      ? name
      : [],
  );
  const waiting = [...new Set([...stopped, ...withoutRoom])].filter((name) => !own.includes(name));
  const wouldBoot = [...hypervisors, ...controllers].flatMap(({ name, stoppedKernel: mark }) =>
    mark?.bootsNext && !mark.isRunning && kernelBreaker(mark.kernel) in breakers ? name : [],
  );
  const concerned = new Set([...own, ...waiting]);
  const dueDates = dueMachines.filter(({ name }) => concerned.has(name)).map(({ dueAt }) => dueAt);
  return {
    ...incident,
    waiting,
    wouldBoot,
    dueAt: dueDates.length === 0 ? undefined : Math.min(...dueDates),
  };
}

/** One calm line for each claimed machine that would otherwise need somebody. */
export function listClaimItems(view: FleetView): ReportItem[] {
  return [...view.hypervisors, ...view.controllers].flatMap((machine) => {
    const { name, label } = machine;
    const claim = currentClaim(view.claims ?? {}, name, view.now);
    const { reboot, machineState } = view.observed.get(name) ?? {};
    const rejected = findRejectedKernel(machine);
    if (
      claim === undefined ||
      !(
        needsSomebody(machine) ||
        rejected !== undefined ||
        machineState === 'down' ||
        machineState === 'silent'
      )
    )
      return [];
    const state =
      label === 'failed' && reboot?.verdict === Verdict.failed
        ? reportText`It failed on ${{ day: reboot.at }}, and is`
        : 'It is';
    return {
      subject: name,
      code: 'claimed',
      facts: { hypervisors: [name], ...(rejected && { rejectedKernel: rejected }) },
      text: reportText`${state} ${describeClaim(claim)}.${rejected === undefined ? '' : ` It is still running the rejected kernel ${rejected}.`}`,
    };
  });
}

export function isClaimed({ claims = {}, now }: Pick<FleetView, 'claims' | 'now'>, name: string): boolean {
  return currentClaim(claims, name, now) !== undefined;
}
