/**
 * One cause is one incident, however many hosts, servers and stops it touches. Incidents are derived and never stored.
 * Alarms, the morning mail, `status`, `why` and the console all show them.
 */

import { byName } from '../../../../common/names.ts';
import { isChildRun } from '../../../../common/run-names.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import type { ReportItem } from '../../../../core/reports/report.ts';
import { ALL_REBOOTS, kernelOfBreaker, LIVE_MIGRATION, targetOfBreaker } from '../../names/breakers.ts';
import { CHECKS_FAILED } from '../../names/reason.ts';
import { describeUpdate, hasUpdate } from '../../names/update.ts';
import { explainPresentFaults } from '../../obstacles/describe-outcome.ts';
import type { Claim } from '../../tables/claims.ts';
import { listAccused, updateBreaker } from '../../tables/reboot-breakers.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { RepairCheck } from '../../tables/repair-checks.ts';
import { isHostFailure, type LostServer, type Suspect } from '../../tables/watched-servers.ts';
import {
  errorCause,
  failureCause,
  silenceCause,
  updateFailureCause,
  withdrawalCause,
} from '../breakers/causes.ts';
import type { MachineSilence, OpenCrash } from '../crashed-machines/crashes.ts';
import { listUpdateBreakersOf } from '../lost-servers/blame-losses.ts';
import { isStillDown } from '../lost-servers/still-down.ts';
import { listHeldBreakers } from '../signs/suspects.ts';

/** A hypervisor that its run has left out of service. */
export interface HostFailure {
  readonly name: string;
  readonly record: RebootRecord;
  readonly repair?: RepairCheck | undefined;
  /** The daemon is going to look at it again. */
  readonly isLeftToDaemon?: boolean | undefined;
  readonly retriesStart?: boolean | undefined;
  readonly hasServersOff: boolean;
  readonly isKernelRejected?: boolean;
  readonly canResume: boolean;
  /** Its state and obstacles, for the JSON of its item. */
  readonly facts?: ReportItem['facts'];
}

/** What has gone wrong on one machine. */
export type HostTrouble = {
  readonly host: string;
  readonly at: EpochMs;
  readonly run: string;
  /** The names of the open breakers that it accounts for. */
  readonly stops: readonly string[];
  /** The trouble itself has ended, and only its consequences remain. */
  readonly isOver?: boolean;
  /** The claim of the person who knows of it. */
  readonly claim?: Claim | undefined;
} & (
  | { readonly kind: 'failed'; readonly failure: HostFailure }
  | { readonly kind: 'crashed'; readonly crash: OpenCrash }
  | { readonly kind: 'silent'; readonly silence: MachineSilence }
  | { readonly kind: 'lost'; readonly servers: readonly LostServer[]; readonly isHostDisabled: boolean }
  | { readonly kind: 'suspect'; readonly servers: readonly Suspect[] }
);

export type NamedStop = Breaker & { readonly name: string };

export interface Incident {
  /** Causes come before their effects. It is empty if only the stops still know their cause. */
  readonly troubles: readonly HostTrouble[];
  /** The widest comes first. */
  readonly stops: readonly NamedStop[];
  /** The other machines that the stops hold back. Absent if that is not known. */
  readonly waiting?: readonly string[];
  /** The earliest deadline of those, and of its own machines. */
  readonly dueAt?: EpochMs | undefined;
  /** The other hypervisors that are running the stopped update. */
  readonly exposed?: readonly string[];
  /** The machines that are running another kernel, but would boot the stopped one next. */
  readonly wouldBoot?: readonly string[];
  /** What people read for the kinds to which its stops are limited, by their stored names. */
  readonly kindLabels?: Readonly<Record<string, string>>;
}

export interface IncidentFacts {
  readonly breakers: ReadonlyMap<string, Breaker>;
  readonly failures?: readonly HostFailure[];
  readonly crashes?: readonly (OpenCrash & { readonly isOver?: boolean })[];
  readonly silences?: readonly MachineSilence[];
  readonly lost?: readonly LostServer[];
  readonly suspects?: readonly Suspect[];
  /** The hypervisors that are disabled because a server was lost on them. */
  readonly disabledAfterLoss?: readonly string[];
  readonly claimOf?: (host: string) => Claim | undefined;
}

/** Harm is noticed at the start of an inspection, and its breaker opens at the end. */
const LONGEST_INSPECTION_MS = HOUR_MS;

/** The incidents that stop the most come first. */
export function listIncidents(facts: IncidentFacts): Incident[] {
  const stops = listStops(facts.breakers);
  const troubles = listTroubles(facts, stops)
    .filter((trouble) => !trouble.isOver || trouble.stops.length > 0 || hasDisabledHost(trouble))
    .map((trouble) => withClaim(trouble, facts.claimOf?.(trouble.host)));
  const groups = groupLinked<HostTrouble | NamedStop>([...stops, ...troubles], (part) =>
    'host' in part ? listLinks(part) : [`stop ${part.name}`, `reason ${part.since} ${part.why}`],
  );
  return groups.map((parts) => ({
    troubles: parts.filter((part) => 'host' in part),
    stops: parts.filter((part) => 'name' in part),
  }));
}

/** Whether people have claimed all of it, and it holds nothing back. */
export function isInHand({ troubles, stops, waiting }: Incident): boolean {
  const holdsOthers = stops.some(({ name }) => name === ALL_REBOOTS) || waiting?.length !== 0;
  return troubles.length > 0 && troubles.every(({ claim }) => claim !== undefined) && !holdsOthers;
}

export function isWithdrawal({ name, causes = [] }: NamedStop): boolean {
  const kernel = kernelOfBreaker(name);
  return kernel !== undefined && causes.some(({ faults }) => faults.includes(withdrawalCause(kernel)));
}

export function listTroubledHosts(troubles: readonly HostTrouble[]): string[] {
  return [...new Set(troubles.map(({ host }) => host))];
}

export function hasDisabledHost(trouble: HostTrouble): boolean {
  return trouble.kind === 'lost' && trouble.isHostDisabled;
}

/** Whether the host has not been reached since we rebooted it. */
export function isAway({ record, repair }: HostFailure): boolean {
  const hadNoAnswer = record.wasAway === true && record.unansweredStep !== undefined;
  return hadNoAnswer && record.requestedAt !== undefined && (repair?.kind ?? 'away') === 'away';
}

/** Whether the host is back from our reboot, and only its compute service or a network agent has not been heard from. */
export function lacksOnlyServices({ record, repair }: HostFailure): boolean {
  const isUnheard = record.unansweredStep !== undefined && record.reason?.code === CHECKS_FAILED;
  return isUnheard && !record.wasAway && record.requestedAt !== undefined && repair === undefined;
}

/** It is the same for hosts that have failed in the same way. */
function symptomOf(failure: HostFailure): string {
  const { name, record, repair, hasServersOff } = failure;
  const finding = isAway(failure) ? 'away' : explainPresentFaults(record, repair).replaceAll(name, '');
  return JSON.stringify([finding, describeUpdate(record), hasServersOff && name, repair?.isEnabled === true]);
}

/** The symptom that the failure would have had on an empty host. */
function symptomWithoutServers(failure: HostFailure): string {
  const { record } = failure;
  const reason =
    record.reason?.code === CHECKS_FAILED
      ? { ...record.reason, facts: { ...record.reason.facts, before: undefined } }
      : record.reason;
  return symptomOf({ ...failure, record: { ...record, reason }, hasServersOff: false });
}

/** A kernel that a person has rejected needs no further decision. */
function listStops(breakers: IncidentFacts['breakers']): NamedStop[] {
  const open = [...breakers]
    .filter(([, { state, rejected }]) => state === 'open' && rejected === undefined)
    .map(([name, breaker]) => ({ ...breaker, name }))
    .toSorted((a, b) => byName(a.name, b.name));
  return [
    ...open.filter(({ name }) => name === ALL_REBOOTS),
    ...open.filter(({ name }) => name === LIVE_MIGRATION),
    ...open.filter(({ name }) => listAccused(name).length > 0),
    ...open.filter(({ name }) => targetOfBreaker(name) !== undefined),
  ];
}

function listTroubles(facts: IncidentFacts, stops: readonly NamedStop[]): HostTrouble[] {
  const {
    failures = [],
    crashes = [],
    silences = [],
    lost = [],
    suspects = [],
    disabledAfterLoss = [],
  } = facts;
  const heldBy = (...own: string[]): string[] =>
    stops.flatMap(({ name, causes }) =>
      causes?.some(({ faults }) => own.some((cause) => faults.includes(cause))) ? name : [],
    );
  // A breaker that harm has opened lists no causes.
  const openedBy = (noticedAt: EpochMs, names: readonly string[]): string[] =>
    stops.flatMap(({ name, since }) =>
      names.includes(name) && noticedAt > since - LONGEST_INSPECTION_MS ? name : [],
    );
  const stopsOfLoss = (loss: LostServer): string[] => [
    ...heldBy(errorCause(loss.id)),
    ...openedBy(loss.noticedAt, listOpenedByLoss(loss)),
  ];
  const hasConsequence = (loss: LostServer): boolean =>
    isStillDown(loss) ||
    stopsOfLoss(loss).length > 0 ||
    (loss.isBlamed && disabledAfterLoss.includes(loss.hypervisor));

  return [
    ...crashes.map((crash): HostTrouble => {
      const { name: host, at, run, isOver } = crash;
      return {
        kind: 'crashed',
        crash,
        host,
        at,
        run,
        isOver,
        stops: crash.isBlamed ? openedBy(crash.noticedAt, [updateBreaker(crash)]) : [],
      };
    }),
    ...silences.map((silence): HostTrouble => {
      const { name: host, at, run } = silence;
      const accused = silence.isBlamed && hasUpdate(silence) ? [updateBreaker(silence)] : [];
      return {
        kind: 'silent',
        silence,
        host,
        at,
        run,
        stops: [...heldBy(silenceCause(host)), ...openedBy(silence.noticedAt, accused)],
      };
    }),
    ...byHost(lost.filter(hasConsequence)).map(
      ([host, servers]): HostTrouble => ({
        kind: 'lost',
        servers,
        host,
        at: Math.max(...servers.map(({ noticedAt }) => noticedAt)),
        run: servers[0]!.run,
        isOver: !servers.some(isStillDown),
        isHostDisabled: disabledAfterLoss.includes(host),
        stops: servers.flatMap(stopsOfLoss),
      }),
    ),
    ...byHost(suspects).map(
      ([host, servers]): HostTrouble => ({
        kind: 'suspect',
        servers,
        host,
        at: Math.min(...servers.map(({ suspicion }) => suspicion.noticedAt)),
        run: servers[0]!.run,
        stops: servers.flatMap((server) => listHeldBreakers(server, facts.breakers)),
      }),
    ),
    ...failures.map((failure): HostTrouble => {
      const { name: host, record } = failure;
      return {
        kind: 'failed',
        failure,
        host,
        at: record.at,
        run: record.run,
        stops: [
          ...heldBy(failureCause(host), updateFailureCause(host, record)),
          ...(record.hostDid === 'never-went-down' ? openedBy(record.at, [updateBreaker(record)]) : []),
        ],
      };
    }),
  ];
}

/** The names of the breakers that this loss has opened for good. */
export function listOpenedByLoss(loss: LostServer): string[] {
  if (!loss.isBlamed || loss.isTolerated) return [];
  return [
    ...(isHostFailure(loss) || loss.stopsOnlyUpdate ? [] : [ALL_REBOOTS]),
    ...listUpdateBreakersOf(loss),
  ];
}

function byHost<Server extends { readonly hypervisor: string }>(
  servers: readonly Server[],
): [string, Server[]][] {
  return [...Map.groupBy(servers, ({ hypervisor }) => hypervisor)].toSorted(([a], [b]) => byName(a, b));
}

function withClaim(trouble: HostTrouble, claim: Claim | undefined): HostTrouble {
  return claim !== undefined && isCoveredBy(claim, trouble) ? { ...trouble, claim } : trouble;
}

/** A claim covers what was known when it was made, and what its holder does to the host. It never covers a server that is down. */
function isCoveredBy({ since }: Claim, trouble: HostTrouble): boolean {
  const wasKnown = trouble.at <= since;
  switch (trouble.kind) {
    case 'failed':
      return !trouble.failure.hasServersOff && (wasKnown || trouble.failure.record.isUnattended === false);
    case 'crashed':
      return wasKnown;
    case 'silent':
      return true;
    case 'lost':
      return wasKnown && trouble.isOver === true;
    case 'suspect':
      return false;
  }
}

/**
 * Troubles belong together if they share a host, a stop or a drain. Those that stop nothing also do if they are alike,
 * and such a failure joins a like one that has caused a stop.
 */
function listLinks(trouble: HostTrouble): string[] {
  const links = [`host ${trouble.host}`, ...trouble.stops.map((name) => `stop ${name}`)];
  const isFromDrain =
    trouble.kind === 'lost' ||
    (trouble.kind === 'failed' && trouble.failure.record.requestedAt === undefined);
  if (isFromDrain && isChildRun(trouble.run)) links.push(`drain ${trouble.run}`);
  if (trouble.claim !== undefined) return links;
  if (trouble.stops.length === 0) return [...links, likenessOf(trouble)];
  return trouble.kind === 'failed' ? [...links, symptomWithoutServers(trouble.failure)] : links;
}

/** Troubles with the same likeness are told in one sentence. */
export function likenessOf(trouble: HostTrouble): string {
  if (trouble.kind === 'failed') return symptomOf(trouble.failure);
  return trouble.kind === 'silent' ? trouble.kind : `${trouble.kind} ${trouble.host}`;
}

/** Groups the parts that share a link, directly or through others. Their order stays. */
function groupLinked<Part>(parts: readonly Part[], linksOf: (part: Part) => readonly string[]): Part[][] {
  const parents = new Map<string, string>();
  const rootOf = (link: string): string => (parents.has(link) ? rootOf(parents.get(link)!) : link);
  const links = parts.map(linksOf);
  for (const own of links) {
    const [root, ...others] = new Set(own.map(rootOf).toReversed());
    for (const other of others) parents.set(other, root!);
  }
  return [...Map.groupBy(parts, (_, i) => rootOf(links[i]![0]!)).values()];
}

export function withExposed(incident: Incident, runningIt: readonly string[]): Incident {
  if (incident.stops.every(({ name }) => listAccused(name).length === 0)) return incident;
  const own = listTroubledHosts(incident.troubles);
  return { ...incident, exposed: runningIt.filter((name) => !own.includes(name)).toSorted(byName) };
}

/** A mail may be read hours later, so it has the ways on for a host that has stayed away. */
export function asIfLasting(incident: Incident): Incident {
  const troubles = incident.troubles.map((trouble) =>
    trouble.kind === 'failed'
      ? { ...trouble, failure: { ...trouble.failure, isLeftToDaemon: false } }
      : trouble,
  );
  return { ...incident, troubles };
}
