/** Watches for new releases: reads announcements, fetches and verifies bundles, plans updates and notifies operators. */
import type { z } from 'zod';
import { PermanentError } from '../src/common/errors.ts';
import { type Context, defineJob } from '../src/context.ts';
import { fetchBundles, type ReleaseClients } from '../src/modules/ai-factory/steps/fetch-bundles.ts';
import { notifyOfReleases } from '../src/modules/ai-factory/steps/notify-of-releases.ts';
import { readGuides } from '../src/modules/ai-factory/steps/plan-release.ts';
import { readAnnouncements } from '../src/modules/ai-factory/steps/read-announcements.ts';
import { reportReleases } from '../src/modules/ai-factory/steps/report-releases.ts';
import { ANNOUNCEMENTS } from '../src/modules/ai-factory/steps/site-view.ts';
import declaration from './declarations/watch-announcements.ts';

type Ctx = Context<z.output<typeof declaration.options>>;

export default defineJob({
  ...declaration,

  async run(ctx) {
    const clients = clientsOf(ctx);
    const sources = sourcesOf(ctx, clients);
    await ctx.lease(ANNOUNCEMENTS, 'reading release announcements');
    const { reading, errors: unread } = await readAnnouncements(ctx, clients.announcements, sources);
    // Known releases are processed even if a source could not be read.
    const undelivered = await fetchBundles(ctx, clients);
    await readGuides(ctx, clients.site);
    const sent = await notifyOfReleases(ctx, clients.site);
    const open = await reportReleases(ctx, { reading, sent, site: clients.site });
    const [error] = [...unread, ...undelivered];
    if (error !== undefined) throw error;
    return { mails: reading.mails, news: reading.news.length, told: sent.length, open };
  },
});

function clientsOf({ announcements, bundles, releaseSite: site }: Ctx): ReleaseClients {
  if (announcements === undefined || bundles === undefined || site === undefined)
    throw new PermanentError(
      'Nightshift cannot read release announcements, because `announcements` is not configured. See config/nightshift.example.yaml for an example',
    );
  return { announcements, bundles, site };
}

function sourcesOf({ options }: Ctx, { announcements: { sources } }: ReleaseClients) {
  const { source } = options;
  const chosen = source === undefined ? sources : sources.filter(({ name }) => name === source);
  if (chosen.length > 0) return chosen;
  const names = sources.map(({ name }) => name).join(', ');
  throw new PermanentError(
    source === undefined
      ? `\`announcements.sources\` is empty. Add a mailbox, archive or feed to read release announcements from`
      : `\`announcements.sources\` has no source named ${source}. Configured sources: ${names === '' ? 'none' : names}`,
  );
}
