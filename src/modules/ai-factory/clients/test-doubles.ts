/**
 * Releases in a job test. Announcements are read by the real parser, for the example channel; a bundle counts as
 * verified unless an `http` stub answers its link with an error, and nothing is downloaded.
 */

import { fileURLToPath } from 'node:url';
import { PermanentError } from '../../../common/errors.ts';
import type { Clients } from '../../../core/context.ts';
import type { Mailbox } from '../../../core/mail/mailbox.ts';
import { currentCaller, type Recorder } from '../../../simulation/job-testing/recorder.ts';
import { defineTestDoubles } from '../../../simulation/job-testing/test-doubles.ts';
import { versionOfChannel } from '../announcements/channel.ts';
import { readAnnouncement } from '../announcements/read-announcement.ts';
import { readNews } from '../announcements/read-news.ts';
import type { Bundles, ObtainedBundle } from '../bundles/bundle.ts';
import { type SiteInventory, SiteInventorySchema } from '../update/site-inventory.ts';
import { mailboxSource } from './announcements/mailbox-source.ts';
import { readChannel } from './read-channel.ts';
import { readDowntimeMatrix } from './read-downtime-matrix.ts';

const EXAMPLES = fileURLToPath(new URL('../../../../config/ai-factory/', import.meta.url));
const RETRY_MS = 10 * 60_000;

export default defineTestDoubles({
  keys: { releases: SiteInventorySchema.optional() },
  clients: ({ releases, at }, { mailbox, recorder, statusOf }) =>
    releases ? simulatedReleases(releases, mailbox('announcements'), bundlesOf(at, recorder, statusOf)) : {},
});

async function simulatedReleases(
  inventory: SiteInventory,
  mailbox: Mailbox,
  bundles: Bundles,
): Promise<Pick<Clients, 'announcements' | 'bundles' | 'releaseSite'>> {
  const { mailReader } = await import('./announcements/read-mail.ts');
  const channel = await readChannel(`${EXAMPLES}channel.yaml`);
  const matrix = await readDowntimeMatrix(`${EXAMPLES}downtime-matrix.yaml`);
  const read = mailReader(channel, {
    resolve: () => Promise.reject(new Error('DNS is not available in a test')),
  });
  return {
    announcements: {
      sources: [mailboxSource('announcements', mailbox)],
      channelVersion: async () => versionOfChannel(channel),
      judge: async (item) =>
        item.kind === 'news' ? readNews(item.entry, channel) : readAnnouncement(await read(item), channel),
      completed: async (announcement) => announcement,
    },
    bundles,
    releaseSite: {
      names: async () => channel.products,
      matrix: async () => matrix,
      inventory: async () => inventory,
      page: (url) => Promise.reject(new PermanentError(`${url} is not available in a test`)),
      keeps: 3,
      delivers: true,
      remindAt: () => undefined,
    },
  };
}

/** Like the real store, it fetches and delivers only what is not there yet. */
function bundlesOf(at: string, recorder: Recorder, statusOf: (url: string) => number): Bundles {
  const held = new Map<string, ObtainedBundle>();
  const keep = (action: string, bundle: ObtainedBundle): ObtainedBundle => {
    currentCaller();
    held.set(bundle.version, bundle);
    recorder.record(`bundles: ${action} ${bundle.version}`, { repeatable: true });
    return bundle;
  };
  return {
    held: async (version) => held.get(version),
    async obtain({ version, url, sha256 = '' }) {
      const stored = held.get(version);
      if (stored !== undefined) return stored;
      const status = statusOf(url);
      if (status !== 200)
        return { version, state: 'absent', why: `the server returned HTTP ${status}`, againInMs: RETRY_MS };
      const why = 'the bundle is simulated.';
      return keep('fetch', { version, sha256, state: 'verified', why, bytes: 0, files: 0 });
    },
    async deliver(version) {
      const bundle = held.get(version);
      if (bundle === undefined) throw new PermanentError(`${version} has not been fetched`);
      if (bundle.delivered !== undefined) return bundle;
      return keep('deliver', {
        ...bundle,
        delivered: { host: 'bastion', path: `/srv/${version}.tar.gz`, at },
      });
    },
  };
}
