/** Decides how much of a command's output is logged: all of it up to a size, and beyond that its beginning and end. */
import { formatCount } from '../../common/format.ts';
import { sum } from '../../common/totals.ts';
import type { OutputPosition, OutputReceiver, Stream } from './followed-output.ts';
import { type OutputEntry, type OutputScope, OutputWriter, sizeOf } from './output-writer.ts';

export const DEFAULT_OUTPUT_BYTES = 16 * 2 ** 20;

const STREAMS = ['stdout', 'stderr'] as const;
const REST_FOLLOWS = 'The output is long, so the rest will be logged when the command has finished.';

export class OutputLog implements OutputReceiver {
  readonly #writer: OutputWriter;
  readonly #half: number;
  #written = 0;
  /** The latest lines beyond the first half of the limit. Those before `#first` have been dropped. */
  #held: OutputEntry[] = [];
  #first = 0;
  #heldBytes = 0;
  readonly #omitted = { stdout: { count: 0, last: 0 }, stderr: { count: 0, last: 0 } };

  /** @param fields are added to each line of the log */
  constructor(scope: OutputScope, maxBytes = DEFAULT_OUTPUT_BYTES, fields: object = {}) {
    this.#writer = new OutputWriter(scope, fields);
    this.#half = maxBytes / 2;
  }

  readonly onCommand: OutputWriter['onCommand'] = (command) => this.#writer.onCommand(command);

  /** A command that runs over the connection is never followed twice, so its lines need no numbers. */
  readonly onLine = (stream: Stream, text: string, line = Infinity): void => {
    this.#add({ kind: 'line', text, stream, line });
  };

  /** Logs why lines are missing, at their place. */
  readonly onGap = (why: string, position: OutputPosition): void => {
    this.#add({ kind: 'gap', text: why, ...position });
  };

  #add(entry: OutputEntry): void {
    if (this.#written < this.#half) {
      this.#written += sizeOf(entry.text);
      this.#writer.add(entry);
      if (this.#written >= this.#half) this.#writer.add({ ...entry, kind: 'remark', text: REST_FOLLOWS });
      return;
    }
    this.#held.push(entry);
    this.#heldBytes += sizeOf(entry.text);
    while (this.#heldBytes > this.#half && this.#first < this.#held.length - 1) {
      const { text, stream, line } = this.#held[this.#first++]!;
      this.#heldBytes -= sizeOf(text);
      this.#omitted[stream].count += 1;
      this.#omitted[stream].last = line;
    }
    // Dropping each line by itself would copy the whole list each time.
    if (this.#first > this.#held.length / 2) [this.#held, this.#first] = [this.#held.slice(this.#first), 0];
  }

  /** Logs the lines that were held back, when the command has ended or is no longer followed. */
  async [Symbol.asyncDispose](): Promise<void> {
    const logged = await this.#writer.logged;
    const gaps = STREAMS.map((stream) => {
      const { count, last } = this.#omitted[stream];
      return { stream, line: last, count: Math.min(count, last - logged[stream]) };
    }).filter(({ count }) => count > 0);
    if (gaps[0] !== undefined) {
      const lines = formatCount(sum(gaps.map(({ count }) => count)), 'line');
      const text = `At least ${lines} of output are omitted here. To keep more, raise keep.outputMiB in the configuration.`;
      this.#writer.add({ ...gaps[0], kind: 'gap', text });
    }
    for (const entry of this.#held.slice(this.#first)) this.#writer.add(entry);
    await this.#writer.written;
  }
}
