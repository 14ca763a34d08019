/**
 * The output of one step with numbers for its lines, which start at 1 and stay as it grows. Reading some lines costs the
 * same however many the step has printed.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sum } from '../../common/totals.ts';
import type { LogSpan, RunLogs } from '../engine/runs/run-log.ts';
import { parseLine, printedText } from './format-log.ts';
import { type IndexedOutput, inBatches } from './output-index.ts';

/** Both ends belong to it. */
export interface LineRange {
  readonly first: number;
  readonly last: number;
}

export interface OutputLine {
  readonly number: number;
  readonly time: string | undefined;
  readonly text: string;
}

type NumberedSpan = LogSpan & LineRange;

/** A reading ends early if its lines are very long. */
const MAX_BYTES = 512 * 1024;

export class NumberedOutput {
  readonly count: number;
  /** The numbers of the lines that look like errors, in order. */
  readonly errors: readonly number[];
  readonly #read: (spans: readonly LogSpan[]) => Promise<Buffer[]>;
  /** The index may grow meanwhile, so each part keeps the number of lines that it had. */
  readonly #parts: readonly {
    readonly output: IndexedOutput;
    readonly before: number;
    readonly count: number;
  }[];

  /** `outputs` are those of the step's items in their order, from an index that numbers lines. */
  constructor(logs: Pick<RunLogs, 'readSpans'>, run: string, outputs: readonly IndexedOutput[]) {
    let total = 0;
    this.#parts = outputs.map((output) => {
      const part = { output, before: total, count: output.lastLines.at(-1) ?? 0 };
      total += part.count;
      return part;
    });
    this.count = total;
    this.errors = this.#parts.flatMap(({ output, before }) => output.errors.map((line) => before + line));
    this.#read = (spans) => logs.readSpans(run, spans);
  }

  /** The lines in the range that exist. If they are too long together, those nearest to the line `near`. */
  async read(range: LineRange, near = range.first): Promise<OutputLine[]> {
    const spans = [...this.#spansOf(range)];
    const distanceOf = ({ first, last }: LineRange): number => Math.max(first - near, near - last, 0);
    const bytesOf = (some: readonly LogSpan[]): number => sum(some.map(({ start, end }) => end - start));
    for (let bytes = bytesOf(spans); bytes > MAX_BYTES && spans.length > 1;)
      bytes -= bytesOf(spans.splice(distanceOf(spans[0]!) > distanceOf(spans.at(-1)!) ? 0 : -1, 1));
    const stored = await this.#read(spans);
    return spans
      .flatMap((span, i) => linesOf(span, stored[i]!.toString()))
      .filter(({ number }) => number >= range.first && number <= range.last);
  }

  /** The numbers of the lines that contain the text, in any case. */
  async find(text: string): Promise<number[]> {
    const wanted = text.toLowerCase();
    const inJson = JSON.stringify(wanted).slice(1, -1);
    const found: number[] = [];
    for (const spans of inBatches(this.#spansOf({ first: 1, last: this.count }))) {
      for (const [i, bytes] of (await this.#read(spans)).entries()) {
        const json = bytes.toString();
        if (!json.toLowerCase().includes(inJson)) continue;
        for (const line of linesOf(spans[i]!, json))
          if (line.text.toLowerCase().includes(wanted)) found.push(line.number);
      }
      await nextTurn();
    }
    return found;
  }

  *#spansOf({ first, last }: LineRange): Generator<NumberedSpan> {
    for (const { output, before, count } of this.#parts) {
      const { offsets, lastLines } = output;
      if (before + count < first) continue;
      for (let i = firstReaching(lastLines, first - before); i < lastLines.length; i += 1) {
        const start = (lastLines[i - 1] ?? 0) + 1;
        if (start > count || before + start > last) break;
        const lines = { first: before + start, last: before + Math.min(count, lastLines[i]!) };
        yield { start: offsets[2 * i]!, end: offsets[2 * i + 1]!, ...lines };
      }
    }
  }
}

/** The position of the first of the ascending numbers that is at least `wanted`. */
function firstReaching(numbers: readonly number[], wanted: number): number {
  let [low, high] = [0, numbers.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (numbers[middle]! < wanted) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A line that a crash has damaged keeps its number. */
function linesOf({ first, last }: LineRange, stored: string): OutputLine[] {
  return stored.split('\n', last - first + 1).map((json, i) => {
    const line = parseLine(json);
    return { number: first + i, time: line?.time, text: line ? printedText(line) : '' };
  });
}
