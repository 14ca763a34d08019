/** What `status` and the console's start page say about the hypervisors that are not patched yet. */

import { formatList } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { STEP_IN_AFTER_DAYS } from '../../obstacles/kinds/obstacle-kind.ts';
import type { HypervisorObstacle } from '../../obstacles/obstacle-types.ts';
import type { Forecast } from '../../tables/forecasts.ts';
import { displayedLabel, type HypervisorStatus, needsNoWork, stateName } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';
import { daysUnpatched, type Obstructed } from './obstructed.ts';

/** These obstacles raise no alarm at first, because operators have chosen them or hear of them in another way. */
const KNOWN_TO_OPERATORS = new Set([
  'disabled',
  'in-maintenance',
  'not-armed',
  'not-scheduled',
  'breaker-open',
]);

const MAX_NAMED = 3;

/** These labels cannot follow "is", so they have words of their own. */
const VERB_PHRASES: Partial<
  Record<HypervisorStatus['label'] | 'claimed', readonly [one: string, many: string]>
> = {
  failed: ['has failed', 'have failed'],
  unknown: ['is in an unknown state', 'are in an unknown state'],
  'needs-update': ['needs an update', 'need an update'],
};

type FinishDate = Pick<Forecast, 'finishAt' | 'undated'>;

/** Whether operators should act now. Otherwise the hypervisors are waiting for others, or for a later night. */
export function mustOperatorsAct(group: Obstructed, now: EpochMs): boolean {
  const isUpToOperators = ({ who, code }: HypervisorObstacle) =>
    who === 'operator' && !KNOWN_TO_OPERATORS.has(code);
  const isTimeOver = ({ ownerHasUntil }: HypervisorObstacle) =>
    ownerHasUntil === undefined ? daysUnpatched(group, now) >= STEP_IN_AFTER_DAYS : ownerHasUntil <= now;
  return group.obstacles.some(
    (obstacle) => obstacle.who !== 'nobody' && (isUpToOperators(obstacle) || isTimeOver(obstacle)),
  );
}

/** Whether `status` lists the hypervisors as waiting for others. An open breaker has its own item for operators. */
export function isWaitingForOthers(group: Obstructed, now: EpochMs): boolean {
  const obstacles = group.obstacles.filter(({ code }) => code !== 'breaker-open');
  const isWaiting =
    group.label === 'blocked' || group.label === 'in-maintenance' || needsSomebody({ obstacles });
  return isWaiting && !mustOperatorsAct(group, now);
}

/** The day by which the campaign should have rebooted the hypervisor, or undefined if it has no date. */
export function expectedBy(
  hypervisor: HypervisorStatus,
  forecast: FinishDate | undefined,
  now: EpochMs,
): EpochMs | undefined {
  const finishAt = forecast?.finishAt ?? undefined;
  const isCovered = isPending(hypervisor) && !forecast?.undated?.includes(hypervisor.name);
  // A date that has passed was wrong.
  return isCovered && finishAt !== undefined && finishAt > now ? finishAt : undefined;
}

/** Whether a campaign is going to reboot the hypervisor without anybody's help. */
export function isPending(hypervisor: HypervisorStatus): boolean {
  const { state, label, obstacles, unpatchedSince } = hypervisor;
  // A hypervisor that is kept empty for the campaign is disabled, but has no obstacle.
  const isReserved = state === 'disabled' && unpatchedSince !== undefined;
  const needsReboot =
    state === 'needs-reboot' || label === 'in-progress' || isReserved || obstacles.length > 0;
  return needsReboot && !needsSomebody(hypervisor);
}

/** `143 of 180 are patched. 34 should be done by Sat 28 Nov. 3 need somebody to act.` */
export function describeFleet(
  hypervisors: readonly HypervisorStatus[],
  forecast: FinishDate | undefined,
  now: EpochMs,
): ReportText {
  if (hypervisors.length === 0)
    return 'No hypervisor has been checked yet. To check them: nightshift run reboot-hypervisors';
  const patchedCount = hypervisors.filter(({ patched }) => patched).length;
  // The reinstallation has a line of its own.
  const toPatch = hypervisors.filter(({ newSystem }) => newSystem === undefined);
  const pending = toPatch.filter(awaitsCampaign);
  const needingSomebodyCount = toPatch.filter(needsSomebody).length;
  const expectedDays = pending.flatMap((hypervisor) => expectedBy(hypervisor, forecast, now) ?? []);
  const [day] = expectedDays;
  const undated = pending.length - expectedDays.length;

  const sentences: ReportText[] = [
    `${patchedCount} of ${hypervisors.length} ${patchedCount === 1 ? 'is' : 'are'} patched.`,
  ];
  if (day !== undefined) sentences.push(reportText`${expectedDays.length} should be done by ${{ day }}.`);
  if (undated > 0)
    sentences.push(
      `${undated} still ${undated === 1 ? 'needs a reboot, and has' : 'need a reboot, and have'} no date yet.`,
    );
  if (needingSomebodyCount > 0)
    sentences.push(
      `${needingSomebodyCount} ${needingSomebodyCount === 1 ? 'needs' : 'need'} somebody to act.`,
    );
  const unknown = hypervisors.filter((hypervisor) => needsNoWork(hypervisor) && !hypervisor.patched);
  return joinSentences([...sentences, describeByLabel([...listExceptions(hypervisors), ...unknown])]);
}

function awaitsCampaign(hypervisor: HypervisorStatus): boolean {
  return isPending(hypervisor) && hypervisor.label !== 'in-maintenance';
}

/** Accounts for the hypervisors that no count includes, such as a patched one in maintenance. */
export function describeExceptions(
  hypervisors: readonly HypervisorStatus[],
  counted: readonly { readonly name: string; readonly state: string }[],
): string {
  // One that the standing rule counts as patched or due must not be called unknown as well.
  const unknown = new Set(counted.flatMap(({ name, state }) => (state === 'unknown' ? name : [])));
  return describeByLabel(
    listExceptions(hypervisors).filter(({ name, label }) => label !== 'unknown' || unknown.has(name)),
  );
}

function listExceptions(hypervisors: readonly HypervisorStatus[]): HypervisorStatus[] {
  return hypervisors.filter(
    (hypervisor) => !needsNoWork(hypervisor) && !awaitsCampaign(hypervisor) && !needsSomebody(hypervisor),
  );
}

function describeByLabel(hypervisors: readonly HypervisorStatus[]): string {
  const byLabel = Map.groupBy(hypervisors, (host) =>
    host.state === 'claimed' ? host.state : displayedLabel(host),
  );
  return Array.from(byLabel, ([label, alike]) => {
    const names = alike.map(({ name }) => name);
    const state = label === 'claimed' ? label : stateName({ label });
    const [singular, plural] = VERB_PHRASES[label] ?? [`is ${state}`, `are ${state}`];
    return `${formatList(names, MAX_NAMED)} ${names.length === 1 ? singular : plural}.`;
  }).join(' ');
}
