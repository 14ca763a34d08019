/** What a night has changed, and what it has left undone, in the words of the morning mail. */

import { formatCount } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { Verdict } from '../../names/verdict.ts';
import { formatDoneWith } from '../../names/work.ts';
import type { MoveOutcome } from '../../tables/nights.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { nameOrCount } from './fleet-progress.ts';
import { withGroupedEntries } from './group-entries.ts';
import { listTroubled } from './incident-news.ts';
import { overfillItems } from './load-section.ts';
import type { MorningFacts } from './morning-facts.ts';
import type { NightSummary } from './night-summary.ts';
import { listNewlyDisabled, listRebooted, tallyNight } from './night-tally.ts';
import { listNotRebooted } from './not-rebooted.ts';
import { countStates } from './report-parts.ts';
import { waitingItems } from './report-sections.ts';
import { softGroupsSection } from './soft-groups-section.ts';

const UPDATES_SHOWN = 2;

/**
 * Whether the night has changed anything or announced a restart, or a fault has stopped it. It is no news that a
 * hypervisor is still waiting for its servers, or for its repair.
 */
export function hasNews(night: CampaignResult): boolean {
  const { outcomes, isUnhealthy } = night;
  if (night.servers?.lost.length || night.servers?.crashes?.length || night.announcedServers?.length)
    return true;
  const isChanged = outcomes.some(
    ({ verdict }) => verdict !== Verdict.notNeeded && verdict !== Verdict.notStarted,
  );
  const wasInterrupted = isUnhealthy === true || night.passedFault !== undefined;
  return isChanged || listNewlyDisabled(night).length > 0 || wasInterrupted;
}

/** The hypervisors that `status` had announced for this night, if it has done fewer than that. */
export function listShortfall(night: CampaignResult, { incidents }: MorningFacts): string[] {
  const { announced = [] } = night;
  const open = new Set(listNotRebooted(night).flatMap(({ names }) => names));
  const missed = announced.filter((name) => open.has(name) && !incidents?.claimed.some(isAbout(name)));
  const inTheirPlace = listRebooted(night).filter((name) => !announced.includes(name));
  return missed.length > inTheirPlace.length ? missed : [];
}

function isAbout(name: string): (item: ReportItem) => boolean {
  return ({ subject }) => subject === name;
}

/** Beside a server that has gone down, it would mislead to say that migrations succeeded and nothing was shut down. */
export function describeWorkOfNight(night: CampaignResult, facts: MorningFacts): string {
  const { moves = {}, otherMoves } = facts;
  const servers = night.servers?.lost.length ? '' : describeNightMoves(moves, otherMoves);
  return [describeReboots(night, facts), servers].filter(Boolean).join(' ');
}

/** `34 hypervisors got kernel 6.1.0-51 and are back in service.` One that has come to harm since is left out. */
function describeReboots(night: CampaignResult, facts: MorningFacts): string {
  const troubled = listTroubled(facts.incidents);
  const rebooted = listRebooted(night).filter((name) => !troubled.includes(name));
  const hasTried = listRebooted(night).length + tallyNight(night).failed.length > 0;
  if (rebooted.length === 0)
    return !hasTried && listShortfall(night, facts).length > 0 ? 'No hypervisor was rebooted.' : '';
  const bySystem = Map.groupBy(rebooted, (name) => facts.fleet?.gains[name]?.system);
  return Array.from(bySystem.values(), (alike) => describeGains(alike, night, facts)).join(' ');
}

function describeGains(rebooted: readonly string[], night: CampaignResult, { fleet }: MorningFacts): string {
  const [was, is] = rebooted.length === 1 ? ['was', 'is'] : ['were', 'are'];
  const gains = rebooted.map((name) => fleet?.gains[name]);
  const updates = [...new Set(gains.map((gain) => gain?.update))];
  const isKnown = updates.length <= UPDATES_SHOWN && updates.every((update) => update !== undefined);
  const verb = gains.every((gain) => gain?.isReturn) ? 'went back to' : 'got';
  const system = gains[0]?.system;
  const work =
    isKnown && system === undefined ? `${verb} ${updates.join(' or ')}` : `${was} ${formatDoneWith(system)}`;
  const isAnyDisabled = tallyNight(night).rebooted.some(({ isHandedOver }) => isHandedOver);
  return `${nameOrCount(rebooted)} ${work}${isAnyDisabled ? '' : ` and ${is} back in service`}.`;
}

/** Counts all `moves` of the night, as its page does. `otherMoves` is the share of other runs. Empty if no server was touched. */
export function describeNightMoves(
  moves: NightSummary['moves'],
  otherMoves: NightSummary['moves'] = {},
): string {
  const own = (outcome: MoveOutcome): number => (moves[outcome] ?? 0) - (otherMoves[outcome] ?? 0);
  const { migrated = 0, retried = 0, failed = 0, 'moved-stopped': stopped = 0 } = moves;
  const live = migrated + retried;
  const otherLive = (otherMoves.migrated ?? 0) + (otherMoves.retried ?? 0);
  const ofOthers = (count = 0): string => (count > 0 ? `, including ${count} by other runs` : '');
  const shutdowns = own('stopped') + own('cold');
  const otherShutdowns = (otherMoves.stopped ?? 0) + (otherMoves.cold ?? 0);
  if (live + stopped + failed + shutdowns + otherShutdowns === 0) return '';
  const restarts = countStates([
    [own('stopped'), 'server was stopped for a reboot', 'servers were stopped for a reboot'],
    [own('cold'), 'server was restarted by a cold migration', 'servers were restarted by cold migrations'],
  ]);
  return [
    live > 0 && `${formatCount(live, 'live migration')} succeeded${ofOthers(otherLive)}.`,
    stopped > 0 &&
      `${formatCount(stopped, 'stopped server was', 'stopped servers were')} moved${ofOthers(otherMoves['moved-stopped'])}.`,
    failed > 0 && `${formatCount(failed, 'migration')} failed.`,
    shutdowns > 0 && `${restarts}.`,
    otherShutdowns > 0 &&
      `${formatCount(otherShutdowns, 'server was', 'servers were')} shut down by other runs.`,
    shutdowns + otherShutdowns === 0 && 'No server was shut down.',
  ]
    .filter(Boolean)
    .join(' ');
}

/**
 * Says why hypervisors were not rebooted although that was tried or expected. A scheduled night plans more than fits into
 * its window, so only its announcement counts as expected. `told` are those of which the mail says enough elsewhere.
 */
export function undoneSection(
  night: CampaignResult,
  facts: MorningFacts,
  told: readonly string[],
): ReportSection {
  const { unreached, noLongerObstructed, failed } = tallyNight(night);
  const tried = night.outcomes.filter(({ verdict }) => verdict !== Verdict.notNeeded).map(({ name }) => name);
  const isPlanExpected = (night.announced === undefined || night.cancelled) && !night.isUnhealthy;
  const expected = new Set([
    ...tried,
    ...noLongerObstructed,
    ...listShortfall(night, facts),
    ...(isPlanExpected ? unreached : []),
  ]);
  for (const name of [...told, ...listRebooted(night), ...failed.map((outcome) => outcome.name)])
    expected.delete(name);
  // What each hypervisor was told during a stop no longer holds once that has ended.
  const reasons = night.isStopOver
    ? [{ names: [...expected], why: night.passedFault ?? 'Failures had stopped the work. That is over.' }]
    : listNotRebooted(night);
  const items = reasons.flatMap(({ names, why }) => {
    const hypervisors = names.filter((name) => expected.has(name));
    const code = night.outcomes.find(({ name }) => name === hypervisors[0])?.code;
    const item = { subject: nameOrCount(hypervisors), code, facts: { hypervisors }, text: asSentence(why) };
    return hypervisors.length === 0 ? [] : [item];
  });
  return withGroupedEntries({ key: 'undone', title: 'Not rebooted', items });
}

/** What has happened in this night only, and needs nobody. `undone` may have told of the fault. */
export function listRemarks(night: CampaignResult, undone: ReportSection): ReportItem[] {
  const { passedFault, servers, announcedServers = [], plan, loadAfter, strainedGroups } = night;
  const sentences = [
    !(night.isStopOver && undone.items?.length) && passedFault,
    announcedServers.length > 0 &&
      `Restart notices were written for ${formatCount(announcedServers.length, 'server')}.`,
    servers?.whyUnknown !== undefined &&
      `The moved servers could not be checked. ${asSentence(servers.whyUnknown)}`,
  ];
  return [
    ...sentences.flatMap((text) => (text ? [{ text }] : [])),
    ...waitingItems(listNewlyDisabled(night), []),
    ...(plan.loadBefore && loadAfter ? overfillItems(plan.loadBefore, loadAfter, 'past') : []),
    ...(softGroupsSection(strainedGroups, 'past').items ?? []),
  ];
}
