/** Formats runs as Rundeck executions, and parses the requests that start them. */
import { z } from 'zod';
import { InvalidField } from '../../../core/actions/action.ts';
import { formatLogMessage, parseLine } from '../../../core/actions/format-log.ts';
import { targetsOfRun } from '../../../core/actions/retry-run.ts';
import type { RunRecord } from '../../../core/engine/runs/records.ts';
import { timeFromRunId, timestampForId } from '../../../core/engine/runs/run-id-time.ts';
import { splitArguments } from '../shell-text.ts';

/** A run's id ends with four random hexadecimal digits. */
const SUFFIXES = 0x1_0000;

const STATUSES: Readonly<Partial<Record<RunRecord['state'], string>>> = {
  succeeded: 'succeeded',
  failed: 'failed',
  quarantined: 'failed',
  cancelled: 'aborted',
};

/** Callers need a number. It is made of the time and the random part of the run's id, so nothing has to be stored. */
export function executionIdOf(run: string): number {
  return (timeFromRunId(run)!.getTime() / 1000) * SUFFIXES + Number.parseInt(run.slice(-4), 16);
}

export function runIdOf(job: string, execution: number): string {
  const at = new Date(Math.floor(execution / SUFFIXES) * 1000);
  return `${job}~${timestampForId(at)}-${(execution % SUFFIXES).toString(16).padStart(4, '0')}`;
}

/** A run that was held back has not done what its caller waits for. */
export function statusOf({ state, outcome }: Pick<RunRecord, 'state' | 'outcome'>): string {
  return state === 'succeeded' && outcome === 'held-back' ? 'failed' : (STATUSES[state] ?? 'running');
}

export function executionOf(run: RunRecord, jobId: string, publicUrl = ''): object {
  const dateOf = (date: string) => ({ unixtime: Date.parse(date), date: `${date.slice(0, 19)}Z` });
  const id = executionIdOf(run.id);
  return {
    id,
    href: `${publicUrl}/api/41/execution/${id}`,
    permalink: `${publicUrl}/runs/${encodeURIComponent(run.id)}`,
    status: statusOf(run),
    project: 'nightshift',
    executionType: 'user',
    user: run.trigger.by,
    'date-started': dateOf(run.createdAt),
    ...(run.endedAt !== undefined && { 'date-ended': dateOf(run.endedAt) }),
    job: { id: jobId, name: run.job, group: '', project: 'nightshift' },
    description: run.error ?? run.headline ?? '',
    successfulNodes: targetsOfRun(run, 'done', 'skipped'),
    failedNodes: targetsOfRun(run, 'failed'),
  };
}

/** The output of commands, and warnings. Rundeck logs nothing else about its steps. */
export function entriesOf(log: string): object[] {
  return log.split('\n').flatMap((json) => {
    const line = parseLine(json);
    if (line === undefined || (line.stream === undefined && line.level === 'info')) return [];
    return {
      time: line.time.slice(11, 19),
      absolute_time: `${line.time.slice(0, 19)}Z`,
      log: line.stream === undefined ? formatLogMessage(line) : line.message,
      level: line.stream === 'stdout' ? 'NORMAL' : line.level === 'warn' ? 'WARN' : 'ERROR',
      node: line.step?.split(' ')[1] ?? 'localhost',
    };
  });
}

const Text = z.union([z.string(), z.number(), z.boolean()]).transform(String);

/** The body and the query string together. */
export const StartRequest = z.looseObject({
  argString: z.string().nullish(),
  options: z.record(z.string(), Text).nullish(),
  filter: z.string().nullish(),
  runAtTime: z.string().nullish(),
});

/** The options by their names in Rundeck, and the hosts. Throws `InvalidField` for what would not be honoured. */
export function readStartRequest(request: z.output<typeof StartRequest>): {
  options: Record<string, string>;
  hosts: string[] | undefined;
} {
  if (request.runAtTime)
    throw new InvalidField(
      'runAtTime',
      'is not supported; start the job at that time, or give it a schedule',
    );
  const filter = request.filter?.trim() ?? '';
  const names = /^(?:(?:node)?name: *)?(\w[\w.-]*(?:[ ,]+\w[\w.-]*)*)$/.exec(filter)?.[1];
  if (filter !== '' && names === undefined)
    throw new InvalidField(
      'filter',
      `"${filter}" is not supported; list the names of the nodes, as in "name: web01,web02"`,
    );
  const single = Object.entries(request).flatMap(([key, value]) =>
    key.startsWith('option.') && typeof value === 'string'
      ? [[key.slice('option.'.length), value] as const]
      : [],
  );
  // Rundeck ignores argString if options are given in another way.
  const given = { ...Object.fromEntries(single), ...request.options };
  const options = Object.keys(given).length > 0 ? given : optionsIn(request.argString ?? '');
  return { options, hosts: names?.split(/[ ,]+/) };
}

function optionsIn(argString: string): Record<string, string> {
  const words = splitArguments(argString);
  const pairs: [string, string][] = [];
  for (let i = 0; i < words.length; i += 2) {
    const [flag = '', value] = words.slice(i, i + 2);
    if (!flag.startsWith('-') || value === undefined)
      throw new InvalidField('argString', 'must consist of pairs such as -name value');
    pairs.push([flag.slice(1), value]);
  }
  return Object.fromEntries(pairs);
}
