/** Derives the history of a hypervisor from what is stored about it. `describe-host-event.ts` has the words. */

import { isInTree, rootJobOf } from '../../../../common/run-names.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { EarlierNote } from '../../../../core/engine/runs/runs.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../../names/jobs.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { Verdict } from '../../names/verdict.ts';
import { explainOutcome } from '../../obstacles/describe-outcome.ts';
import {
  type FinishedMaintenance,
  type MaintenanceFacts,
  wasCalledOff,
} from '../../tables/finished-maintenances.ts';
import { type HostRecord, toOutcomeRecord } from '../../tables/host-records.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { Crash } from '../../tables/watched-machines.ts';
import { type HypervisorStatus, isPlanned } from '../fleet/hypervisor-status.ts';
import { type EventOf, type NamedMaintenance, nameMaintenance, sortEvents } from './event.ts';

const NIGHT_MS = 12 * HOUR_MS;

interface Request {
  readonly by: string;
  readonly reason: string;
}

/** `details` is absent if it explains the present state, which is shown above the history. */
interface Outcome {
  readonly details?: string | undefined;
  readonly isReinstallation?: true | undefined;
}

export interface HostEventFacts {
  readonly checked: { readonly hasAnswered: boolean; readonly why: string };
  /** The reboot has not ended, or has not succeeded at once. */
  readonly 'reboot-began': { readonly kernel: string };
  /** With `requestedAt`, it also stands for the beginning of the reboot. */
  readonly rebooted: Outcome & { readonly requestedAt?: EpochMs | undefined };
  /** Somebody else has brought that about. */
  readonly booted: { readonly why: string };
  readonly failed: Outcome;
  readonly returned: Outcome;
  readonly crashed: Pick<Crash, 'kind' | 'isUncertain'>;
  /** Consecutive nights with the same reason are one event. */
  readonly 'left-out': { readonly nights: readonly string[]; readonly why: string };
  readonly drained: Request;
  readonly 'outage-planned': NamedMaintenance & Request;
  readonly redated: NamedMaintenance;
  readonly closed: NamedMaintenance;
  readonly 'put-off': NamedMaintenance;
  readonly 'called-off': NamedMaintenance & { readonly by?: string | undefined };
  readonly 'maintenance-ended': NamedMaintenance & {
    readonly outcome?: string | undefined;
  };
  readonly 'maintenance-given-up': NamedMaintenance & { readonly why: string };
  readonly claimed: Request & { readonly until?: EpochMs | undefined };
  readonly unclaimed: Request;
  /** Anything else that a person has done, in the words of the activity. */
  readonly action: Request & { readonly what: string };
  /** What any other run has recorded about it. */
  readonly noted: Pick<EarlierNote, 'verdict' | 'code' | 'why'>;
}

export type HostEvent = EventOf<HostEventFacts>;

export interface HostPast {
  readonly status: HypervisorStatus;
  readonly seen: SeenHypervisor;
  /** Its latest outcome, which may be older than its first record. */
  readonly reboot?: RebootRecord | undefined;
  readonly records?: readonly HostRecord[];
  /** Open and finished ones, of any hypervisors. */
  readonly maintenances?: readonly (MaintenanceFacts & Partial<FinishedMaintenance>)[];
  readonly crashes?: readonly Crash[] | undefined;
  /** The events from the activity. */
  readonly byPeople?: readonly HostEvent[];
  readonly latestNote?: EarlierNote | undefined;
  readonly earlierNotes?: readonly EarlierNote[];
}

/** The newest event comes first. */
export function listHostEvents(past: HostPast): HostEvent[] {
  const { status, seen, crashes = [], byPeople = [] } = past;
  const records = withLatestOutcome(past).toSorted((a, b) => a.at - b.at);
  const maintenances = (past.maintenances ?? []).filter(({ hosts }) => Object.hasOwn(hosts, status.name));
  const notes = listPastNotes(past).filter(
    (note) => !records.some((record) => restates(note, record)) && !restatesMaintenance(note, maintenances),
  );
  const check: HostEvent | undefined = seen.answer && {
    at: seen.answer.at,
    code: 'checked',
    facts: { hasAnswered: seen.answer.need !== 'unclear', why: seen.answer.why },
  };
  return sortEvents([
    ...byPeople,
    ...maintenances.flatMap((row) => listMaintenanceEvents(row, status.name)),
    ...notes.map(({ at, run, ...facts }): HostEvent => ({ at: Date.parse(at), run, code: 'noted', facts })),
    ...listRecordEvents(records, status),
    ...crashes.map(
      ({ at, kind, isUncertain }): HostEvent => ({ at, code: 'crashed', facts: { kind, isUncertain } }),
    ),
    ...(check ? [check] : []),
  ]);
}

function withLatestOutcome({ reboot, records = [] }: HostPast): readonly HostRecord[] {
  if (reboot === undefined) return records;
  const { at, run, verdict, why } = reboot;
  if (records.some((record) => record.at === at && (record.kind === 'outcome' || record.kind === 'boot')))
    return records;
  // A maintenance never reboots its hosts.
  const isBoot = verdict === Verdict.rebooted && rootJobOf(run) === DRAIN_JOB;
  return [...records, isBoot ? { kind: 'boot', at, run, why } : toOutcomeRecord(reboot)];
}

/** The oldest record comes first. A record that continues the previous event takes its place. */
function listRecordEvents(records: readonly HostRecord[], status: HypervisorStatus): HostEvent[] {
  const events: HostEvent[] = [];
  for (const record of records) {
    const { at, run } = record;
    const last = events.at(-1);
    if (record.kind === 'reboot-request') {
      events.push({ at, run, code: 'reboot-began', facts: { kernel: record.kernel } });
    } else if (record.kind === 'boot') {
      events.push({ at, run, code: 'booted', facts: { why: record.why } });
    } else if (record.kind === 'left-out') {
      const { night, why } = record;
      const earlier = last?.code === 'left-out' && last.facts.why === why ? last.facts.nights : [];
      if (earlier.length > 0) events.pop();
      events.push({ at, run, code: 'left-out', facts: { nights: [...earlier, night], why } });
    } else {
      const { isReinstallation } = record;
      const text = explainOutcome(record);
      const details = record === records.at(-1) && text === status.why ? undefined : text;
      if (record.verdict === Verdict.rebooted && hasFailedWithoutRequest(events, run)) {
        const unasked = 'It had passed its checks after a boot that Nightshift had not requested.';
        events.push({ at, run, code: 'returned', facts: { details: unasked } });
      } else if (record.verdict === Verdict.rebooted) {
        const request = last?.code === 'reboot-began' && last.run === run ? events.pop() : undefined;
        events.push({
          at,
          run,
          code: 'rebooted',
          facts: { details, isReinstallation, requestedAt: request?.at },
        });
      } else {
        events.push({
          at,
          run,
          code: record.verdict === Verdict.failed ? 'failed' : 'returned',
          facts: { details, isReinstallation },
        });
      }
    }
  }
  return events;
}

/** A run that fails because somebody else has rebooted its host checks that boot when it is resumed. */
function hasFailedWithoutRequest(events: readonly HostEvent[], run: string): boolean {
  const codes = events.filter((event) => event.run === run).map(({ code }) => code);
  return codes.includes('failed') && !codes.includes('reboot-began');
}

function listMaintenanceEvents(
  row: MaintenanceFacts & Partial<FinishedMaintenance>,
  name: string,
): HostEvent[] {
  const { run, by, reason, since, outage, givenUp } = row;
  const host = row.hosts[name]!;
  const { closedAt, redatedAt = [], putOff = [], endedAt, askedBack, outcome } = host;
  const [named, origin] = [nameMaintenance(row), { run, maintenance: run }];
  const events: HostEvent[] = [
    outage === undefined
      ? { ...origin, at: since, code: 'drained', facts: { by, reason } }
      : {
          ...origin,
          at: since,
          code: 'outage-planned',
          facts: { ...named, by, reason },
        },
  ];
  for (const at of redatedAt) events.push({ ...origin, at, code: 'redated', facts: named });
  for (const at of new Set([...putOff.map((earlier) => earlier.closedAt), closedAt]))
    if (at !== undefined) events.push({ ...origin, at, code: 'closed', facts: named });
  for (const { at } of putOff) events.push({ ...origin, at, code: 'put-off', facts: named });
  if (endedAt === undefined) return events;
  const end = { ...origin, at: endedAt };
  if (givenUp !== undefined && host.stage !== 'back')
    return [...events, { ...end, code: 'maintenance-given-up', facts: { ...named, why: givenUp } }];
  if (wasCalledOff(row, host))
    return [...events, { ...end, code: 'called-off', facts: { ...named, by: askedBack?.by } }];
  return [...events, { ...end, code: 'maintenance-ended', facts: { ...named, outcome } }];
}

/** Leaves out the latest note while it is about the present, and failed checks, because the latest check is an event. */
function listPastNotes({ status, latestNote: latest, earlierNotes = [] }: HostPast): EarlierNote[] {
  const isStillWaiting = latest?.run === status.run && status.label === 'blocked';
  const isLeftForLater = isPlanned(status) && latest?.verdict === Verdict.notStarted;
  const notes =
    latest === undefined || isStillWaiting || isLeftForLater ? earlierNotes : [latest, ...earlierNotes];
  return notes.filter((note) => !isFailedCheck(note)).toReversed();
}

export function isFailedCheck({ verdict }: Pick<EarlierNote, 'verdict'>): boolean {
  return verdict === 'not checked';
}

/** The run of a reboot writes a note with its result, and so do later campaigns. */
function restates({ run, at, verdict }: EarlierNote, record: HostRecord): boolean {
  // A night can have several campaigns, and the last one leaves the record.
  const isSameNight = rootJobOf(run) === CAMPAIGN_JOB && Math.abs(record.at - Date.parse(at)) < NIGHT_MS;
  if (record.kind === 'left-out')
    return record.run === run || (isSameNight && verdict === Verdict.notStarted);
  if (record.kind !== 'outcome') return false;
  if (verdict !== (record.verdict === Verdict.failed ? NEEDS_ATTENTION : record.verdict)) return false;
  return isInTree(record.run, run) || (rootJobOf(run) === CAMPAIGN_JOB && Date.parse(at) >= record.at);
}

/** A failure or a refusal says more than the row of a maintenance does. */
function restatesMaintenance({ run, at, verdict }: EarlierNote, rows: readonly MaintenanceFacts[]): boolean {
  const isRoutine = verdict !== NEEDS_ATTENTION && verdict !== Verdict.notStarted;
  return rootJobOf(run) === DRAIN_JOB && isRoutine && rows.some(({ since }) => since <= Date.parse(at));
}
