/** Plays one story: its events, then the weeks in which people follow all advice, with a check after each step. */
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { type Breach, Checker } from './checker/index.ts';
import { listUnfinished } from './checker/it-finishes.ts';
import { EVENTS } from './events/index.ts';
import { followStatus } from './people/operators.ts';
import { followOwnersMails } from './people/owners.ts';
import { openSite, type Site } from './site/site.ts';
import { START, timeAt } from './site/start.ts';
import type { Story, StoryEvent } from './story.ts';

export interface Outcome {
  readonly breaches: readonly Breach[];
  /** By check, how often it was put to the test. */
  readonly cases: Readonly<Record<string, number>>;
  /** The events that have taken place, and what people have done on Nightshift's advice. */
  readonly occurrences: readonly string[];
}

export interface PlayOptions {
  readonly trace: (text: string, at?: number) => void;
  /** Ends the story as soon as a check of this promise has failed. */
  readonly untilBroken?: number;
  /** Ends the story on the first morning after that time. */
  readonly untilTime?: number;
  /** Closes the site on the next morning, and rejects. */
  readonly signal?: AbortSignal;
}

interface Step {
  readonly at: number;
  take(): unknown;
}

/** Operators read their mails at 08:00. */
const FIRST_MORNING = START + 20 * HOUR_MS;
/** An owner may have asked for a month's delay, and a ring and a notice may follow. */
const MOST_DAYS_TO_FINISH = 42;
/** The last mails about an outcome are due a day after it. */
const QUIET_DAYS = 2;

export async function play(
  { layout, events }: Story,
  { trace, untilBroken, untilTime = Infinity, signal }: PlayOptions,
): Promise<Outcome> {
  await using site = await openSite(layout, trace);
  const checker = new Checker(site);
  const steps: Step[] = events.map((event) => ({
    at: timeAt(event.at),
    take: () => begin(site, event, steps),
  }));
  const lastFault = timeAt(Math.max(0, ...events.map(({ at, hours }) => at + hours)));
  const isCutShort = (): boolean =>
    site.world.now > untilTime || checker.breaches.some(({ promise }) => promise === untilBroken);
  const read = { operators: 0, owners: 0 };
  const unread = (reader: keyof typeof read) =>
    site.relay.mails.slice(read[reader], (read[reader] = site.relay.mails.length));

  let quietDays = 0;
  for (let morning = FIRST_MORNING; quietDays <= QUIET_DAYS && !isCutShort(); morning += DAY_MS) {
    for (let step = takeNext(steps, morning); step !== undefined; step = takeNext(steps, morning)) {
      await site.passUntil(step.at);
      await step.take();
      await site.daemon?.keepHouse();
      await checker.look();
    }
    await site.passUntil(morning);
    signal?.throwIfAborted();
    const views = await checker.look();
    if (views === undefined) continue;
    const isOver = morning > lastFault;
    const hasNoFault = site.history.all.every(({ until }) => until < morning);
    if (isOver || (layout.hasAttentiveOperators && hasNoFault)) await followStatus(site, unread('operators'));
    if (isOver) await followOwnersMails(site, unread('owners'));
    quietDays = isOver && listUnfinished(site, views).length === 0 ? quietDays + 1 : 0;
    if (morning > lastFault + MOST_DAYS_TO_FINISH * DAY_MS) break;
  }
  if (!isCutShort()) await checker.look({ isEnd: true });
  const { breaches, cases } = checker;
  return { breaches, cases, occurrences: site.history.all.map(({ what }) => what) };
}

function takeNext(steps: Step[], before: number): Step | undefined {
  steps.sort((a, b) => a.at - b.at);
  return steps[0] !== undefined && steps[0].at < before ? steps.shift() : undefined;
}

/** Adds the end of the event to `steps`. An event is skipped while another of its kind lasts. */
async function begin(site: Site, { what, at, hours, seed }: StoryEvent, steps: Step[]): Promise<void> {
  const kind = EVENTS[what];
  const [from, plannedUntil] = [site.world.now, timeAt(at + hours)];
  if ((kind.needsDaemon && !site.daemon) || site.history.during([what], from).length > 0) return;
  const begun = await kind.begin(site, { dice: { chance: seed }, until: plannedUntil });
  if (begun === undefined) return;
  const occurrence = { what, subject: begun.subject, from, plannedUntil, until: hours > 0 ? Infinity : from };
  site.history.all.push(occurrence);
  site.trace(`EVENT: ${what} ${begun.subject ?? ''}`);
  if (hours === 0) return;
  steps.push({
    at: plannedUntil,
    async take() {
      site.trace(`END: ${what} ${begun.subject ?? ''}`);
      occurrence.until = site.world.now;
      await begun.end?.();
    },
  });
}
