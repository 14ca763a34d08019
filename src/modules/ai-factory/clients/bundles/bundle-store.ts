/** Store of downloaded bundles: one folder per version, with the archive, its contents and a record of its verification. */

import { createHash } from 'node:crypto';
import { mkdir, open, readdir, readlink, rename, rm, rmdir, stat, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { BundleRequest, ObtainedBundle } from '../../bundles/bundle.ts';
import { compareVersions, formatVersion, parseVersion } from '../../releases/version.ts';
import { readJson, sizeOfFile, syncFolder } from './partial-download.ts';

const RECORD = 'bundle.json';
const LATEST = 'latest';
const STALE_MS = 7 * DAY_MS;

/** The stored record. It holds no absolute paths, because the folder may be moved. */
const Record = z.object({
  version: z.string(),
  state: z.enum(['verified', 'unverified', 'refused']),
  why: z.string(),
  reason: z.string().optional(),
  /** Name of the archive; absent if it was refused. */
  file: z.string().optional(),
  /** The single folder in its contents, if they are in one. */
  root: z.string(),
  bytes: z.int(),
  sha256: z.string(),
  signedBy: z.string().optional(),
  files: z.int(),
  delivered: z.object({ host: z.string(), path: z.string(), at: z.string() }).optional(),
  /** Hash of the request (`requestKey`). */
  wish: z.string(),
});
export type BundleRecord = z.output<typeof Record>;

/** The folder is created with the first bundle. */
export class BundleStore {
  readonly dir: string;

  constructor(dir: string) {
    this.dir = dir;
  }

  /** The folder of a version. Throws if it is not a valid version, so that no name can leave the store. */
  folder(version: string): string {
    const parsed = parseVersion(version);
    if (parsed === undefined || formatVersion(parsed) !== version)
      throw new TypeError(`${version} is not a valid version`);
    return join(this.dir, version);
  }

  contents(version: string): string {
    return join(this.folder(version), 'content');
  }

  lock(version: string): string {
    return join(this.dir, `.${version}.lock`);
  }

  async prepare(version: string): Promise<string> {
    const folder = this.folder(version);
    await mkdir(folder, { recursive: true, mode: 0o750 });
    return folder;
  }

  /** Undefined if there is no record, or the archive or its contents are missing or incomplete. */
  async read(version: string): Promise<BundleRecord | undefined> {
    const read = Record.safeParse(await readJson(join(this.folder(version), RECORD)));
    if (!read.success || read.data.version !== version) return undefined;
    const { file, bytes } = read.data;
    if (file === undefined) return read.data;
    const isWhole = (await sizeOfFile(join(this.folder(version), file))) === bytes;
    return isWhole && (await sizeOfFile(this.contents(version))) !== undefined ? read.data : undefined;
  }

  /** Whether a record exists, valid or not. */
  async isEvaluated(version: string): Promise<boolean> {
    return (await sizeOfFile(join(this.folder(version), RECORD))) !== undefined;
  }

  /** Atomic, even if the power fails. */
  async write(record: BundleRecord): Promise<void> {
    const folder = this.folder(record.version);
    const file = join(folder, RECORD);
    const handle = await open(`${file}.new`, 'w', 0o640);
    try {
      await handle.writeFile(`${JSON.stringify(record, undefined, 2)}\n`);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(`${file}.new`, file);
    await syncFolder(folder);
  }

  /** Deletes contents, archive and record, but keeps partial downloads. */
  async clear(version: string): Promise<void> {
    const folder = this.folder(version);
    await rm(join(folder, RECORD), { force: true });
    await rm(this.contents(version), { recursive: true, force: true });
    const files = await readdir(folder).catch(() => []);
    const kept = files.filter((file) => !file.includes('.part'));
    for (const file of kept) await rm(join(folder, file), { recursive: true, force: true });
  }

  describe(record: BundleRecord): ObtainedBundle {
    const { version, state, why, reason, bytes, sha256, signedBy, files, delivered, file, root } = record;
    return {
      version,
      state,
      why,
      bytes,
      sha256,
      files,
      ...(reason !== undefined && { reason }),
      ...(signedBy !== undefined && { signedBy }),
      ...(delivered !== undefined && { delivered }),
      ...(file !== undefined && {
        archive: join(this.folder(version), file),
        path: join(this.contents(version), root),
      }),
    };
  }

  /**
   * Points `latest` at the newest verified release; pre-releases do not count. Deletes all other versions except the
   * newest `keep` and `current`, and partial downloads that were not continued for a week.
   */
  async tidy(current: string, keep: number): Promise<void> {
    const names = await readdir(this.dir);
    const versions = names.filter((name) => parseVersion(name) !== undefined && /^\d/.test(name));
    const read = await Promise.all(versions.map((version) => this.read(version)));
    const records = read
      .filter((one) => one !== undefined)
      .toSorted((a, b) => compareVersions(b.version, a.version));
    const newest = records.find(({ state, version }) => state === 'verified' && !version.includes('-'));
    if (newest !== undefined) await this.#pointAt(newest.version);
    const parts = versions.filter((_, i) => read[i] === undefined);
    const stale = await Promise.all(parts.map((version) => this.#isStale(version)));
    const expired = [
      ...records.slice(keep).map(({ version }) => version),
      ...parts.filter((_, i) => stale[i]),
    ].filter((version) => version !== current && version !== newest?.version);
    for (const version of expired) await rm(this.folder(version), { recursive: true, force: true });
    // Only removes the folder if it is empty.
    await rmdir(this.folder(current)).catch(() => undefined);
  }

  async #isStale(version: string): Promise<boolean> {
    const folder = this.folder(version);
    const places = [folder, ...(await readdir(folder)).map((name) => join(folder, name))];
    const stats = await Promise.all(places.map((place) => stat(place).catch(() => undefined)));
    return stats.every((one) => one === undefined || one.mtimeMs < Date.now() - STALE_MS);
  }

  async #pointAt(version: string): Promise<void> {
    const link = join(this.dir, LATEST);
    if ((await readlink(link).catch(() => undefined)) === version) return;
    const next = `${link}.${process.pid}`;
    await rm(next, { force: true });
    await symlink(version, next);
    await rename(next, link);
  }
}

/** Hash by which two requests for the same bundle are recognized. Leaves out URL queries, which may hold secrets. */
export function requestKey(request: BundleRequest): string {
  const { origin, pathname } = new URL(request.url);
  const words = [request.version, origin + pathname, request.sha256 ?? '', request.saidBy];
  return createHash('sha256').update(JSON.stringify(words)).digest('hex');
}
