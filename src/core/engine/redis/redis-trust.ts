/**
 * Detects whether Redis still has everything that was written to it.
 *
 * Redis stores an epoch (chosen once) and counts every write in `seq`. Each process remembers the epoch and
 * the highest count it has seen, and sends both with every call, so that a flushed, replaced or rolled-back
 * Redis refuses the call. This mark is also saved to a file in the state directory for the next process. All
 * processes share the file, and none lowers it.
 */

import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import type { Redis } from 'ioredis';
import { codeOf } from '../../../common/errors.ts';
import { RefusedError } from '../errors.ts';
import {
  DATA_FORMAT,
  formatRefusal,
  isRedisUnmigrated,
  isStateUnmigrated,
  UNMIGRATED,
} from './data-format.ts';
import type { PrivateStorage } from './private-storage.ts';

interface RedisMark {
  readonly epoch: string;
  readonly seq: number;
}

/**
 * Access of a process that does not execute runs: `changes` (sends requests) or `reads`. Neither creates a
 * state directory to save the mark in; one that only reads does not adopt an unknown Redis either.
 */
export type Access = 'changes' | 'reads';

/** Maximum age of the saved mark if the process dies, in ms. */
const SAVE_EVERY_MS = 100;

export class RedisTrust {
  readonly #file: string;
  readonly #metaKey: string;
  readonly #access: Access | undefined;
  readonly #storage: PrivateStorage | undefined;
  #storageFault: string | undefined;
  #epoch = '';
  #seq = 0;
  #doubt: string | undefined;
  #newerFormat = false;
  #isRedisUnmigrated = false;
  /** Undefined until the first check. */
  #isStateUnmigrated: boolean | undefined;
  #saving: NodeJS.Timeout | undefined;

  constructor(file: string, metaKey: string, access?: Access, storage?: PrivateStorage) {
    this.#file = file;
    this.#metaKey = metaKey;
    this.#access = access;
    this.#storage = storage;
  }

  /** Empty for a process that reads a Redis which Nightshift has never used. */
  get epoch(): string {
    return this.#epoch;
  }
  get seq(): number {
    return this.#seq;
  }
  /** Why nothing may be started; undefined if Redis is trusted. */
  get doubt(): string | undefined {
    return this.loss ?? (this.isUnmigrated ? UNMIGRATED : undefined);
  }
  /** The reason for the doubt, unless a migration would remove it. */
  get loss(): string | undefined {
    return this.#storageFault ?? this.#doubt;
  }
  /** Redis or the state directory has an older format, or its migration is unfinished. */
  get isUnmigrated(): boolean {
    return this.#isRedisUnmigrated || this.#isStateUnmigrated === true;
  }
  /** That is the only reason for the doubt. */
  get awaitsMigration(): boolean {
    return this.isUnmigrated && this.loss === undefined;
  }
  /** The reason for the doubt, if it is that a private Redis has lost its files. */
  get storageFault(): string | undefined {
    return this.#storageFault;
  }
  /** Whether work can start without a call of `checkStorage`. */
  get storageSeemsIntact(): boolean {
    return this.#storage?.seemsIntact ?? true;
  }
  /** The reason for the doubt is that a newer release has upgraded the data. */
  get newerFormat(): boolean {
    return this.#newerFormat;
  }

  /** Compares Redis with the mark of this machine; without a mark, Redis is adopted. Safe to repeat. */
  async check(redis: Redis): Promise<void> {
    if (this.#isStateUnmigrated !== false) this.#isStateUnmigrated = isStateUnmigrated(dirname(this.#file));
    if ((await this.checkStorage()) !== undefined) return;
    const known = this.#epoch === '' ? this.#load() : { epoch: this.#epoch, seq: this.#seq };
    if (known === undefined && this.#access !== 'reads') await this.#adoptIfEmpty(redis);
    const meta = await redis.hgetall(this.#metaKey);
    const refusal = formatRefusal('Redis', meta.format);
    this.#newerFormat = refusal !== undefined;
    if (refusal !== undefined) {
      this.#doubt = refusal;
      return;
    }
    this.#isRedisUnmigrated = isRedisUnmigrated(meta);
    const seq = Number(meta.seq ?? 0);
    const accepted = known !== undefined && parseEpochs(meta.replaces).includes(known.epoch);
    if (known === undefined || accepted || (meta.epoch === known.epoch && seq >= known.seq)) {
      this.#epoch = meta.epoch ?? '';
      this.#seq = accepted ? seq : Math.max(seq, this.#seq);
      this.#doubt = undefined;
      this.#saveSoon();
      return;
    }
    this.#epoch = known.epoch;
    this.#seq = known.seq;
    if (meta.epoch === undefined)
      this.#doubt = 'Redis has lost all Nightshift data (it was flushed, or this is a different Redis)';
    else if (meta.epoch === known.epoch)
      this.#doubt = `Redis was rolled back: it has recorded ${seq} writes, but Nightshift has already seen ${known.seq} (an older copy was restored, or a failover lost writes)`;
    else this.#doubt = 'This Redis belongs to another Nightshift installation, or was set up again';
  }

  /** The format comes first, because an epoch without one is taken for format 1. */
  async #adoptIfEmpty(redis: Redis): Promise<void> {
    if (await redis.hexists(this.#metaKey, 'epoch')) return;
    await redis.hsetnx(this.#metaKey, 'format', DATA_FORMAT);
    await redis.hsetnx(this.#metaKey, 'epoch', randomUUID());
  }

  /** Returns the new `storageFault`. */
  async checkStorage(): Promise<string | undefined> {
    const fault = await this.#storage?.fault();
    // The mark may have been deleted too. Without it, the next process would adopt an empty Redis.
    if (fault !== undefined && this.#storageFault === undefined && this.#epoch !== '') this.#saveSoon();
    this.#storageFault = fault;
    return fault;
  }

  /** Records the count that a script returned. */
  saw(seq: number): void {
    if (seq <= this.#seq) return;
    this.#seq = seq;
    this.#saveSoon();
  }

  /**
   * Called when a script was refused: nothing is started until `check` or `accept` clears the doubt. A script that was
   * sent with an earlier epoch raises no doubt, because that loss has been accepted since.
   */
  distrust(sentEpoch: string): void {
    if (sentEpoch === this.#epoch) this.#doubt ??= 'Redis has lost Nightshift data';
  }

  /** Called after a person accepted Redis as it is; `epoch` is the new epoch. */
  accept(epoch: string, seq: number): void {
    this.#epoch = epoch;
    this.#seq = seq;
    this.#doubt = undefined;
    this.save();
  }

  /** Saves the mark, unless another process has saved a later one. Throws if it cannot be written. */
  save(): void {
    clearTimeout(this.#saving);
    this.#saving = undefined;
    if (this.#access && (this.#epoch === '' || !existsSync(dirname(this.#file)))) return;
    mkdirSync(dirname(this.#file), { recursive: true });
    withFileLock(`${this.#file}.lock`, () => {
      const saved = this.#saved();
      if (saved?.epoch === this.#epoch && saved.seq >= this.#seq) return;
      const next = `${this.#file}.${process.pid}`;
      writeFileSync(next, JSON.stringify({ epoch: this.#epoch, seq: this.#seq } satisfies RedisMark), {
        mode: 0o600,
      });
      renameSync(next, this.#file);
    });
  }

  /** The saved mark; undefined if it is missing or damaged, because this process knows better. */
  #saved(): RedisMark | undefined {
    try {
      return this.#load();
    } catch {
      return undefined;
    }
  }

  #saveSoon(): void {
    this.#saving ??= setTimeout(() => {
      this.#saving = undefined;
      // Another process may have accepted a different Redis in the meantime, and saved that.
      if (this.#doubt !== undefined) return;
      try {
        this.save();
      } catch {
        // A full disk must not end the process. The next write tries again.
      }
    }, SAVE_EVERY_MS).unref();
  }

  #load(): RedisMark | undefined {
    try {
      return JSON.parse(readFileSync(this.#file, 'utf8')) as RedisMark;
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined;
      if (!(error instanceof SyntaxError)) throw error;
      throw new RefusedError(
        `${this.#file} is damaged, so it is not known whether Redis has lost data: remove the file if you are sure that it has not`,
      );
    }
  }
}

/** A lock older than this was left by a process that died. */
const STALE_LOCK_MS = 2000;
const LOCK_TIMEOUT_MS = 10_000;
const LOCK_PAUSE_MS = 5;

/**
 * Runs `act` while holding a file lock. Blocks the thread, because the lock is held for less than a
 * millisecond.
 */
function withFileLock(lock: string, act: () => void): void {
  const giveUpAt = performance.now() + LOCK_TIMEOUT_MS;
  for (;;) {
    try {
      closeSync(openSync(lock, 'wx'));
      break;
    } catch (error) {
      if (codeOf(error) !== 'EEXIST' || performance.now() > giveUpAt) throw error;
    }
    if (ageMs(lock) > STALE_LOCK_MS) rmSync(lock, { force: true });
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Math.random() * LOCK_PAUSE_MS);
  }
  try {
    act();
  } finally {
    rmSync(lock, { force: true });
  }
}

/** Absolute value: a lock from the future was left before the clock was set back. */
function ageMs(file: string): number {
  const stats = statSync(file, { throwIfNoEntry: false });
  return stats === undefined ? 0 : Math.abs(Date.now() - stats.mtimeMs);
}

function parseEpochs(text: string | undefined): string[] {
  return text === undefined ? [] : (JSON.parse(text) as string[]);
}
