/** The morning mail: a verdict, what needs attention, and what has changed. The report of the run has everything else. */

import type { Mail } from '../../../../core/engine/job.ts';
import { operatorMail } from '../../../../core/reports/operator-mail.ts';
import {
  type ReportAction,
  type ReportSection,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { withShortTimes } from '../../../../core/reports/short-times.ts';
import { summarized } from '../../../../core/reports/summarize.ts';
import { nameDoubts } from '../../harm/signs/describe-signs.ts';
import { mismatchSection } from '../../options/rule-references.ts';
import { warningSections } from '../../outlook/deadlines/deadline-news.ts';
import { keepObstructed, namesIn, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import type { MailedFacts } from '../../tables/mailed-reminders.ts';
import { leftOutSection } from '../../updates/install/left-out.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { progressSection } from './fleet-progress.ts';
import { missingRoomSection } from './missing-room.ts';
import type { MorningFacts } from './morning-facts.ts';
import { hasFailure, nameTrouble, troubleSections } from './night-attention.ts';
import { describeWorkOfNight, hasNews, listRemarks, listShortfall, undoneSection } from './night-news.ts';
import {
  listFurtherObstacles,
  sortDeadlines,
  sortObstacles,
  urgentSection,
  waitingSection,
} from './night-obstacles.ts';
import { judgeNight } from './night-subject.ts';
import { tallyNight } from './night-tally.ts';
import { campaignSection, pendingUpdateItems } from './report-sections.ts';
import { areWorthMail, factsOfObstacles, factsOfSection, isDue, rememberFacts } from './standing-facts.ts';
import { listStartRemarks } from './start-news.ts';

interface MorningMail {
  readonly mail: Mail;
  /** What operators will have been told once it is sent. */
  readonly mailed: MailedFacts;
}

/** Returns undefined if the night has neither work nor news, and has done all that was announced. */
export function nightMail(night: CampaignResult, facts: MorningFacts): MorningMail | undefined {
  const { date, incidents, fleet, undecided = [] } = facts;
  const history = { date, mailed: fleet?.mailed ?? {} };
  const obstacles = sortObstacles(night, facts, history);
  const factsOf = (group: Obstructed): string[] => factsOfObstacles(group, night.at);
  const obstacleFacts = obstacles.stuck.flatMap(factsOf);
  const starts = listStartRemarks(fleet?.starts, history);
  const hasReason =
    hasNews(night) ||
    starts.isNews ||
    Boolean(fleet?.leftOff?.length) ||
    areWorthMail(obstacleFacts, history) ||
    listShortfall(night, facts).length > 0 ||
    Boolean(facts.deadlines?.subjects.length);
  if (!hasReason) return undefined;

  const deadlines = sortDeadlines(facts.deadlines);
  const [allAdvice, allNotes] = [listAdvice(night, facts, deadlines.precautions), listNotes(night, facts)];
  const isWanted = (section: ReportSection): boolean => isDue(factsOfSection(section), history);
  // After a bad night, standing advice waits for the next mail.
  const advice = nameTrouble(night, facts) === undefined ? allAdvice.filter(isWanted) : [];
  const notes = allNotes.filter(isWanted);
  const room = withoutEmptySections([missingRoomSection(night.plan.announcements ?? [])]);
  const verdict = judgeNight(night, facts, {
    obstacles,
    deadlines,
    isReminder:
      obstacleFacts.length > 0 &&
      !fleet?.leftOff?.length &&
      obstacles.stuck.every((group) => factsOf(group).some((fact) => fact in history.mailed)),
    hasAdvice: advice.length + room.length > 0,
  });

  const explained = [...(incidents?.explained ?? []), ...undecided];
  const detailed = [...explained, ...namesIn([...obstacles.urgent, ...obstacles.waiting])];
  const undone = undoneSection(night, facts, detailed);
  const outlook = warningSections(
    { sections: deadlines.sections, verdicts: facts.deadlines?.verdicts ?? [] },
    verdict.firstLine,
  );
  const sections = [
    ...joinAlike([...troubleSections(night, facts), urgentSection(obstacles, night)]),
    ...(verdict.mustAct ? [...outlook, ...listFurtherObstacles(facts, night)] : []),
    {
      key: 'work',
      title: verdict.mustAct ? 'What was done' : undefined,
      text: describeWorkOfNight(night, facts),
    },
    progressSection(fleet?.progress ?? []),
    ...(verdict.mustAct ? [] : outlook),
    { key: 'way-back', title: 'Going back', text: incidents?.wayBack },
    undone,
    ...joinAlike([
      waitingSection(obstacles, night),
      { key: 'remarks', items: [...listRemarks(night, undone), ...starts.items] },
      ...notes,
    ]),
    { key: 'replies', title: 'Answers from owners', items: fleet?.replies },
    ...room,
    ...advice,
  ];
  const whole = summarized({ headline: verdict.firstLine, sections: withoutEmptySections(sections) });
  const report = { ...whole, ...withShortTimes(whole, { zone: night.zone, now: new Date(night.at) }) };
  const { attachments = [] } = facts.deadlines ?? {};
  return {
    mail: {
      ...operatorMail({ ...facts, zone: night.zone }, verdict.subject, report, linkToNight(facts)),
      attachments: attachments.length === 0 ? undefined : attachments,
      reportsFailure: hasFailure(night),
    },
    mailed: rememberFacts(history, {
      standing: [
        ...obstacleFacts,
        ...starts.standing,
        ...[...allAdvice, ...allNotes].flatMap(factsOfSection),
      ],
      told: [
        ...keepObstructed(night.obstructed ?? obstacles.stuck, (name) => detailed.includes(name)).flatMap(
          factsOf,
        ),
        ...[...advice, ...notes].flatMap(factsOfSection),
        ...starts.told,
      ],
    }),
  };
}

/** Standing facts on which operators should act some day. */
function listAdvice(
  night: CampaignResult,
  { deadlines }: MorningFacts,
  precautions: readonly ReportSection[],
): ReportSection[] {
  const { needs = {}, warnings } = night.plan;
  return withoutEmptySections([
    ...precautions,
    ...(deadlines?.olderKernels ? [deadlines.olderKernels] : []),
    campaignSection('needsUpdate', pendingUpdateItems(needs, namesIn(tallyNight(night).obstructed))),
    leftOutSection(needs, night.outcomes),
    mismatchSection(warnings),
  ]);
}

/** Standing facts that ask for nothing. The table names the claimed hypervisors. */
function listNotes({ servers }: CampaignResult, { incidents, fleet }: MorningFacts): ReportSection[] {
  const doubts = nameDoubts(servers?.doubts ?? []);
  const inTable = new Set(fleet?.progress.flatMap(({ hypervisors }) => hypervisors));
  const claimed = incidents?.claimed.filter(
    ({ subject = '', facts }) => !inTable.has(subject) || facts?.rejectedKernel !== undefined,
  );
  return withoutEmptySections([
    { key: 'remarks', items: doubts === '' ? [] : [{ text: doubts }] },
    { key: 'others', title: 'Waiting for others', items: claimed },
  ]);
}

/** Sections with the same key become one. */
function joinAlike(sections: readonly ReportSection[]): ReportSection[] {
  return Array.from(Map.groupBy(sections, ({ key }) => key).values(), (alike) => ({
    ...alike[0]!,
    summary: undefined,
    items: alike.flatMap(({ items = [], summary = items }) => summary),
  }));
}

/** Undefined leads to the run instead. */
function linkToNight({ consoleUrl, moves, date }: MorningFacts): ReportAction | undefined {
  return consoleUrl && moves ? { label: 'See the night', path: `/nights/${date}` } : undefined;
}
