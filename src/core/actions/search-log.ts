/** Searches the log of a run and of its child runs. It reads a limited amount, and reports if there may be more. */

import { z } from 'zod';
import { compareText } from '../../common/text/compare-text.ts';
import { looksLikeError } from '../../common/text/error-line.ts';
import { AnyJson } from '../engine/runs/records.ts';
import type { LogSpan, RunLogs } from '../engine/runs/run-log.ts';
import { exampleJob } from '../module-api/contributions.ts';
import { isStepOf } from '../yaml-jobs/step-key.ts';
import { defineRedisAction, integerUpTo, QueryFlag, type RedisActionContext } from './action.ts';
import { isOutput, logRenderer, parseLine } from './format-log.ts';
import { parseCount } from './parse-value.ts';
import { getRun } from './resolve-name.ts';
import { findRun } from './run-names.ts';

const LogQuery = z.strictObject({
  text: z
    .string()
    .max(1000)
    .default('')
    .describe('The text to find in the message, step name or any other field of a log line, ignoring case'),
  host: z.string().max(1000).optional().describe('Show only the log lines of this host'),
  step: z.string().max(1000).optional().describe('Show only the log lines of the step with this name'),
  errors: QueryFlag.describe('Show only warnings and errors, and output that looks like an error'),
  limit: integerUpTo(10_000, 500).describe(
    'The maximum number of log lines to return. If more lines match, the most recent ones are returned',
  ),
});
type LogFilter = z.output<typeof LogQuery>;
type LogLine = NonNullable<ReturnType<typeof parseLine>>;

const MAX_BYTES = 32 * 2 ** 20;
/** Without a filter, only the end of the latest logs is read. */
const TAIL = { runs: 25, bytesPerLine: 400 };

export const SEARCH_LOG = defineRedisAction({
  id: 'searchLog',
  redis: 'reads',
  route: ['GET', '/runs/:id/log/search', 'Search the log of a run and of the runs that it started'],
  params: z.object({ id: z.string() }),
  query: LogQuery,
  result: z.object({
    lines: z
      .array(AnyJson)
      .describe(
        'The matching log lines, oldest first. Each is an object with the fields time, level, run, step and message',
      ),
    complete: z
      .boolean()
      .describe(
        'Whether the search result is complete. False if more log lines may match than were returned',
      ),
  }),
  async run({ id, ...filter }, { engine }) {
    await getRun(engine, id);
    return searchLog(engine, id, filter);
  },
  description:
    'Searches the log of a run and of its child runs, and prints the lines that contain the text. Case is ignored.',
  epilog: `Example: nightshift grep ${exampleJob()} hv07 --errors`,
  flags: { text: false, limit: { parse: parseCount } },
  resolve: async ([run = '', text = ''], options, { engine }) => ({
    ...LogQuery.parse({}),
    ...options,
    text,
    id: await findRun(engine, run, 'read'),
  }),
  print({ lines, complete }, { zone }) {
    const rendered = lines.map((line) => JSON.stringify(line)).flatMap(logRenderer(zone));
    if (!complete) return ['More lines may match: narrow the search, or raise --limit.', ...rendered];
    return lines.length === 0 ? ['No line matches.'] : rendered;
  },
});

interface LogScope {
  /** Only these of the child runs. */
  readonly children?: readonly string[];
  /** Of the run's own log, only these lines. */
  readonly own?: readonly LogSpan[] | undefined;
}

/** `id` must be that of an existing run. */
export async function searchLog(
  { runs, logs }: RedisActionContext['engine'],
  id: string,
  filter: LogFilter,
  { children, own }: LogScope = {},
): Promise<{ lines: LogLine[]; complete: boolean }> {
  const isTail = filter.text === '' && !filter.errors && (filter.host ?? filter.step) === undefined;
  const pending = [id];
  let lines: LogLine[] = [];
  let [budget, visited, complete] = [MAX_BYTES, 0, true];
  for (let run = pending.pop(); run !== undefined; run = pending.pop()) {
    const maxBytes = Math.min(budget, isTail ? (filter.limit + 100) * TAIL.bytesPerLine : budget);
    const tail = await (run === id && own ? readLines(logs, run, own) : readTail(logs, run, maxBytes));
    const found = [...lines, ...matching(tail.text, filter)];
    complete &&= tail.whole && found.length <= filter.limit;
    lines = found.toSorted((a, b) => compareText(a.time, b.time)).slice(-filter.limit);
    pending.push(...(run === id && children ? children : await runs.childIds(run)));
    budget -= tail.bytes;
    visited += 1;
    if (budget <= 0 || (isTail && visited >= TAIL.runs && lines.length === filter.limit)) break;
  }
  return { lines, complete: complete && pending.length === 0 };
}

interface LogText {
  readonly text: string;
  readonly bytes: number;
  readonly whole: boolean;
}

async function readLines(logs: RunLogs, run: string, spans: readonly LogSpan[]): Promise<LogText> {
  const text = Buffer.concat(await logs.readSpans(run, [...spans]));
  return { text: text.toString(), bytes: text.length, whole: true };
}

async function readTail(logs: RunLogs, run: string, maxBytes: number): Promise<LogText> {
  const { text, size } = await logs.readMerged(run, -maxBytes, maxBytes);
  return { text: text.toString(), bytes: text.length, whole: text.length === size };
}

export function isTrouble(line: LogLine): boolean {
  return isOutput(line) ? looksLikeError(line.message) : line.level !== 'info';
}

/** A line that was cut does not parse, and is left out. */
function matching(log: string, { text, errors, ...place }: LogFilter): LogLine[] {
  const escaped = JSON.stringify(text.toLowerCase()).slice(1, -1);
  const hasText = ({ job: _job, run: _run, time: _time, ...shown }: LogLine): boolean =>
    text === '' || JSON.stringify(Object.values(shown)).toLowerCase().includes(escaped);
  return log
    .split('\n')
    .filter((json) => json !== '' && json.toLowerCase().includes(escaped))
    .flatMap((json) => parseLine(json) ?? [])
    .filter((line) => (!errors || isTrouble(line)) && isStepOf(line.step, place) && hasText(line));
}
