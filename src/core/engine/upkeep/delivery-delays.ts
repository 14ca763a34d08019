/** Reads what `settle-mail` has recorded about mails that could not be delivered. */
import type { Redis } from 'ioredis';
import { type EpochMs, parseInstants } from '../../../common/time/instant.ts';
import type { DroppedMail, OutgoingMail } from '../outbox.ts';

/** A failure since the relay last accepted a mail. */
export interface RelayFailure {
  /** The first and the latest try. */
  readonly since: EpochMs;
  readonly at: EpochMs;
  readonly why: string;
  /** The recipients that it refused without blaming their address. Absent if the failure concerns every mail. */
  readonly to?: readonly string[];
}

interface DelayedMail {
  /** Its first failed try. */
  readonly since: EpochMs;
  readonly isForChannel: boolean;
  readonly subject: string;
  readonly why: string;
}

export interface DeliveryDelays {
  /** The number of mails that wait for the relay. */
  readonly waiting: number;
  /** The number of those that are held until the site configures a relay. The fields below leave them out. */
  readonly held?: number;
  readonly relayFailures: readonly RelayFailure[];
  /** Of each queue, the mail that has been failing for longest. */
  readonly oldest: readonly DelayedMail[];
  /** The first failed try of every mail that is still waiting. */
  readonly delays: readonly Pick<DelayedMail, 'since' | 'isForChannel'>[];
  /** The oldest first. */
  readonly dropped?: readonly DroppedMail[];
}

export async function readDeliveryDelays(redis: Redis, prefix: string): Promise<DeliveryDelays> {
  const outbox = `${prefix}:outbox`;
  const [waiting, failures, delayed, droppedRows] = await Promise.all([
    redis.zcard(`${outbox}:due`),
    redis.hvals(`${outbox}:trouble`),
    redis.hgetall(`${outbox}:delayed`),
    redis.zrange(`${outbox}:dropped`, '0', '-1'),
  ]);
  const dropped = droppedRows.map((row) => JSON.parse(row) as DroppedMail);
  const ids = Object.keys(delayed).filter((id) => !isHeld(delayed[id]!));
  const held = Object.keys(delayed).length - ids.length;
  if (ids.length === 0) return { waiting, held, dropped, relayFailures: [], oldest: [], delays: [] };

  // These records can outlast their mails, so only the queues say what is waiting.
  const queues = await Promise.all(
    [false, true].map(async (isForChannel) => {
      const scores = await redis.zmscore(`${outbox}:due${isForChannel ? ':channels' : ''}`, ids);
      return ids
        .filter((_, i) => scores[i] !== null)
        .map((id) => ({ id, isForChannel, since: sinceIn(delayed[id]!) }))
        .toSorted((a, b) => a.since - b.since);
    }),
  );
  const oldest = queues
    .flatMap((queue) => queue.slice(0, 1))
    .map(async ({ id, ...delay }): Promise<DelayedMail> => {
      const [body, state] = await Promise.all([redis.hget(outbox, id), redis.hget(`${outbox}:state`, id)]);
      const { subject = '' } = JSON.parse(body || '{}') as Partial<OutgoingMail>;
      return { ...delay, subject, why: reasonIn(state ?? '') };
    });
  return {
    waiting,
    held,
    dropped,
    relayFailures: queues[0]?.length === 0 ? [] : failures.map(parseFailure),
    oldest: await Promise.all(oldest),
    delays: queues.flat(),
  };
}

function isHeld(json: string): boolean {
  return (JSON.parse(json) as { isHeld?: true }).isHeld === true;
}

function sinceIn(json: string): EpochMs {
  return Date.parse((JSON.parse(json) as { since: string }).since);
}

function parseFailure(json: string): RelayFailure {
  const { state, ...row } = JSON.parse(json) as { since: string; at: string; state: string; to?: string[] };
  return { ...parseInstants(row, { since: true, at: true }), why: reasonIn(state) };
}

/** The stored state of a mail is a code and its reason, as in `waiting: …`. */
function reasonIn(state: string): string {
  return state.replace(/^\w+: /, '');
}
