/** Reader for NDJSON patch lists: one machine per line. A last line `{"hosts": 2}` may give their number. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { formatCount } from '../../../../common/format.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';
import { FINDING_FIELDS, HOST_FIELDS, mapFields } from './columns.ts';
import { DropError } from './error.ts';
import { ANY_CVE, CUT_OFF, type FeedLines, type LineReader, lineCollector } from './gather.ts';
import type { FieldValues, HostRecord } from './read-host.ts';

const MAX_LINE_BYTES = 4 * 1024 * 1024;
/** Lines read before other work gets a turn, such as the renewal of the run's lease. */
const LINES_AT_ONCE = 500;
const LINE_FIELDS = [...HOST_FIELDS, 'findings'];

/** @throws DropError if no line can be read */
export async function readNdjson(source: AsyncIterable<Buffer>, tools: LineReader): Promise<FeedLines> {
  const collector = lineCollector(tools, 'NDJSON');
  let count = 0;
  let announcedCount: number | undefined;
  let isWhole = true;
  for await (const { line, number, isEnded } of linesOf(source)) {
    const text = line.trim();
    if (text === '') continue;
    const where = `line ${number}`;
    if (announcedCount !== undefined)
      collector.fault(where, 'comes after the host count, which must be the last line');
    const value = parsed(text);
    isWhole = isEnded || value !== undefined;
    const hosts = countIn(value);
    if (value === undefined)
      collector.fault(where, `${quoteValue(text)} is not valid JSON; write one JSON object per line`);
    else if (hosts !== undefined) announcedCount = hosts;
    else {
      const record = recordOf(value, (key) => collector.ignore(key));
      if ('fault' in record) collector.fault(where, record.fault);
      else collector.take(where, record);
    }
    if (hosts === undefined) count += 1;
  }
  const isShort = announcedCount !== undefined && announcedCount !== count;
  const lines = collector.finish([
    ...(isWhole || announcedCount !== undefined ? [] : [CUT_OFF]),
    ...(isShort
      ? [
          `the last line specifies ${formatCount(announcedCount ?? 0, 'host')}, but the file contains ${count}`,
        ]
      : []),
  ]);
  return { ...lines, ...(announcedCount === count && { endVerified: true }) };
}

/** Unknown keys are passed to `ignore`, unless they look mistyped or may hold the findings. */
function recordOf(line: unknown, ignore: (key: string) => void): HostRecord | { fault: string } {
  const faults: string[] = [];
  const unknown: [key: string, value: unknown][] = [];
  const valuesOf = (value: unknown, known: readonly string[]): FieldValues => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      faults.push(`must be a JSON object, not ${quoteValue(value)}`);
      return {};
    }
    const entries: [string, unknown][] = Object.entries(value);
    if (entries.every(([key]) => known.includes(key))) return value as FieldValues;
    const { fields, faults: mistyped } = mapFields(Object.keys(value), known, 'key');
    faults.push(...mistyped.slice(0, 1));
    for (const [at, entry] of entries.entries()) if (fields[at] === undefined) unknown.push(entry);
    return Object.fromEntries(entries.map(([, each], at) => [fields[at] ?? '', each]));
  };
  const host = valuesOf(line, LINE_FIELDS);
  const findings = [host.findings ?? []]
    .flat()
    .map((each) => valuesOf(typeof each === 'string' ? { id: each } : each, FINDING_FIELDS));
  if (findings.some(({ id }) => id === undefined || id === null)) faults.push('has a finding without an id');
  for (const [key, value] of unknown) {
    // A CVE, or a list of objects.
    const json = JSON.stringify(value);
    if (host.findings === undefined && (ANY_CVE.test(json) || json.startsWith('[{')))
      faults.push(`key ${quoteValue(key)}: may contain findings, which belong under \`findings\``);
    else ignore(key);
  }
  const [fault] = faults;
  return fault === undefined ? { host, findings, unread: unknown } : { fault };
}

/** Python writes a missing number as `NaN`, which is not JSON. That loses the value, not the line. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    const repaired = text.replaceAll(
      /("(?:[^"\\]|\\.)*"?)|NaN|-?Infinity/g,
      (word, quoted?: string) => quoted ?? `"${word}"`,
    );
    return repaired === text ? undefined : parsed(repaired);
  }
}

function countIn(value: unknown): number | undefined {
  if (typeof value !== 'object' || value === null || !('hosts' in value)) return undefined;
  const { hosts } = value;
  const isCount = typeof hosts === 'number' || (typeof hosts === 'string' && /^\d+$/.test(hosts));
  return Object.keys(value).length === 1 && isCount ? Number(hosts) : undefined;
}

interface NumberedLine {
  readonly line: string;
  /** From 1. */
  readonly number: number;
  readonly isEnded: boolean;
}

async function* linesOf(source: AsyncIterable<Buffer>): AsyncGenerator<NumberedLine> {
  let rest: Buffer = Buffer.alloc(0);
  let number = 0;
  for await (const chunk of source) {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let from = 0;
    for (let end = bytes.indexOf(10); end !== -1; end = bytes.indexOf(10, from)) {
      number += 1;
      yield { line: bytes.toString('utf8', from, end), number, isEnded: true };
      from = end + 1;
      if (number % LINES_AT_ONCE === 0) await nextTurn();
    }
    rest = bytes.subarray(from);
    if (rest.length > MAX_LINE_BYTES)
      throw new DropError(`line ${number + 1} is longer than ${MAX_LINE_BYTES} bytes`, { retryable: false });
  }
  if (rest.length > 0) yield { line: rest.toString('utf8'), number: number + 1, isEnded: false };
}
