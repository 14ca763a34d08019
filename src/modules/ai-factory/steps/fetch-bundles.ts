/** Fetches, verifies and unpacks the bundles of needed releases, each in its own step. */

import { messageOf } from '../../../common/errors.ts';
import { formatDuration } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import { type Announcement, DOWNLOAD_CONDITIONS } from '../announcements/announcement.ts';
import { mergeBundle, mergeWait } from '../announcements/merge-announcements.ts';
import { preferMails } from '../announcements/statements.ts';
import type { AbsentBundle, Bundles, ObtainedBundle } from '../bundles/bundle.ts';
import { isNeeded, neededReleases } from '../releases/needed-releases.ts';
import { RELEASES, type ReleaseRecord, releaseKey } from '../releases/release-record.ts';
import type { ReleaseSite } from '../releases/release-site.ts';
import { basisOf, bundleRequestOf, hasBundle } from '../releases/release-state.ts';
import { storeAnnouncements } from './read-announcements.ts';
import { siteViewOf } from './site-view.ts';

type Ctx = Context<unknown>;

/** Clients that a run needs to process releases. */
export interface ReleaseClients {
  readonly announcements: NonNullable<Ctx['announcements']>;
  readonly bundles: Bundles;
  readonly site: ReleaseSite;
}

/**
 * Time limit for one bundle, because it may be large and its mirror slow. The next run first reads new announcements, then
 * resumes the download.
 */
const DOWNLOAD_LIMIT_MS = 2 * HOUR_MS;
const STEP_TIMEOUT_MS = 3 * HOUR_MS;
/** Pause before a retry after a temporary fault, and after one that a person has to repair. */
const TEMPORARY_FAULT_PAUSE_MS = 15 * 60_000;
const LASTING_FAULT_PAUSE_MS = 6 * HOUR_MS;
/** The pause between attempts grows with the wait: hourly after a day, daily after a month. */
const PAUSE_SHARE_OF_WAIT = 1 / 24;
/** Release notes may be published later than the mail; after this time they are no longer requested. */
const AWAIT_NOTES_MS = 7 * DAY_MS;

/**
 * Reads release notes if a mail refers to them for the bundle, then fetches the bundles of releases that the site needs. A
 * bundle that is not available yet is recorded with the time of the next attempt, for a later run. Delivers verified
 * bundles to the configured host if the run may act. Returns the errors of deliveries, so that operators are still
 * notified.
 */
export async function fetchBundles(ctx: Ctx, clients: ReleaseClients): Promise<readonly Error[]> {
  const label = 'Find the bundles to download';
  const { notes: keysToRead, bundles: keysToFetch } = await ctx.step(
    'look at the releases',
    { effect: 'read', label },
    (scope) => findDueWork(scope, { ...clients, mayDeliver: ctx.acting && clients.site.delivers }),
  );
  for (const key of keysToRead) await readNotes(ctx, clients, key);
  const errors: Error[] = [];
  for (const key of keysToFetch) errors.push(...(await fetchAndDeliver(ctx, clients, key)));
  return errors;
}

async function findDueWork(
  scope: StepScope,
  { announcements, site, mayDeliver }: ReleaseClients & { readonly mayDeliver: boolean },
): Promise<{ readonly notes: string[]; readonly bundles: string[] }> {
  const wanted = neededReleases(await siteViewOf(scope, site));
  const now = scope.now();
  const channel = await announcements.channelVersion();
  const withUnreadNotes = wanted.filter((release) => announcementWithUnreadNotes(release, now) !== undefined);
  // Bundles that the notes reveal are fetched by the same run.
  const candidates = wanted.filter((release) => hasBundle(release) || withUnreadNotes.includes(release));
  // A bundle that may not exist yet must not displace one that does. So the limit `keeps` applies separately to
  // releases with unread notes, and not at all to releases that are waiting for their bundle.
  const offered = wanted.filter((release) => hasBundle(release) && release.state !== 'waiting');
  const withinLimit = [...offered.slice(0, site.keeps), ...withUnreadNotes.slice(0, site.keeps)];
  const toFetch = candidates
    .filter((release) => release.state === 'waiting' || withinLimit.includes(release))
    .filter(
      (release) =>
        withUnreadNotes.includes(release) ||
        bundleRequestOf(release, now, channel) !== undefined ||
        (mayDeliver && needsDelivery(release)),
    );
  return { notes: withUnreadNotes.map(releaseKey), bundles: toFetch.map(releaseKey) };
}

/** The announcement whose notes have to be read, because it links no bundle. */
function announcementWithUnreadNotes(
  release: ReleaseRecord,
  now: Date,
): (Announcement & { notes: string }) | undefined {
  const isRecent = now.getTime() - Date.parse(release.since) < AWAIT_NOTES_MS;
  if (release.state !== 'announced' || !isRecent || hasBundle(release)) return undefined;
  const { product, version, level } = release;
  const announcement = preferMails(release.announcements).find(
    ({ kind, notes, download }) =>
      kind === 'release' && notes !== undefined && download === DOWNLOAD_CONDITIONS.afterNotes,
  );
  if (announcement?.notes === undefined) return undefined;
  const { source: _, at: __, notes, ...rest } = announcement;
  return { ...rest, notes, product, version, level, subject: '', refusedLinks: [] };
}

/** If the notes are not published yet, the next run tries again. */
async function readNotes(ctx: Ctx, { announcements, site }: ReleaseClients, key: string): Promise<void> {
  const label = `Read the release notes of ${key}`;
  await ctx.step(`read the notes of ${key}`, { effect: 'read', label }, async (scope) => {
    const release = await scope.table(RELEASES).get(key);
    const announcement = release && announcementWithUnreadNotes(release, scope.now());
    if (announcement === undefined) return scope.skipped('the release notes have already been read');
    const stored = release!.announcements.find(({ messageId }) => messageId === announcement.messageId)!;
    try {
      const page = await site.page(announcement.notes, scope.signal);
      await storeAnnouncements(scope, [await announcements.completed(announcement, page)], stored.source);
    } catch (error) {
      scope.signal.throwIfAborted();
      if (!hasRetryHint(error)) throw error;
      scope.skipped(joinClauses('the release notes cannot be read at the moment', messageOf(error)));
    }
  });
}

/** Result of a step, without secrets, because it is written to the journal. */
type Fetched = { readonly state: string; readonly why: string };

async function fetchAndDeliver(ctx: Ctx, clients: ReleaseClients, key: string): Promise<readonly Error[]> {
  const { site } = clients;
  const lease = `bundle ${key}`;
  await ctx.lease(lease, 'downloading and verifying the bundle');
  // A dry run fetches, too, because this only changes Nightshift's own store.
  await ctx.step(`fetch ${key}`, { effect: 'read', timeoutMs: STEP_TIMEOUT_MS }, (scope) =>
    fetchBundle(ctx, scope, { ...clients, key }),
  );
  const delivery = await tryStep(async () => {
    if (ctx.acting && site.delivers)
      await ctx.step(`deliver ${key}`, { effect: 'idempotent', timeoutMs: STEP_TIMEOUT_MS }, (scope) =>
        deliver(ctx, scope, { clients, key }),
      );
  });
  await ctx.release(lease);
  return delivery.ok ? [] : [delivery.error];
}

async function fetchBundle(
  ctx: Ctx,
  scope: StepScope,
  { announcements, bundles, site, key }: ReleaseClients & { readonly key: string },
): Promise<Fetched> {
  const releases = scope.table(RELEASES);
  const release = await releases.get(key);
  const channel = await announcements.channelVersion();
  const request = release && bundleRequestOf(release, scope.now(), channel);
  if (release === undefined || request === undefined) {
    scope.skipped('there is no bundle to download');
    return { state: release?.state ?? 'unknown', why: release?.why ?? '' };
  }
  // The newest bundle is fetched first, and may have superseded this release in the meantime.
  if (!isNeeded(release, await siteViewOf(scope, site))) {
    scope.skipped('a newer release supersedes this release');
    return { state: release.state, why: release.why };
  }
  const timeLimit = scope.timers.after(DOWNLOAD_LIMIT_MS);
  const signal = AbortSignal.any([scope.signal, timeLimit]);
  const outcome = await bundles.obtain(request, progressReporter(ctx), signal).catch((error: unknown) => {
    scope.signal.throwIfAborted();
    return timeLimit.aborted ? deferToNextRun(request.version) : waitAfter(error, request.version);
  });
  const latest = (await releases.get(key)) ?? release;
  if (JSON.stringify(basisOf(latest)) !== JSON.stringify(basisOf(release))) {
    scope.skipped(
      'new information arrived during the download, so the next run will verify the bundle again',
    );
    return { state: latest.state, why: latest.why };
  }
  const at = scope.now();
  if (outcome.state === 'absent') {
    const waitedMs = at.getTime() - Date.parse(latest.waiting?.since ?? at.toISOString());
    const pauseMs = Math.max(outcome.againInMs, waitedMs * PAUSE_SHARE_OF_WAIT);
    const until = new Date(at.getTime() + pauseMs).toISOString();
    releases.set(key, mergeWait(latest, { why: outcome.why, until }, at.toISOString()));
  } else releases.set(key, mergeBundle(latest, { ...outcome, channel }, at.toISOString()));
  return { state: outcome.state, why: outcome.why };
}

function deferToNextRun(version: string): AbsentBundle {
  const why = `the download did not finish within ${formatDuration(DOWNLOAD_LIMIT_MS)}; the next run will resume it`;
  return { version, state: 'absent', why, againInMs: 0 };
}

/** Converts a fetch error to a wait. Rethrows errors that neither the request nor the server caused. */
function waitAfter(error: unknown, version: string): AbsentBundle {
  if (!hasRetryHint(error)) throw error;
  const againInMs = error.againInMs ?? (error.retryable ? TEMPORARY_FAULT_PAUSE_MS : LASTING_FAULT_PAUSE_MS);
  return { version, state: 'absent', why: messageOf(error), againInMs };
}

async function deliver(
  ctx: Ctx,
  scope: StepScope,
  { clients, key }: { readonly clients: ReleaseClients; readonly key: string },
): Promise<Fetched> {
  const releases = scope.table(RELEASES);
  const release = await releases.get(key);
  if (release === undefined || !needsDelivery(release)) {
    scope.skipped('there is no bundle to copy to the bastion');
    return { state: release?.state ?? 'unknown', why: '' };
  }
  const delivered: ObtainedBundle = await clients.bundles.deliver(
    release.version,
    progressReporter(ctx),
    scope.signal,
  );
  const latest = (await releases.get(key)) ?? release;
  releases.set(key, mergeBundle(latest, delivered, scope.now().toISOString()));
  return { state: 'delivered', why: delivered.delivered?.host ?? '' };
}

function needsDelivery({ state, bundle }: ReleaseRecord): boolean {
  return state === 'verified' && bundle?.delivered === undefined;
}

const MIB = 1024 * 1024;

/** Reports progress only when the shown number changes, not with every packet. */
function progressReporter(ctx: Ctx): (doneBytes: number, totalBytes: number | undefined) => void {
  let lastReported = '';
  return (doneBytes, totalBytes) => {
    const total = Math.ceil((totalBytes ?? doneBytes) / MIB);
    const done = doneBytes >= (totalBytes ?? 0) ? total : Math.floor(doneBytes / MIB);
    const mibPerPercent = Math.max(1, Math.floor(total / 100));
    const percentLeft = Math.ceil((total - done) / mibPerPercent);
    const current = `${percentLeft} ${total}`;
    if (current === lastReported) return;
    lastReported = current;
    ctx.progress(done, total, 'MiB');
  };
}

function hasRetryHint(
  error: unknown,
): error is Error & { readonly retryable: boolean; readonly againInMs?: number } {
  return error instanceof Error && 'retryable' in error && typeof error.retryable === 'boolean';
}
