/** Reads the rows of a job's hosts, and compares a run with what other runs have done there since. */
import type { Redis } from 'ioredis';
import { byName } from '../../../common/names.ts';
import { readHashes } from '../redis/read-hashes.ts';
import { tableIn } from '../tables.ts';
import {
  differingOptions,
  findOvertakings,
  findRepairs,
  type HostRow,
  type HostSelection,
  isSameWork,
  type Overtaking,
  type RowOfHost,
  type RunRequest,
  SELECTED_HOSTS,
  withoutOptionsOfTheStart,
} from './host-rows.ts';
import type { Note, RetriedHost, RunRecord, Trigger } from './records.ts';
import { mayWorkOn, notedHosts, unfinishedHosts } from './retries.ts';

const REQUEST_FIELDS = ['createdAt', 'trigger', 'choices', 'options', 'defaults', 'ownOptions'];
const HOSTS_AT_ONCE = 5000;

export class JobHosts {
  readonly #redis: Redis;
  readonly #prefix: string;

  constructor(redis: Redis, prefix: string) {
    this.#redis = redis;
    this.#prefix = prefix;
  }

  /** The rows of these hosts, or of all. */
  async rows(job: string, hosts?: readonly string[]): Promise<RowOfHost[]> {
    const key = `${this.#prefix}:hosts:${job}`;
    const names = hosts ?? (await this.#redis.hkeys(key));
    const rows: RowOfHost[] = [];
    for (let i = 0; i < names.length; i += HOSTS_AT_ONCE) {
      const some = names.slice(i, i + HOSTS_AT_ONCE);
      for (const [j, text] of (await this.#redis.hmget(key, ...some)).entries())
        for (const row of JSON.parse(text ?? '[]') as HostRow[]) rows.push({ ...row, host: some[j]! });
    }
    return rows;
  }

  /** The rows of the hosts that lack a change. Its cost does not grow with the number of other hosts. */
  async lacking(job: string): Promise<RowOfHost[]> {
    return this.rows(job, await this.#redis.smembers(`${this.#prefix}:lacking:${job}`));
  }

  /** By id. Runs that no longer exist are left out. */
  async requests(runs: Iterable<string | undefined>): Promise<Map<string, RunRequest>> {
    const ids = [...new Set(runs)].filter((id) => id !== undefined);
    const stored = await this.#readFields(ids, REQUEST_FIELDS);
    return new Map(
      stored.flatMap((fields, i) =>
        fields.createdAt === undefined ? [] : [[ids[i]!, requestOf(ids[i]!, fields)]],
      ),
    );
  }

  /** The hosts that a real run has selected. Empty once it has succeeded. */
  async selected(id: string): Promise<readonly string[]> {
    return (await tableIn<HostSelection>(this.#redis, this.#prefix, SELECTED_HOSTS, []).get(id))?.names ?? [];
  }

  /** See `findOvertakings`. */
  async overtakings(
    { id, job }: Pick<RunRecord, 'id' | 'job'>,
    hosts: readonly string[],
  ): Promise<{ readonly run?: RunRequest | undefined; readonly later: Overtaking[] }> {
    const rows = await this.rows(job, hosts);
    const requests = await this.requests([id, ...rows.map(({ changed }) => changed?.run)]);
    const run = requests.get(id);
    return { run, later: run === undefined ? [] : findOvertakings(run, rows, requests) };
  }

  /** Grows with each retry and resume of the job. The scripts refuse another if it has grown since the caller looked. */
  async retryCount(job: string): Promise<number> {
    return Number(await this.#redis.hget(`${this.#prefix}:meta`, `retries:${job}`));
  }

  /** The unfinished hosts of a run on which another run with the same options has succeeded since, or is working. */
  async retried({ id, job, notes }: Pick<RunRecord, 'id' | 'job' | 'notes'>): Promise<RetriedHost[]> {
    const hosts = unfinishedHosts({ notes }).toSorted(byName);
    if (hosts.length === 0) return [];
    // The runs are read first, so that the rows have the results of one that has just ended.
    const repairing = (await this.#openRepairs(job)).filter((other) => other.id !== id);
    const rows = await this.rows(job, hosts);
    const others = [...repairing.map((other) => other.id), ...rows.map(({ last }) => last?.run)];
    const requests = await this.requests([id, ...others]);
    const run = requests.get(id);
    if (run === undefined) return [];
    const repairs = findRepairs(run, rows, requests);
    const alike = repairing.flatMap((other) => {
      const request = requests.get(other.id);
      const isAlike =
        request && isSameWork(run.work, request.work) && differingOptions(run, request).length === 0;
      return isAlike ? [{ ...other, options: request.options }] : [];
    });
    return hosts.flatMap((name): RetriedHost[] => {
      const repairedBy = repairs.get(name);
      if (repairedBy !== undefined) return [{ name, run: repairedBy, state: 'repaired' }];
      const working = alike.find((other) => mayWorkOn(other, name));
      return working ? [{ name, run: working.id, state: 'in-progress' }] : [];
    });
  }

  /** The code of the run's note on each of its hosts. */
  async results(id: string): Promise<Map<string, string | undefined>> {
    return notedHosts({ notes: await this.notes(id) });
  }

  async notes(id: string): Promise<Note[]> {
    const notes = await this.#redis.hvals(`${this.#prefix}:run:${id}:notes`);
    return notes.map((note) => JSON.parse(note) as Note);
  }

  /** The real runs of the job that have not ended, and are resumed or limited to some hosts. */
  async #openRepairs(job: string) {
    const ids = await this.#redis.zrange(`${this.#prefix}:open`, '0', '-1');
    const stored = await this.#readFields(ids, ['job', 'acting', 'state', 'waitingCode']);
    const real = stored.flatMap(({ state, ...fields }, i) =>
      fields.job === job && fields.acting === '1' && fields.waitingCode !== 'start-time'
        ? [{ id: ids[i]!, state }]
        : [],
    );
    const repairs = real.map(async ({ id, state }) => {
      const [options, resumes, repeats] = await this.#redis.hmget(
        `${this.#prefix}:run:${id}`,
        'options',
        'resumes',
        'repeats',
      );
      const isRepair =
        resumes !== null || repeats !== null || 'onlyHosts' in (JSON.parse(options ?? '{}') as object);
      return isRepair ? [{ id, state, results: await this.results(id) }] : [];
    });
    return (await Promise.all(repairs)).flat();
  }

  #readFields(ids: readonly string[], fields: readonly string[]): Promise<Record<string, string>[]> {
    return readHashes(
      this.#redis,
      ids.map((id) => `${this.#prefix}:run:${id}`),
      fields,
    );
  }
}

/** `fields` are those of the run's hash. */
export function requestOf(id: string, fields: Readonly<Record<string, string>>): RunRequest {
  const parse = (name: string): never => JSON.parse(fields[name] ?? '{}') as never;
  const { instant, schedule = '' }: Trigger = parse('trigger');
  return {
    id,
    createdAt: Number(fields.createdAt),
    work: { ...(instant !== undefined && { schedule }), choices: parse('choices') },
    options: parse('options'),
    defaults: parse('defaults'),
    own: withoutOptionsOfTheStart<string>(parse('ownOptions')),
  };
}
