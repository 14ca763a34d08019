/** Reader for machine files: one text file per server, written by Rundeck jobs from Pakiti's data. */
import { open, readdir } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { mapWithLimit } from '../../../../common/concurrency-limit.ts';
import { messageOf } from '../../../../common/errors.ts';
import { formatCount, formatList } from '../../../../common/format.ts';
import { decodeDespiteDamage } from '../../../../common/text/decode-text.ts';
import { quoteValue } from '../../../../common/validation-messages.ts';
import type { Finding, ReportedHost } from '../../polls/patch-feed.ts';
import { bounded } from '../parse-feed-values.ts';
import { cleanCell } from './cells.ts';
import { DropError } from './error.ts';
import type { FeedLines } from './gather.ts';

/** Comes before Pakiti's data. Missing if the machine does not report. */
const MARKER = 'PAKITI INFORMATION FOLLOWS';
/** The last key about the server itself. */
const LAST_OF_HEAD = 'email';
const MAX_BYTES = 1024 * 1024;
const MAX_FINDINGS = 5000;
const AT_ONCE = 16;

export interface MachineFiles extends FeedLines {
  /** Modification time of the newest file, in ms since 1970. */
  readonly writtenAt: number;
}

/**
 * Returns machines that report, even without findings. Nothing is known about the others, so they are left out.
 * @throws DropError if the folder has no machine files, or none that can be read
 */
export async function readMachineFiles(folder: string, signal: AbortSignal): Promise<MachineFiles> {
  const names = (await filesIn(folder)).filter((name) => name.endsWith('.txt')).toSorted();
  if (names.length === 0)
    throw new DropError('the folder contains no machine files (*.txt)', { retryable: true });
  const files = await mapWithLimit(names, AT_ONCE, async (name) => {
    signal.throwIfAborted();
    return readMachine(folder, name);
  });
  const read = files.flatMap((file) => ('fault' in file ? [] : [file]));
  const faults = files.flatMap((file) => ('fault' in file ? [file.fault] : []));
  const faultList = formatList(faults, 3);
  if (read.length === 0)
    throw new DropError(`no file in the folder can be read: ${faultList}`, { retryable: true });
  return {
    hosts: read.flatMap(({ host }) => host ?? []),
    faults:
      faults.length === 0 ? [] : [`${formatCount(faults.length, 'machine file')} left out: ${faultList}`],
    notes: [],
    layouts: ['machine files'],
    skipped: new Map(),
    endVerified: true,
    writtenAt: Math.max(...read.map(({ writtenAt }) => writtenAt)),
  };
}

async function filesIn(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    throw new DropError(messageOf(error), { retryable: true, cause: error });
  }
}

type MachineFile = { readonly host?: ReportedHost; readonly writtenAt: number } | { readonly fault: string };

async function readMachine(folder: string, name: string): Promise<MachineFile> {
  try {
    const file = await open(join(folder, name));
    try {
      const { size, mtimeMs } = await file.stat();
      if (size > MAX_BYTES) return { fault: `${quoteValue(name)} is larger than ${MAX_BYTES} bytes` };
      const host = parseMachine(decodeDespiteDamage(await file.readFile()));
      return { writtenAt: mtimeMs, ...(host && { host }) };
    } finally {
      await file.close();
    }
  } catch (error) {
    return { fault: `${quoteValue(name)}: ${messageOf(error)}` };
  }
}

/** Undefined if the machine does not report. Throws if the text is cut off or not a machine file. */
function parseMachine(text: string): ReportedHost | undefined {
  if (!text.endsWith('\n'))
    throw new Error('the last line does not end with a newline, so the file may be cut off');
  const lines = text.split(/\r?\n/);
  const marker = lines.findIndex((line) => cleanCell(line) === MARKER);
  const head = pairsOf(marker === -1 ? lines : lines.slice(0, marker));
  const only = (key: string) => bounded(head.find(([name]) => name === key)?.[1]);
  const serverId = only('id');
  if (serverId === undefined) throw new Error('the line "id:" is missing');
  if (!head.some(([key]) => key === LAST_OF_HEAD)) throw new Error(`the line "${LAST_OF_HEAD}:" is missing`);
  if (marker === -1 && head.some(([key]) => ['kernel', 'package', 'CVE'].includes(key)))
    throw new Error(`the file has a report, but the line "${MARKER}" is missing`);
  if (marker === -1) return undefined;

  const [hostname, projectId] = [only('machine_name'), only('project_id')];
  const addresses = head.flatMap(([key, value]) =>
    key === 'ipv4_address' && isIP(value) !== 0 ? [value] : [],
  );
  const reportPairs = pairsOf(lines.slice(marker + 1));
  const packages = reportPairs.filter(([key]) => key === 'package').length;
  return {
    serverId,
    ...(hostname !== undefined && { hostname }),
    ...(projectId !== undefined && { projectId }),
    ...(addresses.length > 0 && { addresses: addresses.slice(0, 64) }),
    findings: findingsOf(reportPairs),
    securityUpdates: packages,
  };
}

/** The file does not say which CVE belongs to which package, unless there is only one package. */
function findingsOf(reportPairs: readonly (readonly [string, string])[]): Finding[] {
  const values = (key: string) =>
    reportPairs.flatMap(([name, value]) => (name === key ? (bounded(value) ?? []) : []));
  const [name, other] = values('package');
  const [installed] = values('+installed-version');
  const [fixed] = values('+required-version');
  const about = other === undefined && {
    ...(name !== undefined && { package: name }),
    ...(installed !== undefined && { installed }),
    ...(fixed !== undefined && { fixed }),
  };
  const ids = values('CVE').map((number) => `CVE-${number.replace(/^CVE-/i, '')}`.slice(0, 128));
  return [...new Set(ids)].slice(0, MAX_FINDINGS).map((id) => ({ id, tags: [], ...about }));
}

function pairsOf(lines: readonly string[]): (readonly [string, string])[] {
  return lines.flatMap((line) => {
    const colon = line.indexOf(':');
    return colon === -1 ? [] : [[line.slice(0, colon).trim(), line.slice(colon + 1).trim()] as const];
  });
}
