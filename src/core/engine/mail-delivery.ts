/** Reads what has become of a mail. The outbox knows that for as long as the run that posted it is kept. */
import type { Redis } from 'ioredis';

export interface MailDelivery {
  /**
   * `folder`: it was only written to a file. `expired`: it has waited in vain for a relay, or is outdated. `unknown`:
   * the relay did not answer after it had received the mail.
   */
  readonly state: 'waiting' | 'sent' | 'folder' | 'refused' | 'expired' | 'unknown';
  /** Why the latest try failed. */
  readonly why?: string | undefined;
  /** When it reached its final state, ISO 8601 in UTC. */
  readonly settledAt?: string | undefined;
}

const FINAL_STATES = ['sent', 'folder', 'refused', 'expired', 'unknown'] as const;

export async function readDelivery(
  redis: Redis,
  prefix: string,
  messageId: string,
): Promise<MailDelivery | undefined> {
  const outbox = `${prefix}:outbox`;
  const [isKnown, stored, settled] = await Promise.all([
    redis.hexists(outbox, messageId),
    redis.hget(`${outbox}:state`, messageId),
    redis.hget(`${outbox}:settled-at`, messageId),
  ]);
  if (!isKnown) return undefined;
  const [, code, why] = /^(\w+)(?:: (.*))?/s.exec(stored ?? '') ?? [];
  return {
    state: FINAL_STATES.find((state) => state === code) ?? 'waiting',
    why,
    settledAt: settled ?? undefined,
  };
}
