/** The report of a run lists each finding by itself. The morning mail has one item for each cause in their place. */

import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { keepObstructed, namesInItem, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import type { CampaignResult } from '../campaign-result.ts';

export type IncidentNews = {
  readonly items: readonly ReportItem[];
  /** The machines of which those items tell all that matters. */
  readonly explained: readonly string[];
  readonly claimed: readonly ReportItem[];
  readonly wayBack?: string | undefined;
};

const SECTIONS_OF_HARM = new Set(['crashed', 'silent', 'lost', 'suspected']);

/** A claimed hypervisor is not counted, and is no reason for a mail. */
export function withoutClaimed(result: CampaignResult, news: IncidentNews | undefined): CampaignResult {
  const urgent = new Set(news?.items.flatMap(namesInItem));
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

/** Leaves out what the incidents say too. */
export function withoutIncidents(
  sections: readonly ReportSection[],
  news: IncidentNews | undefined,
): readonly ReportSection[] {
  if (news === undefined) return sections;
  const explained = new Set([...news.explained, ...news.claimed.flatMap(namesInItem)]);
  const harmed = new Set(news.items.flatMap(namesInItem));
  function isTold(section: ReportSection, item: ReportItem): boolean {
    const { subject = '', code, facts } = item;
    if (SECTIONS_OF_HARM.has(section.key))
      return harmed.has(typeof facts?.hypervisor === 'string' ? facts.hypervisor : subject);
    const names = namesInItem(item);
    if (code === 'breakers-opened' || (code === 'breaker-open' && names.length === 0)) return true;
    if (code === 'awaits-kernel' && news?.wayBack !== undefined) return true;
    if (facts?.label !== undefined) return names.every((name) => explained.has(name));
    return section.key === 'attention' && explained.has(subject);
  }
  return sections.map((section) => {
    const keep = (items: ReportSection['items']) => items?.filter((item) => !isTold(section, item));
    return { ...section, items: keep(section.items), summary: keep(section.summary) };
  });
}
