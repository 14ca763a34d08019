/** What the morning mail says about the site's deadlines, and whether that alone is worth a mail. */

import type { Mail } from '../../../../core/engine/job.ts';
import { type ReportSection, withoutEmptySections } from '../../../../core/reports/report.ts';
import type { DeadlineReport } from '../../tables/deadlines.ts';
import { adviceSections } from '../advice/deadline-advice.ts';
import type { FleetView } from '../fleet/fleet-view.ts';
import { awaitsRing } from '../fleet/hypervisor-status.ts';
import { groupObstructed, obstructedSections } from '../fleet/obstructed.ts';
import { olderKernelSection } from '../fleet/older-kernels.ts';
import { isReminderDue } from '../fleet/reminders.ts';
import { isUpToOperators, judgeDeadline } from './deadline-outlook.ts';
import { type DeadlineTopic, listDeadlineTopics } from './deadline-topics.ts';

/** What a warning says in place of the first item of the section with this key. */
type Verdict = Pick<DeadlineTopic, 'subject' | 'count'> & {
  readonly key: string;
  readonly dangers: readonly string[];
};

export type DeadlineNews = {
  /** The candidates for the mail's subject, the earliest deadline first. There are none if nothing is new or due. */
  readonly subjects: readonly string[];
  readonly sections: readonly ReportSection[];
  /** The subjects of all deadlines that are in danger, new or not. */
  readonly warnings: readonly string[];
  /** Those of the warnings that no operator has to act on yet. */
  readonly calmWarnings?: readonly string[];
  /** The machines at risk that no operator has to act on yet. */
  readonly leftToOthers?: readonly string[];
  /** The machines on which operators have to act, and for which no delay, such as a long claim, gives the next step. */
  readonly undelayed?: readonly string[];
  /** The keys of the sections that only say that the standing rule is being kept. */
  readonly routine: readonly string[];
  /** The keys of the sections with advice. */
  readonly advice: readonly string[];
  /** The hypervisors that no campaign will bring to the newest kernel. */
  readonly olderKernels?: ReportSection;
  /** What blocks the hypervisors that are at risk, for a mail whose report does not say so. */
  readonly obstacles: readonly ReportSection[];
  readonly verdicts: readonly Verdict[];
  /** The evidence for the fixes that have just been met. */
  readonly attachments: NonNullable<Mail['attachments']>;
  /** A fingerprint of the situation of each deadline. It is stored, so that the next night can tell what has changed. */
  readonly situations: Readonly<Record<string, string>>;
};

/** A risk is reported when it arises or changes, and then every week. `night` is a date: `2026-11-24`. */
export function findDeadlineNews(
  view: FleetView,
  reported: ReadonlyMap<string, DeadlineReport>,
  night: string,
): DeadlineNews {
  const topics = listDeadlineTopics(view, reported);
  const newsworthy = topics.filter((topic) => isNewsworthy(topic, reported.get(topic.id), night));
  const noDeadline = Number.MAX_SAFE_INTEGER;
  const earliestFirst = newsworthy.toSorted(
    (a, b) => (a.deadline ?? noDeadline) - (b.deadline ?? noDeadline),
  );
  const shown = topics.filter((topic) => !topic.isFinished || newsworthy.includes(topic));
  const advice = adviceSections(view.dueMachines, view);
  return {
    subjects: earliestFirst.flatMap(({ subject }) => subject ?? []),
    sections: [...shown.map(({ section }) => section), ...advice],
    warnings: topics.flatMap(({ subject, isFinished }) => (isFinished ? [] : (subject ?? []))),
    calmWarnings: topics.flatMap(({ subject, isLeftToOthers }) => (isLeftToOthers && subject) || []),
    leftToOthers: listLeftToOthers(view),
    undelayed: view.dueMachines.flatMap((due) =>
      due.delay === undefined && isUpToOperators(due, view.now) ? due.name : [],
    ),
    routine: topics.flatMap(({ id, subject, section }) =>
      id === 'patchWithin' && subject === undefined ? section.key : [],
    ),
    advice: advice.map(({ key }) => key),
    verdicts: topics.flatMap(({ section: { key }, subject, count, dangers }) =>
      dangers === undefined || (key !== 'rule' && dangers.length === 0)
        ? []
        : { key, subject, count, dangers },
    ),
    olderKernels: olderKernelSection(view.hypervisors),
    obstacles: describeObstaclesToDeadlines(view),
    attachments: newsworthy.flatMap(({ attachments = [] }) => attachments),
    situations: Object.fromEntries(topics.map(({ id, situation }) => [id, situation])),
  };
}

/** The sections for a mail that begins with `opening`. Each danger is told once, and without the progress of the others. */
export function warningSections(
  { sections, verdicts }: Pick<DeadlineNews, 'sections' | 'verdicts'>,
  opening: string,
): ReportSection[] {
  return sections.map((section) => {
    const index = verdicts.findIndex(({ key }) => key === section.key);
    if (index < 0) return section;
    const { count, dangers } = verdicts[index]!;
    const told = [opening, ...verdicts.slice(0, index).flatMap((earlier) => earlier.dangers)].join(' ');
    const text = [count, ...dangers.filter((danger) => !told.includes(danger))].filter(Boolean).join(' ');
    const [progress, ...others] = section.items ?? [];
    return { ...section, items: text === '' ? others : [{ ...progress, text }, ...others] };
  });
}

function isNewsworthy(
  { situation, isFinished }: DeadlineTopic,
  lastReport: DeadlineReport | undefined,
  night: string,
): boolean {
  if (lastReport?.situation !== situation) return true;
  return !isFinished && isReminderDue(lastReport.night, night);
}

function listLeftToOthers({ dueMachines, now }: FleetView): string[] {
  const urgent = new Set(dueMachines.flatMap((due) => (isUpToOperators(due, now) ? due.name : [])));
  return judgeDeadline(dueMachines, now)?.atRisk.flatMap(({ name }) => (urgent.has(name) ? [] : name)) ?? [];
}

function describeObstaclesToDeadlines({
  hypervisors,
  controllers,
  dueMachines,
  now,
}: FleetView): ReportSection[] {
  const atRisk = new Set(judgeDeadline(dueMachines, now)?.atRisk.map(({ name }) => name));
  const groups = groupObstructed([...hypervisors, ...controllers].filter(({ name }) => atRisk.has(name)));
  // A ring that has yet to begin is normal, and the forecast has taken it into account.
  return withoutEmptySections(
    obstructedSections(
      groups.filter((group) => !awaitsRing(group)),
      now,
    ),
  );
}

/** Whether a deadline is at risk in a way of which no mail has told. */
export function hasNewRisk(view: FleetView, reported: ReadonlyMap<string, DeadlineReport>): boolean {
  return listDeadlineTopics(view, reported).some(
    ({ id, situation, deadline }) => deadline !== undefined && reported.get(id)?.situation !== situation,
  );
}
