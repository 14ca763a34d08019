/**
 * The copy of run logs in Redis, through which machines see each other's lines.
 *
 * Redis counts the bytes that it has of each machine's file, so every line arrives exactly once, whichever process
 * sends it and however late: after a crash, an outage of Redis, or an upgrade from a version that only wrote files.
 */
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import type { Redis } from 'ioredis';
import type { CallScript } from './redis/scripts.ts';

export interface LogChunk {
  readonly text: Buffer;
  /** Where to continue reading. */
  readonly next: number;
  /** The size of the whole log. */
  readonly size: number;
}

/** The fields that make a warning appear in the text of the output too, as one about missing or repeated lines must. */
export const AMONG_OUTPUT = { stream: 'stderr' } as const;

/** The log of a run on this machine. */
export interface LogFile {
  readonly run: string;
  readonly path: string;
  read(start: number, maxBytes: number): LogChunk;
}

/** How much of one file is copied: Redis keeps everything in memory, and stops all runs when that is full. */
const LIMIT_MIB = 4;
const LIMIT_BYTES = LIMIT_MIB * 2 ** 20;
const ID_BYTES = 1024;

export class SharedLogs {
  readonly #redis: Redis;
  readonly #call: CallScript;
  readonly #prefix: string;

  constructor(redis: Redis, call: CallScript, prefix: string) {
    this.#redis = redis;
    this.#call = call;
    this.#prefix = prefix;
  }

  /** Sends the complete lines of the file that Redis does not have yet. */
  async send(file: LogFile): Promise<void> {
    const { run } = file;
    const source = sourceOf(file);
    if (source === undefined) return;
    let offset = Number(await this.#redis.hget(`${this.#key(run)}:sources`, source));
    for (;;) {
      const { lines, next } = linesFrom(file, offset);
      if (lines.length === 0) return;
      const { verdict, rest } = await this.#call('append-log', { run, source, offset, next }, lines);
      if (verdict !== 'OTHER_OFFSET') return;
      offset = Number(rest[0]);
    }
  }

  /** Reads the lines of all machines. If no other machine has any, reads the file, which is never cut short. */
  async read(file: LogFile, start: number, maxBytes: number): Promise<LogChunk> {
    const key = this.#key(file.run);
    const [isMerged, size] = await Promise.all([this.hasOtherSources(file), this.#redis.strlen(key)]);
    if (!isMerged) return file.read(start, maxBytes);
    const from = start < 0 ? Math.max(0, size + start) : start;
    const end = Math.min(from + maxBytes, size);
    const text = end > from ? await this.#redis.getrangeBuffer(key, from, end - 1) : Buffer.alloc(0);
    return { text, next: from + text.length, size };
  }

  /** Whether another machine has logged something for the run. */
  async hasOtherSources(file: LogFile): Promise<boolean> {
    const sources = await this.#redis.hkeys(`${this.#key(file.run)}:sources`);
    const own = sourceOf(file);
    return sources.some((source) => source !== own);
  }

  /** The runs that have not ended. */
  openRuns(): Promise<string[]> {
    return this.#redis.zrange(`${this.#prefix}:open`, '0', '-1');
  }

  /** To be called before the file is deleted. */
  async forget(file: LogFile): Promise<void> {
    const source = sourceOf(file);
    if (source !== undefined) await this.#call('forget-log', { run: file.run, source });
  }

  #key(run: string): string {
    return `${this.#prefix}:run:${run}:log`;
  }
}

/**
 * Identifies a file by its first line, which has a time in milliseconds. Host names would not do: a container gets a
 * new one and keeps its volume. Undefined while there is no line.
 */
function sourceOf(file: LogFile): string | undefined {
  const { text } = file.read(0, ID_BYTES);
  const end = text.indexOf('\n');
  if (end === -1 && text.length < ID_BYTES) return undefined;
  const line = end === -1 ? text : text.subarray(0, end);
  return createHash('sha256').update(line).digest('hex').slice(0, 16);
}

/** The complete lines from `offset` up to the limit, and after them a line that says where the rest is, if any. */
function linesFrom(file: LogFile, offset: number): { lines: Buffer; next: number } {
  const { text, size } = file.read(offset, LIMIT_BYTES - offset);
  const lines = text.subarray(0, text.lastIndexOf('\n') + 1);
  if (size <= LIMIT_BYTES || offset > LIMIT_BYTES) return { lines, next: offset + lines.length };
  const message = `${hostname()} logged more than ${LIMIT_MIB} MiB; the rest of the log is only in ${file.path} on that machine`;
  const notice = JSON.stringify({ time: new Date(), level: 'warn', run: file.run, message, ...AMONG_OUTPUT });
  return { lines: Buffer.concat([lines, Buffer.from(`${notice}\n`)]), next: size };
}
