/**
 * Finds out which processes have received an operator's request, such as a cancel or a halt.
 *
 * This is derived from what each process writes to Redis afterwards: a daemon checks all open runs when it renews its
 * entry, and the script that renews the lease of a run informs its owner of a cancel or a halt. A freeze needs
 * no confirmation, because the Lua scripts themselves refuse to start disruptive steps.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { redisNow } from '../clock.ts';

export interface Reception {
  /** `host:pid` of each process that executes runs and has received it. */
  readonly received: readonly string[];
  /** Processes that have written nothing since: they may be gone, or cut off from Redis. */
  readonly silent: readonly string[];
}

/** Longer than daemons are normally silent: they renew their entry every 2 s. */
const TIMEOUT_MS = 8000;
const POLL_MS = 100;

/** What a live process renews: its entry among the daemons, or its lease of a run. */
interface Heartbeat {
  readonly node: string;
  readonly run?: string;
  readonly value: string;
}

type ProcessStatus = 'received' | 'gone' | 'silent';

/** Resolves when all have received it, or after some seconds. `run`: checks only its owner, if it has one. */
export async function waitForReception(redis: Redis, prefix: string, run?: string): Promise<Reception> {
  const heartbeats = await readHeartbeats(redis, prefix, run);
  const deadline = performance.now() + TIMEOUT_MS;
  let statuses: ProcessStatus[];
  for (;;) {
    const taker = run === undefined ? undefined : (await leaseOf(redis, prefix, run)).owner;
    // The run had no owner at the time of the request: whoever takes it reads the request then.
    if (taker !== undefined && !heartbeats.some((heartbeat) => heartbeat.run === run))
      return { received: [nameOfNode(taker)], silent: [] };
    statuses = await Promise.all(heartbeats.map((heartbeat) => checkHeartbeat(redis, prefix, heartbeat)));
    if (!statuses.includes('silent') || performance.now() > deadline) break;
    await sleep(POLL_MS);
  }
  const nodes = [...new Set(heartbeats.map(({ node }) => node))];
  const hasReceived = (node: string) =>
    heartbeats.every((heartbeat, i) => heartbeat.node !== node || statuses[i] === 'received');
  return {
    received: nodes.filter(hasReceived).map(nameOfNode),
    silent: nodes.filter((node) => !hasReceived(node)).map(nameOfNode),
  };
}

async function readHeartbeats(redis: Redis, prefix: string, run: string | undefined): Promise<Heartbeat[]> {
  const open = run === undefined ? await redis.zrange(`${prefix}:open`, '0', '-1') : [run];
  const leases = await Promise.all(
    open.map(async (id) => {
      const { owner, lease } = await leaseOf(redis, prefix, id);
      return owner === undefined ? [] : [{ node: owner, run: id, value: lease }];
    }),
  );
  if (run !== undefined && leases.flat().length > 0) return leases.flat();
  const living = await redis.zrangebyscore(`${prefix}:nodes`, await redisNow(redis), '+inf', 'WITHSCORES');
  const entries = living.flatMap((node, i) => (i % 2 === 0 ? [{ node, value: living[i + 1] ?? '' }] : []));
  return [...entries, ...leases.flat()];
}

async function checkHeartbeat(
  redis: Redis,
  prefix: string,
  { node, run, value }: Heartbeat,
): Promise<ProcessStatus> {
  if (run === undefined) {
    const entry = await redis.zscore(`${prefix}:nodes`, node);
    if (entry === null) return 'gone';
    return entry === value ? 'silent' : 'received';
  }
  const { owner, lease } = await leaseOf(redis, prefix, run);
  // An owner that ended or parked its run has received it; one that lost its run to another process has not.
  if (owner !== undefined && owner !== node) return 'gone';
  return owner === node && lease === value ? 'silent' : 'received';
}

async function leaseOf(
  redis: Redis,
  prefix: string,
  run: string,
): Promise<{ readonly owner: string | undefined; readonly lease: string }> {
  const [state, owner, lease] = await redis.hmget(`${prefix}:run:${run}`, 'state', 'owner', 'leaseUntil');
  return { owner: state === 'running' ? (owner ?? undefined) : undefined, lease: lease ?? '' };
}

/** `host:pid` of `host.pid.incarnation`. */
export function nameOfNode(node: string): string {
  return node.replace(/\.(\d+)\.[0-9a-f]+$/, ':$1');
}
