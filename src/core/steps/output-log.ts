/** Writes the output of a command to the log of its run: all of it up to a size, and beyond that its beginning and end. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { formatCount } from '../../common/format.ts';
import type { Log } from '../engine/job.ts';
import { AMONG_OUTPUT } from '../engine/shared-log.ts';

export const DEFAULT_OUTPUT_BYTES = 16 * 2 ** 20;
/** What the log stores with each line besides its text. It counts, or many short lines would exceed the limit. */
const BYTES_PER_LINE = 160;
/** Tens of thousands of lines may be held back, and the run's lease must be renewed while they are written. */
const LINES_PER_SLICE = 500;

/** Without a stream, it is a remark about a gap. */
type OutputLine = readonly [stream: string | undefined, text: string];

export class OutputLog {
  readonly #log: Log;
  readonly #half: number;
  #written = 0;
  /** The latest lines beyond the first half of the limit. Those before `#first` have been dropped. */
  #held: OutputLine[] = [];
  #first = 0;
  #heldBytes = 0;
  #omitted = 0;

  constructor(log: Log, maxBytes = DEFAULT_OUTPUT_BYTES) {
    this.#log = log;
    this.#half = maxBytes / 2;
  }

  readonly onLine = (stream: string, text: string): void => {
    if (this.#written < this.#half) {
      this.#written += sizeOf(text);
      this.#log.info(text, { stream });
      if (this.#written >= this.#half)
        this.#log.info('The output is long, so the rest will be logged when the command has finished.');
      return;
    }
    this.#held.push([stream, text]);
    this.#heldBytes += sizeOf(text);
    while (this.#heldBytes > this.#half && this.#first < this.#held.length - 1) {
      this.#heldBytes -= sizeOf(this.#held[this.#first++]![1]);
      this.#omitted += 1;
    }
    // Dropping each line by itself would copy the whole list each time.
    if (this.#first > this.#held.length / 2) [this.#held, this.#first] = [this.#held.slice(this.#first), 0];
  };

  readonly onRepeat = (remark: string): void => this.#log.warn(remark, AMONG_OUTPUT);

  /** Logs why lines are missing, at their place. */
  readonly onGap = (why: string): void => {
    if (this.#written < this.#half) return this.#log.warn(why, AMONG_OUTPUT);
    this.#held.push([undefined, why]);
    this.#heldBytes += sizeOf(why);
  };

  /** Logs the lines that were held back, when the command has ended or is no longer followed. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#omitted > 0)
      this.#log.warn(
        `At least ${formatCount(this.#omitted, 'line')} of output are omitted here. To keep more, raise keep.outputMiB in the configuration.`,
        AMONG_OUTPUT,
      );
    for (const [n, [stream, text]] of this.#held.slice(this.#first).entries()) {
      if (n > 0 && n % LINES_PER_SLICE === 0) await nextTurn();
      if (stream === undefined) this.#log.warn(text, AMONG_OUTPUT);
      else this.#log.info(text, { stream });
    }
  }
}

function sizeOf(text: string): number {
  return Buffer.byteLength(text) + BYTES_PER_LINE;
}
