/** Report of a run of watch-announcements. */

import { formatCount, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { Context } from '../../../core/context.ts';
import { textItems } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { NOTHING_NEW } from '../../../core/steps/refused.ts';
import type { ReleaseChange } from '../announcements/merge-announcements.ts';
import { neededReleases } from '../releases/needed-releases.ts';
import { type ReleaseRecord, releaseKey } from '../releases/release-record.ts';
import type { ReleaseSite } from '../releases/release-site.ts';
import type { SentNotification } from './notify-of-releases.ts';
import type { SourceSummary } from './read-announcements.ts';
import { siteViewOf } from './site-view.ts';

type Ctx = Context<unknown>;

/** Summary of a needed release, without secrets, because it is written to the journal. */
type ReleaseSummary = {
  readonly release: string;
  readonly version: string;
  readonly level: string;
  readonly state: string;
  readonly why: string;
  readonly since: string;
  readonly until?: string;
  readonly downtime?: string;
};

/** The reasons of these changes describe the bundle before its download. The table has its present state. */
const EVENTS: Partial<Record<ReleaseChange, string>> = {
  new: 'the release was announced',
  corrected: 'the announcement was corrected',
};

/** Reports the run, and adds a note for each needed release; returns their number. */
export async function reportReleases(
  ctx: Ctx,
  {
    reading,
    sent,
    site,
  }: {
    readonly reading: SourceSummary;
    readonly sent: readonly SentNotification[];
    readonly site: ReleaseSite;
  },
): Promise<number> {
  const open = await ctx.step('report', { effect: 'read' }, async (scope) =>
    neededReleases(await siteViewOf(scope, site)).map(summaryOf),
  );
  for (const { release, state, why, since, until } of open)
    ctx.note({ subject: `release ${release}`, verdict: state, why, since, ...(until && { until }) });
  const isIdle = reading.mails + reading.news.length + sent.length === 0;
  ctx.report({
    headline: headlineOf(reading, sent),
    ...(isIdle && { code: NOTHING_NEW }),
    ...(open.length > 0 && {
      sheet: createSheet(
        { release: 'release', level: 'level', state: 'state', reason: 'why', downtime: 'downtime' },
        open.map(({ release, level, state, why, downtime }) => [
          release,
          level,
          state,
          why,
          downtime ?? null,
        ]),
      ),
    }),
    sections: [
      {
        key: 'news',
        title: 'News',
        items: reading.news.map(({ release, change, why }) => ({
          subject: release,
          code: change,
          text: asSentence((open.some((row) => row.release === release) && EVENTS[change]) || why),
        })),
      },
      {
        key: 'rejected',
        title: 'Rejected mails',
        items: reading.rejected.map(({ subject, why }) => ({
          subject: `"${subject}"`,
          text: asSentence(why),
        })),
      },
      { key: 'mailed', title: 'Mails to operators', items: textItems(sent.map(({ subject }) => subject)) },
    ],
  });
  return open.length;
}

function summaryOf(known: ReleaseRecord): ReleaseSummary {
  const { version, level, state, why, since, waiting, plan } = known;
  return {
    release: releaseKey(known),
    version,
    level,
    state,
    why,
    since,
    ...(state === 'waiting' && waiting && { until: waiting.until }),
    ...(plan && { downtime: plan.said }),
  };
}

function headlineOf({ mails, kinds, news }: SourceSummary, sent: readonly SentNotification[]): string {
  const passed = (kinds.ignore ?? 0) + (kinds.reject ?? 0);
  const parts = [
    `read ${formatCount(mails, 'announcement')}`,
    `found ${news.length === 0 ? 'nothing new' : formatCount(news.length, 'change')}`,
    ...(sent.length === 0 ? [] : [`sent ${formatCount(sent.length, 'mail')} to operators`]),
  ];
  return `Nightshift ${formatList(parts)}.${passed > 0 ? ` ${formatCount(passed, 'announcement')} ${passed === 1 ? 'was' : 'were'} ignored or rejected.` : ''}`;
}
