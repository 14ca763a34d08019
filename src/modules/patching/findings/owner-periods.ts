/** An owner's period begins when the relay accepts her first notice of a finding. Until then, its due date waits. */
import { HOUR_MS } from '../../../common/time/duration.ts';
import {
  isContactRow,
  type NoticeLog,
  type NoticeTimes,
  type NotifiedFindings,
} from '../notices/notice-log.ts';
import { latestTime } from '../reports/report-times.ts';
import { awaitsNotice, type Histories, type ServerHistory, type TrackedFinding } from './finding-history.ts';
import { type PollContext, toIsoSeconds } from './finding-lifecycle.ts';

/** Starts or ends the wait for a notice, as the rule of the finding asks. Returns the finding itself if nothing changes. */
export function withWaitForNotice(
  known: TrackedFinding,
  { waitsForNotice, now }: PollContext,
): TrackedFinding {
  if (known.periodStart !== undefined || known.resolvedAt !== undefined) return known;
  const waits = waitsForNotice.get(known.rule) ?? awaitsNotice(known);
  if (waits === awaitsNotice(known)) return known;
  const at = toIsoSeconds(now);
  const unnotified = waits ? { from: at } : { ...known.unnotified!, until: at };
  return { ...known, unnotified };
}

/**
 * The rows in which these accepted notices begin a period. It reads no policy, so a view between two polls sees what the
 * next poll stores.
 */
export function beginPeriods(histories: Histories, log: NoticeLog): Map<string, ServerHistory> {
  const begun = new Map<string, ServerHistory>();
  for (const [key, { told }] of log) {
    if (isContactRow(key)) continue;
    for (const [server, notices] of Object.entries(told)) {
      const history = begun.get(server) ?? histories.get(server);
      const next = history && withPeriodsOf(history, notices);
      if (next !== history) begun.set(server, next!);
    }
  }
  return begun;
}

/** All rows, with the periods that have begun since they were stored. */
export function withPeriods(histories: Histories, log: NoticeLog): Histories {
  const begun = beginPeriods(histories, log);
  return begun.size === 0 ? histories : new Map([...histories, ...begun]);
}

/** `notices` are those about this server, by finding. Returns the row itself if they begin no period. */
export function withPeriodsOf(history: ServerHistory, notices: NotifiedFindings[string]): ServerHistory {
  const cases = history.cases.map((known) =>
    Object.hasOwn(notices, known.id)
      ? withWarning(withPeriod(known, notices[known.id]!), notices[known.id]!)
      : known,
  );
  return cases.every((known, i) => known === history.cases[i]) ? history : { ...history, cases };
}

function withWarning(known: TrackedFinding, { warning }: NoticeTimes): TrackedFinding {
  if (warning === undefined || warning.at <= (known.warnings?.at(-1)?.at ?? known.since)) return known;
  return { ...known, warnings: [...(known.warnings ?? []), warning] };
}

function withPeriod(known: TrackedFinding, { first, at, period }: NoticeTimes): TrackedFinding {
  const isAboutEarlierFinding = at < (known.renewedAt ?? known.since);
  if (known.periodStart !== undefined || isAboutEarlierFinding) return known;
  if (!awaitsNotice(known)) return { ...known, periodStart: known.since };
  const { due = known.due, hours } = period ?? {};
  const afterHours =
    hours === undefined ? undefined : toIsoSeconds(new Date(Date.parse(first) + hours * HOUR_MS));
  return {
    ...known,
    due: latestTime([due, afterHours])!,
    unnotified: { ...known.unnotified!, until: first },
    periodStart: first,
  };
}
