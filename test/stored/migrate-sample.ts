/** Loads a stored sample, and migrates it as a daemon with the settings of the sample's site would. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { Engine } from '../../src/core/engine/engine.ts';
import type { DataStep } from '../../src/core/engine/redis/migration.ts';
import { checkConfig } from '../../src/core/installation/check-config.ts';
import { loadMigrationSteps } from '../../src/core/installation/migration-steps.ts';
import { SCHEDULES } from './cloud-site.ts';
import { OPERATORS } from './installation.ts';
import { RULE_SCHEDULES } from './rule-site.ts';
import { loadFolder, loadObject, loadRedis } from './sample.ts';

export interface Place {
  readonly redis: { connect(): Redis };
  readonly stateDir: string;
}

/** The samples whose site is that of `rule-site.ts`. */
const UNDER_RULE = ['rule', 'shutdown', 'rejected', 'lost-port', 'slow-boot'];

export function readSample(release: string, name: string, file: string): string {
  return readFileSync(join(import.meta.dirname, release, name, file), 'utf8');
}

/** Into a fresh Redis and state directory, in the format of its release. */
export async function loadUnmigrated(place: Place, release: string, name: string): Promise<void> {
  const { writtenAt } = JSON.parse(readSample(release, name, 'about.json')) as { writtenAt: string };
  const redis = place.redis.connect();
  await loadRedis(redis, readSample(release, name, 'redis.jsonl'), new Date(writtenAt));
  redis.disconnect();
  loadFolder(place.stateDir, readSample(release, name, 'state.jsonl'));
}

/** The real steps, at the time at which the site's cloud has stopped. */
export async function stepsForSample(
  { stateDir }: Place,
  release: string,
  name: string,
): Promise<DataStep[]> {
  const isUnderRule = UNDER_RULE.includes(name);
  const schedules = isUnderRule ? RULE_SCHEDULES : name === 'cloud' ? SCHEDULES : [];
  const jobs = schedules.map(({ job, cron, options, zone }) => [
    job,
    { armed: true, schedule: cron, options, timezone: zone },
  ]);
  const settings = {
    dryRun: false,
    stateDir,
    timezone: 'UTC',
    operators: { mail: OPERATORS },
    mail: { smtp: 'smtp://relay.invalid', from: 'nightshift@site.example' },
    jobs: Object.fromEntries(jobs),
    ...(isUnderRule && { patchWithin: '7d' }),
  };
  const path = join(stateDir, 'sample-site.yaml');
  writeFileSync(path, JSON.stringify(settings));
  const steps = await loadMigrationSteps(await checkConfig(path));
  const site: { cloud?: string } = loadObject(readSample(release, name, 'site.jsonl'));
  const { at } = (site.cloud === undefined ? site : loadObject(site.cloud)) as { at: number };
  return steps.map((step) => ({ ...step, run: (places) => step.run({ ...places, now: new Date(at) }) }));
}

/** Runs the steps in an engine that does nothing else. */
export async function migrate({ redis, stateDir }: Place, steps: readonly DataStep[]): Promise<void> {
  const idle = () => Promise.reject(new Error('this engine only migrates'));
  const engine = await Engine.open({
    redis: {
      name: 'of the sample',
      isPrivate: true,
      storage: undefined,
      warning: undefined,
      unsafe: [],
      problemIn: () => undefined,
      connect: () => redis.connect(),
      close: () => Promise.resolve(),
    },
    stateDir,
    anyFormat: true,
    jobs: new Map(),
    clientsFor: idle,
    deliver: idle,
    log: { info() {}, warn() {}, error() {} },
    mailHost: 'nightshift.test',
  });
  try {
    await engine.migration.run(async () => steps);
    if (engine.doubt !== undefined) throw new Error(engine.doubt);
  } finally {
    await engine.close();
  }
}
