/** Whether the migration keeps every run readable, and whether the daemon leaves alone what people hold. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { RUN_STEPS } from '../../src/migrations/format-2/runs/steps.ts';
import { CLAIMS } from '../../src/modules/hypervisors/tables/claims.ts';
import { openTestBed } from '../support/engine.ts';
import { openInstallation, PREFIX } from './installation.ts';
import { HOUR_MS, KIM, load, releasesWith, tendRetiredRuns, UNCONVERTED } from './next-release.ts';
import { openRuleSite } from './rule-site.ts';
import { dumpRedis, loadRedis, readLines } from './sample.ts';

const PARTS = [
  'cloud',
  'lost-port',
  'maintenance',
  'orphan',
  'rejected',
  'rule',
  'shutdown',
  'slow-boot',
  'updates',
];
const SAMPLES = PARTS.flatMap((part) =>
  releasesWith(part)
    .filter((release) => !UNCONVERTED.includes(release))
    .map((release) => [release, part] as const),
);

async function openRedis() {
  const testBed = await openTestBed();
  const redis = testBed.redis.connect();
  onTestFinished(async () => {
    redis.disconnect();
    await testBed.close();
  });
  const config = { jobs: {}, timezone: 'UTC' };
  return { redis, prefix: PREFIX, stateDir: testBed.stateDir, config, now: new Date() };
}

/** The state of each step of each run. */
function stepsIn(dump: string): string[] {
  return readLines<{ key: string; value: Record<string, string> }>(dump)
    .filter(({ key }) => key.endsWith(':journal'))
    .flatMap(({ key, value }) =>
      Object.entries(value).map(
        ([step, text]) => `${key} ${step} ${(JSON.parse(text) as { state: string }).state}`,
      ),
    );
}

it.each(SAMPLES)(
  'keeps all steps of the sample %s %s, and changes nothing the second time',
  async (release, part) => {
    const data = await openRedis();
    const stored = readFileSync(join(import.meta.dirname, release, part, 'redis.jsonl'), 'utf8');
    await loadRedis(data.redis, stored, new Date());
    const migrate = async () => {
      for (const step of RUN_STEPS) await step.run(data);
      return dumpRedis(data.redis, PREFIX);
    };
    const ofRuns = (dump: string) =>
      dump.split('\n').filter((line) => /^\{"key":"[^"]*\}:(run|alert|lease|open)/.test(line));

    const migrated = await migrate();

    expect(stepsIn(migrated)).toEqual(stepsIn(stored));
    expect(ofRuns(await migrate())).toEqual(ofRuns(migrated));
  },
);

it('gives each target of a batch that 0.1.0 has started its own start', async () => {
  const data = await openRedis();
  const stored = readFileSync(join(import.meta.dirname, '0.1.0/cloud/redis.jsonl'), 'utf8');
  await loadRedis(data.redis, stored.replace('\\"batch\\":1', '\\"batch\\":2'), new Date());

  for (const step of RUN_STEPS) await step.run(data);

  const steps = await data.redis.hkeys(`${PREFIX}:run:restart-agents~20261123T120000Z:journal`);
  expect(steps.filter((key) => key.startsWith('window from')).toSorted()).toEqual([
    'window from hv04',
    'window from hv05',
  ]);
});

it('lets an interrupted campaign of 0.10.0 pass over the steps that started its waiting run', async () => {
  const data = await openRedis();
  const stored = readFileSync(join(import.meta.dirname, '0.10.0/rule/redis.jsonl'), 'utf8');
  const run = `${PREFIX}:run:reboot-hypervisors~20261123T223000Z`;
  await loadRedis(data.redis, stored, new Date());
  await data.redis.hset(run, 'state', 'running');

  for (const step of RUN_STEPS) await step.run(data);

  const steps = Object.entries(await data.redis.hgetall(`${run}:journal`));
  const optional = steps.filter(([, text]) => text.includes('"optional":true')).map(([key]) => key);
  expect(optional.toSorted()).toEqual(['begin to reserve', 'end of reserving', 'start reserved']);
});

it('does not return the hypervisor of a retired run while a person has claimed it', async () => {
  const testBed = await openTestBed();
  const site = await openRuleSite((await load(testBed, '0.9.0', 'shutdown')).site);
  const installation = await openInstallation(testBed, site, await ownJobs());
  onTestFinished(async () => {
    await installation.engine.close();
    await testBed.close();
    await site.close();
  });
  const { control, runs } = installation.engine;
  const claim = { table: CLAIMS, key: 'hv12' };
  const value = { by: 'kim', reason: 'disk swap', since: site.world.now, until: site.world.now + HOUR_MS };

  await control.setRow({ ...claim, value }, KIM);
  await tendRetiredRuns(installation, testBed.stateDir);
  expect(await runs.ids('return-orphan')).toEqual([]);

  await control.setRow(claim, KIM);
  await tendRetiredRuns(installation, testBed.stateDir);
  expect(await runs.ids('return-orphan')).toHaveLength(1);
});
