/** What is going to happen at a site, and the passing of time from one such step to the next. */
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { drawInt } from '../../../src/simulation/cloud/random.ts';
import { logged } from './checker/check.ts';
import { chooseFrom, type Turn } from './events/event-kind.ts';
import { EVENTS, type EventName } from './events/index.ts';
import type { Site } from './site/site.ts';

interface Step {
  readonly at: number;
  /** The step is taken before its time, within minutes after this has begun to hold. */
  isDue?(): boolean;
  /** Not even minutes may pass once it is due. */
  readonly isUrgent?: true;
  take(): unknown;
}

export interface PassingFault {
  readonly what: EventName;
  readonly ms: number;
  readonly at: number;
  /** It comes before its time, once Nightshift has disabled this many more hypervisors. */
  readonly afterDrains: number;
  readonly seed: number;
}

/** A drain and its reboot take about this long. */
const WORK_MS = 12 * MINUTE_MS;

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

  /** Lets a fault wait for work that it can disturb. */
  aimAtWork({ what, ms, at, afterDrains, seed }: PassingFault): void {
    const site = this.#site;
    const dice = { chance: seed };
    // A slow boot needs a host that is just booting.
    const countWork = (): number => logged(site, what === 'slow boot' ? 'went down' : 'cordoned').length;
    const delayMs = what === 'slow boot' ? 0 : drawInt(dice, WORK_MS);
    const before = countWork();
    const begin = (): Promise<void> => this.beginUnlessLasting(what, { dice, until: site.world.now + ms });
    this.add({
      at,
      isDue: () => countWork() - before >= afterDrains,
      take: () => this.add({ at: site.world.now + delayMs, take: begin }),
    });
  }

  /** Lets an event wait until Nightshift has disabled a hypervisor, and meet that one within the minutes of a drain. */
  aimAtHeldHost({ what, ms, at, seed }: Omit<PassingFault, 'afterDrains'>): void {
    const { world, hosts } = this.#site;
    const dice = { chance: seed };
    const listHeld = () => hosts().filter(({ disabledReason }) => disabledReason?.startsWith('nightshift'));
    const meet = async (): Promise<void> => {
      const host = chooseFrom(dice, listHeld());
      if (host !== undefined)
        await this.beginUnlessLasting(what, { dice, until: world.now + ms, hosts: [host] });
    };
    this.add({
      at,
      isUrgent: true,
      isDue: () => listHeld().length > 0,
      take: () => this.add({ at: world.now + drawInt(dice, WORK_MS / 2), take: meet }),
    });
  }

  /** Skips the event while another of its kind lasts. */
  async beginUnlessLasting(what: EventName, turn: Turn): Promise<void> {
    const { history, world } = this.#site;
    if (history.during([what], world.now).length === 0) await this.begin(what, turn);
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
    for (const step of begun.steps ?? []) this.add(step);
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
    const findNext = (): Step | undefined => steps.find(({ at }) => at < end);
    for (;;) {
      const next = findNext();
      // What happens in the cloud may add an earlier step.
      await this.#site.passUntil(
        next?.at ?? end,
        () => findDue() !== undefined || findNext() !== next,
        () => steps.some((step) => step.isUrgent && step.isDue?.()),
      );
      if (findNext() !== next) continue;
      const step = findDue() ?? next;
      if (step === undefined) return;
      steps.splice(steps.indexOf(step), 1);
      await step.take();
      await this.#site.daemon?.keepHouse();
      await afterStep?.();
    }
  }
}
