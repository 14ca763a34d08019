/** What is going to happen at a site, and the passing of time from one such step to the next. */
import type { Turn } from './events/event-kind.ts';
import { EVENTS, type EventName } from './events/index.ts';
import type { Site } from './site/site.ts';

interface Step {
  readonly at: number;
  /** The step is taken before its time, within minutes after this has begun to hold. */
  isDue?(): boolean;
  take(): unknown;
}

export class Agenda {
  readonly #site: Site;
  readonly #steps: Step[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  add(step: Step): void {
    this.#steps.push(step);
    this.#steps.sort((a, b) => a.at - b.at);
  }

  /** Begins an event if that is possible now, and adds its end. */
  async begin(what: EventName, turn: Turn): Promise<void> {
    const site = this.#site;
    const kind = EVENTS[what];
    const from = site.world.now;
    const begun = kind.needsDaemon && !site.daemon ? undefined : await kind.begin(site, turn);
    if (begun === undefined) return;
    const { subject } = begun;
    const lasts = turn.until > from;
    const occurrence = { what, subject, from, plannedUntil: turn.until, until: lasts ? Infinity : from };
    site.history.all.push(occurrence);
    site.trace(`EVENT: ${what} ${subject ?? ''}`);
    if (!lasts) return;
    this.add({
      at: turn.until,
      async take() {
        site.trace(`END: ${what} ${subject ?? ''}`);
        occurrence.until = site.world.now;
        await begun.end?.();
      },
    });
  }

  /** Takes the steps before `end`, and lets the daemon work between them. */
  async passUntil(end: number, afterStep?: () => unknown): Promise<void> {
    const steps = this.#steps;
    const findDue = (): Step | undefined => steps.find((step) => step.isDue?.());
    for (;;) {
      const next = steps.find(({ at }) => at < end);
      await this.#site.passUntil(next?.at ?? end, () => findDue() !== undefined);
      const step = findDue() ?? next;
      if (step === undefined) return;
      steps.splice(steps.indexOf(step), 1);
      await step.take();
      await this.#site.daemon?.keepHouse();
      await afterStep?.();
    }
  }
}
