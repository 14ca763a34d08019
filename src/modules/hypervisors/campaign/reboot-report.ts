/** Reports of a reboot campaign for people: the plan, the outcome, and the mail to operators. */

import {
  formatCount,
  formatDay,
  formatDuration,
  formatEstimate,
  formatInstant,
  formatList,
} from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { enableCommand } from '../probe/disable-reason.ts';
import type { ObstacleCode } from '../probe/obstacle.ts';
import { formatUnchecked, type Unchecked } from '../probe/unchecked.ts';
import type { HeldHypervisor, LeftOut, PlannedWait, RebootPlan } from './reboot-plan.ts';

/** The outcome for one hypervisor of the plan. */
export interface RebootOutcome {
  readonly name: string;
  /**
   * done: rebooted, verified and back in service · skipped: no longer needs a reboot · held: not started ·
   * given back: its drain failed, it is in service as before · failed: it is disabled and needs a person.
   */
  readonly verdict: 'done' | 'skipped' | 'held' | 'given back' | 'failed';
  readonly why: string;
  /** The kind of obstacle that ended the work on it. */
  readonly code?: ObstacleCode;
  /** After its drain had failed, the campaign started a wait for the server that could not be moved. */
  readonly isWaiting?: true;
  /** Duration of its drain, if there was one. */
  readonly drainMs?: number;
  /** The run that rebooted it. */
  readonly run: string;
  /** That run was cancelled, so it cannot be resumed. */
  readonly cancelled?: true;
}

export interface CampaignResult {
  readonly plan: RebootPlan;
  readonly limit: number;
  /** Outcomes so far. Hypervisors of the plan without one were not started. */
  readonly outcomes: readonly RebootOutcome[];
  /** Why the others were not started. */
  readonly stopped?: string;
  /** The breaker that tonight's failures have opened, and how to reset it. */
  readonly broken?: string;
  /** They were not started because a signal of the health gate stayed red. */
  readonly red?: true;
  /** Somebody cancelled it. */
  readonly cancelled?: true;
  /** When the remaining hypervisors will be done. */
  readonly forecast?: string | null;
  readonly at: Date;
}

/** Maximum number of names shown in a list. */
const SHOWN = 12;

/** The plan, as shown before anything is done. */
export function describePlan(plan: RebootPlan, limit: number) {
  const { order, waits, later, left = [] } = plan;
  const { held, unchecked } = partsOf(plan);
  const all = order.length + waits.length + held.length + later.length;
  const known =
    all === 0
      ? formatNone('needs', unchecked.length)
      : `${formatCount(all, 'hypervisor')} ${all === 1 ? 'needs' : 'need'} a reboot. Tonight ${order.length}, ${waits.length === 0 ? '' : `${formatWaits(waits.length)}, `}held ${held.length}, not tonight ${later.length}.`;
  const headline = known + formatHowManyUnchecked(unchecked.length);
  const rows = order.map(({ name, guests, why, drainSeconds, ramMb, diskGb }, index) => [
    index + 1,
    name,
    guests,
    why,
    guests === 0 ? null : formatEstimate(drainSeconds * 1000),
    Math.round(ramMb / 1024 + diskGb),
  ]);
  const sheet = { columns: ['#', 'hypervisor', 'guests', 'why', 'drain', 'GiB'], rows };
  const lines = [
    ...needsYou(left),
    ...waits.map(formatWait),
    ...held.map(({ name, why }) => `held  ${name}  ${why}`),
    ...formatUnchecked(unchecked),
    ...notTonight(later, `limit=${limit}`),
  ];
  return rows.length === 0 ? { headline, lines } : { headline, sheet, lines };
}

/** The result of the night. Every hypervisor of the plan is counted once. */
export function describeNight(night: CampaignResult) {
  const { plan, limit, stopped } = night;
  const failed = outcomesOf(night, 'failed');
  const done = outcomesOf(night, 'done');
  const begun = new Set(night.outcomes.map(({ name }) => name));
  const left = plan.order.map(({ name }) => name).filter((name) => !begun.has(name));
  const { held: heldBefore, unchecked } = partsOf(plan);
  const held = [...heldBefore, ...outcomesOf(night, 'held')].toSorted((a, b) => byName(a.name, b.name));
  const lines = [
    ...needsYou([...failed, ...(plan.left ?? [])]),
    ...(night.broken === undefined ? [] : [`  ${night.broken}`]),
    ...(done.length === 0
      ? []
      : [`done  ${done.length}: ${formatList(namesOf(done), SHOWN)}${longestDrain(done)}`]),
    ...outcomesOf(night, 'given back').map(
      ({ name, why, isWaiting }) =>
        `given back  ${name}  ${why}. ${isWaiting ? 'It is now disabled and is waiting for that server.' : 'It is in service as before.'}`,
    ),
    ...outcomesOf(night, 'skipped').map(({ name, why }) => `skipped  ${name}  ${why}`),
    ...plan.waits.map(formatWait),
    ...held.map(({ name, why }) => `held  ${name}  ${why}`),
    ...formatUnchecked(unchecked),
    ...(stopped === undefined ? stillToDo(left) : notTonight(left, stopped)),
    ...notTonight(plan.later, `limit=${limit}`),
    ...(night.forecast ? [night.forecast] : []),
  ];
  return { headline: headlineOf(night), lines };
}

/** While the campaign is running. */
function stillToDo(names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`in progress or still to do  ${formatList(names, SHOWN)}`];
}

/** The mail to operators; undefined when nothing changed, nothing stopped the campaign and nobody has to act. */
export function nightMail(
  night: CampaignResult,
): { readonly subject: string; readonly text: string } | undefined {
  const [done, back, now = 0] = (['done', 'given back', 'failed'] as const).map(
    (v) => outcomesOf(night, v).length,
  );
  const failed = now + (night.plan.left?.length ?? 0);
  if (!done && !back && !failed && !night.red) return undefined;
  const waits = night.plan.waits.length;
  const parts = [
    night.cancelled ? 'cancelled' : '',
    night.red ? 'stopped by the health gate' : '',
    done ? `${done} rebooted` : '',
    back ? `${back} given back` : '',
    waits ? formatWaits(waits) : '',
    failed ? needYou(failed) : '',
  ];
  const { headline, lines } = describeNight(night);
  return {
    subject: `[nightshift] ${formatDay(night.at, 'UTC')}: ${parts.filter((part) => part !== '').join(', ')}`,
    text: `${[headline, ...lines].join('\n')}\n`,
  };
}

function headlineOf(night: CampaignResult): string {
  const { unchecked } = partsOf(night.plan);
  return formatEnds(night) + formatHowManyUnchecked(unchecked.length);
}

function formatEnds(night: CampaignResult): string {
  const { plan, outcomes } = night;
  const { held, unchecked } = partsOf(plan);
  const counts: [number, string][] = [
    [outcomesOf(night, 'done').length, 'done'],
    [outcomesOf(night, 'given back').length, 'given back'],
    [outcomesOf(night, 'skipped').length, 'no longer need it'],
    [plan.waits.length, plan.waits.length === 1 ? 'waits' : 'wait'],
    [held.length + outcomesOf(night, 'held').length, 'held'],
    [plan.later.length + plan.order.length - outcomes.length, 'not tonight'],
  ];
  const failed = outcomesOf(night, 'failed').length;
  const all = counts.reduce((sum, [n]) => sum + n, failed);
  if (all === 0) return formatNone('needed', unchecked.length);
  if (failed === all)
    return `${formatCount(all, 'hypervisor')} needed a reboot and ${all === 1 ? 'needs' : 'need'} you.`;
  const parts = counts.filter(([n]) => n > 0).map(([n, word]) => `${n} ${word}`);
  return `${all} needed a reboot: ${[...parts, ...(failed > 0 ? [needYou(failed)] : [])].join(', ')}.`;
}

/** Splits held hypervisors into those that need a reboot and those that could not be checked. */
export function partsOf({ held }: Pick<RebootPlan, 'held'>): {
  readonly held: readonly HeldHypervisor[];
  readonly unchecked: readonly Unchecked[];
} {
  const isUnchecked = (entry: HeldHypervisor): entry is HeldHypervisor & { unchecked: string } =>
    entry.unchecked !== undefined;
  return {
    held: held.filter((entry) => !isUnchecked(entry)),
    unchecked: held.filter(isUnchecked).map(({ name, why, unchecked: cause }) => ({ name, why, cause })),
  };
}

function formatNone(needs: 'needs' | 'needed', unchecked: number): string {
  return unchecked === 0
    ? `No hypervisor ${needs} a reboot.`
    : `No hypervisor that could be checked ${needs} a reboot.`;
}

function formatHowManyUnchecked(count: number): string {
  return count === 0 ? '' : ` ${count} could not be checked.`;
}

function formatWait({ name, why, since, run }: PlannedWait): string {
  const begun = since === undefined ? '' : `, since ${formatInstant(new Date(since), 'UTC')} (${run})`;
  return `waits  ${name}  ${why}${begun}`;
}

function needsYou(disabled: readonly (LeftOut & Pick<RebootOutcome, 'cancelled'>)[]): string[] {
  const lines = disabled.flatMap(({ name, why, run, cancelled }) => {
    const resume = cancelled
      ? `enable it, then nightshift run reboot-hypervisor --option hypervisor=${name} --go (a cancelled run cannot be resumed)`
      : `nightshift resume ${run}`;
    return [
      `  ${name}  ${why}. It is still disabled.`,
      `    details:               nightshift show ${run}`,
      `    resume once repaired:  ${resume}`,
      `    or enable it yourself: ${enableCommand(name)}`,
    ];
  });
  return lines.length === 0 ? [] : ['Needs you', ...lines];
}

function formatWaits(n: number): string {
  return n === 1 ? '1 waits' : `${n} wait`;
}

function needYou(n: number): string {
  return n === 1 ? '1 needs you' : `${n} need you`;
}

function notTonight(names: readonly string[], why: string): string[] {
  return names.length === 0 ? [] : [`not tonight  ${names.length} (${why}): ${formatList(names, SHOWN)}`];
}

function longestDrain(done: readonly RebootOutcome[]): string {
  const [longest] = done.toSorted((a, b) => (b.drainMs ?? 0) - (a.drainMs ?? 0));
  return longest?.drainMs ? ` (longest drain ${longest.name}, ${formatDuration(longest.drainMs)})` : '';
}

function outcomesOf(
  { outcomes }: CampaignResult,
  verdict: RebootOutcome['verdict'],
): readonly RebootOutcome[] {
  return outcomes.filter((outcome) => outcome.verdict === verdict);
}

function namesOf(outcomes: readonly RebootOutcome[]): readonly string[] {
  return outcomes.map(({ name }) => name);
}
