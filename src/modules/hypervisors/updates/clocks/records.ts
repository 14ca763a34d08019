/**
 * Keeps the records of what a machine has to get, and by when. The terms of a record never change. If the due date does,
 * or the machine leaves or enters service, the record ends and another one begins.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { fixDeadline, KERNEL } from '../../options/required-fixes.ts';
import type { SiteSettings } from '../../options/site.ts';
import { type HostEvidence, reopenedByWayBack } from '../../tables/fix-evidence.ts';
import { isProtected } from '../../tables/fix-verdict.ts';
import type { Demand, EndedRecord, EndReason, OpenRecord } from '../../tables/security-updates.ts';
import { unlessBeforeRule } from '../patched/patch-verdict.ts';
import type { StoppedClock } from './snapshot-clocks.ts';
import { dueDate } from './update-clocks.ts';

type Deadlines = Pick<SiteSettings, 'patchWithinMs' | 'fixes' | 'zone'>;

interface RecordedMachine {
  readonly name: string;
  readonly evidence: HostEvidence;
  /** `retired`: neither Nova nor the configuration lists it any more. */
  readonly service: 'in-service' | 'out-of-service' | 'retired';
  /** The updates that this check has first seen running. */
  readonly stopped?: readonly StoppedClock[];
}

export interface AdvancedRecords {
  readonly open: readonly OpenRecord[];
  readonly ended: readonly EndedRecord[];
}

/** When the oldest update was first seen that a machine lacks because its running kernel is rejected. */
export function findRejectedSince(evidence: HostEvidence): EpochMs | undefined {
  // A withdrawn kernel is no update that the machine would lack.
  return evidence.answer?.kernels?.isWithdrawn ? undefined : reopenedByWayBack(evidence)?.firstSeen;
}

/** Brings the open records of a machine into line with its evidence and the present deadlines. */
export function advanceRecords(machine: RecordedMachine, site: Deadlines, now: EpochMs): AdvancedRecords {
  const { name, evidence, service, stopped = [] } = machine;
  const { listsAt, contentAt } = evidence.answer?.updates ?? {};
  const isOutOfService = service === 'out-of-service' || undefined;
  const unrecorded = service === 'retired' ? [] : listDemands(evidence, site, now);
  const earlier = evidence.records ?? [];
  const open: OpenRecord[] = [];
  const ended: EndedRecord[] = [];
  const end = (record: OpenRecord, ending: Ending) =>
    ended.push({ ...record, machine: name, listsAt, contentAt, ...ending });

  // A record without a version takes whichever the others have left.
  for (const record of earlier.toSorted((a, b) => Number(!a.version) - Number(!b.version))) {
    const index = unrecorded.findIndex((demand) => continues(record, demand));
    const [demand] = index === -1 ? [] : unrecorded.splice(index, 1);
    const change = demand && findChange(record, { ...demand, isOutOfService });
    if (demand === undefined) end(record, findEnding(record, machine, site, now));
    else if (change === undefined) open.push({ ...record, version: demand.version });
    else {
      end(record, { endedAt: now, endReason: change });
      open.push({ ...demand, firstSeen: record.firstSeen, since: now, isOutOfService });
    }
  }
  for (const demand of unrecorded) open.push({ ...demand, since: now, isOutOfService });
  // A machine can return to Nova's list with an update that it lacked when its record ended.
  for (const clock of stopped.filter((one) => !earlier.some((record) => isMetBy(record, one))))
    if (site.patchWithinMs !== undefined)
      end({ ...clock, due: dueDate(clock, site.patchWithinMs), since: now }, { runningSince: now });
  return { open, ended };
}

export function hasChanges({ open, ended }: AdvancedRecords, { records = [] }: HostEvidence): boolean {
  return ended.length > 0 || open.length !== records.length;
}

function listDemands(evidence: HostEvidence, site: Deadlines, now: EpochMs): Demand[] {
  const { answer, failure } = evidence;
  const fixes = Object.entries(site.fixes).flatMap(([fix, required]) => {
    const verdict = answer?.verdicts[fix];
    const isLacking = verdict === undefined ? failure !== undefined : !isProtected(verdict.state);
    const firstSeen = verdict?.firstCheckedAt ?? now;
    return isLacking ? { fix, firstSeen, due: fixDeadline(required, site.zone) } : [];
  });
  const { patchWithinMs } = site;
  if (patchWithinMs === undefined) return fixes;
  const rejectedSince = findRejectedSince(evidence);
  const lacking: readonly Omit<Demand, 'due'>[] = [
    ...(unlessBeforeRule(answer?.updates, { hasRule: true })?.open ?? []),
    ...(rejectedSince === undefined ? [] : [{ package: KERNEL, firstSeen: rejectedSince }]),
  ];
  const updates = lacking.map((update) => ({
    package: update.package,
    version: update.version,
    firstSeen: update.firstSeen,
    due: dueDate(update, patchWithinMs),
  }));
  return [...updates, ...fixes];
}

function continues(record: OpenRecord, demand: Demand): boolean {
  if (record.fix !== undefined) return record.fix === demand.fix;
  return record.firstSeen === demand.firstSeen && isMetBy(record, demand);
}

function isMetBy(record: OpenRecord, update: Pick<Demand, 'package' | 'version'>): boolean {
  return record.package === update.package && (record.version ?? update.version) === update.version;
}

function findChange(record: OpenRecord, present: OpenRecord): EndReason | undefined {
  if (record.isOutOfService !== present.isOutOfService)
    return present.isOutOfService ? 'out-of-service' : 'back-in-service';
  return record.due === present.due ? undefined : 'new-due-date';
}

type Ending =
  | { readonly runningSince: EpochMs; readonly running?: string }
  | { readonly endedAt: EpochMs; readonly endReason: EndReason };

function findEnding(
  record: OpenRecord,
  { evidence, service, stopped = [] }: RecordedMachine,
  { fixes, patchWithinMs }: Deadlines,
  now: EpochMs,
): Ending {
  const { fix } = record;
  if (service === 'retired') return { endedAt: now, endReason: 'retired' };
  const isRequired = fix === undefined ? patchWithinMs !== undefined : Object.hasOwn(fixes, fix);
  if (!isRequired) return { endedAt: now, endReason: 'rule-removed' };
  if (fix !== undefined && evidence.answer?.verdicts[fix] !== undefined) return { runningSince: now };
  const clock = stopped.find((one) => isMetBy(record, one));
  return clock ? { runningSince: now, running: clock.running } : { endedAt: now, endReason: 'withdrawn' };
}
