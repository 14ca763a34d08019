/** The wait of the suites on real clouds. It has no time limit of its own, but ends as soon as waiting is futile. */
import { closeSync, existsSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

export interface Event {
  readonly text: string;
  /** What makes it the same event as an earlier one, apart from its numbers. Default: the text. */
  readonly gist?: string;
  readonly isFailure?: boolean;
}

/** Starts to listen. Each call of the result returns what has happened since the previous one. */
export type Witness = () => () => readonly Event[];

interface Surroundings {
  readonly witnesses: Iterable<Witness>;
  /** The wait ends if they tell nothing new for this long. */
  readonly quietMs: number;
}

export interface Patience {
  /** Completes "waiting until …". */
  readonly what?: string;
  /** The test expects a run to fail meanwhile. */
  readonly mayFail?: boolean;
  /** Errors that only mean "not yet", like a failed expectation. */
  readonly isExpected?: (error: unknown) => boolean;
}

const SHORTEST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 1000;
const SHOWN_EVENTS = 10;

type Attempt<T> = { readonly value: T } | { readonly notYet: unknown };

/** Repeats `look` while it fails an expectation, and returns its result. Any other error ends the wait. */
export async function waitForProgress<T>(
  look: () => T | Promise<T>,
  { witnesses, quietMs }: Surroundings,
  { what = 'the expectation is met', mayFail = false, isExpected }: Patience = {},
): Promise<T> {
  const progress = new Progress(witnesses);
  let notYet: unknown = 'The first look has not returned.';
  const giveUp = (why: string): Error =>
    new Error(
      [
        `Gave up waiting until ${what}, because ${why}`,
        `Last look: ${String(notYet)}`,
        ...progress.latest,
      ].join('\n'),
      { cause: notYet },
    );
  const attempt = async (): Promise<Attempt<T>> => {
    try {
      return { value: await look() };
    } catch (error) {
      if ((error instanceof Error && error.name === 'AssertionError') || isExpected?.(error))
        return { notYet: error };
      throw error;
    }
  };

  for (;;) {
    // What a run has done before its failure gets one more look.
    const { failure } = progress;
    const began = performance.now();
    const looking = attempt();
    let seen: Attempt<T> | undefined;
    do {
      seen = await Promise.race([looking, pause(LONGEST_PAUSE_MS, undefined, { ref: false })]);
      if (seen !== undefined && 'value' in seen) return seen.value;
      notYet = seen?.notYet ?? notYet;
      if (failure !== undefined && !mayFail && seen !== undefined) throw giveUp(`of a failure: ${failure}`);
      if (progress.measureQuiet() > quietMs)
        throw giveUp(`nothing new has happened for ${quietMs / 1000} s.`);
    } while (seen === undefined);
    // A costly look is repeated less often, which leaves the CPU to the cloud.
    await pause(Math.min(LONGEST_PAUSE_MS, SHORTEST_PAUSE_MS + 2 * (performance.now() - began)));
  }
}

/** What the witnesses have told during one wait. A schedule that repeats an idle campaign is no progress. */
class Progress {
  failure: string | undefined;
  latest: readonly string[] = [];
  readonly #listeners: readonly ReturnType<Witness>[];
  readonly #known = new Set<string>();
  #at = performance.now();

  constructor(witnesses: Iterable<Witness>) {
    this.#listeners = [...witnesses].map((listen) => listen());
  }

  /** Asks the witnesses, and returns the milliseconds since the last event that was new. */
  measureQuiet(): number {
    for (const { text, gist = text, isFailure } of this.#listeners.flatMap((ask) => ask())) {
      if (isFailure) this.failure ??= text;
      // Times and counts are left out, but not the digits of a name such as hv01.
      const key = gist.replaceAll(/(?<![a-z\d])\d+(?:T\d+)?/gi, '');
      if (this.#known.has(key)) continue;
      this.#known.add(key);
      this.#at = performance.now();
      this.latest = [...this.latest, `  ${text}`].slice(-SHOWN_EVENTS);
    }
    return performance.now() - this.#at;
  }
}

/** Tells the lines that are added to the files of a folder whose names have this ending. */
export function followFiles(folder: string, ending: string, read: (line: string) => Event): Witness {
  const list = (): string[] =>
    (existsSync(folder) ? readdirSync(folder) : [])
      .filter((name) => name.endsWith(ending))
      .map((name) => join(folder, name));
  return () => {
    // A line that is being written is told from its beginning.
    const offsets = new Map(list().map((file) => [file, readLines(file, 0).length]));
    return () =>
      list().flatMap((file) => {
        const offset = offsets.get(file) ?? 0;
        // A console's log starts anew with its machine.
        const start = statSync(file).size < offset ? 0 : offset;
        const added = readLines(file, start);
        offsets.set(file, start + added.length);
        return added.toString().split('\n').slice(0, -1).map(read);
      });
  };
}

/** Tells what the runs of an installation log. */
export function followRuns(stateDir: string): Witness {
  return followFiles(join(stateDir, 'logs'), '.ndjson', (line) => {
    const { job, run, step, message, why }: Record<string, string | undefined> = JSON.parse(line);
    const describe = (...parts: (string | undefined)[]): string => parts.filter(Boolean).join(': ');
    return {
      text: describe(run, step, message, why),
      // The name of a child run follows the id of its campaign.
      gist: describe(job, run?.split('~').slice(2).join(), step, message),
      isFailure: step === undefined && message === 'run failed',
    };
  });
}

/** The complete lines of a file from this byte on. */
function readLines(file: string, start: number): Buffer {
  const bytes = Buffer.alloc(Math.max(0, statSync(file).size - start));
  if (bytes.length === 0) return bytes;
  const descriptor = openSync(file, 'r');
  try {
    readSync(descriptor, bytes, 0, bytes.length, start);
  } finally {
    closeSync(descriptor);
  }
  return bytes.subarray(0, bytes.lastIndexOf('\n') + 1);
}
