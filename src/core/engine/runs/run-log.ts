/**
 * Logs of runs, readable by byte range while they grow. Each machine writes one NDJSON file per run, which survives a
 * loss of Redis; machines that share a Redis merge their lines there. Trouble with a log never stops a run.
 */

import { closeSync, existsSync, fstatSync, mkdirSync, openSync, readSync, writeSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../../common/errors.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Log, StepDisplay, StepScope } from '../job.ts';
import type { LogChunk, LogFile, SharedLogs } from '../shared-log.ts';

export interface RunLog {
  /**
   * A log whose lines contain the step, its label and the number of its try. `soon`: lines are written at the end of
   * this turn of the event loop.
   */
  forStep(step: string, attempt: number, options?: StepDisplay & { readonly soon?: boolean }): Log;
  readonly log: Log;
  /** See `StepScope.searchLog`. */
  readonly search: StepScope['searchLog'];
  /** Why the log cannot be written; undefined if it can. */
  readonly lost?: string;
  close(): void;
}

/** A range of bytes in a log, without `end`. */
export interface LogSpan {
  readonly start: number;
  readonly end: number;
}

interface RunLogsOptions {
  /** Default: there are no other machines. */
  readonly shared?: SharedLogs | undefined;
  /** The log of the process, for trouble with the logs of runs. */
  readonly log?: Log;
}

const SUFFIX = '.ndjson';
/** Lines are shared in batches, because every write to Redis waits for its disk. */
const SHARE_AFTER_MS = 100;
/** How long runs and readers wait for lines to be shared; sharing continues without them. */
const SHARE_WITHIN_MS = 1000;
/** Age up to which the logs of ended runs are shared at startup. Older ones are shared when they are read. */
const BACKLOG_MS = DAY_MS;
const SEARCHED_BYTES = 256 * 1024;

export class RunLogs {
  readonly #dir: string;
  readonly #redact: (line: string) => string;
  readonly #options: RunLogsOptions;
  /** By run: the transfer to Redis that has not finished, and whether lines were written since it began. */
  readonly #transfers = new Map<string, { done: Promise<void>; again: boolean }>();
  /** Flushes the pending lines of each open log. */
  readonly #flushes = new Set<() => void>();

  /** `redact` is applied to every line before it is written. */
  constructor(dir: string, redact: (line: string) => string = (line) => line, options: RunLogsOptions = {}) {
    this.#options = options;
    this.#dir = dir;
    this.#redact = redact;
  }

  /** Whether `readMerged` needs Redis. */
  get isShared(): boolean {
    return this.#options.shared !== undefined;
  }

  /** Never throws: a run is executed even if its log cannot be written. */
  open(job: string, run: string): RunLog {
    try {
      mkdirSync(this.#dir, { recursive: true, mode: 0o700 });
      return this.#logTo(openSync(this.#path(run), 'a', 0o600), job, run);
    } catch (error) {
      const none: Log = { info() {}, warn() {}, error() {} };
      const search = (pattern: RegExp) => this.#search(run, pattern);
      return { log: none, search, forStep: () => none, lost: messageOf(error), close() {} };
    }
  }

  #logTo(file: number, job: string, run: string): RunLog {
    let isOpen = true;
    let pending: object[] = [];
    let hasReportedError = false;
    let shareTimer: NodeJS.Timeout | undefined;
    const append = (lines: readonly object[]): void => {
      try {
        writeSync(file, lines.map((line) => `${this.#redact(JSON.stringify(line))}\n`).join(''));
      } catch (error) {
        if (!hasReportedError)
          this.#options.log?.error('the log of a run cannot be written', { run, why: messageOf(error) });
        hasReportedError = true;
      }
      if (this.#options.shared === undefined) return;
      shareTimer ??= setTimeout(() => {
        shareTimer = undefined;
        void this.share(run);
      }, SHARE_AFTER_MS).unref();
    };
    const flush = (): void => {
      if (pending.length === 0) return;
      append(pending);
      pending = [];
    };
    this.#flushes.add(flush);
    const logWith = (fields: object, { soon = false } = {}): Log => {
      const write = (level: string, message: string, extra: object = {}): void => {
        const line = { time: new Date(), level, job, run, ...fields, message, ...extra };
        // Work that was not awaited may log after the file was closed, when its descriptor may belong to
        // another file or socket.
        if (!isOpen) return;
        if (soon) {
          if (pending.length === 0) setImmediate(flush);
          pending.push(line);
          return;
        }
        flush();
        append([line]);
      };
      return {
        info: (message, extra) => write('info', message, extra),
        warn: (message, extra) => write('warn', message, extra),
        error: (message, extra) => write('error', message, extra),
      };
    };
    return {
      log: logWith({}),
      search: (pattern) => this.#search(run, pattern),
      forStep: (step, attempt, { label, phase, target, soon = false } = {}) =>
        logWith({ step, stepLabel: label, stepPhase: phase, stepTarget: target, try: attempt }, { soon }),
      close: () => {
        flush();
        this.#flushes.delete(flush);
        isOpen = false;
        closeSync(file);
      },
    };
  }

  /**
   * Reads at most `maxBytes` from `start` of what this machine logged. Empty if it has logged nothing
   * or `start` is beyond the end. A negative `start` counts from the end.
   */
  read(run: string, start: number, maxBytes: number): LogChunk {
    for (const flush of this.#flushes) flush();
    if (!existsSync(this.#path(run))) return { text: Buffer.alloc(0), next: Math.max(0, start), size: 0 };
    const file = openSync(this.#path(run), 'r');
    try {
      const { size } = fstatSync(file);
      const from = start < 0 ? Math.max(0, size + start) : start;
      const text = readSpan(file, { start: from, end: Math.min(from + maxBytes, size) });
      return { text, next: from + text.length, size };
    } finally {
      closeSync(file);
    }
  }

  /** Like `read`, for what all machines logged. Waits while a shared Redis is down. */
  async readMerged(run: string, start: number, maxBytes: number): Promise<LogChunk> {
    await this.share(run);
    return this.#options.shared?.read(this.#file(run), start, maxBytes) ?? this.read(run, start, maxBytes);
  }

  async *#search(run: string, pattern: RegExp): AsyncGenerator<RegExpExecArray> {
    const { shared } = this.#options;
    yield* searchChunks(async (start) => this.read(run, start, SEARCHED_BYTES), pattern);
    // The copy in Redis may be cut short, so it only adds to the file of this machine.
    if (await shared?.hasOtherSources(this.#file(run)))
      yield* searchChunks((start) => this.readMerged(run, start, SEARCHED_BYTES), pattern);
  }

  /** Reads many parts of what `readMerged` has returned before. */
  async readSpans(run: string, spans: readonly LogSpan[]): Promise<Buffer[]> {
    if (spans.length === 0) return [];
    if (await this.#options.shared?.hasOtherSources(this.#file(run))) {
      const first = Math.min(...spans.map(({ start }) => start));
      const { text } = await this.readMerged(run, first, Math.max(...spans.map(({ end }) => end)) - first);
      return spans.map(({ start, end }) => text.subarray(start - first, end - first));
    }
    const file = openSync(this.#path(run), 'r');
    try {
      return spans.map((span) => readSpan(file, span));
    } finally {
      closeSync(file);
    }
  }

  /** Makes the lines of this machine visible to the others. Never rejects: the next call sends what is missing. */
  async share(run: string): Promise<void> {
    const { shared } = this.#options;
    if (shared === undefined) return;
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, SHARE_WITHIN_MS).unref();
    await Promise.race([this.#transfer(shared, run), late.promise]);
    clearTimeout(timer);
  }

  /** One transfer per run at a time, so that they do not pile up while Redis is down. */
  #transfer(shared: SharedLogs, run: string): Promise<void> {
    const running = this.#transfers.get(run);
    if (running !== undefined) {
      running.again = true;
      return running.done;
    }
    const send = async (): Promise<void> => {
      await shared.send(this.#file(run)).catch(() => {});
      const again = this.#transfers.get(run)?.again;
      this.#transfers.delete(run);
      if (again) await this.#transfer(shared, run);
    };
    const done = send();
    this.#transfers.set(run, { done, again: false });
    return done;
  }

  /** Shares lines that a killed process left in the files. Never rejects. */
  async shareBacklog(): Promise<void> {
    const { shared, log } = this.#options;
    if (shared === undefined) return;
    try {
      for (const run of await shared.openRuns()) await this.share(run);
      for (const { run, at } of await this.lastWrittenBefore(new Date()))
        if (Date.now() - at.getTime() < BACKLOG_MS) await this.share(run);
    } catch (error) {
      log?.warn('could not share earlier run logs with other machines', { why: messageOf(error) });
    }
  }

  /** The runs that have logged nothing on this machine since `before`, with the time of their last line. */
  async lastWrittenBefore(before: Date): Promise<{ run: string; at: Date }[]> {
    const files = existsSync(this.#dir) ? await readdir(this.#dir) : [];
    const old: { run: string; at: Date }[] = [];
    for (const file of files.filter((name) => name.endsWith(SUFFIX))) {
      // Another process may have deleted it meanwhile.
      const at = (await stat(join(this.#dir, file)).catch(() => undefined))?.mtime;
      if (at !== undefined && at < before) old.push({ run: file.slice(0, -SUFFIX.length), at });
    }
    return old;
  }

  /** Deletes the log of a run. */
  async forget(run: string): Promise<void> {
    await this.#options.shared?.forget(this.#file(run));
    await rm(this.#path(run), { force: true });
  }

  #file(run: string): LogFile {
    return { run, path: this.#path(run), read: (start, maxBytes) => this.read(run, start, maxBytes) };
  }

  #path(run: string): string {
    return join(this.#dir, `${run}${SUFFIX}`);
  }
}

/** Searches the complete lines that the log has at the start of the search. */
async function* searchChunks(
  read: (start: number) => Promise<LogChunk>,
  pattern: RegExp,
): AsyncGenerator<RegExpExecArray> {
  let unfinished = '';
  for (let start = 0, end = Infinity; start < end; await nextTurn()) {
    const chunk = await read(start);
    const text = unfinished + chunk.text.toString('latin1');
    const complete = text.lastIndexOf('\n') + 1;
    yield* text.slice(0, complete).matchAll(pattern);
    [unfinished, start, end] = [text.slice(complete), chunk.next, Math.min(end, chunk.size)];
  }
}

function readSpan(file: number, { start, end }: LogSpan): Buffer {
  if (end <= start) return Buffer.alloc(0);
  const buffer = Buffer.allocUnsafe(end - start);
  return buffer.subarray(0, readSync(file, buffer, 0, buffer.length, start));
}
