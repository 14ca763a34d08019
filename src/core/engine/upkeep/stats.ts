/** Counts of runs, steps, leases, mails and daemons over the whole installation, the same from any process. */
import type { ChainableCommander, Redis } from 'ioredis';
import { sum } from '../../../common/totals.ts';
import { redisNow } from '../clock.ts';
import type { RunState } from '../runs/runs.ts';

interface RunCount {
  readonly job: string;
  readonly state: RunState;
  readonly runs: number;
}

export interface Stats {
  /** Runs that have not ended. */
  readonly open: readonly RunCount[];
  /** Number of ended runs since installation. A run that was resumed can end more than once. */
  readonly ended: readonly RunCount[];
  readonly stepsUnderWay: number;
  /** Runs waiting for a lease, counted once per lease. */
  readonly leaseWaits: number;
  readonly mailsWaiting: number;
  /** Running daemons. */
  readonly daemons: number;
}

/** Takes a few round trips; the cost grows with the number of open runs, not with those that ended. */
export async function collectStats(redis: Redis, prefix: string): Promise<Stats> {
  const open = await redis.zrange(`${prefix}:open`, '0', '-1');
  const runs = open.map((id) => `${prefix}:run:${id}`);
  const [now, ended, mails, channelPosts, summaries, steps, leases] = await Promise.all([
    redisNow(redis),
    redis.hgetall(`${prefix}:ended`),
    redis.zcard(`${prefix}:outbox:due`),
    redis.zcard(`${prefix}:outbox:due:channels`),
    pipelined<[string | null, string | null]>(redis, runs, (command, run) =>
      command.hmget(run, 'job', 'state'),
    ),
    pipelined<number>(redis, runs, (command, run) => command.zcard(`${run}:steps`)),
    pipelined<string[]>(redis, runs, (command, run) => command.smembers(`${run}:queued`)),
  ]);
  const queues = [...new Set(leases.flat())].map((lease) => `${prefix}:lease:${lease}:queue`);
  const waits = await pipelined<number>(redis, queues, (command, queue) => command.zcard(queue));
  return {
    open: countRuns(summaries.flatMap(([job, state]) => (job && state ? [`${job} ${state}`] : []))),
    ended: Object.entries(ended).map(([name, count]) => ({ ...parseName(name), runs: Number(count) })),
    stepsUnderWay: sum(steps),
    leaseWaits: sum(waits),
    mailsWaiting: mails + channelPosts,
    daemons: await redis.zcount(`${prefix}:nodes`, now, '+inf'),
  };
}

/** Runs the same command for each key in one round trip. */
async function pipelined<T>(
  redis: Redis,
  keys: readonly string[],
  command: (pipeline: ChainableCommander, key: string) => void,
): Promise<T[]> {
  const pipeline = redis.pipeline();
  for (const key of keys) command(pipeline, key);
  const answers = (await pipeline.exec()) ?? [];
  return answers.map(([error, answer]) => {
    if (error) throw error;
    return answer as T;
  });
}

function countRuns(names: readonly string[]): RunCount[] {
  return Object.entries(Object.groupBy(names, (name) => name)).map(([name, all]) => ({
    ...parseName(name),
    runs: all?.length ?? 0,
  }));
}

function parseName(name: string): Pick<RunCount, 'job' | 'state'> {
  const [job = '', state = ''] = name.split(' ');
  return { job, state: state as RunState };
}
