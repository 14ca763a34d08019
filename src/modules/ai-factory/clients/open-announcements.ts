/** Creates the clients for announcements and their bundles, each on first use. */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { PermanentError } from '../../../common/errors.ts';
import { once } from '../../../common/once.ts';
import { endOfWork, parseRemind } from '../../../common/time/working-time.ts';
import { revealCredentials } from '../../../core/config/credentials.ts';
import type { Config } from '../../../core/config/read-config.ts';
import { readKeyFile } from '../../../core/config/read-key-file.ts';
import type { Clients } from '../../../core/context.ts';
import { sshSettingsOf } from '../../../core/hosts/ssh/ssh-settings.ts';
import { withCurrentSecrets } from '../../../core/installation/with-current-secrets.ts';
import type { Mailbox } from '../../../core/mail/mailbox.ts';
import type { AnnouncementSource, Announcements } from '../announcements/announcement-source.ts';
import { type Channel, versionOfChannel } from '../announcements/channel.ts';
import type { Bundles } from '../bundles/bundle.ts';
import type { BundleSettings, Delivery } from '../clients/bundles/bundles.ts';
import type { ReleaseSite } from '../releases/release-site.ts';

type AnnouncementSettings = NonNullable<Config['announcements']>;
type SourceSettings = AnnouncementSettings['sources'][string];

/** Dependencies on the installation. */
export interface AnnouncementContext {
  readonly config: Config;
  readonly mailbox: (name: string) => Mailbox;
  /** Registers a function to call on shutdown. */
  readonly onClose: (end: () => void) => void;
}

const GIB = 1024 ** 3;
/** Reminders are sent on the morning of a working day. */
const MORNING = {
  days: ['mon', 'tue', 'wed', 'thu', 'fri'],
  from: '08:00',
  to: '09:00',
  holidays: [],
} as const;

/**
 * Empty if no announcements are configured. The channel, the inventory and the matrix are read on each request, since
 * people edit them while a daemon runs.
 */
export function openAnnouncements(
  installation: AnnouncementContext,
): Pick<Clients, 'announcements' | 'bundles' | 'releaseSite'> {
  const settings = installation.config.announcements;
  if (settings === undefined) return {};
  const channel = async (): Promise<Channel> => {
    const { readChannel } = await import('./read-channel.ts');
    return readChannel(settings.channel);
  };
  return {
    announcements: announcementsOf(installation, settings, channel),
    bundles: bundlesOf(installation, settings, channel),
    releaseSite: siteOf(installation, settings, channel),
  };
}

/** Like `once`, but opens a new client when the channel file has changed. */
function forCurrent<T>(
  channel: () => Promise<Channel>,
  open: (known: Channel) => Promise<T>,
): () => Promise<T> {
  let client: { readonly known: Channel; readonly opened: () => Promise<T> } | undefined;
  return async () => {
    const known = await channel();
    if (client === undefined || !isDeepStrictEqual(client.known, known))
      client = { known, opened: once(() => open(known)) };
    return client.opened();
  };
}

function announcementsOf(
  installation: AnnouncementContext,
  settings: AnnouncementSettings,
  channel: () => Promise<Channel>,
): Announcements {
  const reading = forCurrent(channel, async (known) => {
    const { mailReader } = await import('../clients/announcements/read-mail.ts');
    const { readAnnouncement } = await import('../announcements/read-announcement.ts');
    const { readNews } = await import('../announcements/read-news.ts');
    const read = mailReader(known);
    return { known, read, readAnnouncement, readNews };
  });
  return {
    sources: Object.entries(settings.sources).map(([name, source]) => sourceOf(installation, name, source)),
    channelVersion: async () => versionOfChannel(await channel()),
    async judge(item) {
      const { known, read, readAnnouncement, readNews } = await reading();
      if (item.kind === 'news') return readNews(item.entry, known);
      return readAnnouncement(await read(item), known);
    },
    async completed(announcement, page) {
      const { readNotes } = await import('../announcements/read-notes.ts');
      return readNotes(announcement, page, await channel());
    },
  };
}

/** The source is opened when it is first read. */
function sourceOf(
  installation: AnnouncementContext,
  name: string,
  source: SourceSettings,
): AnnouncementSource {
  const opened = withCurrentSecrets(source, () => openSource(installation, name, source));
  const { mailbox } = source;
  const isLocal = (source.maildir ?? source.mbox ?? source.folder) !== undefined;
  return {
    name,
    kind: source.feed === undefined ? 'mail' : 'feed',
    read: async (after, limits) => (await opened()).read(after, limits),
    ...(mailbox !== undefined && { watch: (watcher) => installation.mailbox(mailbox).watch(watcher) }),
    ...(isLocal && { watch: async (watcher) => (await opened()).watch?.(watcher) }),
  };
}

async function openSource(
  { config, mailbox }: AnnouncementContext,
  name: string,
  source: SourceSettings,
): Promise<AnnouncementSource> {
  if (source.mailbox !== undefined) {
    const { mailboxSource } = await import('../clients/announcements/mailbox-source.ts');
    return mailboxSource(name, mailbox(source.mailbox));
  }
  if (source.maildir !== undefined || source.folder !== undefined) {
    const { emlFolderSource, maildirSource } = await import('../clients/announcements/mail-files.ts');
    const { maildir, folder } = source;
    return maildir === undefined
      ? emlFolderSource(name, { folder: folder! })
      : maildirSource(name, { maildir });
  }
  if (source.mbox !== undefined) {
    const { mboxSource } = await import('../clients/announcements/mbox.ts');
    return mboxSource(name, { mbox: source.mbox });
  }
  const { archive, feed, token, login, ca } = source;
  const signIn = await revealCredentials({ token, login, ca });
  if (feed !== undefined) {
    const { newsFeed } = await import('../clients/announcements/news-feed.ts');
    return newsFeed(name, { url: feed.reveal(), ...signIn });
  }
  const { archiveSource } = await import('../clients/announcements/archive.ts');
  const file = join(config.stateDir, 'announcements', `${name}.mbox`);
  return archiveSource(name, { url: archive!.reveal(), file, ...signIn });
}

function bundlesOf(
  { config, onClose }: AnnouncementContext,
  { bundles: { deliver } }: AnnouncementSettings,
  channel: () => Promise<Channel>,
): Bundles {
  const opened = forCurrent(channel, async (known) => {
    const { openBundles } = await import('../clients/bundles/bundles.ts');
    const store = openBundles({
      ...(await storeOf(config)),
      channel: known,
      ...(deliver && { delivery: await deliveryTo(deliver, config) }),
    });
    onClose(() => store.close());
    return store;
  });
  return {
    obtain: async (...args) => (await opened()).obtain(...args),
    held: async (version) => (await opened()).held(version),
    deliver: async (...args) => (await opened()).deliver(...args),
  };
}

/** Settings of the bundle store: folder, limits and mirrors. Also used by commands that fetch bundles. */
export async function storeOf({ stateDir, announcements }: Config): Promise<Omit<BundleSettings, 'channel'>> {
  const dir = join(stateDir, 'bundles');
  if (announcements === undefined) return { dir };
  const { bundles, mirrors } = announcements;
  const { DEFAULT_UNPACK_LIMITS } = await import('../bundles/archive-members.ts');
  const bytes = bundles.maxGiB * GIB;
  return {
    dir: bundles.dir ?? dir,
    keep: bundles.keep,
    budget: { ...DEFAULT_UNPACK_LIMITS, bytes },
    maxBytes: bytes,
    ...(await mirrorsOf(mirrors)),
  };
}

async function mirrorsOf({ addresses, ca }: AnnouncementSettings['mirrors']) {
  return { addresses, ...(ca !== undefined && { ca: await readKeyFile(ca) }) };
}

/** Missing SSH settings are an error only on delivery, so bundles are still fetched and verified. */
async function deliveryTo(
  { host, dir }: NonNullable<AnnouncementSettings['bundles']['deliver']>,
  { ssh }: Config,
): Promise<Delivery> {
  const { sftpDelivery } = await import('../clients/bundles/sftp-delivery.ts');
  if (ssh !== undefined) {
    const opened = withCurrentSecrets(ssh, async () => sftpDelivery({ ssh: sshSettingsOf(ssh), host, dir }));
    return { host, put: async (...args) => (await opened()).put(...args) };
  }
  const why = `bundles cannot be copied to ${host}, because \`ssh\` is not configured`;
  return { host, put: () => Promise.reject(new PermanentError(why)) };
}

function siteOf(
  { config: { timezone } }: AnnouncementContext,
  { matrix, inventory, bundles, mirrors, remind, preReleases }: AnnouncementSettings,
  channel: () => Promise<Channel>,
): ReleaseSite {
  const every = parseRemind(remind);
  return {
    names: async () => (await channel()).products,
    async matrix() {
      const { readDowntimeMatrix } = await import('./read-downtime-matrix.ts');
      return readDowntimeMatrix(matrix);
    },
    async inventory() {
      if (inventory === undefined) return undefined;
      const { readSiteInventory } = await import('./read-downtime-matrix.ts');
      return readSiteInventory(inventory);
    },
    async page(url, signal) {
      const { pageReader } = await import('../clients/announcements/release-page.ts');
      const { hosts } = await channel();
      return pageReader({ hosts, ...(await mirrorsOf(mirrors)) })(url, signal);
    },
    keeps: bundles.keep,
    preReleases,
    delivers: bundles.deliver !== undefined,
    remindAt: (last) => every && endOfWork(last, every, { ...MORNING, zone: timezone }),
  };
}
