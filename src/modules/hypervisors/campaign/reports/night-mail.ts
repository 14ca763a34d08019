/** The morning report as a mail: the result of the campaign, with its migrations and a link to the night's page. */

import { formatCount } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { firstThatFits } from '../../../../core/reports/first-that-fits.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import {
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { showAction } from '../../../../core/reports/run-actions.ts';
import { failingDrainsSections } from '../../drain/failed-migrations/decision-mails.ts';
import { describeStoppingHarm } from '../../harm/describe-harm.ts';
import { Verdict } from '../../names/verdict.ts';
import type { DeadlineNews } from '../../outlook/deadlines/deadline-news.ts';
import { needsSomebody } from '../../outlook/fleet/obstacles.ts';
import {
  areAllUnpatched,
  daysUnpatched,
  goesToPlan,
  isObstructedSection,
  listObstacleItems,
  namesIn,
  namesInItem,
  plannedItem,
} from '../../outlook/fleet/obstructed.ts';
import type { MailReason } from '../../outlook/fleet/reminders.ts';
import type { MoveOutcome } from '../../tables/nights.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { withGroupedEntries } from './group-entries.ts';
import { type IncidentNews, withoutIncidents } from './incident-news.ts';
import { describeNight, hasNews } from './night-report.ts';
import { nightSubject } from './night-subject.ts';
import type { NightSummary } from './night-summary.ts';
import { tallyNight } from './night-tally.ts';
import { countStates } from './report-parts.ts';

/** With its links, the mail then has at most 500. */
const MAX_WORDS = 480;

interface MailFacts extends MailSite {
  /** The night, as in `2026-11-24`. */
  readonly date: string;
  readonly isByDay?: true | undefined;
  /** Absent if the night has no record, and therefore no page. */
  readonly moves?: NightSummary['moves'] | undefined;
  /** The part of `moves` that other runs have made. */
  readonly otherMoves?: NightSummary['moves'] | undefined;
  /** Set if hypervisors that stay unpatched are reason enough for a mail. */
  readonly mailReason?: MailReason | undefined;
  /** The hypervisors whose drains keep failing, and about which no mail has asked operators to decide yet. */
  readonly undecided?: readonly string[];
  readonly deadlines?: DeadlineNews;
  readonly incidents?: IncidentNews | undefined;
  /** Where the site's other jobs stand. */
  readonly otherJobs?: readonly ReportItem[];
}

/** Returns the morning mail, or undefined if there is nothing to tell. */
export function nightMail(
  result: CampaignResult,
  {
    date,
    isByDay,
    moves,
    otherMoves,
    mailReason,
    undecided = [],
    deadlines,
    incidents,
    otherJobs,
    ...site
  }: MailFacts,
): Mail | undefined {
  const summary = summarizeForSubject(result, { date, isByDay, mailReason, deadlines });
  if (summary === undefined) return undefined;
  const { attachments = [] } = deadlines ?? {};
  const decisions = failingDrainsSections(result.outcomes.filter(({ name }) => undecided.includes(name)));
  const subject = decisions.length === 0 ? summary : `Your decision is needed: ${summary}`;
  const { headline, failures, routine } = splitNightReport(result, deadlines);
  const showRun = site.runId === undefined ? undefined : showAction(site.runId);
  const details = moves && { label: 'See the details', ...showRun, path: `/nights/${date}` };
  const harmToServers = describeStoppingHarm(result.servers);
  const mailSections: ReportSection[] = [
    {
      key: 'migrations',
      text:
        harmToServers === undefined ? describeNightMoves(moves ?? {}, otherMoves) : asSentence(harmToServers),
    },
    ...withoutIncidents(failures, incidents)
      .map(withGroupedEntries)
      .map((section) =>
        section.key === 'attention' ? withItemsFirst(incidents?.items ?? [], section) : section,
      ),
    ...decisions,
    { key: 'way-back', title: 'Going back', text: incidents?.wayBack },
    ...(deadlines?.sections ?? []),
    ...withoutIncidents(listUnreportedObstacles(result, deadlines), incidents),
    { key: 'others', title: 'Waiting for others', items: incidents?.claimed },
    ...(deadlines?.olderKernels ? [deadlines.olderKernels] : []),
    { key: 'other-jobs', title: 'Other jobs', items: otherJobs },
    // These lists of hypervisors can fill several screens. Obstacles are grouped already.
    ...withoutIncidents(routine, incidents).map((section) =>
      isObstructedSection(section) ? section : withGroupedEntries(section),
    ),
  ];
  return {
    ...operatorMail(
      { ...site, zone: result.zone },
      subject,
      shortened({ headline, sections: mailSections }),
      details,
    ),
    attachments: attachments.length === 0 ? undefined : attachments,
    reportsFailure: hasFailure(result),
  };
}

/** The other jobs have mails of their own, and the headline counts the rebooted hypervisors. */
function shortened(report: StructuredReport): StructuredReport {
  const without = (...keys: string[]): StructuredReport => ({
    ...report,
    sections: report.sections.filter(({ key }) => !keys.includes(key)),
  });
  return firstThatFits([report, without('other-jobs'), without('other-jobs', 'rebooted')], MAX_WORDS);
}

function withItemsFirst(
  first: readonly ReportItem[],
  { items = [], summary = items, ...section }: ReportSection,
): ReportSection {
  return { ...section, items: [...first, ...summary] };
}

/** The report of the night lacks the obstacle of a hypervisor that it has rebooted, or that became due after its plan. */
function listUnreportedObstacles(
  result: CampaignResult,
  deadlines: DeadlineNews | undefined,
): ReportSection[] {
  const { obstructed, failed } = tallyNight(result);
  const reported = new Set([...namesIn(obstructed), ...failed.map(({ name }) => name)]);
  const isUnreported = (item: ReportItem) => namesInItem(item).some((name) => !reported.has(name));
  const sections = (deadlines?.obstacles ?? []).map(({ key, items = [], summary, ...section }) => ({
    ...section,
    key: `due-${key}`,
    items: items.filter(isUnreported),
    summary: summary?.filter(isUnreported),
  }));
  return withoutEmptySections(sections);
}

/** Splits the report of the campaign where its routine lists begin, with the rebooted hypervisors. */
function splitNightReport(result: CampaignResult, deadlines: DeadlineNews | undefined) {
  // Each deadline's section has its own forecast, which replaces the general one.
  const hasDeadlines = deadlines !== undefined && deadlines.sections.length > 0;
  const { headline, sections } = describeNight(hasDeadlines ? { ...result, forecast: null } : result);
  const routineStart = sections.findIndex(({ key }) => key === 'rebooted');
  const failures = sections.slice(0, routineStart);
  const routine = sections.slice(routineStart).flatMap((section) => shortenRoutine(section, result));
  return {
    headline,
    failures: failures.map((section) =>
      section.key === 'attention' ? withAlternativesOnce(section) : section,
    ),
    routine: result.openBreaker === undefined ? routine : routine.map(withoutCauseOfBreaker),
  };
}

/** What has gone to plan gets one item at most. The run's own report has the details. */
function shortenRoutine(section: ReportSection, result: CampaignResult): ReportSection[] {
  const { key, items = [] } = section;
  if (key === 'room') return [];
  if (key === 'load')
    return [{ ...section, items: items.filter(({ code }) => code === 'beyond-physical-memory') }];
  if (key !== 'skipped') return [section];
  const skipped = tallyNight(result).obstructed.filter(({ label }) => label === 'skipped');
  const planned = skipped.filter(goesToPlan);
  if (planned.length < 2) return [section];
  const others = listObstacleItems(
    skipped.filter((group) => !goesToPlan(group)),
    result.at,
  );
  return [{ ...section, summary: [...(others.summary ?? others.items ?? []), plannedItem(planned)] }];
}

/** The first failure shows every way to go on. The others show how to look at them, and the usual way. */
function withAlternativesOnce(section: ReportSection): ReportSection {
  const items = section.items?.map((item, i) =>
    i === 0 ? item : { ...item, actions: item.actions?.slice(0, 2) },
  );
  return { ...section, items };
}

/** For a mail that has told the cause among its failures. */
function withoutCauseOfBreaker({ items, summary = items, ...section }: ReportSection): ReportSection {
  const text = 'No reboot starts until that stop has ended.';
  return {
    ...section,
    items: summary?.map((item) => (item.code === 'breaker-open' ? { ...item, text } : item)),
  };
}

/** Names the most urgent deadline and the result of the night, a failure first. Returns undefined if there is neither. */
function summarizeForSubject(
  result: CampaignResult,
  { date, isByDay, mailReason, deadlines }: Pick<MailFacts, 'date' | 'isByDay' | 'mailReason' | 'deadlines'>,
): string | undefined {
  const [deadlineSubject] = deadlines?.subjects ?? [];
  const isQuietNight = mailReason === undefined && !hasNews(result);
  if (isQuietNight) return deadlineSubject;
  const isReminder = mailReason === 'reminder' && !hasNews(result);
  const nightSummary = isReminder ? reminderSubject(result) : nightSubject(result, date, { isByDay });
  if (deadlineSubject === undefined) return nightSummary;
  return hasFailure(result) ? `${nightSummary}; ${deadlineSubject}` : `${deadlineSubject}; ${nightSummary}`;
}

function hasFailure({ servers, outcomes }: CampaignResult): boolean {
  return (
    describeStoppingHarm(servers) !== undefined || outcomes.some(({ verdict }) => verdict === Verdict.failed)
  );
}

function reminderSubject({ obstructed = [], at }: CampaignResult): string {
  const stuck = obstructed.filter(needsSomebody);
  const count = namesIn(stuck).length;
  const days = Math.max(0, ...stuck.map((group) => daysUnpatched(group, at)));
  const age = days === 0 ? '' : ` after ${count === 1 ? '' : 'up to '}${formatCount(days, 'day')}`;
  const state = areAllUnpatched(stuck) ? 'not patched' : 'waiting for somebody to act';
  return `Reminder: ${formatCount(count, 'hypervisor is', 'hypervisors are')} still ${state}${age}`;
}

/** Counts the campaign's own work, which is the night's `moves` without `otherMoves`. Empty if no server was touched. */
export function describeNightMoves(
  moves: NightSummary['moves'],
  otherMoves: NightSummary['moves'] = {},
): string {
  const own = (outcome: MoveOutcome): number => (moves[outcome] ?? 0) - (otherMoves[outcome] ?? 0);
  const [live, retried, failed] = [own('migrated') + own('retried'), own('retried'), own('failed')];
  const shutdowns = own('stopped') + own('cold');
  const otherShutdowns = (otherMoves.stopped ?? 0) + (otherMoves.cold ?? 0);
  if (live + failed + shutdowns + otherShutdowns === 0) return '';
  const restarts = countStates([
    [own('stopped'), 'server was stopped for a reboot', 'servers were stopped for a reboot'],
    [own('cold'), 'server was restarted by a cold migration', 'servers were restarted by cold migrations'],
  ]);
  return [
    live > 0 && `${formatCount(live, 'live migration')} succeeded.`,
    retried > 0 && `${retried} of them needed a retry.`,
    failed > 0 && `${formatCount(failed, 'migration')} failed.`,
    shutdowns > 0 && `${restarts}.`,
    otherShutdowns > 0 &&
      `${formatCount(otherShutdowns, 'server was', 'servers were')} shut down by other runs.`,
    shutdowns + otherShutdowns === 0 && 'No server was shut down.',
  ]
    .filter(Boolean)
    .join(' ');
}
