/**
 * When each source of a job last showed that it is alive. A feed or a mailing list that has died answers like one that
 * has no news, so operators are told once when the last sign is long ago, and again when a new one comes.
 */
import { DAY_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { dismissible } from '../console/dismissals.ts';
import type { OperatorNeed } from '../console/needs.ts';
import type { StepScope } from '../engine/job.ts';
import { defineConvertedTable } from '../engine/table-name.ts';
import { type MailSite, operatorMail } from '../reports/operator-mail.ts';
import { type ReportText, reportText } from '../reports/text.ts';

/** By the `title` of the source. */
export const SIGNS_OF_LIFE = defineConvertedTable<SignOfLife>('signs-of-life', {
  instants: { watchedSince: true, at: true },
});

export type SignOfLife = {
  readonly watchedSince: EpochMs;
  /** Absent if there has been none. */
  readonly at?: EpochMs;
  /** Operators have had the mail about its silence. */
  readonly isReported?: true;
};

export interface WatchedSource {
  /** As in `the feed pakiti`. */
  readonly title: string;
  /** What counts as a sign, as in `report`. */
  readonly sign: string;
  /** What to check if it is silent. */
  readonly advice: string;
}

const LIFELESS_MS = 60 * DAY_MS;

/** `at` is the newest sign that this reading has found. An earlier one stays, and a time in the future counts as now. */
export async function recordSignOfLife(
  { table, now }: Pick<StepScope, 'table' | 'now'>,
  { title }: WatchedSource,
  at: EpochMs | undefined,
): Promise<void> {
  const known = await table(SIGNS_OF_LIFE).get(title);
  const isNewer = at !== undefined && at > (known?.at ?? 0);
  if (known !== undefined && !isNewer) return;
  const row = { watchedSince: now().getTime(), ...known };
  table(SIGNS_OF_LIFE).set(title, isNewer ? { ...row, at: Math.min(at, now().getTime()) } : row);
}

/** Mails operators when the source has become lifeless, and when it is alive again. */
export async function reportSilence(
  site: MailSite,
  { table, now, mail }: Pick<StepScope, 'table' | 'now' | 'mail'>,
  source: WatchedSource,
): Promise<void> {
  const row = await table(SIGNS_OF_LIFE).get(source.title);
  if (row === undefined || site.operators.length === 0) return;
  const isSilent = isLifeless(row, now().getTime());
  if (isSilent === (row.isReported ?? false)) return;
  const subject = isSilent ? describeSilence(source) : `News from ${source.title} is arriving again`;
  const sections = [
    { key: 'last-sign', text: describeLastSign(source, row) },
    { key: 'advice', text: isSilent ? source.advice : '' },
  ];
  mail(`silence of ${source.title}`, operatorMail(site, subject, { headline: `${subject}.`, sections }));
  table(SIGNS_OF_LIFE).set(source.title, { ...row, isReported: isSilent ? true : undefined });
}

/** For the summary of a job: a sentence on each source that it has read, and a need for each that is lifeless. */
export function describeSources(
  sources: readonly WatchedSource[],
  signs: ReadonlyMap<string, SignOfLife>,
  now: EpochMs,
): { readonly sentences: ReportText[]; readonly needs: OperatorNeed[] } {
  const known = sources.flatMap((source) => {
    const row = signs.get(source.title);
    return row === undefined ? [] : [{ source, row }];
  });
  const needs = known
    .filter(({ row }) => isLifeless(row, now))
    .map(({ source, row }) =>
      dismissible(
        {
          tone: 'needs',
          headline: describeSilence(source),
          lines: [describeLastSign(source, row), source.advice],
          otherwise: 'Security problems may go unnoticed.',
        },
        source.title,
        [String(row.at ?? row.watchedSince)],
      ),
    );
  return { sentences: known.map(({ source, row }) => describeLastSign(source, row)), needs };
}

function isLifeless({ at, watchedSince }: SignOfLife, now: EpochMs): boolean {
  return now - (at ?? watchedSince) >= LIFELESS_MS;
}

function describeSilence({ title }: WatchedSource): string {
  return `Nothing has come from ${title} for over ${LIFELESS_MS / DAY_MS} days`;
}

function describeLastSign({ title, sign }: WatchedSource, { at, watchedSince }: SignOfLife): ReportText {
  return at === undefined
    ? reportText`No ${sign} has come from ${title} since ${{ day: watchedSince }}.`
    : reportText`The latest ${sign} of ${title} is from ${{ day: at }}.`;
}
