/** Chooses the advice that would meet the deadlines of some machines. */

import { formatList } from '../../../../common/format.ts';
import { type ReportSection, withoutEmptySections } from '../../../../core/reports/report.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { ServerCause } from '../../names/server-cause.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import { type DueMachine, isAwaitingOwners, isExpectedLate } from '../deadlines/deadline-outlook.ts';
import { delaySection } from '../deadlines/describe-delays.ts';
import type { FleetView } from '../fleet/fleet-view.ts';
import { adviseOnWaits } from './advise-on-waits.ts';

/** The keys of the sections of a stored forecast that advise a change of settings. */
export const AdviceKey = {
  summary: 'suggestions',
  precaution: 'precaution',
  settings: 'settings',
  settingsIfSlow: 'settings-if-slow',
} as const;

const ADVICE_KEYS: readonly string[] = Object.values(AdviceKey);

/** The causes that only keep a server from being moved, so that a restart in place overcomes them. */
const OVERCOME_BY_RESTART: readonly string[] = [
  'device',
  'group',
  'no-room',
  'keeps-failing',
] satisfies ServerCause['code'][];

type AdviceView = Pick<FleetView, 'site' | 'hypervisors' | 'forecast' | 'now'>;

/** What would meet the deadlines of these machines: the end of a delay, or other settings. */
export function adviceSections(machines: readonly DueMachine[], view: AdviceView): ReportSection[] {
  const others = machines.filter(
    (machine) => machine.delay === undefined && !isAwaitingOwners(machine, view.now),
  );
  return [
    ...withoutEmptySections([delaySection(machines, view.now)]),
    ...adviseOnSettings(others, view),
    ...adviseOnRestarts(others, view),
  ];
}

/** Operators cannot make an owner answer, so they are told of the setting that needs no answer. */
function adviseOnRestarts(
  machines: readonly DueMachine[],
  { site, hypervisors }: AdviceView,
): ReportSection[] {
  const stuck = new Set(
    machines.filter(({ estimate }) => estimate.kind === 'needs-somebody').map(({ name }) => name),
  );
  const names = hypervisors
    .filter(({ name }) => stuck.has(name))
    .filter(({ obstacles }) =>
      obstacles.some(({ code, who }) => who !== 'nobody' && OVERCOME_BY_RESTART.includes(code)),
    )
    .map(({ name }) => name);
  if (names.length === 0 || ownerRulesOf(site.rules)?.otherwise === 'restart') return [];
  const text = `Some servers on ${formatList(names, 3)} cannot be moved. Contact their owners, or let Nightshift restart such servers after a notice: set jobs.${CAMPAIGN_JOB}.options.owners.otherwise to restart.`;
  return [{ key: 'last-resort', items: [{ text, facts: { hypervisors: names } }] }];
}

function adviseOnSettings(machines: readonly DueMachine[], view: AdviceView): ReportSection[] {
  const isOverdueWithoutDate = ({ dueAt, estimate }: DueMachine): boolean =>
    dueAt < view.now && estimate.kind === 'no-forecast';
  const late = machines.filter((machine) => isExpectedLate(machine) || isOverdueWithoutDate(machine));
  const lateHypervisors = late.filter(({ isController }) => !isController);
  const forControllers = adviseOnControllers(late.filter(({ isController }) => isController));
  const advice = view.forecast?.sections.filter(({ key }) => ADVICE_KEYS.includes(key)) ?? [];
  const hasSettings = advice.some(({ key }) => key === AdviceKey.settings);
  if (lateHypervisors.length === 0) {
    const couldUnblock = hasSettings && machines.some(({ estimate }) => estimate.kind === 'needs-somebody');
    const isPrecaution = machines.length > 0 && advice.some(({ key }) => key === AdviceKey.precaution);
    return couldUnblock || isPrecaution ? [...forControllers, ...advice] : forControllers;
  }
  const waits = hasSettings ? [] : [{ key: 'waits', items: adviseOnWaits(lateHypervisors, view) }];
  return [...forControllers, ...advice, ...waits];
}

function adviseOnControllers(late: readonly DueMachine[]): ReportSection[] {
  if (late.length === 0) return [];
  const names = formatList([...new Set(late.map(({ name }) => name))]);
  const text = `The job ${ROLL_SERVICES_JOB} will be too late for ${names}. One member of a cluster goes first, and the others follow in a later window. Start that job earlier, or give it more windows and runs.`;
  const actions = [
    {
      label: 'While its maintenance window is open, run',
      command: `nightshift run ${ROLL_SERVICES_JOB} --go`,
    },
  ];
  return [{ key: 'controllers', items: [{ text, actions }] }];
}
