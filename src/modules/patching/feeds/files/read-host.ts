/** Reader for one host in a patch list. An invalid value is skipped, but the host and its findings are kept. */
import { isIP } from 'node:net';
import { quoteValue } from '../../../../common/validation-messages.ts';
import { isKernelPackage } from '../../findings/kernel-packages.ts';
import { SEVERITIES } from '../../policy/rule-schema.ts';
import type { Finding, ReportedHost } from '../../polls/patch-feed.ts';
import { bounded, webLink } from '../parse-feed-values.ts';
import {
  cleanCell,
  encodingHint,
  isBlank,
  isGarbled,
  parseCountCell,
  parseFlag,
  parseIds,
  parseScore,
  parseTag,
} from './cells.ts';
import { orderIn } from './dates.ts';

const MAX_ITEMS = 64;
const MAX_SOLUTION = 500;
const MAX_CACHED = 200_000;
const RESOLVED = /^(?:fixed|resolved|closed|not[ _-]?affected|false[ _-]?positive)$/i;
const NO_FIX = /^(?:(?:will[ _-]?not|won'?t|no)[ _-]?fix|fix[ _-]?deferred|not[ _-]?fixed|unfixed)$/i;
/** The names of Java, Go and scoped npm packages. */
const LIBRARY = /^[a-z]+(?:\.[a-z][\w-]*)+:|\//i;
/** Without one of these, a finding could look resolved or a machine silent. */
const ESSENTIAL = new Set(['host', 'serverId', 'id', 'lastReport']);

/** Cells of a CSV row or values of a JSON object, by field. Layouts give some fields that the own format lacks. */
export type FieldValues = Readonly<Record<string, unknown>>;

export interface HostRecord {
  readonly host: FieldValues;
  readonly findings: readonly FieldValues[];
  readonly unread?: ReportedHost['unread'];
}

interface ValueParsers {
  readonly timeOf: (text: string) => string | undefined;
  readonly tags: readonly string[];
  readonly bySeverity: (a: string, b: string) => number;
}

interface LostValue {
  readonly why: string;
  /** The list is incomplete without it. */
  readonly isEssential: boolean;
}

/**
 * Returns a function that reads a record; `host` is undefined if nothing names the machine. Equal findings of all
 * machines share one object, which saves most of the time and memory of reading and evaluating a long list.
 */
export function hostReader(parsers: ValueParsers) {
  const factsOf = cached((values, lost) => readFacts(values, lost, parsers));
  const findingsOf = cached((values, lost) => readFindings(values, lost, parsers));
  return (record: HostRecord): { host: ReportedHost | undefined; lost: LostValue[] } => {
    const lost: LostValue[] = [];
    const facts = factsOf(record.host, lost);
    const findings = record.findings.flatMap((values) => findingsOf(values, lost));
    const isNamed = (facts.hostname ?? facts.serverId ?? facts.addresses) !== undefined;
    return { host: isNamed ? { ...facts, findings } : undefined, lost };
  };
}

/** The dates of a record, as they are written. */
export function datesIn({ host, findings }: HostRecord): string[] {
  return [host.lastReport, ...findings.map(({ advisedAt }) => advisedAt)].map((value) => textOf(value) ?? '');
}

/** A finding that the list itself calls resolved. Trivy's `fixed` only says that a fix exists, as its versions show. */
export function isResolved({ status, installed, fixed }: FieldValues): boolean {
  if (status === undefined || !RESOLVED.test(textOf(status) ?? '')) return false;
  return !/^fixed$/i.test(textOf(status) ?? '') || [textOf(fixed), ''].includes(textOf(installed));
}

function cached<T>(read: (values: FieldValues, lost: LostValue[]) => T): typeof read {
  const known = new Map<string, { result: T; lost: LostValue[] }>();
  return (values, lost) => {
    const key = JSON.stringify(values);
    let entry = known.get(key);
    if (entry === undefined) {
      const own: LostValue[] = [];
      entry = { result: read(values, own), lost: own };
      if (known.size < MAX_CACHED) known.set(key, entry);
    }
    lost.push(...entry.lost);
    return entry.result;
  };
}

function readFacts(
  values: FieldValues,
  lost: LostValue[],
  parsers: ValueParsers,
): Omit<ReportedHost, 'findings'> {
  const field = fieldReader(values, lost, parsers);
  const addresses = field.list('addresses', /[\s;,|]+/).filter((address) => {
    if (isIP(address) === 0) field.lose('addresses', address, 'is not a valid IP address');
    return isIP(address) !== 0;
  });
  return given<Omit<ReportedHost, 'findings'>>({
    hostname: field.name('host', 255),
    serverId: field.name('serverId', 64),
    projectId: field.name('projectId', 64),
    addresses: addresses.length === 0 ? undefined : addresses,
    os: field.text('os'),
    kernel: field.text('runningKernel'),
    lastReport: field.time('lastReport'),
    rebootRequired: field.flag('rebootRequired'),
    securityUpdates: field.parsed(
      'securityUpdates',
      parseCountCell,
      'is not a whole number from 0 to 100000',
    ),
    scanFailed: values.scanFailed === true || undefined,
    unexamined: values.unexamined === true || undefined,
  });
}

function readFindings(values: FieldValues, lost: LostValue[], parsers: ValueParsers): Finding[] {
  const field = fieldReader(values, lost, parsers);
  const tags = field.list('tags', /[;,|\n]/).map((tag) => parseTag(tag, parsers.tags));
  const packages = field.list('packages', /[;,\n]/).flatMap((name) => bounded(name) ?? []);
  const name = field.text('package') ?? packages.find(isKernelPackage) ?? packages[0];
  const details = given<Omit<Finding, 'id'>>({
    tags: [...new Set(tags)].toSorted(parsers.bySeverity),
    // Scanners write 0 for a vulnerability that has not been rated yet.
    score: field.parsed('score', parseScore, 'is not a number from 0 to 10') || undefined,
    severity: SEVERITIES.find((severity) => severity === values.severity),
    advisory: field.parsed('advisory', advisoryIn, 'is garbled') || undefined,
    title: field.text('title'),
    solution: field.parsed('solution', (text) => bounded(text, MAX_SOLUTION), 'is not a string'),
    package: name,
    packages: packages.length > 1 ? packages : undefined,
    installed: field.text('installed'),
    fixed: field.text('fixed'),
    noFix: values.noFix === true || NO_FIX.test(field.text('status') ?? '') || undefined,
    outsideSystem: values.outsideSystem === true || LIBRARY.test(name ?? '') || undefined,
    needsReboot: field.flag('needsReboot'),
    advisedAt: field.time('advisedAt'),
    url: webLink(textOf(values.url)),
  });
  const isDescribed =
    tags.length > 0 ||
    Boolean(details.score) ||
    (details.package ?? details.fixed ?? details.advisedAt ?? details.url) !== undefined;
  if (isDescribed && textOf(values.id) === '')
    lost.push({ why: 'id: is missing, although the row has other details of a finding', isEssential: true });
  return (field.parsed('id', parseIds, 'is garbled') ?? []).map((id) => ({ id, ...details }));
}

/** Empty for a CVE, which names a vulnerability and not the update that fixes it. */
function advisoryIn(text: string): string {
  return /^CVE\b/i.test(text) ? '' : text.slice(0, 128);
}

/** Typed access to values. Blank ones are undefined; invalid ones are, too, and are added to `lost`. */
function fieldReader(values: FieldValues, lost: LostValue[], { timeOf }: ValueParsers) {
  function lose(key: string, value: unknown, fault: string): void {
    lost.push({
      why: `${key}: ${quoteValue(value)} ${fault}${encodingHint(value)}`,
      isEssential: ESSENTIAL.has(key),
    });
  }
  function parsed<T>(key: string, parse: (text: string) => T | undefined, fault: string): T | undefined {
    const text = textOf(values[key]);
    if (text === '') return undefined;
    const value = text === undefined ? undefined : parse(text);
    if (value === undefined) lose(key, values[key], fault);
    return value;
  }
  return {
    lose,
    parsed,
    text: (key: string) => parsed(key, bounded, 'is not a string'),
    name: (key: string, most: number) =>
      parsed(key, (text) => (isGarbled(text) ? undefined : text.slice(0, most)), 'is garbled'),
    flag: (key: string) => parsed(key, parseFlag, 'is neither yes nor no'),
    time: (key: string) => parsed(key, timeOf, timeFault(textOf(values[key]) ?? '')),
    list: (key: string, separator: RegExp) =>
      (parsed(key, (text) => text.split(separator), 'is not a list') ?? [])
        .map((item) => item.trim())
        .filter((item) => !isBlank(item))
        .slice(0, MAX_ITEMS),
  };
}

function timeFault(text: string): string {
  return orderIn(text) === 'either'
    ? 'is ambiguous; set `dateOrder` in the feed settings to dayFirst or monthFirst'
    : 'is not a valid time; use a format such as 2026-11-27T06:00:00Z or 2026-11-27 06:00';
}

/** Any JSON value as a cell would have it. Empty if it is blank; undefined if no cell can hold it. */
function textOf(value: unknown): string | undefined {
  if (value === undefined || value === null) return '';
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (Array.isArray(value)) {
    const items = value.map((item) => (Array.isArray(item) ? undefined : textOf(item)));
    return items.includes(undefined) ? undefined : items.join(';');
  }
  if (typeof value !== 'string') return undefined;
  const text = cleanCell(value);
  return isBlank(text) ? '' : text;
}

/** Without the keys that have no value. */
function given<T extends object>(keys: { [K in keyof T]: T[K] | undefined }): T {
  return Object.fromEntries(Object.entries(keys).filter(([, value]) => value !== undefined)) as T;
}
