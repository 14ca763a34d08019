/** The counts and the headline of a forecast. They are computed when it is read, because only its dates are expensive. */

import { formatCount, formatDay, formatDuration, formatInstant } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { type EpochMs, type Present, toIso } from '../../../common/time/instant.ts';
import type { ForecastRecord } from '../tables/forecasts.ts';
import {
  type DueMachine,
  describeOutlook,
  judgeDeadline,
  lastDate,
  type Prospect,
} from './deadline-outlook.ts';

interface ForecastBasis {
  /** When the dates were computed. */
  readonly at: EpochMs;
  /** The prospect of each hypervisor that still needs a reboot or could not be checked, by name. */
  readonly prospects: ReadonlyMap<string, Prospect>;
  readonly due: readonly DueMachine[];
  /** When the campaign ends if drains are slow and some fail. */
  readonly latest: EpochMs | undefined;
}

const SAME_NIGHT_MS = DAY_MS / 2;

export function summarizeForecast(
  basis: ForecastBasis,
  { now, zone }: Present,
): Omit<ForecastRecord, 'run' | 'lines'> {
  const { at, prospects, due } = basis;
  const lastDated = lastDate([...prospects.values()]);
  const finish = prospects.size === 0 ? at : lastDated;
  const undated = [...prospects.keys()].filter((name) => typeof prospects.get(name) !== 'number');
  const outlook = judgeDeadline(due, now);
  const verdict = outlook && describeOutlook(outlook, formatInstant(outlook.deadline, zone));
  return {
    at: toIso(at),
    remaining: prospects.size,
    blocked: countProspects(prospects, 'stuck'),
    finishAt: toTimestamp(finish) ?? null,
    latestFinishAt: lastDated === undefined ? undefined : toTimestamp(basis.latest),
    daysLeft: finish === undefined ? null : Math.round((10 * (finish - at)) / DAY_MS) / 10,
    deadline: toTimestamp(outlook?.deadline) ?? null,
    onTime: outlook === undefined || outlook.kind === 'undated' ? null : outlook.kind === 'on-track',
    undated: undated.length === 0 ? undefined : undated,
    headline: [verdict, ...describeWorkLeft(basis, zone)].filter(Boolean).join(' '),
  };
}

function toTimestamp(time: EpochMs | undefined): string | undefined {
  return time === undefined ? undefined : toIso(time);
}

function countProspects(prospects: ForecastBasis['prospects'], wanted: Prospect): number {
  return [...prospects.values()].filter((prospect) => prospect === wanted).length;
}

function describeWorkLeft({ prospects, due, latest = 0 }: ForecastBasis, zone: string): string[] {
  if (prospects.size === 0) return ['No hypervisor needs a reboot.'];
  const [stuck, undated] = [countProspects(prospects, 'stuck'), countProspects(prospects, 'undated')];
  const finish = lastDate([...prospects.values()]);
  const sentences: string[] = [];
  if (finish !== undefined) {
    const dated = formatCount(prospects.size - stuck - undated, 'hypervisor');
    sentences.push(
      `${dated} should be ${formatFinish(finish, { deadline: commonDeadline(due, prospects.size), zone })}.`,
    );
    if (latest - finish > SAME_NIGHT_MS)
      sentences.push(`If drains are slow or fail, it may take until ${formatDay(latest, zone)}.`);
  }
  const noun = finish === undefined ? 'hypervisor' : 'other';
  if (undated > 0) sentences.push(`${formatCount(undated, `${noun} has`, `${noun}s have`)} no date yet.`);
  if (stuck > 0) sentences.push(`${formatCount(stuck, `${noun} needs`, `${noun}s need`)} somebody to act.`);
  return sentences;
}

/** The end of a campaign is early or late only if all of its hypervisors have the same due date. */
export function commonDeadline(machines: readonly DueMachine[], remaining: number): number | undefined {
  if (machines.some(({ needsMoreThanReboot }) => needsMoreThanReboot)) return undefined;
  const dueDates = [...new Set(machines.map(({ due }) => due))];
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
