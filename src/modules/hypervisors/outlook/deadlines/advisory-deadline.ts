/** The deadline that a security advisory sets. Only an explicit date counts; none is inferred. */
import { parseDeadline } from '../../../../common/time/parse-deadline.ts';

/** `… MUST be patched by 2026-07-15, 00:00 UTC`, `Due date: 2026-07-15`. */
const DEADLINE_PHRASE =
  /\b(?:must\b[^.]{0,200}?\b(?:by|before)|deadline|due date) ?:? (\d{4}-\d\d-\d\d)(?:[ ,T]+(?:at )?(\d\d:\d\d))?/gi;

/** The distinct deadlines in a page of HTML, Markdown or text, read as UTC. A day without a time means its start. */
export function findDeadlines(page: string): Date[] {
  const text = page.replaceAll(/<[^<>]*>|&nbsp;|[*_]/g, ' ').replaceAll(/\s+/g, ' ');
  const times = new Set(text.matchAll(DEADLINE_PHRASE).map(([, day, time = '00:00']) => `${day}T${time}Z`));
  return [...times].toSorted().flatMap((time) => parseDeadline(time, 'UTC', new Date(0)) ?? []);
}
