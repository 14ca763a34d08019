/** The events that release 0.12.0 derived for a hypervisor from eight sources, in today's form. */

import { isInTree, rootJobOf } from '../../../common/run-names.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../../../modules/hypervisors/names/jobs.ts';
import { NEEDS_ATTENTION } from '../../../modules/hypervisors/names/needs-attention.ts';
import { purposeOfMaintenance } from '../../../modules/hypervisors/names/purpose.ts';
import { Verdict } from '../../../modules/hypervisors/names/verdict.ts';
import { campaignWork } from '../../../modules/hypervisors/names/work.ts';
import type { HostEvent } from '../../../modules/hypervisors/tables/host-events.ts';
import { noteKey } from '../../../modules/hypervisors/tables/steps/record-note.ts';
import { codeOfVerdict } from '../../../modules/hypervisors/tables/steps/record-outcome-event.ts';
import type { OldMaintenance, OldNote, OldRecord } from './old-rows.ts';

const NIGHT_MS = 12 * HOUR_MS;

/** An event that today's steps may write again has the key that they would use. */
export type KeyedEvent = readonly [key: string, event: HostEvent];

export interface OldPast {
  readonly name: string;
  readonly records: readonly OldRecord[];
  /** The latest outcome, which may be older than the first record. */
  readonly reboot: (OldRecord & { readonly kind: 'outcome' }) | undefined;
  readonly maintenances: readonly OldMaintenance[];
  readonly notes: readonly OldNote[];
}

export function listOldEvents(past: OldPast): KeyedEvent[] {
  const { name, maintenances } = past;
  const records = withLatestOutcome(past).toSorted((a, b) => a.at - b.at);
  const notes = past.notes.filter(
    (note) =>
      note.verdict !== 'not checked' &&
      !records.some((record) => restates(note, record)) &&
      !restatesMaintenance(note, maintenances),
  );
  return [
    ...maintenances.flatMap((row) => listMaintenanceEvents(row, name)),
    ...notes.map(({ at, run, ...facts }, i): KeyedEvent => {
      const isLatest = notes.findIndex((one) => one.run === run && one.verdict === facts.verdict) === i;
      return [`${noteKey(run, facts.verdict)}${isLatest ? '' : ` ${at}`}`, { at, run, code: 'noted', facts }];
    }),
    ...records.map((record) => toEvent(name, record, records)),
  ];
}

export function keyed(key: string | number, event: HostEvent): KeyedEvent {
  return [`${event.code} ${key}`, event];
}

function withLatestOutcome({ reboot, records }: OldPast): readonly OldRecord[] {
  if (reboot === undefined) return records;
  const { at, run, verdict, why } = reboot;
  if (records.some((record) => record.at === at && (record.kind === 'outcome' || record.kind === 'boot')))
    return records;
  // A maintenance never reboots its hosts.
  const isBoot = verdict === Verdict.rebooted && rootJobOf(run) === DRAIN_JOB;
  return [...records, isBoot ? { kind: 'boot', at, run, why } : reboot];
}

function toEvent(name: string, record: OldRecord, all: readonly OldRecord[]): KeyedEvent {
  const { at, run } = record;
  if (record.kind === 'reboot-request')
    return keyed(at, { at, run, code: 'reboot-began', facts: { kernel: record.kernel } });
  if (record.kind === 'boot') return keyed(at, { at, run, code: 'passed', facts: { why: record.why } });
  if (record.kind === 'left-out')
    return [
      `night ${record.night}`,
      { at, run, code: 'left-out', facts: { nights: [record.night], why: record.why } },
    ];
  const { verdict, why, reason, isReinstallation } = record;
  const origin = { at, run, purpose: { work: campaignWork(isReinstallation), of: name } };
  const earlier = all.filter((other) => other.run === run && other.at < at);
  const isUnrequested =
    verdict === Verdict.rebooted &&
    !isReinstallation &&
    earlier.some((other) => other.kind === 'outcome' && other.verdict === Verdict.failed) &&
    !earlier.some(({ kind }) => kind === 'reboot-request');
  if (isUnrequested) {
    const facts = { why: 'it had passed its checks after a boot that Nightshift had not requested' };
    return [`outcome ${at}`, { ...origin, code: 'returned', facts }];
  }
  const code = codeOfVerdict(verdict);
  return [`outcome ${at}`, { ...origin, code, facts: { why, reason } }];
}

function listMaintenanceEvents(row: OldMaintenance, name: string): KeyedEvent[] {
  const { run, by, reason, since, outage, givenUp } = row;
  const {
    stage,
    closedAt,
    redatedAt = [],
    putOff = [],
    endedAt,
    askedBack,
    outcome,
    wasChecked,
  } = row.hosts[name]!;
  const origin = { run, purpose: purposeOfMaintenance(row) };
  const closings = new Set([...putOff.map((earlier) => earlier.closedAt), closedAt]);
  const events: HostEvent[] = [
    {
      ...origin,
      at: since,
      by,
      code: outage === undefined ? 'drained' : 'outage-planned',
      facts: { reason },
    },
    ...redatedAt.map((at) => ({ ...origin, at, code: 'redated', facts: {} }) as const),
    ...[...closings].flatMap((at) =>
      at === undefined ? [] : ({ ...origin, at, code: 'disabled', facts: { why: 'work' } } as const),
    ),
    ...putOff.map(({ at }) => ({ ...origin, at, code: 'put-off', facts: {} }) as const),
  ];
  if (endedAt !== undefined) {
    const end = { ...origin, at: endedAt };
    const wasCalledOff = outage?.isFinal
      ? askedBack !== undefined
      : !wasChecked && endedAt < (outage?.stopAt ?? 0);
    if (givenUp !== undefined && stage !== 'back')
      events.push({ ...end, code: 'maintenance-given-up', facts: { why: givenUp } });
    else if (stage === 'back' && wasCalledOff)
      events.push({ ...end, by: askedBack?.by, code: 'called-off', facts: {} });
    else events.push({ ...end, code: 'maintenance-ended', facts: { outcome } });
  }
  return events.map((event) => keyed(`${run} ${event.at}`, event));
}

/** The run of a reboot wrote a note with its result, and so did later campaigns. */
function restates({ run, at, verdict }: OldNote, record: OldRecord): boolean {
  // A night can have several campaigns, and the last one left the record.
  const isSameNight = rootJobOf(run) === CAMPAIGN_JOB && Math.abs(record.at - at) < NIGHT_MS;
  if (record.kind === 'left-out')
    return record.run === run || (isSameNight && verdict === Verdict.notStarted);
  if (record.kind !== 'outcome') return false;
  if (verdict !== (record.verdict === Verdict.failed ? NEEDS_ATTENTION : record.verdict)) return false;
  return isInTree(record.run, run) || (rootJobOf(run) === CAMPAIGN_JOB && at >= record.at);
}

/** A failure or a refusal says more than the row of a maintenance does. */
function restatesMaintenance({ run, at, verdict }: OldNote, rows: readonly OldMaintenance[]): boolean {
  const isRoutine = verdict !== NEEDS_ATTENTION && verdict !== Verdict.notStarted;
  return rootJobOf(run) === DRAIN_JOB && isRoutine && rows.some(({ since }) => since <= at);
}
