/** Gathers the facts for the judgement of health. It works in any process, and while Redis is away. */
import { statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { messageOf } from '../../common/errors.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import { type Disk, type HealthFacts, judgeHealth } from './judge-health.ts';
import type { Expiry, Health } from './trouble.ts';

export interface HealthSources {
  readonly engine: Engine;
  readonly config: Pick<Config, 'stateDir' | 'operators' | 'mail'>;
  /** Runs a query on Redis, and rejects if Redis does not respond. Default: waits for Redis. */
  readonly ask?: <T>(query: () => Promise<T>) => Promise<T>;
  readonly expiries?: readonly Expiry[];
}

export async function readHealth({
  engine,
  config,
  ask = (query) => query(),
  expiries = [],
}: HealthSources): Promise<Health> {
  const [disk, redis] = await Promise.all([
    readDisk(config.stateDir),
    ask(async () => {
      const [vitals, deliveries] = await Promise.all([engine.vitals.redis(), engine.vitals.deliveries()]);
      return { ...vitals, deliveries };
    }).catch((error: unknown) => ({ whyAway: messageOf(error) })),
  ]);
  return judgeHealth({
    now: engine.clock.now().getTime(),
    disk,
    redis,
    doubt: doubtOf(engine),
    daemon: engine.daemonState,
    operators: config.operators.mail,
    hasMail: config.mail !== undefined,
    expiries,
  });
}

/** The health of a daemon that could not start, because it could not use Redis. */
export async function readHealthWithoutRedis(stateDir: string, whyAway: string): Promise<Health> {
  const nothingElse = { doubt: undefined, daemon: undefined, operators: [], expiries: [] };
  return judgeHealth({ now: Date.now(), disk: await readDisk(stateDir), redis: { whyAway }, ...nothingElse });
}

async function readDisk(path: string): Promise<Disk | undefined> {
  const found = await statfs(path).catch(() => undefined);
  if (found === undefined) return undefined;
  return {
    machine: hostname(),
    path,
    bytes: { free: found.bavail * found.bsize, total: found.blocks * found.bsize },
    inodes: { free: found.ffree, total: found.files },
  };
}

function doubtOf({ doubt: why, loss, storageFault, newerFormat, migration }: Engine): HealthFacts['doubt'] {
  if (storageFault !== undefined) return { kind: 'redis-files-lost', why: storageFault };
  if (why === undefined) return undefined;
  if (loss === undefined) return { kind: 'redis-untrusted', why: migration.status ?? why, remedy: 'migrate' };
  return { kind: 'redis-untrusted', why, remedy: newerFormat ? 'upgrade' : 'accept' };
}
