/** The stored record of a release, with its state. */
import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../../common/record-type.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { ObtainedBundleSchema } from '../bundles/bundle.ts';
import { DOWNTIME_CLASSES, MinuteRange } from '../update/downtime-matrix.ts';

/** By `releaseKey`. */
export const RELEASES = defineTable<ReleaseRecord>('releases');

export const RELEASE_STATES = [
  'announced',
  'waiting',
  'verified',
  'unverified',
  'refused',
  'disputed',
  'withdrawn',
] as const;
export type ReleaseState = (typeof RELEASE_STATES)[number];

const AnnouncementSchema = z
  .object({
    messageId: z.string(),
    kind: z.enum(['release', 'withdrawal', 'correction']),
    date: Timestamp.optional(),
    /** Stored with its query, which may be secret and is removed for display. */
    url: z
      .string()
      .optional()
      .describe(
        'The URL of the bundle. Links are shown without their query string, which may contain a secret',
      ),
    sha256: z.string().optional(),
    checksumUrl: z.string().optional(),
    signatureUrls: Strings,
    notes: z.string().optional(),
    upgradeGuide: z.string().optional(),
    download: z.union([z.boolean(), z.string()]),
    security: z.boolean(),
    nodeOs: z.boolean(),
    maintenanceWindow: z.boolean(),
    components: Strings,
    cves: Strings,
    conditions: Strings.optional().describe(
      'Sentences in the announcement that restrict which versions can be upgraded to this release',
    ),
    text: z
      .string()
      .optional()
      .describe('The subject and body of the announcement. Absent if they were not kept'),
    author: z.object({ state: z.enum(['signed', 'list', 'claimed']), why: z.string() }),
    why: z.string(),
    /** Where it was read. A feed is only a hint: it never overrides a mail. */
    source: z.object({ name: z.string(), kind: z.enum(['mail', 'feed']) }),
    at: Timestamp.describe('When Nightshift first read the announcement'),
  })
  .meta({ id: 'Announcement', description: 'What a single announcement says about a release' });
export type AnnouncementFacts = RecordOf<typeof AnnouncementSchema>;
export type ReleaseSource = AnnouncementFacts['source'];

/**
 * How far the author of an announcement is proven. `claimed`: a plausible mail without proof; `hint`: an entry of a feed.
 */
export type Author = AnnouncementFacts['author']['state'] | 'hint';

const BundleSchema = z
  .object({
    ...ObtainedBundleSchema.shape,
    at: Timestamp,
    basis: z
      .object({
        sha256: z.string().optional(),
        corrections: z.number(),
        author: z.string() as z.ZodType<Author | 'person'>,
      })
      .describe(
        'The checksum that the release bundle was verified against, and where that checksum came from',
      ),
    channel: z
      .string()
      .optional()
      .describe('A fingerprint of the channel file that the bundle was checked with'),
  })
  .meta({ id: 'Bundle' });
/** What the bundle was verified by. If it changes, the bundle has to be verified again. */
export type BundleBasis = RecordOf<typeof BundleSchema>['basis'];

/** Summary of an update plan; the plan itself is in `RELEASE_PLANS`. */
const PlanFactsSchema = z.object({
  verdict: z.enum(['update', 'nothing']),
  why: z.string(),
  worst: z.enum(DOWNTIME_CLASSES),
  minutes: MinuteRange.optional(),
  needsApproval: z.boolean(),
  unmetCondition: z.string().optional(),
  hasLaterMails: z.boolean().optional().describe('True if the vendor has written since the announcement'),
  said: z.string().describe('A short description of the downtime that the update is expected to cause'),
  at: Timestamp,
});

/** A row of the table `releases`. */
export const ReleaseRecordSchema = z.object({
  product: z.string(),
  version: z.string(),
  level: z.enum(['major', 'minor', 'patch', 'pre-release']),
  /** In an order that is independent of their arrival. The facts and the state are derived from them. */
  announcements: z.array(AnnouncementSchema),
  security: z.boolean(),
  nodeOs: z.boolean(),
  maintenanceWindow: z.boolean(),
  components: Strings,
  cves: Strings,
  state: z.enum(RELEASE_STATES),
  why: z.string(),
  since: Timestamp,
  confirmed: z
    .object({ sha256: z.string(), over: Strings, by: z.string(), why: z.string(), at: Timestamp })
    .optional()
    .describe(
      'The bundle checksum that an operator confirmed. Its field `over` lists the checksums that had been announced at that time',
    ),
  correction: z
    .object({ added: Strings, removed: Strings, by: z.string(), why: z.string(), at: Timestamp })
    .optional()
    .describe('The components that operators have added to the update plan or removed from it'),
  liftedWithdrawals: Strings.optional().describe(
    'The message IDs of the withdrawals that an operator has lifted',
  ),
  /** Why the bundle could not be fetched yet; `until` is the time of the next attempt. */
  waiting: z.object({ why: z.string(), since: Timestamp, until: Timestamp }).optional(),
  bundle: BundleSchema.optional(),
  plan: PlanFactsSchema.optional(),
  told: z
    .array(z.object({ what: z.string(), at: Timestamp }))
    .describe('The mails about this release that were sent to operators'),
  acted: z
    .object({ at: Timestamp, installed: z.string() })
    .optional()
    .describe(
      'The installed version, and when Nightshift recorded it. Absent until this release or a later one is installed',
    ),
});
export type ReleaseRecord = RecordOf<typeof ReleaseRecordSchema>;
export type Confirmation = NonNullable<ReleaseRecord['confirmed']>;

/** Key of a release in `RELEASES` and `RELEASE_PLANS`. */
export function releaseKey({ product, version }: Pick<ReleaseRecord, 'product' | 'version'>): string {
  return `${product} ${version}`;
}

/** A link without its parts that may be secret: user, query and fragment. */
export function redactUrl(url: string): string {
  const parsed = URL.parse(url);
  if (parsed === null) return '(an invalid link)';
  const hidden = parsed.search === '' ? '' : '?…';
  return `${parsed.protocol}//${parsed.host}${parsed.pathname}${hidden}`;
}
