/** Reads new announcements from all sources. Each page is read, evaluated and stored in one step. */

import { plainName } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { recordSignOfLife } from '../../../core/steps/signs-of-life.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import type { Announcement } from '../announcements/announcement.ts';
import {
  ANNOUNCEMENT_CURSORS,
  type AnnouncementSource,
  type Announcements,
  watchedSource,
} from '../announcements/announcement-source.ts';
import { mergeAnnouncement, type ReleaseChange, releasesIn } from '../announcements/merge-announcements.ts';
import { RELEASES, type ReleaseSource, releaseKey } from '../releases/release-record.ts';
import { keepToPassOn } from './pass-on-mails.ts';

const LIMITS = { most: 40, maxBytes: 1024 * 1024 };
/** Further pages are left to the next run. */
const MOST_PAGES = 250;
/** Maximum number of entries per page in the journal. */
const MOST_NEWS = 20;

type Ctx = Pick<Context<unknown>, 'step'>;

/** New information about a release. */
export type ReleaseNews = { readonly release: string; readonly change: ReleaseChange; readonly why: string };

/** Results of one or more pages. */
export type SourceSummary = {
  readonly mails: number;
  /** Number of mails by kind. */
  readonly kinds: { readonly [kind: string]: number };
  readonly news: readonly ReleaseNews[];
  /** The first mails that claim to be announcements but are not trusted. */
  readonly rejected: readonly { readonly subject: string; readonly why: string }[];
};

/**
 * Reads every source from its cursor, which is stored together with the results, so that nothing is lost or counted twice.
 * After a change of the channel file, it starts from the beginning, because a rejected mail may now be trusted.
 * If a source cannot be read, the others still are, and its error is returned.
 */
export async function readAnnouncements(
  ctx: Ctx,
  announcements: Announcements,
  sources: readonly AnnouncementSource[],
): Promise<{ readonly reading: SourceSummary; readonly errors: readonly Error[] }> {
  const readings: SourceSummary[] = [];
  const errors: Error[] = [];
  for (const source of sources) {
    const read = await tryStep(() =>
      readSource(ctx, announcements, { source, learnt: (reading) => void readings.push(reading) }),
    );
    if (!read.ok) errors.push(read.error);
  }
  return { reading: addReadings(readings), errors };
}

async function readSource(
  ctx: Ctx,
  announcements: Announcements,
  {
    source,
    learnt,
  }: { readonly source: AnnouncementSource; readonly learnt: (reading: SourceSummary) => void },
): Promise<void> {
  for (let page = 1; page <= MOST_PAGES; page += 1) {
    const { more, ...reading } = await ctx.step(
      `read ${source.name} ${page}`,
      // A dry run stores the cursor and the releases, too, because they are Nightshift's own data.
      { effect: 'read' },
      async (scope) => {
        const cursors = scope.table(ANNOUNCEMENT_CURSORS);
        const stored = await cursors.get(source.name);
        const channel = await announcements.channelVersion();
        const { channel: judgedBy, ...position } = stored ?? {};
        const after = judgedBy === channel ? position : undefined;
        const { items, cursor, more } = await source.read(after, { ...LIMITS, signal: scope.signal });
        const evaluated: Announcement[] = [];
        for (const item of items) {
          scope.signal.throwIfAborted();
          evaluated.push(await announcements.judge(item));
        }
        const news = await storeAnnouncements(scope, evaluated, source);
        await keepToPassOn(scope, evaluated);
        await recordSignOfLife(scope, watchedSource(source.name), newestOfVendor(evaluated, source));
        if (JSON.stringify(after) !== JSON.stringify(cursor))
          cursors.set(source.name, { ...cursor, channel });
        const kinds = Map.groupBy(evaluated, countedAs);
        return {
          mails: evaluated.length,
          kinds: Object.fromEntries([...kinds].map(([kind, those]) => [kind, those.length])),
          news: news.slice(0, MOST_NEWS),
          rejected: evaluated
            .filter(({ kind }) => kind === 'reject')
            .slice(0, MOST_NEWS)
            .map(({ subject, why }) => ({ subject: plainName(subject), why })),
          more,
        };
      },
    );
    learnt(reading);
    if (!more) return;
  }
}

/** Spam and the list's own notices go on arriving when the subscription has ended, so they are no sign of life. */
function newestOfVendor(evaluated: readonly Announcement[], { kind }: ReleaseSource): EpochMs | undefined {
  const times = evaluated
    .flatMap((announcement) => announcement.contains ?? [announcement])
    .filter(({ passOn, untrusted }) => kind === 'feed' || (passOn !== undefined && untrusted === undefined))
    .flatMap(({ date }) => (date === undefined ? [] : Date.parse(date)));
  return times.length === 0 ? undefined : Math.max(...times);
}

/** A trusted mail that changes no release still goes to operators, so it does not count as ignored or rejected. */
function countedAs({ kind, passOn, untrusted }: Announcement): string {
  const isTrusted = passOn !== undefined && untrusted === undefined;
  return isTrusted && (kind === 'ignore' || kind === 'reject') ? 'forward' : kind;
}

/** Merges announcements into the stored releases; written when the step ends. Returns what is new. */
export async function storeAnnouncements(
  scope: Pick<StepScope, 'table' | 'now'>,
  announcements: readonly Announcement[],
  { name, kind }: ReleaseSource,
): Promise<readonly ReleaseNews[]> {
  const source = { name, kind };
  const at = scope.now().toISOString();
  const releases = scope.table(RELEASES);
  const news: ReleaseNews[] = [];
  for (const one of announcements.flatMap(releasesIn)) {
    const key = releaseKey(one);
    const known = await releases.get(key);
    const folded = mergeAnnouncement(known, one, source, at);
    if (folded.case !== known) releases.set(key, folded.case);
    if (folded.change !== 'same') news.push({ release: key, change: folded.change, why: folded.why });
  }
  return news;
}

function addReadings(readings: readonly SourceSummary[]): SourceSummary {
  const kinds: Record<string, number> = {};
  for (const reading of readings)
    for (const [kind, count] of Object.entries(reading.kinds)) kinds[kind] = (kinds[kind] ?? 0) + count;
  return {
    mails: readings.reduce((sum, { mails }) => sum + mails, 0),
    kinds,
    news: readings.flatMap(({ news }) => news),
    rejected: readings.flatMap(({ rejected }) => rejected).slice(0, MOST_NEWS),
  };
}
