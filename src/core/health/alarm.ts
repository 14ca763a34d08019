/** Sends one message straight to the relay and the channels, because the outbox needs Redis. */
import { isRetryable, messageOf } from '../../common/errors.ts';
import { backoffMs } from '../../common/time/backoff.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { Log, Mail } from '../engine/job.ts';
import {
  type Deliver,
  type DeliveryFailure,
  OUTAGE_PAUSES,
  type OutgoingMail,
  toOutboxItems,
} from '../engine/outbox.ts';

interface Copy {
  readonly mail: OutgoingMail;
  readonly isForRelay: boolean;
  done: readonly string[];
  tries: number;
  dueAt: EpochMs;
}

export class Alarm {
  /** Whether anybody has received it. */
  hasArrived = false;
  readonly #waiting: Set<Copy>;
  readonly #deliver: Deliver;
  readonly #log: Log;

  constructor(mail: Mail, { mailHost, deliver, log }: { mailHost: string; deliver: Deliver; log: Log }) {
    const items = mail.to.length === 0 ? [] : toOutboxItems(mail, { messageId: '', host: mailHost });
    this.#waiting = new Set(
      items.map(({ body, way }) => ({
        mail: JSON.parse(body) as OutgoingMail,
        isForRelay: way === undefined,
        done: [],
        tries: 0,
        dueAt: 0,
      })),
    );
    this.#deliver = deliver;
    this.#log = log;
  }

  /**
   * Tries the copies that are due, and returns whether the relay has accepted one. An alarm about the relay is offered to
   * it only once, because a later copy could arrive only when the trouble is over.
   */
  async send(now: EpochMs, { isAboutRelay }: { isAboutRelay: boolean }): Promise<boolean> {
    const due = [...this.#waiting].filter(({ dueAt }) => dueAt <= now);
    const accepted = await Promise.all(
      due.map(async (copy) => {
        const isSent = await this.#sendCopy(copy, now);
        if (copy.isForRelay && isAboutRelay) this.#waiting.delete(copy);
        return isSent && copy.isForRelay;
      }),
    );
    return accepted.includes(true);
  }

  async #sendCopy(copy: Copy, now: EpochMs): Promise<boolean> {
    copy.tries += 1;
    copy.dueAt = now + backoffMs(OUTAGE_PAUSES, copy.tries);
    try {
      await this.#deliver(copy.mail, copy.done);
      this.#waiting.delete(copy);
    } catch (error) {
      const { forAll, outcome, taken = [], refused = [] } = error as DeliveryFailure;
      copy.done = [...copy.done, ...taken, ...refused.map(({ address }) => address)];
      // If the outcome is unknown, every further try might deliver another copy.
      const isFinal = outcome === 'unknown' ? copy.tries > 1 : !forAll && !isRetryable(error);
      if (isFinal) this.#waiting.delete(copy);
      this.#log.warn('could not send the alarm', { to: copy.mail.to, why: messageOf(error) });
      if (taken.length === 0) return false;
    }
    this.hasArrived = true;
    return true;
  }
}
