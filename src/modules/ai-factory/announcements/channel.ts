/** Schema of channel files: whom the site trusts to announce releases of a product. */
import { z } from 'zod';
import { fingerprint } from '../../../common/fingerprint.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { addressFault, hostFault } from '../../../core/config/forms.ts';
import { text, Word } from '../../../core/config/schema-parts.ts';

const Domain = text(hostFault).transform((host) => host.toLowerCase());
const Fingerprint = z
  .string()
  .transform((given) => given.replaceAll(/\s/g, '').toUpperCase())
  .refine(
    (given) => /^[\dA-F]{40}$/.test(given),
    'is not a valid PGP key fingerprint. Expected 40 hexadecimal digits',
  );

const BUNDLE = /^[\w.-]*\{version\}[\w.-]*$/;

/** The file as written; `pgp.keys` names a file beside it, which is read separately. */
export const ChannelFile = z.strictObject({
  /** Names of the product in subjects and titles, the current name first. */
  products: z.array(Word).min(1),
  /** List-Ids, without angle brackets. */
  lists: z.array(Domain),
  /** Addresses of announcers; matched exactly. */
  senders: z.array(text(addressFault).transform((address) => address.toLowerCase())).min(1),
  /** Hosts of bundles and release notes, in ASCII; matched exactly. */
  hosts: z.array(Domain).min(1),
  /** Pattern for names of bundles, with `{version}` once: `ai-factory-{version}.tar.gz`. */
  bundle: z
    .string()
    .refine(
      (name) => BUNDLE.test(name),
      'must be a file name that contains {version} exactly once, such as ai-factory-{version}.tar.gz',
    ),
  /** A checksum file from one of `hosts` verifies a bundle, for vendors who sign nothing. */
  acceptUnsignedChecksum: z.boolean().optional(),
  /** Domains whose DKIM signatures are trusted. */
  dkim: z.array(Domain).default([]),
  /** `authserv-id` of our own MX, whose Authentication-Results are trusted. */
  ownMx: Domain.optional(),
  pgp: z
    .strictObject({ fingerprints: z.array(Fingerprint).default([]), keys: Word.optional() })
    .refine(
      ({ fingerprints, keys }) => fingerprints.length > 0 === (keys !== undefined),
      'must set both `fingerprints` and `keys`, or neither',
    )
    .prefault({}),
  /** Public keys as minisign prints them, `RWQ…`. */
  minisign: z
    .array(
      z
        .string()
        .refine(
          (key) => /^RW[\w+/]{54}$/.test(key),
          'is not a valid minisign public key. Expected 56 characters that start with RW',
        ),
    )
    .default([]),
});

export interface Channel extends RecordOf<typeof ChannelFile> {
  readonly pgp: {
    /** Trusted keys, as 40 digits of upper-case hexadecimal. Other keys in the key file are ignored. */
    readonly fingerprints: readonly string[];
    /** Public keys, armoured. */
    readonly keys: string;
  };
}

/** Changes whenever the channel says something else, which may change the verdict on a mail or a bundle. */
export function versionOfChannel(channel: Channel): string {
  return fingerprint(JSON.stringify(channel));
}

/** Combines the parsed file with the text of its key file. */
export function channelOf(file: z.output<typeof ChannelFile>, keys: string): Channel {
  return { ...file, pgp: { fingerprints: file.pgp.fingerprints, keys } };
}
