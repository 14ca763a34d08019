/**
 * The mail that operators get about a run of `patch-compliance`. It has what newly needs them, and once a week also what
 * still does. The run's own report keeps everything.
 */
import { formatCount, formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import { shortHash } from '../../../common/text/short-hash.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { joinSentences, type ReportText, reportText } from '../../../core/reports/text.ts';
import { type ComplianceDay, describeDeleted, formatAge } from './compliance-day.ts';
import { countServers } from './finding-counts.ts';
import { listNeeds } from './operator-needs.ts';

/** As the journal keeps it. */
export type ComplianceMail = {
  /** The keys of everything that needs an operator now. The next mail is compared with them. */
  readonly needs: readonly string[];
  /** Something needs an operator that did not at the time of the last mail, or there has been no mail yet. */
  readonly hasNews: boolean;
  /** Something has changed, or still needs an operator. That is worth a mail once a week. */
  readonly hasUpdate: boolean;
  /** It also has what operators have been told before. */
  readonly isComplete: boolean;
  readonly subject: string;
  readonly headline: string;
  readonly sections: readonly ReportSection[];
};

/** A weekly run may start early. */
const WEEK_MS = 6.5 * DAY_MS;
/** A scan from before the weekend is normal on a Monday. */
const OLD_SCAN_MS = 4 * DAY_MS;
const MAX_NAMED = 5;

export function isWeekOver(since: string | undefined, now: Date): boolean {
  return since === undefined || now.getTime() - Date.parse(since) >= WEEK_MS;
}

export function draftComplianceMail(day: ComplianceDay): ComplianceMail {
  const { lastReport, round } = day;
  const known = new Set(lastReport?.needs);
  const isNew = (key: string) => !known.has(shortHash(key));
  const isComplete = isWeekOver(lastReport?.completeAt, round.now);
  const needs = listNeeds(day);
  const shown = needs.flatMap(({ keys, lasts, describe }) => {
    const hasNews = keys.some(isNew);
    const isRepeated = isComplete && lasts !== 'once';
    return hasNews || isRepeated
      ? { ...describe(isRepeated ? undefined : isNew, hasNews), hasNews, lasts }
      : [];
  });
  const pressing = shown.filter(({ lasts }) => lasts === 'until solved');
  const verdict = [
    ...pressing.filter(({ hasNews }) => hasNews),
    ...pressing,
    ...shown.filter(({ hasNews }) => hasNews),
  ][0];
  const changes = describeChanges(day, { isCalm: pressing.length === 0 });
  const calm = capitalised(describeOpenFindings(day));
  return {
    needs: [...new Set(needs.flatMap(({ keys }) => keys.map(shortHash)))],
    hasNews: lastReport?.at === undefined || shown.some(({ hasNews, lasts }) => hasNews && lasts !== 'once'),
    hasUpdate: verdict !== undefined || changes.length > 0,
    isComplete,
    subject: verdict ? capitalised(verdict.clause) : `${calm}, nothing to do`,
    headline: verdict
      ? `${capitalised(verdict.clause)}. ${verdict.advice}`
      : `You have nothing to do. ${calm}.`,
    sections: withoutEmptySections([
      { key: 'summary', text: joinSentences([...changes, ...describeOldScan(day)]) },
      ...shown
        .toSorted((a, b) => Number(b === verdict) - Number(a === verdict))
        .map(({ section }) => section),
    ]),
  };
}

export function describeOpenFindings({ evaluation, round }: ComplianceDay): string {
  const { open } = countServers(evaluation.servers.values(), round.now);
  return open === 0
    ? 'no open findings are known'
    : `${formatCount(open, 'server has', 'servers have')} open findings`;
}

/** Counts servers, because one advisory may have hundreds of findings. New findings are normal, so only a calm mail has them. */
function describeChanges(
  { lastReport, evaluation, servers }: ComplianceDay,
  { isCalm }: { readonly isCalm: boolean },
): ReportText[] {
  if (lastReport?.at === undefined) return [];
  const { at, takenAt = at } = lastReport;
  const cleared: string[] = [];
  let affected = 0;
  for (const { id, findings } of evaluation.servers.values()) {
    const open = findings.filter(({ standing }) => standing !== 'resolved');
    if (isCalm && open.some(({ since, reopenedAt = since }) => reopenedAt > takenAt)) affected += 1;
    if (open.length === 0 && findings.some(({ resolvedAt = '' }) => resolvedAt > takenAt))
      cleared.push(plainName(servers.get(id)?.name ?? id));
  }
  const names =
    cleared.length > MAX_NAMED ? formatCount(cleared.length, 'server') : formatList(cleared.toSorted(byName));
  const changes = [
    ...(affected === 0 ? [] : [`${formatCount(affected, 'server')} got new findings`]),
    ...(cleared.length === 0 ? [] : [`all findings were closed on ${names}`]),
    ...describeDeleted(lastReport),
  ];
  return changes.length === 0 ? [] : [reportText`Since ${{ day: at }}, ${formatList(changes)}.`];
}

function describeOldScan({ scannedAt, poll, round: { now } }: ComplianceDay): string[] {
  const at = scannedAt ?? poll.takenAt;
  return now.getTime() - Date.parse(at) < OLD_SCAN_MS ? [] : [`The latest scan was ${formatAge(at, now)}.`];
}
