/** The report of a run lists each finding by itself. The morning mail has one item for each cause in their place. */

import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { keepObstructed, namesInItem, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import type { CampaignResult } from '../campaign-result.ts';

export type IncidentNews = {
  readonly items: readonly ReportItem[];
  /** The machines of which those items tell all that matters. */
  readonly explained: readonly string[];
  readonly claimed: readonly ReportItem[];
  /** The headline of the incident that stops the most, if any has stopped something. */
  readonly stop?: string | undefined;
  readonly wayBack?: string | undefined;
};

/** The hosts on which the incidents have happened. */
export function listTroubled(news: IncidentNews | undefined): string[] {
  return news?.items.flatMap(namesInItem) ?? [];
}

/** A claimed hypervisor is not counted, and is no reason for a mail. */
export function withoutClaimed(result: CampaignResult, news: IncidentNews | undefined): CampaignResult {
  const urgent = new Set(listTroubled(news));
  const calm = news?.claimed.flatMap(namesInItem).filter((name) => !urgent.has(name)) ?? [];
  if (calm.length === 0) return result;
  const keep = (groups: readonly Obstructed[] | undefined) =>
    groups && keepObstructed(groups, (name) => !calm.includes(name));
  return {
    ...result,
    obstructed: keep(result.obstructed),
    plan: { ...result.plan, obstructed: keep(result.plan.obstructed) },
  };
}

/** Leaves out the obstacles that the incidents explain. A claim does not, if its host is among `undelayed`. */
export function withoutIncidents(
  sections: readonly ReportSection[],
  news: IncidentNews | undefined,
  undelayed: readonly string[] = [],
): readonly ReportSection[] {
  if (news === undefined) return sections;
  const calm = news.claimed.flatMap(namesInItem).filter((name) => !undelayed.includes(name));
  const explained = new Set([...news.explained, ...calm]);
  const isTold = (item: ReportItem): boolean =>
    (item.code === 'awaits-kernel' && news.wayBack !== undefined) ||
    namesInItem(item).every((name) => explained.has(name));
  return sections.map((section) => {
    const keep = (items: ReportSection['items']) => items?.filter((item) => !isTold(item));
    return { ...section, items: keep(section.items), summary: keep(section.summary) };
  });
}
