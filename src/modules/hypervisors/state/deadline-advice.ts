/** Chooses the advice that would meet the deadlines of some machines. */

import { formatList } from '../../../common/format.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import type { ForecastRecord } from '../tables/forecasts.ts';
import { type DueMachine, isExpectedLate } from './deadline-outlook.ts';
import { delayItem, groupByDelay } from './describe-delays.ts';

/** The keys of the sections of a stored forecast that advise a change of settings. */
export const AdviceKey = {
  summary: 'suggestions',
  settings: 'settings',
  settingsIfSlow: 'settings-if-slow',
} as const;

const ADVICE_KEYS: readonly string[] = Object.values(AdviceKey);

export function delaySection(machines: readonly DueMachine[], now: EpochMs): ReportSection {
  return {
    key: 'held-up',
    state: NEEDS_ATTENTION,
    title: 'What is in the way',
    items: groupByDelay(machines).map((group) => delayItem(group, now)),
  };
}

/** What would meet the deadlines of these machines: the end of a delay, or settings that make the campaign faster. */
export function adviceSections(
  machines: readonly DueMachine[],
  view: { readonly forecast?: ForecastRecord; readonly now: EpochMs },
): ReportSection[] {
  const others = machines.filter(({ delay }) => delay === undefined);
  return [
    ...withoutEmptySections([delaySection(machines, view.now)]),
    ...adviseOnSettings(others, view.forecast),
  ];
}

function adviseOnSettings(
  machines: readonly DueMachine[],
  forecast: ForecastRecord | undefined,
): ReportSection[] {
  const late = machines.filter(isExpectedLate);
  const advice = forecast?.sections?.filter(({ key }) => ADVICE_KEYS.includes(key)) ?? [];
  const isTooSlow = late.some(({ isController }) => !isController);
  const couldSettingsUnblock =
    machines.some(({ estimate }) => estimate.kind === 'needs-somebody') &&
    advice.some(({ key }) => key === AdviceKey.settings);
  const forControllers = adviseOnControllers(late.filter(({ isController }) => isController));
  return isTooSlow || couldSettingsUnblock ? [...forControllers, ...advice] : forControllers;
}

function adviseOnControllers(late: readonly DueMachine[]): ReportSection[] {
  if (late.length === 0) return [];
  const names = formatList([...new Set(late.map(({ name }) => name))]);
  const text = `The next scheduled run of ${ROLL_SERVICES_JOB} is too late for ${names}. Start that job earlier, or schedule it more often.`;
  const actions = [
    {
      label: 'While its maintenance window is open, run',
      command: `nightshift run ${ROLL_SERVICES_JOB} --go`,
    },
  ];
  return [{ key: 'controllers', items: [{ text, actions }] }];
}
