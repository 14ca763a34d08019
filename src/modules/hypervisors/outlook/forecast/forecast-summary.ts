/** The counts and the headline of a forecast. They are computed when it is read, because only its dates are expensive. */

import { formatCount, formatDay, formatDuration, formatInstant } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, type Present, toIso } from '../../../../common/time/instant.ts';
import type { ForecastRecord } from '../../tables/forecasts.ts';
import {
  type DeadlineOutlook,
  type DueMachine,
  describeOutlook,
  judgeDeadline,
  Outlook,
} from '../deadlines/deadline-outlook.ts';
import { lastDate, type PatchEstimate } from './patch-estimate.ts';

interface ForecastBasis {
  /** When the dates were computed. */
  readonly at: EpochMs;
  /** The estimate of each hypervisor that still needs a reboot or could not be checked, by name. */
  readonly estimates: ReadonlyMap<string, PatchEstimate>;
  readonly dueMachines: readonly DueMachine[];
  /** When the campaign ends if drains are slow and some fail. */
  readonly finishIfSlow: EpochMs | undefined;
}

const SAME_NIGHT_MS = DAY_MS / 2;

export function summarizeForecast(
  basis: ForecastBasis,
  { now, zone }: Present,
): Omit<ForecastRecord, 'run' | 'sections' | 'lines'> {
  const { at, estimates, dueMachines } = basis;
  const lastDated = lastDate([...estimates.values()]);
  const finish = estimates.size === 0 ? at : lastDated;
  const undated = [...estimates.keys()].filter((name) => estimates.get(name)?.kind !== 'dated');
  const outlook = judgeDeadline(dueMachines, now);
  const verdict = outlook && describeOutlook(outlook, formatInstant(outlook.deadline, zone));
  return {
    at: toIso(at),
    remaining: estimates.size,
    blocked: countEstimates(estimates, 'needs-somebody'),
    finishAt: toIso(finish) ?? null,
    latestFinishAt: lastDated === undefined ? undefined : toIso(basis.finishIfSlow),
    daysLeft: finish === undefined ? null : Math.round((10 * (finish - at)) / DAY_MS) / 10,
    deadline: toIso(outlook?.deadline) ?? null,
    onTime: isOnTime(outlook),
    undated: undated.length === 0 ? undefined : undated,
    headline: [verdict, ...describeWorkLeft(basis, zone)].filter(Boolean).join(' '),
  };
}

/** Null if there is no deadline, or no forecast for it. */
function isOnTime(outlook: DeadlineOutlook | undefined): boolean | null {
  if (outlook === undefined || outlook.kind === Outlook.noForecast) return null;
  return outlook.kind === Outlook.onTrack;
}

function countEstimates(estimates: ForecastBasis['estimates'], wanted: PatchEstimate['kind']): number {
  return [...estimates.values()].filter(({ kind }) => kind === wanted).length;
}

function describeWorkLeft({ estimates, dueMachines, finishIfSlow }: ForecastBasis, zone: string): string[] {
  if (estimates.size === 0)
    return [dueMachines.length === 0 ? 'No hypervisor needs a reboot.' : 'No reboot is planned.'];
  const needingSomebody = countEstimates(estimates, 'needs-somebody');
  const undated = countEstimates(estimates, 'no-forecast');
  const finish = lastDate([...estimates.values()]);
  const sentences: string[] = [];
  if (finish !== undefined) {
    const dated = formatCount(countEstimates(estimates, 'dated'), 'hypervisor');
    const deadline = commonDeadline(dueMachines, estimates.size);
    sentences.push(`${dated} should be ${formatFinish(finish, { deadline, zone })}.`);
    if (finishIfSlow !== undefined && finishIfSlow - finish > SAME_NIGHT_MS)
      sentences.push(`If drains are slow or fail, it may take until ${formatDay(finishIfSlow, zone)}.`);
  }
  const noun = finish === undefined ? 'hypervisor' : 'other';
  if (undated > 0) sentences.push(`${formatCount(undated, `${noun} has`, `${noun}s have`)} no date yet.`);
  if (needingSomebody > 0)
    sentences.push(`${formatCount(needingSomebody, `${noun} needs`, `${noun}s need`)} somebody to act.`);
  return sentences;
}

/** The end of a campaign is early or late only if all of its hypervisors have the same due date. */
export function commonDeadline(machines: readonly DueMachine[], remaining: number): number | undefined {
  if (machines.some(({ needsMoreThanReboot }) => needsMoreThanReboot)) return undefined;
  const dueDates = [...new Set(machines.map(({ dueAt }) => dueAt))];
  const areAllDue = machines.length >= remaining;
  return areAllDue && dueDates.length === 1 ? dueDates[0] : undefined;
}

export function formatFinish(
  finish: EpochMs,
  { deadline, zone }: { readonly deadline?: EpochMs; readonly zone: string },
): string {
  const done = `done by ${formatInstant(finish, zone)}`;
  if (deadline === undefined) return done;
  return `${done}, ${formatDuration(Math.abs(finish - deadline))} ${finish > deadline ? 'late' : 'early'}`;
}
