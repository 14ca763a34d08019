/** Downloads, verifies, unpacks and stores release bundles. Implements the `Bundles` port. */
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Channel } from '../../announcements/channel.ts';
import { DEFAULT_UNPACK_LIMITS, type UnpackLimits } from '../../bundles/archive-members.ts';
import { ArchiveRefused } from '../../bundles/archive-refused.ts';
import type {
  AbsentBundle,
  BundleRequest,
  Bundles,
  ObtainedBundle,
  OnProgress,
} from '../../bundles/bundle.ts';
import { bundleName, fileNameOf, versionInName } from '../../bundles/bundle-name.ts';
import { type BundleRecord, BundleStore, requestKey } from './bundle-store.ts';
import { BundleError } from './error.ts';
import { type FetchedFile, fetchFile } from './fetch-file.ts';
import { gatherEvidence } from './gather-evidence.ts';
import { sha256OfFile } from './hash-file.ts';
import { formatUrl, type Mirror, type MirrorSettings, openMirror } from './mirror.ts';
import { sizeOfFile, syncFolder } from './partial-download.ts';
import { LinkRefused } from './refused.ts';
import { unpackBundle } from './unpack.ts';
import { type ArchiveEvidence, verifyArchive } from './verify-archive.ts';
import { withLock } from './version-lock.ts';

/** Copies archives to another machine, such as the bastion, and verifies them there. */
export interface Delivery {
  readonly host: string;
  /** Returns the archive's path on that machine. Idempotent. */
  put(
    archive: {
      readonly path: string;
      readonly name: string;
      readonly sha256: string;
      readonly bytes: number;
    },
    progress: OnProgress,
    signal: AbortSignal,
  ): Promise<string>;
}

export interface BundleSettings extends Omit<MirrorSettings, 'hosts'> {
  readonly dir: string;
  /** Name pattern of the bundles, allowed hosts and pinned keys. */
  readonly channel: Channel;
  /** Number of versions to keep. Default 5. */
  readonly keep?: number;
  /** Maximum size of an archive. Default 50 GiB. */
  readonly maxBytes?: number;
  readonly budget?: UnpackLimits;
  /** Bytes to leave free on the disk. Default 1 GiB. */
  readonly reserve?: number;
  /** See `Fetching`. */
  readonly pauseMs?: (tries: number) => number;
  readonly delivery?: Delivery;
  /** Timeout for each checksum list and each signature. Default 2 min. */
  readonly smallMs?: number;
  /** Collects checksums and signatures. Default: from the mirror. */
  readonly gather?: (mirror: Mirror, request: BundleRequest, signal: AbortSignal) => Promise<ArchiveEvidence>;
  readonly now?: () => Date;
}

const GIB = 1024 ** 3;
const KEEP = 5;
const MAX_BYTES = 50 * GIB;
/** Mirrors may be hours behind the mail. */
const LAG_MS = 10 * 60_000;
const SMALL_MS = 2 * 60_000;

/** Opens no connection before the first call. */
export function openBundles(settings: BundleSettings): Bundles & { close(): void } {
  const store = new BundleStore(settings.dir);
  const { channel, smallMs = SMALL_MS } = settings;
  const mirror = openMirror({ ...settings, hosts: channel.hosts });
  const smallFiles = openMirror({ ...settings, hosts: channel.hosts, wholeMs: smallMs });
  const context: BundleContext = { settings, store, mirror, smallFiles };

  return {
    async obtain(request, progress, signal) {
      const found = await storedResult(context, request);
      if (found !== undefined) return found;
      await store.prepare(request.version);
      return withLock(store.lock(request.version), `the bundle ${request.version}`, async () => {
        const meanwhile = await storedResult(context, request);
        return meanwhile ?? fetchAndVerify({ context, request, progress, signal });
      });
    },
    async held(version) {
      const record = await store.read(version);
      return record && store.describe(record);
    },
    async deliver(version, progress, signal) {
      await mkdir(store.dir, { recursive: true, mode: 0o750 });
      return withLock(store.lock(version), `the bundle ${version}`, () =>
        deliver(context, version, { progress, signal }),
      );
    },
    close() {
      mirror.close();
      smallFiles.close();
    },
  };
}

interface BundleContext {
  readonly settings: BundleSettings;
  readonly store: BundleStore;
  readonly mirror: Mirror;
  /** The same mirror with a shorter timeout, for checksum lists and signatures. */
  readonly smallFiles: Mirror;
}

interface FetchRequest {
  readonly context: BundleContext;
  readonly request: BundleRequest;
  readonly progress: OnProgress;
  readonly signal: AbortSignal;
}

/** The stored result, if nothing has to be fetched. Throws if the request is invalid. */
async function storedResult(
  { settings, store }: BundleContext,
  request: BundleRequest,
): Promise<ObtainedBundle | undefined> {
  assertRequest(request, settings.channel);
  const record = await store.read(request.version);
  if (record?.state === 'verified') return store.describe(record);
  const isRefused =
    record?.state === 'refused' && record.wish === requestKey(request) && request.again !== true;
  return isRefused ? store.describe(record) : undefined;
}

function assertRequest({ url, version }: BundleRequest, { bundle }: Channel): void {
  const place = URL.parse(url);
  if (place === null)
    throw new BundleError('the link to the bundle is not a valid URL', { retryable: false });
  const name = fileNameOf(place);
  if (versionInName(bundle, name) === version) return;
  const why = `${formatUrl(place)} does not have the file name of the ${version} bundle: ${bundleName(bundle, version)}`;
  throw new BundleError(why, { retryable: false });
}

async function fetchAndVerify(download: FetchRequest): Promise<ObtainedBundle | AbsentBundle> {
  const { context, request, signal } = download;
  try {
    const first = await tryOnce(download);
    if (first.state === 'absent' || first.reason !== 'checksum') return first;
    // The download may have been corrupted, so fetch the whole file once more.
    return await tryOnce(download);
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof LinkRefused) return refusedLink(request, error);
    throw error;
  } finally {
    await context.store.tidy(request.version, context.settings.keep ?? KEEP);
  }
}

/** Not stored, because the server may be repaired. */
function refusedLink({ version }: BundleRequest, { message }: LinkRefused): ObtainedBundle {
  return { version, state: 'refused', reason: 'place', why: message, bytes: 0, sha256: '', files: 0 };
}

async function tryOnce(download: FetchRequest): Promise<ObtainedBundle | AbsentBundle> {
  const { context, request, signal } = download;
  const { store, mirror, smallFiles, settings } = context;
  // Lists of checksums and signatures have the vendor's spelling of the version.
  const name = fileNameOf(new URL(request.url));
  const path = join(await store.prepare(request.version), name);
  mirror.assertAllowed(new URL(request.url));
  const unchecked = `${path}.unchecked`;
  if ((await sizeOfFile(unchecked)) !== undefined) await rename(unchecked, path);
  const archive = (await kept(download, path)) ?? (await fetched(download, path));
  if (archive === undefined) return absent(request);
  const { gather = gatherEvidence } = settings;
  const given = await gather(smallFiles, request, signal).catch(async (error: unknown) => {
    // Kept for the next attempt, under a name that nobody takes for the bundle.
    if (!(await store.isEvaluated(request.version))) await rename(path, unchecked);
    throw error;
  });
  const verdict = await verifyArchive({ path, name, sha256: archive.sha256 }, given, settings.channel);
  const record: BundleRecord = {
    version: request.version,
    ...verdict,
    root: '',
    files: 0,
    ...archive,
    wish: requestKey(request),
  };
  return verdict.state === 'refused' ? refuse(context, record) : accept(download, { ...record, file: name });
}

/**
 * Reuses an archive on the disk that is unverified, or was never verified because its signature could not be fetched, for
 * example. Deletes it if another archive was requested.
 */
async function kept(
  { context: { store }, request, signal }: FetchRequest,
  path: string,
): Promise<FetchedFile | undefined> {
  const { version } = request;
  const record = await store.read(version);
  const bytes = await sizeOfFile(path);
  const needsVerification = record?.state === 'unverified' || !(await store.isEvaluated(version));
  if (needsVerification && bytes !== undefined) {
    const sha256 = await sha256OfFile(path, { signal });
    if ([record?.sha256, request.sha256].every((one) => one === undefined || one === sha256))
      return { bytes, sha256 };
  }
  await store.clear(version);
  return undefined;
}

function fetched(
  { context, request, progress, signal }: FetchRequest,
  path: string,
): Promise<FetchedFile | undefined> {
  const { mirror, settings } = context;
  const { maxBytes = MAX_BYTES, reserve = GIB, pauseMs } = settings;
  return fetchFile(new URL(request.url), path, {
    mirror,
    progress,
    signal,
    maxBytes,
    reserve,
    ...(pauseMs && { pauseMs }),
  });
}

function absent({ version, url }: BundleRequest): AbsentBundle {
  const why = `${formatUrl(new URL(url))} is not available yet; a mirror can take hours to receive an announced release`;
  return { version, state: 'absent', why, againInMs: LAG_MS };
}

async function accept(
  { context, request, signal }: FetchRequest,
  record: BundleRecord,
): Promise<ObtainedBundle> {
  const { store, settings } = context;
  const contents = store.contents(request.version);
  const path = join(store.folder(request.version), record.file ?? '');
  const { budget = DEFAULT_UNPACK_LIMITS, reserve = GIB } = settings;
  // Left over from a call that was killed, or from an earlier verification.
  await rm(`${contents}.partial`, { recursive: true, force: true });
  await rm(contents, { recursive: true, force: true });
  try {
    const { root, files } = await unpackBundle(path, contents, { signal, budget, reserve, durable: true });
    assertSameRelease(root, record.version, settings.channel);
    await syncFolder(store.folder(request.version));
    return await write(context, { ...record, root, files });
  } catch (error) {
    if (!(error instanceof ArchiveRefused)) throw error;
    const { file: _file, signedBy: _signer, ...rest } = record;
    return refuse(context, { ...rest, state: 'refused', reason: error.reason, why: error.message });
  }
}

/** A signature does not name the release, so a signed old archive could pass for a new one. */
function assertSameRelease(root: string, version: string, { bundle }: Channel): void {
  const pattern = bundle.replace(/\.t(?:ar\.)?gz$/, '');
  const inside = versionInName(pattern, root);
  if (inside !== undefined && inside !== version)
    throw new ArchiveRefused('other-version', `the archive contains a different release, ${inside}`);
}

/** Deletes the archive and stores only the reason. */
async function refuse(context: BundleContext, record: BundleRecord): Promise<ObtainedBundle> {
  await context.store.clear(record.version);
  return write(context, record);
}

async function write({ store }: BundleContext, record: BundleRecord): Promise<ObtainedBundle> {
  await store.write(record);
  return store.describe(record);
}

async function deliver(
  context: BundleContext,
  version: string,
  { progress, signal }: { readonly progress: OnProgress; readonly signal: AbortSignal },
): Promise<ObtainedBundle> {
  const { store, settings } = context;
  const { delivery, now = () => new Date() } = settings;
  const permanentError = (why: string) =>
    new BundleError(`the bundle ${version} ${why}`, { retryable: false });
  if (delivery === undefined)
    throw permanentError(
      'cannot be copied to the bastion, because announcements.bundles.deliver is not configured',
    );
  const record = await store.read(version);
  if (record?.file === undefined || record.state !== 'verified')
    throw permanentError('is not verified, so it cannot be copied to the bastion');
  const path = join(store.folder(version), record.file);
  const { sha256, bytes } = record;
  const there = await delivery.put({ path, name: record.file, sha256, bytes }, progress, signal);
  return write(context, {
    ...record,
    delivered: { host: delivery.host, path: there, at: now().toISOString() },
  });
}
