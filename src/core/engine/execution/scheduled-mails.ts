/**
 * Mails that are sent at a given time unless the run withdraws them first. They are not journalled: every replay
 * schedules and withdraws them again, and the outbox accepts each Message-ID only once.
 */
import type { Clock } from '../clock.ts';
import type { ScheduledMail } from '../job.ts';
import { messageIdOf, type OutboxItem, toOutboxItems } from '../outbox.ts';
import type { AcquiredRun } from './acquired-run.ts';

export class ScheduledMails {
  readonly #pending = new Map<string, ScheduledMail>();
  readonly #clock: Clock;
  readonly #run: AcquiredRun;
  readonly #host: string;

  constructor(run: AcquiredRun, { clock, mailHost }: { readonly clock: Clock; readonly mailHost: string }) {
    this.#run = run;
    this.#clock = clock;
    this.#host = mailHost;
  }

  schedule(key: string, mail: ScheduledMail): void {
    // The end of a run has withdrawn its mails, and resuming it does not bring back those whose time has passed.
    if (mail.at > (this.#run.reopenedAt ?? new Date(0))) this.#pending.set(key, mail);
  }

  withdraw(key: string): void {
    this.#pending.delete(key);
  }

  /** Removes the mails that are due, and returns them for the outbox. */
  takeDue(waitsFor?: string): OutboxItem[] {
    const due = [...this.#pending].filter(([, { at }]) => at <= this.#clock.now());
    return due.flatMap(([key, { write }]) => {
      this.#pending.delete(key);
      const messageId = messageIdOf(this.#run.id, key, this.#host);
      return toOutboxItems(write(waitsFor), { run: this.#run.id, messageId, host: this.#host });
    });
  }

  /** When a parked run must wake for the next mail, in real ms; infinite if there is none. */
  get wakeInMs(): number {
    const next = Math.min(...[...this.#pending.values()].map(({ at }) => at.getTime()));
    return Math.ceil(this.#clock.realMs(Math.max(0, next - this.#clock.now().getTime())));
  }
}
