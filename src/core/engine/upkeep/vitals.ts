/** What the judgement of health reads from Redis, and the little that it writes there. */
import type { Redis } from 'ioredis';
import { messageOf } from '../../../common/errors.ts';
import type { Mail } from '../job.ts';
import { toOutboxItems } from '../outbox.ts';
import type { RedisAccess } from '../redis/redis.ts';
import { memoryOf, parseInfo, type RedisMemory } from '../redis/redis-requirements.ts';
import type { RedisTrust } from '../redis/redis-trust.ts';
import type { CallScript } from '../redis/scripts.ts';
import { type DeliveryDelays, readDeliveryDelays } from './delivery-delays.ts';

export interface VitalsOptions {
  readonly access: RedisAccess;
  readonly redis: Redis;
  readonly prefix: string;
  readonly trust: RedisTrust;
  readonly call: CallScript;
  readonly mailHost: string;
}

export interface RedisVitals extends RedisMemory {
  /** Why it does not store runs reliably at the moment. */
  readonly problem: string | undefined;
}

export class Vitals {
  readonly #options: VitalsOptions;

  constructor(options: VitalsOptions) {
    this.#options = options;
  }

  async redis(): Promise<RedisVitals> {
    const { access, redis, trust } = this.#options;
    await trust.checkStorage();
    const [info, refusal] = await Promise.all([redis.info().then(parseInfo), this.#whyNoWrites()]);
    return {
      ...memoryOf(info, access.isPrivate ? process.constrainedMemory() : 0),
      problem: access.problemIn(info, refusal),
    };
  }

  deliveries(): Promise<DeliveryDelays> {
    return readDeliveryDelays(this.#options.redis, this.#options.prefix);
  }

  /** The relay has accepted a mail that did not come from the outbox, so the outbox need not wait any longer. */
  async relayAccepted(): Promise<void> {
    const { redis, prefix } = this.#options;
    await redis.del(`${prefix}:outbox:trouble`, `${prefix}:outbox:closed`);
  }

  /** Puts a mail into the outbox, unless one with its id has been there. */
  async post(mail: Mail & { readonly id: string }): Promise<void> {
    const { call, mailHost } = this.#options;
    await call('post-mails', { mails: toOutboxItems(mail, { messageId: '', host: mailHost }) });
  }

  /** What daemons have found out about themselves, by daemon. */
  reports(): Promise<Record<string, string>> {
    return this.#options.redis.hgetall(this.#reportsKey);
  }

  /** Without a report, the daemon's entry is deleted. */
  async report(daemon: string, report: string | undefined): Promise<void> {
    const { redis } = this.#options;
    if (report === undefined) await redis.hdel(this.#reportsKey, daemon);
    else await redis.hset(this.#reportsKey, daemon, report);
  }

  get #reportsKey(): string {
    return `${this.#options.prefix}:daemon-reports`;
  }

  /** INFO does not show every reason. Redis checks this command like any write, although it changes nothing. */
  #whyNoWrites(): Promise<string | undefined> {
    const { redis, prefix } = this.#options;
    return redis.set(`${prefix}:never-set`, '', 'XX').then(() => undefined, messageOf);
  }
}
