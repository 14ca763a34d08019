/** The obstacles and the deadlines in the morning mail. What ends by itself, or is on time, is left to its table. */

import {
  type ReportItem,
  type ReportSection,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import type { DeadlineNews } from '../../outlook/deadlines/deadline-news.ts';
import { mustOperatorsAct } from '../../outlook/fleet/fleet-outlook.ts';
import { needsSomebody } from '../../outlook/fleet/obstacles.ts';
import {
  briefItem,
  describeObstacles,
  findOwnersTime,
  keepObstructed,
  listObstacleItems,
  namesIn,
  namesInItem,
  type Obstructed,
} from '../../outlook/fleet/obstructed.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { listUrgent, nameOrCount } from './fleet-progress.ts';
import { listTroubled, withoutIncidents } from './incident-news.ts';
import type { MorningFacts } from './morning-facts.ts';
import { tallyNight } from './night-tally.ts';
import { campaignSection } from './report-sections.ts';
import { factsOfObstacles, isDue, type MailHistory } from './standing-facts.ts';

export interface SortedObstacles {
  /** All hypervisors that stay as they are until a person acts. */
  readonly stuck: readonly Obstructed[];
  /** Operators have to act on these. They are new, due for a reminder, or endanger a deadline. */
  readonly urgent: readonly Obstructed[];
  /** Operators have to act on these too, but have had the details within a week, or this run was not about them. */
  readonly known: readonly string[];
  /** Others have to act on these, and they are new, due for a reminder, or endanger a deadline. */
  readonly waiting: readonly Obstructed[];
}

export function sortObstacles(
  night: CampaignResult,
  { incidents, deadlines, fleet, undecided = [] }: MorningFacts,
  history: MailHistory,
): SortedObstacles {
  const stuck = tallyNight(night).obstructed.filter(needsSomebody);
  const toldElsewhere = new Set([...(incidents?.explained ?? []), ...undecided]);
  const atRisk = new Set(deadlines?.obstacles.flatMap(({ items = [] }) => items.flatMap(namesInItem)));
  const {
    urgent = [],
    known = [],
    waiting = [],
  } = Object.groupBy(
    keepObstructed(stuck, (name) => !toldElsewhere.has(name)),
    (group) => {
      const endangered = group.names.filter((name) => atRisk.has(name));
      if (endangered.some((name) => !deadlines?.leftToOthers?.includes(name))) return 'urgent';
      const isNews = endangered.length > 0 || isDue(factsOfObstacles(group, night.at), history);
      if (mustOperatorsAct(group, night.at)) return isNews ? 'urgent' : 'known';
      return isNews ? 'waiting' : 'unmentioned';
    },
  );
  const told = new Set([...toldElsewhere, ...listTroubled(incidents), ...namesIn([...urgent, ...waiting])]);
  const outside = listUrgent(fleet?.progress ?? []).filter((name) => !told.has(name) && !atRisk.has(name));
  return { stuck, urgent, known: [...new Set([...namesIn(known), ...outside])], waiting };
}

export function urgentSection({ urgent, known }: SortedObstacles, { at }: CampaignResult): ReportSection {
  const { items = [], summary = items } = listObstacleItems(urgent, at);
  const reminder = {
    subject: nameOrCount(known),
    text: 'Nightshift cannot go on here without you.',
    actions: [{ label: 'To see what to do', command: `nightshift why ${known[0]}` }],
  };
  return campaignSection('attention', known.length === 0 ? summary : [...summary, reminder]);
}

/** Once owners have been asked, operators need to know why and until when, but none of their commands. */
export function waitingSection({ waiting }: SortedObstacles, { at }: CampaignResult): ReportSection {
  const toItem = (group: Obstructed): ReportItem =>
    findOwnersTime(group) === undefined
      ? briefItem(group, at)
      : { ...briefItem(group, at), text: joinSentences(describeObstacles(group.obstacles)), actions: [] };
  return { key: 'others', title: 'Waiting for others', ...listObstacleItems(waiting, at, toItem) };
}

/** The night's own obstacles lack those of a controller, and of a hypervisor that it has rebooted or not planned. */
export function listFurtherObstacles(
  { deadlines, incidents }: MorningFacts,
  night: CampaignResult,
): ReportSection[] {
  const { obstructed, failed } = tallyNight(night);
  const told = new Set([...namesIn(obstructed), ...failed.map(({ name }) => name)]);
  const isUntold = (item: ReportItem): boolean => namesInItem(item).some((name) => !told.has(name));
  const sections = (deadlines?.obstacles ?? []).map(({ items = [], summary, ...section }) => ({
    ...section,
    items: items.filter(isUntold),
    summary: summary?.filter(isUntold),
  }));
  return withoutEmptySections(withoutIncidents(sections, incidents, deadlines?.undelayed));
}

export interface SortedDeadlines {
  /** The subject for the most urgent deadline that is in danger. */
  readonly warning: string | undefined;
  /** An operator has to act for that deadline. */
  readonly mustAct: boolean;
  /** Which machines that deadline is in danger for. */
  readonly danger: string | undefined;
  /** The subject for a deadline that has just been met. */
  readonly success: string | undefined;
  readonly sections: readonly ReportSection[];
  /** Advice that is only a precaution, because no deadline is in danger. */
  readonly precautions: readonly ReportSection[];
}

export function sortDeadlines(news: DeadlineNews | undefined): SortedDeadlines {
  const { subjects = [], sections = [], warnings = [], routine = [], advice = [] } = news ?? {};
  const urgent = warnings.filter((subject) => !news?.calmWarnings?.includes(subject));
  const candidates = urgent.length > 0 ? urgent : warnings;
  const warning = subjects.find((subject) => candidates.includes(subject)) ?? candidates[0];
  const isPrecaution = ({ key }: ReportSection): boolean => warning === undefined && advice.includes(key);
  return {
    warning,
    mustAct: urgent.length > 0,
    danger: warning && news?.verdicts.find(({ subject }) => subject === warning)?.dangers.join(' '),
    success: subjects.find((subject) => !warnings.includes(subject)),
    sections: sections.filter((section) => !routine.includes(section.key) && !isPrecaution(section)),
    precautions: sections.filter(isPrecaution),
  };
}
