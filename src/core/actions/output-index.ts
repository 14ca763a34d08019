/**
 * Where in the log of a run each step has its output. Hosts that work at the same time write between each other's
 * lines, so without an index every host's text would cost a reading of the whole log.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { looksLikeError } from '../../common/text/error-line.ts';
import type { LogSpan, RunLogs } from '../engine/runs/run-log.ts';
import { parseLine } from './format-log.ts';

export interface IndexedOutput {
  /** The time of its first line. */
  readonly since: string;
  /** The target or the host that its lines name, if they do. */
  readonly host: string | undefined;
  /** The start and the end of each stretch of lines, in turns. A list of objects would take three times the memory. */
  readonly offsets: number[];
  /** For each stretch, the number of its last line. This and `errors` are filled only in an index for pages. */
  readonly lastLines: number[];
  /** The numbers of the lines that look like errors. */
  readonly errors: number[];
}

const CHUNK_BYTES = 256 * 1024;
const BATCH_BYTES = 64 * 1024;
/** Neighbouring lines share a span up to this size, so that the end of an output can be read without the rest. */
const SPAN_BYTES = 8 * 1024;
/** So much of the indexed part is read again, to see that it is still the same log. */
const OVERLAP_BYTES = 256;
/** These are faster than parsing each line. They cannot match inside a text, where JSON escapes all quotes. */
const STREAM = /,"stream":"std(?:out|err)"/;
const STEP = /,"step":"[^"\\]*(?:\\.[^"\\]*)*"/;
const MESSAGE = /,"message":("[^"\\]*(?:\\.[^"\\]*)*")/;
const KEPT_EVENTS = 200;

export class OutputIndex {
  readonly run: string;
  /** By the key of the step. A remark about the whole log has the key ''. */
  readonly steps = new Map<string, IndexedOutput>();
  /** The latest lines that are not output, which a flood of output would bury. Only in an index for pages. */
  readonly events: LogSpan[] = [];
  readonly #logs: RunLogs;
  readonly #isForPages: boolean;
  #size = 0;
  /** The last indexed bytes. Here and below, Latin-1 makes each character stand for one byte. */
  #overlap = '';
  #updating: Promise<unknown> = Promise.resolve();

  constructor(logs: RunLogs, run: string, { isForPages = false } = {}) {
    this.#logs = logs;
    this.#isForPages = isForPages;
    this.run = run;
  }

  /** Adds the complete lines that were logged since the last call. */
  update(): Promise<void> {
    const updated = this.#updating.then(() => this.#readOn());
    this.#updating = updated.catch(() => {});
    return updated;
  }

  async #readOn(): Promise<void> {
    let unfinished = '';
    for (;;) {
      const known = this.#overlap + unfinished;
      const start = this.#size - this.#overlap.length;
      const chunk = await this.#logs.readMerged(this.run, start, known.length + CHUNK_BYTES);
      const text = chunk.text.toString('latin1');
      // Readers change from this machine's file to the copy in Redis when another machine takes the run over.
      if (!text.startsWith(known)) {
        this.steps.clear();
        this.events.length = 0;
        [this.#size, this.#overlap, unfinished] = [0, '', ''];
        continue;
      }
      const lines = text.slice(this.#overlap.length).split('\n');
      unfinished = lines.pop() ?? '';
      this.#add(lines);
      const end = this.#size - start;
      this.#overlap = chunk.text.toString('latin1', Math.max(0, end - OVERLAP_BYTES), end);
      if (chunk.next >= chunk.size) return;
      // A large log must not cost the daemon its leases.
      await nextTurn();
    }
  }

  #add(lines: readonly string[]): void {
    const byField = new Map<string | undefined, IndexedOutput | undefined>();
    for (const line of lines) {
      const start = this.#size;
      this.#size += line.length + 1;
      if (!STREAM.test(line)) {
        if (this.#isForPages) this.events.push({ start, end: this.#size });
        continue;
      }
      const field = STEP.exec(line)?.[0];
      const output = byField.get(field) ?? this.#outputOf(line);
      byField.set(field, output);
      if (output === undefined) continue;
      append(output.offsets, { start, end: this.#size });
      if (this.#isForPages) numberLine(output, line);
    }
    this.events.splice(0, this.events.length - KEPT_EVENTS);
  }

  #outputOf(bytes: string): IndexedOutput | undefined {
    const line = parseLine(Buffer.from(bytes, 'latin1').toString());
    if (line === undefined) return undefined;
    const { step = '', time: since, stepTarget: host = line['host'] } = line;
    if (!this.steps.has(step))
      this.steps.set(step, {
        since,
        host: typeof host === 'string' ? host : undefined,
        offsets: [],
        lastLines: [],
        errors: [],
      });
    return this.steps.get(step);
  }
}

function append(offsets: number[], { start, end }: LogSpan): void {
  const continues = offsets.at(-1) === start && end - offsets.at(-2)! <= SPAN_BYTES;
  if (continues) offsets[offsets.length - 1] = end;
  else offsets.push(start, end);
}

/** Counts the line that was just appended. */
function numberLine({ offsets, lastLines, errors }: IndexedOutput, json: string): void {
  const number = (lastLines.at(-1) ?? 0) + 1;
  lastLines[offsets.length / 2 - 1] = number;
  if (looksLikeError(messageIn(json))) errors.push(number);
}

function messageIn(json: string): string {
  const [, quoted = ''] = MESSAGE.exec(json) ?? [];
  return quoted.includes('\\') ? (parseLine(json)?.message ?? '') : quoted.slice(1, -1);
}

export function* spansOf({ offsets }: IndexedOutput): Generator<LogSpan> {
  for (let i = 0; i < offsets.length; i += 2) yield { start: offsets[i]!, end: offsets[i + 1]! };
}

export function* inBatches<Span extends LogSpan>(spans: Iterable<Span>): Generator<Span[]> {
  let [batch, bytes] = [[] as Span[], 0];
  for (const span of spans) {
    batch.push(span);
    bytes += span.end - span.start;
    if (bytes < BATCH_BYTES) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

/** Returns the updated index of a run. The latest are kept, because open pages ask again and again. */
export function outputIndexReader(logs: RunLogs, kept = 32): (run: string) => Promise<OutputIndex> {
  const indexes = new Map<string, OutputIndex>();
  return async (run) => {
    const index = indexes.get(run) ?? new OutputIndex(logs, run, { isForPages: true });
    indexes.delete(run);
    indexes.set(run, index);
    if (indexes.size > kept) indexes.delete(indexes.keys().next().value!);
    await index.update();
    return index;
  };
}
