/** Which host of a job has which change, for the job's page, `nightshift job show` and the API. */
import { z } from 'zod';
import { byName } from '../../common/names.ts';
import { type RecordOf, Timestamp } from '../../common/record-type.ts';
import { toIso } from '../../common/time/instant.ts';
import type { Engine } from '../engine/engine.ts';
import { differingOptions, type RowOfHost, type RunRequest, showOptions } from '../engine/runs/host-rows.ts';
import { isOver } from '../engine/runs/runs.ts';
import { formatOptions, type OwnOptions } from '../reports/options-line.ts';
import type { Tone } from '../reports/verdicts.ts';

const Options = z
  .record(z.string(), z.string())
  .describe(
    'The options that were given for this run, with secrets masked, and those in which the listed runs differ',
  );

export const JobHostSchema = z
  .object({
    name: z.string(),
    work: z
      .record(z.string(), z.string())
      .describe(
        'The options that tell this work from other work of the job. A host has one entry for each work',
      ),
    schedule: z.string().optional().describe('The name of the schedule, if it has done this work last'),
    last: z
      .object({
        run: z.string(),
        at: Timestamp,
        options: Options,
        outcome: z.enum(['succeeded', 'unchanged', 'failed', 'interrupted', 'running', 'unknown']),
      })
      .optional()
      .describe('The last run that has worked on the host. Absent if none has'),
    lacks: z
      .object({
        run: z.string(),
        at: Timestamp,
        options: Options,
        why: z
          .enum(['failed', 'interrupted', 'unreached', 'skipped', 'claim', 'outage'])
          .describe('`unreached` means that the run had stopped before the turn of the host'),
      })
      .optional()
      .describe('The run whose change the host should have, and does not'),
  })
  .meta({ id: 'JobHost' });
export type JobHost = RecordOf<typeof JobHostSchema>;

type Outcome = NonNullable<JobHost['last']>['outcome'];

const OUTCOMES_BY_VERDICT: Readonly<Record<string, Outcome | undefined>> = {
  done: 'succeeded',
  skipped: 'unchanged',
  failed: 'failed',
  interrupted: 'interrupted',
  undecided: 'unknown',
  unknown: 'unknown',
};

export const HOST_OUTCOMES: Readonly<Record<Outcome, { readonly word: string; readonly tone: Tone }>> = {
  succeeded: { word: 'Succeeded', tone: 'done' },
  unchanged: { word: 'Needed no change', tone: 'fine' },
  failed: { word: 'Failed', tone: 'failed' },
  interrupted: { word: 'Interrupted', tone: 'needs' },
  running: { word: 'In progress', tone: 'running' },
  unknown: { word: 'Unknown', tone: 'blocked' },
};

export const WHY_LACKING: Readonly<Record<NonNullable<JobHost['lacks']>['why'], string>> = {
  failed: 'it failed',
  interrupted: 'it was interrupted',
  unreached: 'the run stopped early',
  skipped: 'it was skipped',
  claim: 'it was claimed',
  outage: 'it was in an outage',
};

/** The hosts that lack something come first. */
export async function listJobHosts({ runs }: Pick<Engine, 'runs'>, job: string): Promise<JobHost[]> {
  const rows = await runs.hosts.rows(job);
  const requests = await runs.hosts.requests(
    rows.flatMap(({ changed, last, wanted }) => [changed?.run, last?.run, wanted?.run]),
  );
  const options = chooseOptions([...requests.values()]);
  // A failure reaches its row only when the run ends.
  const underWay = await runs.briefs([...new Set(rows.flatMap((row) => changeUnderWay(row)?.run ?? []))]);
  const results = new Map<string, ReadonlyMap<string, string | undefined>>();
  for (const { id, state } of underWay) if (!isOver(state)) results.set(id, await runs.hosts.results(id));
  return rows
    .map((row) => describeRow(row, options, results))
    .toSorted(
      (a, b) =>
        Number(b.lacks !== undefined) - Number(a.lacks !== undefined) ||
        byName(a.name, b.name) ||
        byName(formatWork(a), formatWork(b)),
    );
}

/** By run. A configured option or a default is shown only if the runs differ in it. */
function chooseOptions(runs: readonly RunRequest[]): Map<string, OwnOptions> {
  const varying = new Set(runs.flatMap((run) => differingOptions(runs[0]!, run)));
  return new Map(runs.map((run) => [run.id, showOptions(run, new Set(Object.keys(run.own)).union(varying))]));
}

function changeUnderWay({ changed, last }: RowOfHost): RowOfHost['changed'] {
  return changed !== undefined && changed.at > (last?.at ?? 0) ? changed : undefined;
}

function describeRow(
  row: RowOfHost,
  optionsByRun: ReadonlyMap<string, OwnOptions>,
  resultsByRun: ReadonlyMap<string, ReadonlyMap<string, string | undefined>>,
): JobHost {
  const { host, work, last, wanted } = row;
  const choices = Object.entries(work.choices).flatMap(([key, json = 'null']) =>
    key.startsWith('option ') && json !== 'null'
      ? [[key.slice('option '.length), String(JSON.parse(json))] as const]
      : [],
  );
  const about = ({ run, at }: NonNullable<RowOfHost['changed']>) => ({
    run,
    at: toIso(at),
    options: optionsByRun.get(run) ?? {},
  });
  const change = changeUnderWay(row);
  const results = resultsByRun.get(change?.run ?? '');
  // A resumed run still has the result of its earlier try.
  const verdict = last?.run === change?.run ? undefined : results?.get(host)?.slice('target-'.length);
  const latest =
    change && results
      ? { ...about(change), outcome: OUTCOMES_BY_VERDICT[verdict ?? ''] ?? 'running' }
      : last && { ...about(last), outcome: OUTCOMES_BY_VERDICT[last.outcome] ?? 'unknown' };
  return {
    name: host,
    work: Object.fromEntries(choices),
    ...(work.schedule && { schedule: work.schedule }),
    ...(latest && { last: latest }),
    ...(wanted && { lacks: { ...about(wanted), why: wanted.why } }),
  };
}

function formatWork({ work, schedule }: JobHost): string {
  return [schedule && `schedule ${schedule}`, formatOptions(work)].filter(Boolean).join(', ');
}

/** Returns the cell that tells the rows of a host apart. It is empty if all rows are about the same work. */
export function workLabeller(hosts: readonly JobHost[]): (host: JobHost) => string {
  const hasTwins = new Set(hosts.map(({ name }) => name)).size < hosts.length;
  const isOneWork = !hasTwins && new Set(hosts.map(({ work }) => formatOptions(work))).size <= 1;
  return isOneWork ? () => '' : formatWork;
}
