/** A fact that lasts is mailed when it is new, and then once a week at most. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { mustOperatorsAct } from '../../outlook/fleet/fleet-outlook.ts';
import { namesInItem, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import { isReminderDue } from '../../outlook/fleet/reminders.ts';
import type { MailedFacts } from '../../tables/mailed-reminders.ts';

export interface MailHistory {
  readonly mailed: MailedFacts;
  /** The night that is being reported, as in `2026-11-24`. */
  readonly date: string;
}

/** Whether one of these facts is new, or was last mailed a week ago. */
export function isDue(facts: readonly string[], { mailed, date }: MailHistory): boolean {
  return facts.some((fact) => mailed[fact] === undefined || isReminderDue(mailed[fact], date));
}

/** Whether these facts alone are worth a mail. Reminders wait for each other, so that they make one mail a week. */
export function areWorthMail(facts: readonly string[], history: MailHistory): boolean {
  if (facts.some((fact) => history.mailed[fact] === undefined)) return true;
  return facts.length > 0 && facts.every((fact) => isDue([fact], history));
}

/** Each cause on each hypervisor is a fact, unless it ends by itself. So is the turn of operators to step in. */
export function factsOfObstacles(group: Obstructed, now: EpochMs): string[] {
  const codes = group.obstacles.filter(({ who }) => who !== 'nobody').map(({ code }) => code);
  const facts = new Set(mustOperatorsAct(group, now) ? [...codes, 'needs operators'] : codes);
  return group.names.flatMap((name) => Array.from(facts, (fact) => `${name} ${fact}`));
}

/** An item is known by its hypervisors and its code, because its words change with every count. Without those, by its words. */
export function factsOfSection({ key, items = [] }: ReportSection): string[] {
  const facts = items.flatMap((item) => namesInItem(item).map((name) => `${name} ${item.code ?? key}`));
  return facts.length > 0 ? facts : [[key, ...items.map(({ text }) => formatText(text, 'UTC'))].join(' ')];
}

/** The history after a mail that has told some of the `standing` facts. One that has ended is forgotten after a week. */
export function rememberFacts(
  { mailed, date }: MailHistory,
  { standing, told }: Readonly<Record<'standing' | 'told', readonly string[]>>,
): MailedFacts {
  const kept = Object.entries(mailed).filter(
    ([fact, night]) => standing.includes(fact) || !isReminderDue(night, date),
  );
  return Object.fromEntries([...kept, ...told.map((fact) => [fact, date])]);
}
