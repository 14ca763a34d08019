/** What the release that comes after a stored one finds, and what people do meanwhile. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { expect } from 'vitest';
import { syncOrphans } from '../../src/core/orphans/find-orphans.ts';
import { keepWatch } from '../../src/modules/hypervisors/watch/watch-loop.ts';
import { reservationWatch } from '../../src/modules/hypervisors/watch/watch-reservations.ts';
import { retiredRunWatch } from '../../src/modules/hypervisors/watch/watch-retired-runs.ts';
import { type Installation, PREFIX } from './installation.ts';
import { loadUnmigrated, migrate, type Place, readSample, stepsForSample } from './migrate-sample.ts';

const HERE = import.meta.dirname;
export const KIM = { by: 'kim', why: 'looked at it' };
export const HOUR_MS = 3_600_000;
/** Its data is converted, and its journals are replayed. Most runs of older releases are retired. */
export const LAST_OF_FORMAT_1 = '0.10.0';
export const PREVIOUS = '0.12.0';
/** The steps of format 2 leave their samples alone, so none of their runs is retired. */
export const UNCONVERTED = ['0.11.0', PREVIOUS];
export const REPLAYED = [LAST_OF_FORMAT_1, ...UNCONVERTED];

/** The releases whose sample has this part. Each sample's folder is named after its release. */
export function releasesWith(part: string): string[] {
  return readdirSync(HERE).filter(
    (name) => /^\d+\.\d+\.\d+$/.test(name) && existsSync(join(HERE, name, part)),
  );
}

/** Loads what was stored into a fresh Redis and state directory, and migrates it as the next release does. */
export async function load(place: Place, release: string, name: string, amend?: Amend): Promise<Loaded> {
  await loadUnmigrated(place, release, name);
  const redis = place.redis.connect();
  await amend?.(redis);
  const settled = Object.entries(await redis.hgetall(`${PREFIX}:outbox:state`));
  const unsent = await redis.zrange(`${PREFIX}:outbox:due`, '0', '-1');
  const runs = await redis.zrange(`${PREFIX}:runs`, '0', '-1');
  redis.disconnect();
  await migrate(place, await stepsForSample(place, release, name));
  const sent = settled.flatMap(([id, state]) => (state === 'sent' || state === 'folder' ? [id] : []));
  return { site: readSample(release, name, 'site.jsonl'), runs, mails: { sent, unsent } };
}

/** Changes a sample before its migration, for a state that no sample has. */
export type Amend = (redis: Redis) => Promise<unknown>;

export interface Loaded {
  /** For the function that opens it. */
  readonly site: string;
  /** Ids of all runs that there were. */
  readonly runs: readonly string[];
  readonly mails: MailsBefore;
}

/** Message-IDs of the mails that had left before, and of those that had not. */
interface MailsBefore {
  readonly sent: readonly string[];
  readonly unsent: readonly string[];
}

/** Each once, also those that had to wait. */
export function expectMailsOnce({ mails }: Installation, { mails: { sent, unsent } }: Loaded): void {
  const now = mails.map(({ messageId }) => messageId);
  const ids = [...sent, ...now];
  expect(ids.filter((id, i) => ids.indexOf(id) !== i)).toEqual([]);
  expect(unsent.filter((id) => !now.includes(id))).toEqual([]);
}

/** Goes on until `end`. Whatever is asked meanwhile is answered within the hour. */
export async function answerUntil({ engine, clock, play }: Installation, end: number): Promise<void> {
  for (let now = clock.now().getTime(); now < end; now = clock.now().getTime()) {
    for (const { id } of await engine.runs.list({ state: 'waiting', limit: 100 }))
      for (const { key, state } of (await engine.runs.get(id))!.steps)
        if (state === 'begun' && key.startsWith('approval '))
          await engine.control.approve(id, { key: key.replace('approval ', ''), answer: 'yes', ...KIM });
    await keepWatch({ engine: () => engine } as never, reservationWatch).work();
    await play({ upTo: Math.min(end, now + HOUR_MS) });
    await engine.sendMails();
  }
}

/** Every run that is lost or has not succeeded, with what became of it. Retired runs are left out. */
export async function unfinished({ engine }: Installation, before: Loaded): Promise<string[]> {
  const runs = await engine.runs.list({ limit: 1000 });
  const lost = before.runs.filter((id) => !runs.some((run) => run.id === id));
  const bad = runs.filter(({ state, retired }) => state !== 'succeeded' && retired === undefined);
  const ends = bad.map(async ({ id, state }) => {
    const run = await engine.runs.get(id);
    return `${id} ${state}: ${run?.error ?? run?.waiting?.for ?? 'it does not say why'}`;
  });
  return [...lost.map((id) => `${id} is lost`), ...(await Promise.all(ends))];
}

/** Does what a daemon does in its first minute about the changes of retired runs. */
export async function tendRetiredRuns({ engine }: Installation, stateDir: string): Promise<void> {
  await syncOrphans(engine, stateDir);
  const watch = keepWatch({ config: { dryRun: false }, engine: () => engine } as never, retiredRunWatch);
  for (let look = 0; look < 4; look += 1) await watch.work();
}

/** The job and the state of each retired run. */
export async function listRetired({ engine }: Installation): Promise<string[]> {
  const runs = await engine.runs.list({ limit: 1000 });
  return runs.flatMap(({ job, state, retired }) => (retired ? `${job} ${state}` : [])).toSorted();
}
