/**
 * A site that watches for releases: a mailing list written by tests, a mirror, web pages, and a time chosen
 * by tests.
 */
import { join } from 'node:path';
import type { z } from 'zod';
import watchAnnouncements from '../../../../jobs/watch-announcements.ts';
import { once } from '../../../../src/common/once.ts';
import type { Clients } from '../../../../src/context.ts';
import { REAL_TIMERS } from '../../../../src/core/engine/clock.ts';
import type { Job, Json } from '../../../../src/core/engine/job.ts';
import type { OutgoingMail } from '../../../../src/core/engine/outbox.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type {
  AnnouncementSource,
  NewsEntry,
  SourceItem,
} from '../../../../src/modules/ai-factory/announcements/announcement-source.ts';
import { type Channel, versionOfChannel } from '../../../../src/modules/ai-factory/announcements/channel.ts';
import { readAnnouncement } from '../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { readNews } from '../../../../src/modules/ai-factory/announcements/read-news.ts';
import { readNotes } from '../../../../src/modules/ai-factory/announcements/read-notes.ts';
import type {
  AbsentBundle,
  BundleRequest,
  Bundles,
  ObtainedBundle,
} from '../../../../src/modules/ai-factory/bundles/bundle.ts';
import { mailReader } from '../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import { readChannel } from '../../../../src/modules/ai-factory/clients/read-channel.ts';
import { readDowntimeMatrix } from '../../../../src/modules/ai-factory/clients/read-downtime-matrix.ts';
import type { SiteInventory } from '../../../../src/modules/ai-factory/update/site-inventory.ts';
import { clientsOver } from '../../../support/clients.ts';
import type { DeathPoint, TestBed, TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { INVENTORY } from './releases.ts';

const JOBS: Readonly<Record<string, Job<z.ZodType, Clients>>> = { 'watch-announcements': watchAnnouncements };
const MATRIX = join(import.meta.dirname, '../../../../config/ai-factory/downtime-matrix.yaml');
const readMatrix = once(() => readDowntimeMatrix(MATRIX));
const HOST = 'https://downloads.ai-factory.example';

export const START = new Date('2026-11-24T10:00:00Z');
export const later = (hours: number, from = START): Date => new Date(from.getTime() + hours * 3_600_000);
export const bundleUrl = (version: string): string =>
  `${HOST}/releases/${version}/ai-factory-${version}.tar.gz`;
export const notesUrl = (version: string): string => `${HOST}/docs/release-notes-${version}.html`;
export const guideUrl = (version: string): string => `${HOST}/docs/upgrade-guide-${version}.html`;
export const shaOf = (letter: string): string => letter.repeat(64);

interface MailOptions {
  readonly id?: string;
  readonly date?: Date;
  /** Our own mail server has seen that the list wrote it. */
  readonly proven?: boolean;
}

/** A mail as the list sends it. */
export function listMail(subject: string, lines: readonly string[], more: MailOptions = {}): string {
  const { id = subject.replaceAll(/[^\w.]+/g, '-'), date = START, proven = true } = more;
  return `${proven ? 'Authentication-Results: mx.bastion.example; dkim=pass header.d=lists.ai-factory.example\n' : ''}List-Id: <ai-factory-announce.lists.ai-factory.example>
From: AI Factory Release Team <release@ai-factory.example>
To: ai-factory-announce@lists.ai-factory.example
Subject: [ai-factory-announce] ${subject}
Date: ${date.toUTCString()}
Message-ID: <${id}@ai-factory.example>
MIME-Version: 1.0
Content-Type: text/plain; charset="utf-8"

${lines.join('\n')}
`.replaceAll('\n', '\r\n');
}

export function releaseMail(
  version: string,
  { sha = shaOf('a'), security = false, ...more }: MailOptions & { sha?: string; security?: boolean } = {},
): string {
  return listMail(
    `AI Factory ${version} released`,
    [
      `We are pleased to announce the release of AI Factory ${version}.`,
      security ? 'Security release: closes CVE-2026-1234 in iaas-console.' : 'New in iaas-console.',
      '',
      bundleUrl(version),
      `SHA256: ${sha}`,
      `Release notes: ${notesUrl(version)}`,
      `Upgrade guide: ${guideUrl(version)}`,
    ],
    more,
  );
}

export function withdrawalMail(version: string, more: MailOptions = {}): string {
  return listMail(
    `[WITHDRAWN] AI Factory ${version}`,
    [`AI Factory ${version} is WITHDRAWN: it breaks HAProxy on upgrade. Do not deploy it.`],
    more,
  );
}

/** What processes of one installation share. */
export class WatchedSite {
  readonly place: string;
  now: Date = START;
  /** Of the source `list`; an error is thrown once it is reached. */
  readonly mails: (string | Error)[] = [];
  /** Of the source `notes`. */
  readonly news: NewsEntry[] = [];
  readonly pages = new Map<string, string | Error>();
  /** What the mirror has of a version; what it does not name is absent. */
  readonly mirror = new Map<string, Partial<ObtainedBundle> | AbsentBundle | Error>();
  /** What is in the store. */
  readonly held = new Map<string, ObtainedBundle>();
  /** Each call of the network for a bundle. */
  readonly fetched: BundleRequest[] = [];
  readonly delivered: string[] = [];
  readonly asked: string[] = [];
  inventory: SiteInventory | undefined = INVENTORY;
  delivers = false;
  preReleases = false;
  /** Default: the channel that comes with Nightshift. */
  channelFile: string | undefined;
  /** What is wrong with the machine that bundles are delivered to. */
  bastion: Error | undefined;
  /** Whatever a step waits for takes too long. */
  isOverAtOnce = false;
  /** Mails on a page. */
  perPage = 2;

  constructor(place: string) {
    this.place = place;
  }

  /** Has it on the mirror, verified. */
  publish(version: string, over: Partial<ObtainedBundle> = {}): void {
    this.mirror.set(version, over);
    this.pages.set(
      guideUrl(version),
      '<p>No manual upgrade steps are required. It is a drop-in replacement.</p>',
    );
  }

  async process(
    testBed: TestBed,
    {
      deathAt,
      takeoverMs = 6000,
      clients: own = {},
    }: { deathAt?: (point: DeathPoint) => boolean; takeoverMs?: number; clients?: Partial<Clients> } = {},
  ): Promise<TestEngine<Clients>> {
    const clients = { ...(await this.clients()), ...own };
    return testBed.engine<Clients>(JOBS, {
      clientsFor: () => Promise.resolve(clients),
      prefix: `{${this.place}}`,
      mailHost: this.place,
      stateDir: join(testBed.stateDir, this.place),
      clock: {
        now: () => this.now,
        realMs: (ms) => ms,
        ...(this.isOverAtOnce && { timers: { ...REAL_TIMERS, after: () => AbortSignal.abort() } }),
      },
      takeoverMs,
      timings: { renewMs: takeoverMs / 5, reconcileMs: 1000, graceMs: 30_000 },
      ...(deathAt && { deathAt }),
    });
  }

  /** What its runs are handed. */
  async clients(): Promise<Clients> {
    const cloud = new FakeCloud([], []);
    const channel = await readChannel(this.channelFile);
    return clientsOver({
      cloud,
      host: (name) => cloud.host(name),
      zone: 'UTC',
      announcements: {
        sources: this.sources(),
        channelVersion: async () => versionOfChannel(channel),
        judge: (item) => judge(item, channel),
        completed: async (announcement, page) => readNotes(announcement, page, channel),
      },
      bundles: this.bundles(),
      releaseSite: {
        names: async () => channel.products,
        matrix: readMatrix,
        inventory: async () => this.inventory,
        page: async (url) => {
          this.asked.push(url);
          const page = this.pages.get(url);
          if (typeof page === 'string') return page;
          throw page ?? Object.assign(new Error('the server returned HTTP 404'), { retryable: true });
        },
        keeps: 3,
        preReleases: this.preReleases,
        delivers: this.delivers,
        remindAt: (last) => later(48, last),
      },
    });
  }

  private sources(): AnnouncementSource[] {
    return [
      pagesOf('list', 'mail', {
        items: () => this.mails.map((raw) => (raw instanceof Error ? raw : mailItem(raw))),
        most: () => this.perPage,
      }),
      pagesOf('notes', 'feed', {
        items: () => this.news.map((entry) => ({ kind: 'news', entry })),
        most: () => this.perPage,
      }),
    ];
  }

  private bundles(): Bundles {
    return {
      obtain: async (wish, progress, signal) => {
        const known = this.held.get(wish.version);
        if (known?.state === 'verified' && wish.again === undefined) return known;
        this.fetched.push(wish);
        progress(1, 2);
        signal.throwIfAborted();
        const there = this.mirror.get(wish.version);
        if (there instanceof Error) throw there;
        if (there === undefined || isAbsent(there))
          return (
            there ?? {
              version: wish.version,
              state: 'absent',
              why: 'the mirror does not have it yet',
              againInMs: 900_000,
            }
          );
        const bundle = bundleOf(wish, there);
        this.held.set(wish.version, bundle);
        return bundle;
      },
      held: async (version) => this.held.get(version),
      deliver: async (version) => {
        this.delivered.push(version);
        if (this.bastion !== undefined) throw this.bastion;
        const delivered = { host: 'bastion', path: `/srv/${version}`, at: this.now.toISOString() };
        const bundle = { ...this.held.get(version)!, delivered };
        this.held.set(version, bundle);
        return bundle;
      },
    };
  }
}

/** Works a run to its end as cron would have it, or as it is asked for; resolves with its record. */
export async function watchOnce(
  { engine }: Pick<TestEngine<Clients>, 'engine'>,
  { options = {}, acting = true, by = 'cron' as const, id }: WatchAsked = {},
): Promise<RunRecord> {
  const run = await engine.create({
    job: 'watch-announcements',
    options,
    trigger: { kind: by },
    acting,
    ...(id !== undefined && { id }),
  });
  await engine.work(run);
  return (await engine.runs.get(run))!;
}

interface WatchAsked {
  readonly options?: Record<string, Json>;
  readonly acting?: boolean;
  readonly by?: 'cron' | 'cli';
  readonly id?: string;
}

/** What operators were told from a place: subjects, oldest first. */
export async function toldAt(testBed: TestBed, place: string): Promise<OutgoingMail[]> {
  const redis = testBed.redis.connect();
  try {
    const bodies = Object.values(await redis.hgetall(`{${place}}:outbox`));
    return bodies.map((body) => JSON.parse(body) as OutgoingMail);
  } finally {
    redis.disconnect();
  }
}

async function judge(item: SourceItem, channel: Channel) {
  if (item.kind === 'news') return readNews(item.entry, channel);
  return readAnnouncement(await mailReader(channel)(item), channel);
}

function mailItem(raw: string): SourceItem {
  return { kind: 'mail', raw: Buffer.from(raw), isCut: false, receivedAt: START.toISOString() };
}

/** A source in memory that only grows. */
function pagesOf(
  name: string,
  kind: AnnouncementSource['kind'],
  { items, most }: { readonly items: () => readonly (SourceItem | Error)[]; readonly most: () => number },
): AnnouncementSource {
  return {
    name,
    kind,
    async read(after) {
      const from = Number(after?.at ?? 0);
      const page = items().slice(from, from + most());
      const [error] = page.filter((item) => item instanceof Error);
      if (error !== undefined) throw error;
      const at = from + page.length;
      return { items: page as SourceItem[], cursor: { at }, more: at < items().length };
    },
  };
}

function isAbsent(there: Partial<ObtainedBundle> | AbsentBundle): there is AbsentBundle {
  return there.state === ('absent' as string);
}

function bundleOf(
  { version, sha256 = shaOf('a') }: BundleRequest,
  over: Partial<ObtainedBundle>,
): ObtainedBundle {
  return {
    version,
    state: 'verified',
    why: 'its checksums are signed by a pinned key',
    path: `/srv/bundles/${version}/tree`,
    archive: `/srv/bundles/${version}/ai-factory-${version}.tar.gz`,
    bytes: 3_355_443,
    sha256,
    signedBy: 'PGP C43D…A941',
    files: 5,
    ...over,
  };
}
