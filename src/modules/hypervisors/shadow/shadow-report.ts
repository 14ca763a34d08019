/** Shadow report for people: where Nightshift's plans and the operators' own reboots agree, where not, and why. */

import { formatCount, formatDay, formatDuration, formatEstimate } from '../../../common/format.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { ReportSection, StructuredReport } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { type ReportText, reportText, toSentences } from '../../../core/reports/text.ts';
import {
  type CaseTimes,
  countAgreement,
  countShadow,
  readCaseTimes,
  SHADOW_VERDICTS,
  type ShadowCase,
  ShadowVerdict,
} from './shadow-case.ts';
import type { ShadowNight } from './shadow-night.ts';

const LABELS: Readonly<Record<ShadowVerdict, string>> = {
  [ShadowVerdict.bothRebooted]: 'rebooted by operators, as Nightshift had planned',
  [ShadowVerdict.rebootedBeforeItsTurn]: 'rebooted by operators earlier than planned',
  [ShadowVerdict.bothLeftAlone]: 'neither planned nor rebooted',
  [ShadowVerdict.onlyNightshift]: 'planned by Nightshift, but not rebooted',
  [ShadowVerdict.onlyOperators]: 'rebooted by operators, but not planned',
  [ShadowVerdict.turnNotReached]: 'planned for a later night',
  [ShadowVerdict.hostUnreachable]: 'unknown because the host was unreachable',
};

/** Disagreements come first. */
const ORDER: readonly ShadowVerdict[] = [
  ShadowVerdict.onlyOperators,
  ShadowVerdict.onlyNightshift,
  ShadowVerdict.bothRebooted,
  ShadowVerdict.rebootedBeforeItsTurn,
  ShadowVerdict.bothLeftAlone,
  ShadowVerdict.turnNotReached,
  ShadowVerdict.hostUnreachable,
];

export interface ShadowReport {
  readonly nights: readonly ShadowNight[];
  readonly cases: readonly ShadowCase[];
  /** Why the current state could not be read. */
  readonly whyUnreadable?: string;
}

/** Lists at most `shown` cases per verdict. */
export function describeShadow(
  { nights, cases, whyUnreadable }: ShadowReport,
  shown: number,
  zone = 'UTC',
): StructuredReport {
  const [firstNight] = nights;
  if (firstNight === undefined) {
    const text = 'A campaign records its plan for a night when it runs on its schedule without being armed.';
    return { headline: 'No nights have been recorded yet.', sections: [{ key: 'summary', text }] };
  }
  const counts = countShadow(cases);
  const rows = SHADOW_VERDICTS.map((verdict) => [LABELS[verdict], counts[verdict]]);
  const cutShort = 'the comparison ends at the last recorded night, because the current state cannot be read';
  const period = `${formatCount(nights.length, 'night')} since ${formatDay(new Date(firstNight.at), zone)}`;
  return {
    headline: writeHeadline(cases, period),
    sheet: createSheet({ outcome: 'outcome', count: 'count' }, rows),
    sections: [
      ...ORDER.map((verdict) => verdictSection(cases, verdict, shown)),
      { key: 'delays', text: describeDelays(cases) },
      { key: 'blind', text: whyUnreadable === undefined ? '' : toSentences(cutShort, whyUnreadable) },
    ],
  };
}

function writeHeadline(cases: readonly ShadowCase[], period: string): string {
  const { agreed, evaluated } = countAgreement(cases);
  if (cases.length === 0) return `${period}: no reboots were needed or performed.`;
  const undecidedCount = cases.length - evaluated;
  const rest = undecidedCount === 0 ? '' : `; ${undecidedCount} cannot be compared yet`;
  if (evaluated === 0)
    return `${period}: ${formatCount(undecidedCount, 'case')} found, but none can be compared yet.`;
  return `${period}: Nightshift and the operators agreed in ${agreed} of ${formatCount(evaluated, 'case')} (${Math.round((100 * agreed) / evaluated)} %)${rest}.`;
}

function verdictSection(cases: readonly ShadowCase[], verdict: ShadowVerdict, shown: number): ReportSection {
  const found = cases.filter((shadowCase) => shadowCase.verdict === verdict);
  const items = found
    .slice(0, shown)
    .map((shadowCase) => ({ subject: shadowCase.name, text: describeCase(shadowCase) }));
  const hiddenCount = found.length - items.length;
  const rest = { text: `To list the other ${hiddenCount}, raise the option "shown".` };
  return {
    key: verdict.replace(' ', '-'),
    title: capitalised(LABELS[verdict]),
    items: hiddenCount > 0 ? [...items, rest] : items,
  };
}

function describeCase(shadowCase: ShadowCase): ReportText {
  const times = readCaseTimes(shadowCase);
  return toSentences(
    shadowCase.why,
    ...describePlannedReboot(times, shadowCase.seconds),
    ...describeActualReboot(times),
  );
}

function describePlannedReboot({ plannedAt }: CaseTimes, drainSeconds: number | undefined): ReportText[] {
  if (plannedAt === undefined) return [];
  const drain = drainSeconds ? `, with a drain of ${formatEstimate(drainSeconds * 1000)}` : '';
  return [reportText`Nightshift planned it for ${{ at: plannedAt }}${drain}`];
}

function describeActualReboot(times: CaseTimes): ReportText[] {
  if (times.rebootedBetween === undefined) return [];
  const [from, to] = [toIso(times.rebootedBetween.from), toIso(times.rebootedBetween.to)];
  const when =
    from === to ? reportText`on ${{ at: to }}` : reportText`between ${{ at: from }} and ${{ at: to }}`;
  const delayMs = measureDelay(times);
  const delay = delayMs === undefined ? '' : `, ${formatDuration(delayMs)} later`;
  return [reportText`Operators rebooted it ${when}${delay}`];
}

/** If the exact time of the operators' reboot is not known, the time at which it was noticed counts. */
function measureDelay({ plannedAt, rebootedBetween }: CaseTimes): number | undefined {
  return plannedAt === undefined || rebootedBetween === undefined
    ? undefined
    : rebootedBetween.to - plannedAt;
}

function describeDelays(cases: readonly ShadowCase[]): string {
  const delays = cases
    .filter(({ verdict }) => verdict === ShadowVerdict.bothRebooted)
    .flatMap((shadowCase) => measureDelay(readCaseTimes(shadowCase)) ?? [])
    .toSorted((a, b) => a - b);
  const median = delays[Math.floor((delays.length - 1) / 2)];
  if (median === undefined) return '';
  return `Operators typically rebooted ${formatDuration(median)} later than Nightshift had planned (median). The longest delay was ${formatDuration(delays.at(-1)!)}.`;
}
