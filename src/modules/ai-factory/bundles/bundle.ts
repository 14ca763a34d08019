/** Port for the store of release bundles. */
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';

/** A request for a bundle that an announcement, its release notes or a person named. */
export interface BundleRequest {
  /** `2.4.0`, `2.5.0-rc1`; must match the name of the bundle. */
  readonly version: string;
  /** Its query may be secret. */
  readonly url: string;
  /** Expected SHA-256, in lower-case hexadecimal. */
  readonly sha256?: string;
  /** Source of the checksum. A signed mail or a person is sufficient proof; other sources also need a signature. */
  readonly saidBy: 'signed mail' | 'unsigned mail' | 'notes' | 'person';
  /** URL of a file with checksums; by default it is searched next to the bundle. */
  readonly checksumUrl?: string;
  /** URLs of signatures of the checksum file or the bundle; if empty, they are searched next to it. */
  readonly signatureUrls: readonly string[];
  /** Fetch the bundle again although it was refused before. */
  readonly again?: true;
}

/** Only a `verified` bundle may be used without a person. */
export type BundleState = ObtainedBundle['state'];

/** A bundle that was fetched and verified, or refused. */
export const ObtainedBundleSchema = z.object({
  version: z.string(),
  state: z.enum(['verified', 'unverified', 'refused']),
  why: z.string(),
  reason: z
    .string()
    .optional()
    .describe(
      'A short code that says why the release bundle was rejected. Absent unless the bundle was rejected',
    ),
  /** Folder with its contents; absent for a refused bundle. */
  path: z.string().optional(),
  /** The downloaded file, which `bytes` and `sha256` describe; absent for a refused bundle. */
  archive: z.string().optional(),
  bytes: z.number(),
  sha256: z.string(),
  /** Key of the valid signature: `PGP C43D…A941`, `minisign 2898123F586C3701`. */
  signedBy: z.string().optional(),
  /** Number of unpacked files. */
  files: z.number(),
  /** Where it was last copied to and checked again. */
  delivered: z.object({ host: z.string(), path: z.string(), at: Timestamp }).optional(),
});
export type ObtainedBundle = RecordOf<typeof ObtainedBundleSchema>;

/** The mirror does not have the bundle yet, which is normal soon after the mail. */
export interface AbsentBundle {
  readonly version: string;
  readonly state: 'absent';
  readonly why: string;
  /** Time until the next attempt makes sense. */
  readonly againInMs: number;
}

export interface OnProgress {
  (doneBytes: number, totalBytes: number | undefined): void;
}

/** Store of bundles, with one folder for each version. */
export interface Bundles {
  /**
   * Fetches, verifies and unpacks a bundle. Returns verified and refused bundles from the store without using the network
   * (refused ones only until `again` is set). Checks an unverified one again, and fetches it again only if the request
   * names another checksum. Idempotent; after a kill, the next call resumes the download.
   *
   * Throws a retryable error for problems with the network, the disk or another process that works on the bundle, and a
   * permanent one for invalid requests: a host that is not allowed, or a name that does not match.
   */
  obtain(
    request: BundleRequest,
    progress: OnProgress,
    signal: AbortSignal,
  ): Promise<ObtainedBundle | AbsentBundle>;
  /** The stored bundle of a version; undefined if nothing was fetched. */
  held(version: string): Promise<ObtainedBundle | undefined>;
  /**
   * Copies a verified bundle to the host that the site configures (the bastion), verifies it there and records its path.
   * Idempotent. Throws if no host is configured, the bundle is not verified, or another file has its name there.
   */
  deliver(version: string, progress: OnProgress, signal: AbortSignal): Promise<ObtainedBundle>;
}
