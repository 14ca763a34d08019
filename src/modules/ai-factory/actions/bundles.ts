/** Fetches, verifies or unpacks a release bundle on request, without a daemon and without Redis. */
import { readFile, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { DataFileError } from '../../../common/data-file.ts';
import { readingFault } from '../../../common/errors.ts';
import { UserError } from '../../../common/user-error.ts';
import type { Config } from '../../../core/config/read-config.ts';
import type { Channel } from '../announcements/channel.ts';
import { ArchiveRefused } from '../bundles/archive-refused.ts';
import type { AbsentBundle, ObtainedBundle, OnProgress } from '../bundles/bundle.ts';
import { fileNameOf, versionInName } from '../bundles/bundle-name.ts';
import type { BundleVerdict } from '../bundles/verify-bundle.ts';
import { readChannel } from '../clients/read-channel.ts';

/** Evidence for the authenticity of a bundle, given by a person as paths and values. */
export interface BundleEvidence {
  /** A checksum given by a person is trusted. */
  readonly sha256?: string | undefined;
  readonly sums?: string | undefined;
  readonly signatures: readonly string[];
  /** Files with PGP keys, or minisign keys as text or in files. They replace the channel's keys. */
  readonly keys: readonly string[];
  readonly channel?: string | undefined;
}

export interface BundleFetchRequest extends Omit<BundleEvidence, 'signatures'> {
  readonly url: string;
  readonly into?: string | undefined;
  /** Allowed hosts in addition to the channel's. */
  readonly hosts: readonly string[];
  /** Address to use for the URL's host; may be an internal mirror. */
  readonly address?: string | undefined;
  /** A PEM file of certificate authorities to trust in addition to the public ones. */
  readonly ca?: string | undefined;
}

export interface VerifiedBundle extends BundleVerdict {
  readonly file: string;
  readonly sha256: string;
  readonly bytes: number;
}

export interface UnpackReport {
  readonly file: string;
  readonly into: string;
  readonly state: 'unpacked' | 'refused';
  /** Why the bundle was refused: a code and a sentence. */
  readonly reason?: string;
  readonly why?: string;
  readonly files?: number;
  readonly bytes?: number;
  readonly hasInnerSums?: boolean;
}

interface ProgressOptions {
  readonly progress: OnProgress;
  readonly signal: AbortSignal;
}

/** The server cannot be reached or cannot be authenticated. */
export class MirrorAway extends Error {
  override readonly name = 'MirrorAway';
  readonly retryable = true;
}

const MAX_BYTES = 4 * 1024 ** 2;

/** Throws `UserError` or `DataFileError` for invalid input, and errors of the file system. */
export async function verifyBundleFile(
  file: string,
  evidence: BundleEvidence,
  config: Config,
  { progress, signal }: ProgressOptions,
): Promise<VerifiedBundle> {
  const { verifyArchive } = await import('../clients/bundles/verify-archive.ts');
  const { sha256OfFile } = await import('../clients/bundles/hash-file.ts');
  const pinned = await pinnedBy(evidence, config);
  const { size, isFile } = await stat(file).then(
    (found) => ({ size: found.size, isFile: found.isFile() }),
    (error: unknown) => {
      throw unreadable(file, error);
    },
  );
  if (!isFile) throw new UserError(`${file} is not a file`);
  const given = await givenBy(file, evidence);
  const sha256 = await sha256OfFile(file, { signal, onBytes: (done) => progress(done, size) });
  const verdict = await verifyArchive({ path: file, name: basename(file), sha256 }, given, pinned);
  return { file, sha256, bytes: size, ...verdict };
}

/** Throws `UserError` if `into` cannot be used. */
export async function unpackBundleFile(
  file: string,
  into: string,
  { progress, signal }: ProgressOptions,
): Promise<UnpackReport> {
  const { unpackBundle } = await import('../clients/bundles/unpack.ts');
  await stat(file).catch((error: unknown) => {
    throw unreadable(file, error);
  });
  try {
    const { files, bytes, hasInnerSums } = await unpackBundle(file, into, { signal, onPacked: progress });
    return { file, into, state: 'unpacked', files, bytes, hasInnerSums };
  } catch (error) {
    if (error instanceof ArchiveRefused)
      return { file, into, state: 'refused', reason: error.reason, why: error.message };
    throw await toCommandError(error);
  }
}

/** Fetches a bundle into the bundle folder, as a run would. Fetches it again even if it was refused before. */
export async function fetchRequestedBundle(
  request: BundleFetchRequest,
  config: Config,
  { progress, signal }: ProgressOptions,
): Promise<ObtainedBundle | AbsentBundle> {
  const { openBundles } = await import('../clients/bundles/bundles.ts');
  const { storeOf } = await import('../clients/open-announcements.ts');
  const { sums, sha256, address, ca, into } = request;
  const store = await storeOf(config);
  const channel = { ...(await channelFor(request.channel, config)), ...(await pinnedBy(request, config)) };
  const url = URL.parse(request.url);
  const version = url === null ? undefined : versionInName(channel.bundle, fileNameOf(url));
  if (version === undefined)
    throw new UserError(
      `the URL does not point to a bundle. Its file name must match ${channel.bundle}, for example ai-factory-2.4.0.tar.gz`,
    );
  const name = fileNameOf(url!);
  const given =
    sums === undefined ? undefined : await givenBy(join(dirname(sums), name), { ...request, signatures: [] });
  const bundles = openBundles({
    ...store,
    ...(into !== undefined && { dir: into }),
    channel: { ...channel, hosts: [...channel.hosts, ...request.hosts] },
    ...(address !== undefined && { addresses: { ...store.addresses, [url!.hostname]: address } }),
    ...(ca !== undefined && { ca: (await readSmall(ca)).toString('utf8') }),
    ...(given && { gather: async () => given }),
  });
  try {
    return await bundles.obtain(
      {
        version,
        url: request.url,
        saidBy: 'person',
        ...(sha256 !== undefined && { sha256 }),
        signatureUrls: [],
        again: true,
      },
      progress,
      signal,
    );
  } catch (error) {
    throw await toCommandError(error);
  } finally {
    bundles.close();
  }
}

async function channelFor(path: string | undefined, { announcements }: Config): Promise<Channel> {
  return readChannel(path ?? announcements?.channel);
}

/** The trusted keys: those given, else those of the channel. */
async function pinnedBy(
  { keys, channel }: Pick<BundleEvidence, 'keys' | 'channel'>,
  config: Config,
): Promise<Pick<Channel, 'pgp' | 'minisign'>> {
  if (keys.length === 0) {
    const { pgp, minisign } = await channelFor(channel, config);
    return { pgp, minisign };
  }
  const { isMinisignKey } = await import('../clients/bundles/minisign.ts');
  const { fingerprintOf, publicKeysIn } = await import('../clients/announcements/pgp-keys.ts');
  const minisign: string[] = [];
  let armored = '';
  for (const key of keys) {
    const text = isMinisignKey(key) ? key : (await readSmall(key)).toString('utf8');
    const inside = text.split(/\r?\n/).filter(isMinisignKey);
    minisign.push(...inside);
    if (inside.length === 0) armored += `${text}\n`;
    if (inside.length === 0 && !text.includes('BEGIN PGP PUBLIC KEY BLOCK'))
      throw new UserError(`${key} contains neither a PGP key nor a minisign key`);
  }
  const fingerprints = (await publicKeysIn(armored)).map(fingerprintOf);
  return { pgp: { fingerprints, keys: armored }, minisign };
}

/** Collects the evidence. Without named signatures, those next to the checksum list or the archive are used. */
async function givenBy(file: string, { sha256, sums, signatures }: BundleEvidence) {
  const { SIGNATURE_ENDS } = await import('../clients/bundles/signatures.ts');
  const beside = [...(sums === undefined ? [] : [sums]), file].flatMap((one) =>
    SIGNATURE_ENDS.map((end) => `${one}${end}`),
  );
  const named = signatures.length > 0 ? signatures : await existing(beside);
  return {
    ...(sha256 !== undefined && { said: { sha256, by: 'person' as const } }),
    ...(sums !== undefined && { sums: { name: basename(sums), bytes: await readSmall(sums) } }),
    signatures: await Promise.all(
      named.map(async (one) => ({ name: basename(one), bytes: await readSmall(one) })),
    ),
  };
}

async function existing(paths: readonly string[]): Promise<string[]> {
  const found = await Promise.all(
    paths.map((path) =>
      stat(path).then(
        (one) => one.isFile(),
        () => false,
      ),
    ),
  );
  return paths.filter((_, i) => found[i]);
}

async function readSmall(path: string): Promise<Buffer> {
  const size = await stat(path).then(
    (found) => found.size,
    (error: unknown) => {
      throw unreadable(path, error);
    },
  );
  if (size > MAX_BYTES)
    throw new UserError(`${path} is too large to be a checksum file, a signature or a key`);
  return readFile(path).catch((error: unknown) => {
    throw unreadable(path, error);
  });
}

function unreadable(path: string, error: unknown): DataFileError {
  return new DataFileError(path, [{ path: [], message: `the file ${readingFault(error)}` }]);
}

/** Converts errors of clients to those that commands map to exit codes. */
async function toCommandError(error: unknown): Promise<unknown> {
  const { BundleError } = await import('../clients/bundles/error.ts');
  if (!(error instanceof BundleError)) return error;
  if (error.away) return new MirrorAway(error.message, { cause: error });
  return error.retryable ? error : new UserError(error.message);
}
