/** Timeout for Redis queries of HTTP requests. Fails within a second if Redis does not respond. */
import { formatDuration } from '../../common/format.ts';
import { within } from '../engine/within.ts';

/** Redis did not respond in time. `asked`: the query may have reached Redis and may still take effect. */
export class RedisTimeout extends Error {
  override readonly name = 'RedisAway';
  readonly retryable = true;
  readonly asked: boolean;
  constructor(asked: boolean, message = 'Redis is not responding') {
    super(message);
    this.asked = asked;
  }
}

/** A query has run out of time although Redis responds to probes, so there is no outage. */
export class SlowQuery extends RedisTimeout {
  constructor(limitMs: number) {
    super(true, `The request took longer than ${formatDuration(limitMs)}, although Redis is responding`);
  }
}

export interface AskOptions {
  /** A cheap query, which hangs while Redis is unavailable. */
  readonly probe: () => Promise<unknown>;
  readonly silenceMs: number;
  readonly answerMs: number;
}

/** Runs a query on Redis. Throws `RedisTimeout` if Redis does not respond; the query may then still complete later. */
export type QueryRedis = <T>(query: () => Promise<T>) => Promise<T>;

/**
 * The engine queues queries while Redis is unavailable and sends them later. So each query is sent only after a
 * successful probe, and Redis is probed again while the query takes long.
 */
export function withRedisTimeout({ probe, silenceMs, answerMs }: AskOptions): QueryRedis {
  let probing: Promise<true> | undefined;
  async function isResponding(): Promise<boolean> {
    probing ??= probe()
      .then(() => true as const)
      .finally(() => {
        probing = undefined;
      });
    const probed = probing;
    const [start, deadline] = [performance.eventLoopUtilization(), performance.now() + answerMs];
    for (;;) {
      if ((await within(silenceMs, probed)) !== undefined) return true;
      // A process that is busy with a slow page cannot read the answer, so only time in which it listened counts.
      const listenedMs = performance.eventLoopUtilization(start).idle;
      if (listenedMs >= silenceMs / 2 || performance.now() > deadline) return false;
    }
  }

  return async function ask(query) {
    if (!(await isResponding())) throw new RedisTimeout(false);
    const result = query().then((value) => ({ value }));
    const deadline = performance.now() + answerMs;
    for (;;) {
      const settled = await within(silenceMs, result);
      if (settled !== undefined) return settled.value;
      if (!(await isResponding())) throw new RedisTimeout(true);
      if (performance.now() > deadline) throw new SlowQuery(answerMs);
    }
  };
}

/** The result of a query, or undefined if Redis does not respond; for responses that are useful without it. */
export async function resultIfAvailable<T>(result: Promise<T>): Promise<T | undefined> {
  try {
    return await result;
  } catch (error) {
    if (error instanceof RedisTimeout) return undefined;
    throw error;
  }
}
