/** Reads and writes runs as releases up to 0.10.0 have stored them. */

import { parseJournal, type StepRecord, unpack } from '../../../core/engine/execution/journal.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { StoredData } from '../../stored-data.ts';

export interface StoredRun {
  readonly id: string;
  /** The key of its hash, with which all its other keys begin. */
  readonly key: string;
  readonly fields: Readonly<Record<string, string | undefined>>;
}

export type Journal = ReadonlyMap<string, StepRecord>;

const RUNS_AT_ONCE = 50;
const OPEN_STATES = new Set<string | undefined>(['queued', 'running', 'waiting', 'needs-decision']);

/** Only later releases store in a run which release has begun it. */
export async function forEachRun(
  { redis, prefix }: StoredData,
  work: (run: StoredRun) => Promise<void>,
): Promise<void> {
  const ids = await redis.zrange(`${prefix}:runs`, '0', '-1');
  for (let i = 0; i < ids.length; i += RUNS_AT_ONCE)
    await Promise.all(
      ids.slice(i, i + RUNS_AT_ONCE).map(async (id) => {
        const key = `${prefix}:run:${id}`;
        const fields = await redis.hgetall(key);
        if (fields.state !== undefined && fields.release === undefined) await work({ id, key, fields });
      }),
    );
}

export function isOpen({ fields }: StoredRun): boolean {
  return OPEN_STATES.has(fields.state);
}

/** Whether its journal may be replayed: it is unfinished, or a person can resume it. */
export function mayContinue(run: StoredRun): boolean {
  const { state, killed, failedStep, outdated } = run.fields;
  const isResumable =
    state === 'quarantined' || killed !== undefined || (state === 'failed' && failedStep !== undefined);
  return outdated === undefined && (isOpen(run) || isResumable);
}

export async function readJournal({ redis }: StoredData, { key }: StoredRun): Promise<Journal> {
  return parseJournal(Object.entries(await redis.hgetall(`${key}:journal`)).flat());
}

/** Writes all records at once, so that a journal is never half converted. */
export async function writeSteps({ redis }: StoredData, { key }: StoredRun, steps: Journal): Promise<void> {
  const texts = [...steps].map(([step, record]) => [step, JSON.stringify(record)] as const);
  if (texts.length > 0) await redis.hset(`${key}:journal`, new Map(texts));
}

/** The result of a step, also if it is stored beside the journal. */
export async function readResult(
  { redis }: StoredData,
  run: StoredRun,
  [step, record]: readonly [string, StepRecord],
): Promise<Json | undefined> {
  const blob = record.blob && (await redis.getBuffer(`${run.key}:blob:${record.blob.sha256}`));
  return unpack(step, record, blob ?? null);
}

export function withResult(record: StepRecord, value: Json): StepRecord {
  return { ...record, blob: undefined, value };
}
