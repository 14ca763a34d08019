/** The real migration of the stored samples gives the same data, wherever it is interrupted. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { DataStep } from '../../src/core/engine/redis/migration.ts';
import { openTestBed, type TestBed } from '../support/engine.ts';
import { PREFIX } from './installation.ts';
import { loadUnmigrated, migrate, type Place, readSample, stepsForSample } from './migrate-sample.ts';
import { releasesWith, UNCONVERTED } from './next-release.ts';
import { dumpFolder, dumpLastingKeys, loadFolder, readLines } from './sample.ts';

const listSamples = (release: string) =>
  readdirSync(join(import.meta.dirname, release)).map((name) => ({ release, name }));
const SAMPLES = releasesWith('cloud').flatMap(listSamples);
/** The count of writes, the audit trail, the list of daemons and BullMQ's keys. */
const BOOKKEEPING = /^\{nightshift\}:(meta$|audit$|nodes|bell:)/;
/** Fields that come from Redis's clock or from chance. */
const UNSTEADY = [
  'createdAt',
  'endedAt',
  'waitingSince',
  'deadline',
  'expiredAt',
  'leaseUntil',
  'until',
  'fence',
  'nonce',
];

class Killed extends Error {}

/** Kills the step before its first write to Redis, then before its second, its third and so on, and last after its end. */
function mortal(step: DataStep): DataStep {
  let allowed = 0;
  let hasEnded = false;
  return {
    ...step,
    async run(places) {
      if (hasEnded) return step.run(places);
      const { redis } = places;
      const send = redis.sendCommand.bind(redis);
      let left = allowed;
      allowed += 1 + Math.floor(allowed / 4);
      redis.sendCommand = (command, ...rest) => {
        const isWrite = /^(h?set|h?del|[sz](add|rem)|[lr]push|eval|multi|rename|unlink|xadd)/.test(
          command.name,
        );
        if (isWrite && left-- <= 0) redis.disconnect();
        if (left >= 0) return send(command, ...rest);
        command.reject(new Killed());
        return command.promise;
      };
      await step.run(places).catch((error: unknown) => {
        if (left >= 0) throw error;
      });
      hasEnded = left >= 0;
      throw new Killed();
    },
  };
}

/** A hand-back file can get the time at which the sample was loaded. */
function withoutFileTimes(files: string): string {
  return files.replaceAll(/since\\":\\"[^\\]+/g, '');
}

/** Also parses the JSON within strings, because the order of its fields can follow that of a hash in Redis. */
function parseDeeply(text: string): unknown {
  return JSON.parse(text, (_, value: unknown) =>
    typeof value === 'string' && /^("([^"\\]|\\.)*"$|\{")/.test(value) ? parseDeeply(value) : value,
  );
}

async function contentOf({ redis, stateDir }: TestBed) {
  const connection = redis.connect();
  const keys = readLines<{ key: string; type: string; value: object }>(
    await dumpLastingKeys(connection, PREFIX),
  );
  connection.disconnect();
  const steady = keys
    .filter(({ key }) => !BOOKKEEPING.test(key))
    .map(({ key, type, value }) => {
      if (type === 'zset') return [key, (value as [string, string][]).map(([member]) => member).toSorted()];
      // The id of an alert ends with its time. A repeated alert would be listed twice.
      if (key.endsWith(':alerts')) return [key, Object.keys(value).map((id) => id.replace(/ \d+$/, ''))];
      if (key.includes(':table:')) return [key, parseDeeply(JSON.stringify(value))];
      // A lease that the migration hands on is dated by the clock.
      if (key.endsWith(':lease:fleet')) return [key, { ...value, since: undefined }];
      if (type !== 'hash') return [key, value];
      return [key, Object.fromEntries(Object.entries(value).filter(([field]) => !UNSTEADY.includes(field)))];
    });
  const files = dumpFolder(stateDir, (path) => !/^(redis|sample-site)/.test(path));
  return { keys: Object.fromEntries(steady), files: withoutFileTimes(files) };
}

it.for(SAMPLES)(
  'migrates the sample $name of $release to the same data, although each step is killed',
  async ({ release, name }) => {
    const [calm, killed] = [await openTestBed(), await openTestBed()];
    onTestFinished(async () => {
      await Promise.all([calm.close(), killed.close()]);
    });
    for (const place of [calm, killed]) await loadUnmigrated(place, release, name);
    await migrate(calm, await stepsForSample(calm, release, name));

    const steps = (await stepsForSample(killed, release, name)).map(mortal);
    let kills = 0;
    const isDone = () =>
      migrate(killed, steps).then(
        () => true,
        (error: unknown) => (error instanceof Killed ? false : Promise.reject(error)),
      );
    while (!(await isDone())) kills += 1;

    expect(new Set(steps.map(({ label }) => label)).size).toBe(steps.length);
    const due = steps.filter(({ toFormat }) => toFormat > 2 || !UNCONVERTED.includes(release));
    expect(kills).toBeGreaterThanOrEqual(due.length);
    expect(await contentOf(killed)).toEqual(await contentOf(calm));
  },
);

it.for(UNCONVERTED.flatMap(listSamples))(
  'takes the sample $name of $release through no step of an older format',
  async ({ release, name }) => {
    const place = await openTestBed();
    onTestFinished(() => place.close());
    await loadUnmigrated(place, release, name);
    const stored = await contentOf(place);

    const older = (await stepsForSample(place, release, name)).filter(({ toFormat }) => toFormat < 4);
    await migrate(place, older.map(mortal));

    const files = stored.files.replace(
      /^(\{"path":"format".*"text":")[23]/m,
      (_, start: string) => `${start}4`,
    );
    expect(await contentOf(place)).toEqual({ ...stored, files });
  },
);

it('converts the hand-back files of a second machine like those of the first', async () => {
  const first = await openTestBed();
  onTestFinished(() => first.close());
  const second = { redis: first.redis, stateDir: join(first.stateDir, 'second') };
  await loadUnmigrated(first, '0.1.0', 'cloud');
  loadFolder(second.stateDir, readSample('0.1.0', 'cloud', 'state.jsonl'));

  for (const place of [first, second]) await migrate(place, await stepsForSample(place, '0.1.0', 'cloud'));

  const filesOf = ({ stateDir }: Place) => withoutFileTimes(dumpFolder(join(stateDir, 'handback')));
  expect(filesOf(second)).toBe(filesOf(first));
});
