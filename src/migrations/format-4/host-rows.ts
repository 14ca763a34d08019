/**
 * Builds the rows of each job's hosts. Earlier releases kept the failed hosts in the hash `alert:JOB`, and linked a run with
 * its retries in a family. The notes of the latest runs tell what the hosts have.
 */
import { hash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { parseJournal, type StepRecord } from '../../core/engine/execution/journal.ts';
import { type HostRow, isSameWork, type RunRequest } from '../../core/engine/runs/host-rows.ts';
import { requestOf } from '../../core/engine/runs/job-hosts.ts';
import type { Note } from '../../core/engine/runs/records.ts';
import { noteOfTarget } from '../../core/yaml-jobs/targets/target-results.ts';
import type { StoredData } from '../stored-data.ts';

type Data = Pick<StoredData, 'redis' | 'prefix'>;
type Row = { -readonly [Part in keyof HostRow]: HostRow[Part] };

interface HostResult {
  readonly host: string;
  readonly verdict: string;
  readonly at: number;
  readonly run: RunRequest;
}

/** Reading the notes of every run of an hourly job on a thousand hosts would take minutes. */
const RUNS_PER_JOB = 200;
const OPEN_HOST = /^target \S+ ([^\t]+)\t([^\t]+)(\tunreached)?$/;

export async function buildHostRows(data: Data): Promise<void> {
  const { redis, prefix } = data;
  const ids = await redis.zrange(`${prefix}:runs`, '0', '-1');
  const runs = await Promise.all(
    ids.map(async (id) => {
      const [job, acting, state, family] = await redis.hmget(
        `${prefix}:run:${id}`,
        'job',
        'acting',
        'state',
        'family',
      );
      return { id, job: job ?? '', isReal: acting === '1', state, family };
    }),
  );
  for (const { id, family } of runs) if (family) await listRetries(data, id, JSON.parse(family) as string[]);
  const real = runs.filter(({ isReal }) => isReal);
  for (const { id, state } of real) if (state !== 'succeeded') await recordSelection(data, id);
  for (const [job, ofJob] of Map.groupBy(real, ({ job }) => job))
    if ((await redis.exists(`${prefix}:hosts:${job}`)) === 0)
      await convertJob(
        data,
        job,
        ofJob.slice(-RUNS_PER_JOB).map(({ id }) => id),
      );
}

async function listRetries({ redis, prefix }: Data, id: string, family: readonly string[]): Promise<void> {
  const key = `${prefix}:run:${id}`;
  const later = family.slice(family.indexOf(id) + 1);
  if (later.length > 0) await redis.hset(key, 'retries', JSON.stringify(later));
  await redis.hdel(key, 'family');
}

/** What the run needs in order to report on its hosts when it ends, and to be compared with later runs. */
async function recordSelection(data: Data, id: string): Promise<void> {
  const { redis, prefix } = data;
  const key = `${prefix}:run:${id}`;
  const stored = await redis.hget(`${key}:journal`, 'targets');
  if (stored === null) return;
  const { n, blob, value } = JSON.parse(stored) as StepRecord;
  const packed = blob && (await redis.getBuffer(`${key}:blob:${n}`));
  const { order } = ((packed ? JSON.parse(gunzipSync(packed).toString()) : value) ?? {}) as {
    order?: readonly { name: string; kind?: string }[];
  };
  if (order?.[0] === undefined) return;
  const selection = { noun: order[0].kind ?? 'hypervisor', names: order.map(({ name }) => name) };
  await redis.hset(`${prefix}:table:selected hosts`, id, JSON.stringify(selection));

  const results = await readResults(data, id);
  const ended = new Set(results.flatMap(({ host, verdict }) => (verdict === 'undecided' ? [] : host)));
  const journal = parseJournal(Object.entries(await redis.hgetall(`${key}:journal`)).flat());
  const changed = journal
    .values()
    .flatMap(({ effect, target }) => (effect === 'read' || !target ? [] : [target]));
  const progress = new Map(changed.map((host) => [host, ended.has(host) ? 'ended' : 'open']));
  if (progress.size > 0) await redis.hset(`${key}:changed`, progress);

  // The run was killed after the upgrade and before this migration, so nothing has reported on its hosts.
  const [job, killed, error] = await redis.hmget(key, 'job', 'killed', 'error');
  for (const [name] of killed === '1' ? [...progress].filter(([, state]) => state === 'open') : []) {
    const note = noteOfTarget({ name, verdict: 'interrupted', why: error ?? '' }, selection.noun, job ?? '');
    await redis
      .multi()
      .hset(`${key}:notes`, note.subject, JSON.stringify(note))
      .hset(`${key}:changed`, name, 'ended')
      .hset(`${prefix}:alert:${job}`, `target ${note.subject}\t${id}`, `- ${id}`)
      .exec();
  }
}

async function readResults({ redis, prefix }: Data, id: string): Promise<HostResult[]> {
  const key = `${prefix}:run:${id}`;
  const notes = (await redis.hvals(`${key}:notes`)).filter((note) => note.includes('"code":"target-'));
  if (notes.length === 0) return [];
  const [fields, noted] = await Promise.all([redis.hgetall(key), redis.hgetall(`${key}:noted`)]);
  const run = requestOf(id, fields);
  return notes.map((text) => {
    const { subject, code = '' } = JSON.parse(text) as Note;
    const at = Number(noted[hash('sha1', text)] ?? fields.endedAt ?? run.createdAt);
    return { host: subject.slice(subject.indexOf(' ') + 1), verdict: code.slice('target-'.length), at, run };
  });
}

/** The rows replace the fields of the alert in one transaction, so a job is converted once. */
async function convertJob(data: Data, job: string, latest: readonly string[]): Promise<void> {
  const { redis, prefix } = data;
  const alert = `${prefix}:alert:${job}`;
  const open = Object.entries(await redis.hgetall(alert)).flatMap(([field, value]) => {
    const [, host, firstRun = '', unreached] = OPEN_HOST.exec(field) ?? [];
    const run = value.slice(value.indexOf(' ') + 1);
    return host === undefined ? [] : [{ field, host, firstRun, run, isUnreached: unreached !== undefined }];
  });
  const results: HostResult[] = [];
  for (const id of new Set([...open.map(({ run }) => run), ...latest]))
    for (const result of await readResults(data, id)) results.push(result);
  const resultsByHost = Map.groupBy(
    results.toSorted((a, b) => a.at - b.at),
    ({ host }) => host,
  );
  const rowsByHost = new Map([...resultsByHost].map(([host, its]) => [host, replayResults(its)]));

  const transaction = redis.multi();
  for (const { field, host, firstRun, run, isUnreached } of open) {
    transaction.hdel(alert, field);
    const fields = await redis.hgetall(`${prefix}:run:${run}`);
    if (fields.state === undefined) continue;
    const { work, createdAt } = requestOf(run, fields);
    const ofHost = resultsByHost.get(host) ?? [];
    const { at = createdAt, verdict } = ofHost.find((result) => result.run.id === run) ?? {};
    const rows = rowsByHost.getOrInsert(host, []);
    const known = rows.find((one) => one.open === undefined && isSameWork(work, one.work));
    const row = known ?? { work: asStored(work) };
    if (known === undefined) rows.push(row);
    if (isUnreached) row.wanted = row.open = { run, at, why: 'unreached' as const };
    else {
      const firstEnd = Number((await redis.hget(`${prefix}:run:${firstRun}`, 'endedAt')) ?? at);
      const repeats = ofHost.filter(
        (one) => one.verdict === 'failed' && one.at > firstEnd && isSameWork(work, one.run.work),
      );
      const [since, count] = [Math.min(firstEnd, at), 1 + repeats.length];
      row.wanted = { run, at, why: verdict === 'interrupted' ? verdict : 'failed' };
      row.open = { run, at, why: 'failed', since, count, isReported: fields.state !== 'cancelled' };
    }
    transaction.sadd(`${prefix}:lacking:${job}`, host);
  }
  for (const [host, rows] of rowsByHost)
    if (rows.length > 0) transaction.hset(`${prefix}:hosts:${job}`, host, stringifyLikeLua(rows));
  await transaction.exec();
}

/** `results` are those of one host, oldest first. */
function replayResults(results: readonly HostResult[]): Row[] {
  let rows: Row[] = [];
  for (const { verdict, at, run } of results) {
    if (verdict !== 'done' && verdict !== 'skipped' && verdict !== 'failed' && verdict !== 'interrupted')
      continue;
    const { same = [], other = [] } = Object.groupBy(rows, ({ work }) =>
      isSameWork(run.work, work) ? 'same' : 'other',
    );
    const changed = verdict === 'skipped' ? same.at(-1)?.changed : { run: run.id, at };
    rows = [
      ...other,
      { work: asStored(run.work), ...(changed && { changed }), last: { run: run.id, at, outcome: verdict } },
    ];
  }
  return rows;
}

/** The scripts also compare whether work has made changes. */
function asStored(work: HostRow['work']): HostRow['work'] & { acting: true } {
  return { ...work, acting: true };
}

/** The scripts search a row for the id of a run, as cjson writes it. */
function stringifyLikeLua(rows: readonly Row[]): string {
  return JSON.stringify(rows).replaceAll('/', '\\/');
}
