/** Schema of channel files: whom the site trusts to announce releases of a product. */
import { z } from 'zod';
import { addressFault, hostFault } from '../../../core/config/forms.ts';
import { text, Word } from '../../../core/config/schema-parts.ts';
import type { Channel } from '../announcements/channel.ts';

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
export const ChannelFile = z
  .strictObject({
    products: z.array(Word).min(1),
    lists: z.array(Domain),
    senders: z.array(text(addressFault).transform((address) => address.toLowerCase())).min(1),
    hosts: z.array(Domain).min(1),
    bundle: z
      .string()
      .refine(
        (name) => BUNDLE.test(name),
        'must be a file name that contains {version} exactly once, such as ai-factory-{version}.tar.gz',
      ),
    dkim: z.array(Domain).default([]),
    ownMx: Domain.optional(),
    pgp: z
      .strictObject({ fingerprints: z.array(Fingerprint).default([]), keys: Word.optional() })
      .refine(
        ({ fingerprints, keys }) => fingerprints.length > 0 === (keys !== undefined),
        'must set both `fingerprints` and `keys`, or neither',
      )
      .prefault({}),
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
  })
  .transform(({ ownMx, ...rest }) => ({ ...rest, ...(ownMx !== undefined && { ownMx }) }));

/** Combines the parsed file with the text of its key file. */
export function channelOf(file: z.output<typeof ChannelFile>, keys: string): Channel {
  return { ...file, pgp: { fingerprints: file.pgp.fingerprints, keys } };
}
