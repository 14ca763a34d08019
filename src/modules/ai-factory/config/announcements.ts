/**
 * Schema of `announcements`: sources of release announcements, storage of their bundles, and facts about the
 * site.
 */
import { isIP } from 'node:net';
import { z } from 'zod';
import { remindFault } from '../../../common/time/working-time.ts';
import { didYouMeanMessage, quoteValue } from '../../../common/validation-messages.ts';
import { parseListen } from '../../../core/config/forms.ts';
import {
  exactlyOne,
  file,
  Positive,
  path,
  signInFaults,
  signInKeys,
  signInOf,
  text,
  Word,
  webUrl,
} from '../../../core/config/schema-parts.ts';
import type { ResolveContext } from '../../../core/config/secret.ts';

/** `mailboxes`: names of the configured mailboxes. */
export interface AnnouncementSite extends ResolveContext {
  readonly mailboxes?: readonly string[];
}

const KINDS = ['mailbox', 'maildir', 'mbox', 'folder', 'archive', 'feed'] as const;
const WEB_KINDS = ['archive', 'feed'] as const;
const NAME = /^[A-Za-z0-9][\w.-]{0,60}$/;

export function announcementsSchema(site: AnnouncementSite) {
  return z.strictObject({
    channel: file(site)
      .optional()
      .describe(
        'Path of the channel file, which lists the mailing lists, senders, download hosts and signing keys that you trust. The default, config/ai-factory/channel.yaml, contains only placeholders, so copy it and fill in your own values',
      ),
    sources: z
      .record(z.string().regex(NAME), sourceSchema(site))
      .default({})
      .describe(
        'Where to read announcements. Each source has exactly one of the keys mailbox, maildir, mbox, folder, archive and feed',
      ),
    bundles: z
      .strictObject({
        dir: path(site)
          .optional()
          .describe(
            'The folder that bundles are stored in, with one subfolder per version. The default is the folder `bundles` in `stateDir`',
          ),
        keep: Positive.default(5).describe('How many of the newest release bundles to download and keep'),
        maxGiB: z.number().positive().default(50).describe('The maximum size of one release bundle, in GiB'),
        deliver: z
          .strictObject({
            host: Word.describe('The bastion host that receives the bundles, as [user@]host[:port]'),
            dir: text(remoteFolderFault).describe(
              'Absolute path of the folder on that host, which is created if necessary',
            ),
          })
          .optional()
          .describe(
            'Where to copy verified release bundles over SFTP, if the job watch-announcements may make changes',
          ),
      })
      .prefault({})
      .describe('How downloaded release bundles are stored'),
    mirrors: z
      .strictObject({
        addresses: z
          .record(Word, text(mirrorAddressFault))
          .default({})
          .describe(
            'Maps each trusted download host to the IP address of your mirror, such as 192.0.2.20 or 192.0.2.20:8443. Hosts without a mirror must resolve to public addresses',
          ),
        ca: path(site)
          .optional()
          .describe('Path of a PEM file with additional CA certificates to trust for downloads'),
      })
      .prefault({})
      .describe('Mirrors in your own network from which release bundles are downloaded'),
    matrix: file(site)
      .optional()
      .describe(
        'Path of the downtime matrix, which lists the update order, commands and downtime of each component. The default is config/ai-factory/downtime-matrix.yaml',
      ),
    inventory: file(site)
      .optional()
      .describe(
        'Path of the inventory file, which lists your installed versions, your nodes and the people to notify. See config/ai-factory/inventory.example.yaml',
      ),
    preReleases: z
      .boolean()
      .default(false)
      .describe('Whether to also download release candidates and notify operators about them'),
    remind: text(remindFault)
      .default('2wd')
      .describe(
        'How often to remind operators of a security release that is not installed yet: `daily`, `weekly`, `never`, or an interval such as `3d` (days) or `2wd` (working days)',
      ),
  });
}

function sourceSchema(site: AnnouncementSite) {
  const { mailboxes } = site;
  const mailboxFault = (name: string) =>
    mailboxes === undefined || mailboxes.includes(name)
      ? undefined
      : didYouMeanMessage('mailbox', name, mailboxes);
  return z
    .strictObject({
      mailbox: text(mailboxFault).optional().describe('The name of an IMAP mailbox under `mailboxes`'),
      maildir: path(site).optional().describe('Path of a Maildir folder'),
      mbox: path(site).optional().describe('Path of an mbox file'),
      folder: path(site).optional().describe('Path of a folder with .eml files'),
      archive: webUrl(site)
        .optional()
        .describe(
          'URL of a mailing list archive in mbox format, optionally gzipped. If the URL contains {since}, it is replaced with a date so that only recent mails are downloaded',
        ),
      feed: webUrl(site)
        .optional()
        .describe(
          'URL of an RSS or Atom feed of release notes. A feed adds releases that no mail has announced, and never overrides a mail',
        ),
      ...signInKeys(site),
    })
    .superRefine((given, ctx) => {
      exactlyOne(given, KINDS, ctx);
      signInFaults(given, ctx);
      const isWeb = WEB_KINDS.some((kind) => given[kind] !== undefined);
      for (const key of ['token', 'user', 'ca'] as const)
        if (given[key] !== undefined && !isWeb)
          ctx.addIssue({
            code: 'custom',
            path: [key],
            message: 'can only be used with an `archive` or `feed` source',
          });
    })
    .transform(({ token, user, password, ca, ...place }) => ({
      ...place,
      ...signInOf({ token, user, password, ca }),
    }));
}

function mirrorAddressFault(place: string): string | undefined {
  const { host, port } = parseListen(place);
  const isPlace = isIP(place) !== 0 || (isIP(host) !== 0 && port > 0 && port <= 65_535);
  return isPlace
    ? undefined
    : `${quoteValue(place)} is not a valid IP address. Expected an address such as 192.0.2.20 or 192.0.2.20:8443`;
}

/** A path on another machine, so it is not resolved here. */
function remoteFolderFault(folder: string): string | undefined {
  const isPlain = /^\/[\w./ -]*$/.test(folder) && !folder.split('/').includes('..');
  return isPlain
    ? undefined
    : `${quoteValue(folder)} must be an absolute path such as /srv/bundles. It may contain letters, digits, spaces, dots, underscores and hyphens, but no ".."`;
}
