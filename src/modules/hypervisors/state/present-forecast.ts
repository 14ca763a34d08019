/** Applies the stored forecast to the hypervisors as they are now. */

import { formatList } from '../../../common/format.ts';
import type { EpochMs, Present } from '../../../common/time/instant.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { CAMPAIGN_JOB, ROLL_JOB } from '../names/jobs.ts';
import type { ForecastRecord, StoredForecast } from '../tables/forecasts.ts';
import type { DueMachine, Prospect } from './deadline-outlook.ts';
import { isPending } from './fleet-outlook.ts';
import { summarizeForecast } from './forecast-summary.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';
import { groupObstructed, isObstructedSection, obstructedSections } from './obstructed.ts';
import type { Site } from './site.ts';
import { judgeValidity } from './validity.ts';

interface PresentFacts extends Present {
  readonly site: Site;
  readonly hypervisors: readonly HypervisorStatus[];
  readonly prospects: ReadonlyMap<string, Prospect>;
  readonly due: readonly DueMachine[];
}

/** Returns the prospect of each hypervisor that still needs a reboot or could not be checked, by name. */
export function findProspects(
  hypervisors: readonly HypervisorStatus[],
  forecast: StoredForecast | undefined,
  { site, now }: Pick<PresentFacts, 'site' | 'now'>,
): Map<string, Prospect> {
  const prospects = new Map<string, Prospect>();
  for (const hypervisor of hypervisors) {
    const { name, unpatchedSince, obstacles } = hypervisor;
    const hasNewReply = obstacles.some(({ code }) => code === 'new-reply');
    const inputs = { fingerprint: site.fingerprints?.forecast, unpatchedSince };
    const isValid = forecast !== undefined && judgeValidity(forecast, inputs) === 'valid' && !hasNewReply;
    if (needsSomebody(hypervisor)) prospects.set(name, 'stuck');
    else if (isPending(hypervisor)) prospects.set(name, isValid ? findDate(forecast, name, now) : 'undated');
  }
  return prospects;
}

/** Campaigns may take another order, so a hypervisor whose own date has passed is expected by the end. */
function findDate({ dates, undated = [], finishAt }: StoredForecast, name: string, now: EpochMs): Prospect {
  // A forecast of an earlier release has no `dates`, and covers every hypervisor that it does not list as undated.
  const isCovered = dates === undefined ? !undated.includes(name) : Object.hasOwn(dates, name);
  if (!isCovered || finishAt === null) return 'undated';
  const ownDate = dates?.[name];
  if (ownDate !== undefined && ownDate > now) return ownDate;
  const finish = Date.parse(finishAt);
  return finish > now ? finish : 'undated';
}

/** Keeps the stored dates and advice, and computes the counts, the headline and the obstacles anew. */
export function presentForecast(stored: StoredForecast, present: PresentFacts): ForecastRecord {
  const { prospects, due } = present;
  const latest = stored.latestFinishAt === undefined ? undefined : Date.parse(stored.latestFinishAt);
  const summary = summarizeForecast({ at: Date.parse(stored.at), prospects, due, latest }, present);
  // The outcome of the last deadline stays until there is work again.
  const isFinished = stored.remaining === 0 && prospects.size === 0 && due.length === 0;
  const { deadline, onTime } = isFinished ? stored : summary;
  const stuck = groupObstructed(present.hypervisors).filter(needsSomebody);
  const sections = withoutEmptySections([
    ...obstructedSections(stuck, present.now),
    ...listAdvice(stored, present),
  ]);
  const outOfReach = stored.outOfReach?.filter(({ names }) =>
    names.some((name) => prospects.get(name) === 'stuck'),
  );
  return {
    ...summary,
    run: stored.run,
    deadline,
    onTime,
    outOfReach,
    sections,
    lines: renderSections(sections, present),
  };
}

/** Returns the stored advice, or a hint to renew it if the settings have changed or a hypervisor has no date. */
function listAdvice(stored: StoredForecast, { site, prospects }: PresentFacts): readonly ReportSection[] {
  if (prospects.size === 0) return [];
  const areSettingsSame = judgeValidity(stored, { fingerprint: site.fingerprints?.forecast }) === 'valid';
  const coversAll = ![...prospects.values()].includes('undated');
  const isAdvice = (section: ReportSection): boolean =>
    !isObstructedSection(section) && section.key !== 'out-of-reach';
  if (areSettingsSame && coversAll) return stored.sections?.filter(isAdvice) ?? [];
  const text = `The ${areSettingsSame ? 'fleet' : 'configuration'} has changed since this forecast was made.`;
  const actions = [{ label: 'To renew it with a dry run', command: `nightshift run ${CAMPAIGN_JOB}` }];
  return [{ key: 'outdated', items: [{ text, actions }] }];
}

/** The settings that would meet a deadline, if the campaign is too slow for any of these machines. */
export function adviceSections(
  machines: readonly DueMachine[],
  { forecast }: { readonly forecast?: ForecastRecord },
): ReportSection[] {
  const late = machines.filter(({ due, prospect }) => typeof prospect === 'number' && prospect > due);
  const advice =
    forecast?.sections?.filter(({ key }) => key === 'suggestions' || key.startsWith('settings')) ?? [];
  const isTooSlow = late.some(({ isController }) => !isController);
  const couldSettingsUnblock =
    machines.some(({ prospect }) => prospect === 'stuck') && advice.some(({ key }) => key === 'settings');
  const forControllers = adviseOnControllers(late.filter(({ isController }) => isController));
  return isTooSlow || couldSettingsUnblock ? [...forControllers, ...advice] : forControllers;
}

function adviseOnControllers(late: readonly DueMachine[]): ReportSection[] {
  if (late.length === 0) return [];
  const names = formatList([...new Set(late.map(({ name }) => name))]);
  const text = `The next scheduled run of ${ROLL_JOB} is too late for ${names}. Start that job earlier, or schedule it more often.`;
  const actions = [
    { label: 'While its maintenance window is open, run', command: `nightshift run ${ROLL_JOB} --go` },
  ];
  return [{ key: 'controllers', items: [{ text, actions }] }];
}
