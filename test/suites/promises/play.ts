/** Plays one story: its events, then the weeks in which people follow all advice, with a check after each step. */
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { Agenda } from './agenda.ts';
import { type Breach, Checker } from './checker/index.ts';
import { listUnfinished } from './checker/it-finishes.ts';
import { savedReportsOf } from './checker/the-past-stays.ts';
import { makeOverdue, playAftermathEvent } from './events/aftermath.ts';
import { playFirstNotices } from './events/first-notices.ts';
import { followStatus } from './people/operators.ts';
import { followOwnersMails } from './people/owners.ts';
import { openSite } from './site/site.ts';
import { FIRST_MORNING, START, timeAt } from './site/start.ts';
import type { Story, StoryEvent } from './story.ts';

export interface Outcome {
  readonly breaches: readonly Breach[];
  /** By check, how often it was put to the test. */
  readonly cases: Readonly<Record<string, number>>;
  /** The events that have taken place, and what people have done on Nightshift's advice. */
  readonly occurrences: readonly string[];
  /** The patterns of `wording.ts` that have matched something. */
  readonly matched: readonly string[];
  readonly days: number;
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

/** An owner may have asked for a month's delay, and a ring and a notice may follow. */
const MOST_DAYS_TO_FINISH = 42;
/** The last mails about an outcome are due a day after it. */
const QUIET_DAYS = 2;
/** A fault waits for work for as long as a notice and a weekend take. */
const LONGEST_WAIT_HOURS = 5 * 24;

export async function play(
  { layout, events, aftermath = [], firstNotices }: Story,
  { trace, untilBroken, untilTime = Infinity, signal }: PlayOptions,
): Promise<Outcome> {
  await using site = await openSite(layout, trace);
  const checker = new Checker(site);
  const agenda = new Agenda(site);
  for (const event of events) agenda.add({ at: timeAt(event.at), take: () => begin(agenda, event) });
  const lastFault = timeAt(Math.max(0, ...events.map(latestEnd)));
  const isCutShort = (): boolean =>
    site.world.now > untilTime || checker.breaches.some(({ promise }) => promise === untilBroken);
  const read = { operators: 0, owners: 0 };
  const unread = (reader: keyof typeof read) =>
    site.relay.mails.slice(read[reader], (read[reader] = site.relay.mails.length));

  let quietDays = 0;
  for (let morning = FIRST_MORNING; quietDays <= QUIET_DAYS && !isCutShort(); morning += DAY_MS) {
    await agenda.passUntil(morning, () => checker.look());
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
  if (!isCutShort() && site.daemon && aftermath.length > 0) {
    await makeOverdue(site);
    await savedReportsOf(site).save(START, site.world.now - DAY_MS);
    for (const what of aftermath) {
      await playAftermathEvent(site, what);
      await checker.lookBack();
    }
  }
  if (!isCutShort() && site.daemon && firstNotices) {
    await playFirstNotices(site, firstNotices, () => checker.lookAtPeriods());
    await checker.lookBack();
  }
  const { breaches, cases, matched } = checker;
  const occurrences = site.history.all.map(({ what }) => what);
  return { breaches, cases, occurrences, matched: [...matched], days: (site.world.now - START) / DAY_MS };
}

function latestEnd({ at, hours, afterDrains, isMeeting }: StoryEvent): number {
  return at + hours + (afterDrains !== undefined || isMeeting ? LONGEST_WAIT_HOURS + 1 : 0);
}

async function begin(agenda: Agenda, event: StoryEvent): Promise<void> {
  const { what, at, hours, afterDrains, isMeeting, seed } = event;
  const waiting = { what, ms: Math.round(hours * HOUR_MS), at: timeAt(at + LONGEST_WAIT_HOURS), seed };
  if (isMeeting) agenda.aimAtHeldHost(waiting);
  else if (afterDrains !== undefined) agenda.aimAtWork({ ...waiting, afterDrains });
  else await agenda.beginUnlessLasting(what, { dice: { chance: seed }, until: timeAt(at + hours) });
}
