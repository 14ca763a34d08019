/** A story is a site and what happens to it in five weeks. A seed always draws the same story. */
import { draw, type RandomState } from '../../../src/common/random.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import { AFTERMATH, type AftermathEvent } from './events/aftermath.ts';
import { chooseFrom } from './events/event-kind.ts';
import { drawFirstNotices, type FirstNotices } from './events/first-notices.ts';
import { EVENT_NAMES, EVENTS, type EventName } from './events/index.ts';
import { drawLayout, type Layout } from './site/layout.ts';

export interface Story {
  readonly layout: Layout;
  /** In the order of their times, and then the meetings. */
  readonly events: readonly StoryEvent[];
  /** In their order. Only some stories have them, because they take four more days. */
  readonly aftermath?: readonly AftermathEvent[];
  /** Only in some of the stories without an aftermath. */
  readonly firstNotices?: FirstNotices;
}

export interface StoryEvent {
  readonly what: EventName;
  /** Hours after noon on the first day, which is a Monday. */
  readonly at: number;
  /** How long it lasts. */
  readonly hours: number;
  /** It waits until Nightshift has disabled this many more hypervisors. */
  readonly afterDrains?: number;
  /** It waits until Nightshift holds a hypervisor, and is aimed at that one. */
  readonly isMeeting?: true;
  readonly seed: number;
}

/** By then, every fault has ended. */
const STORY_HOURS = 35 * 24;

/** A few kinds of events in each story find more than all kinds in every story, where the first fault hides the rest. */
const MOST_KINDS = 10;
/** What the table of meetings plays on small sites, and the other events would hardly ever bring to a host in hand. */
export const MEETINGS: readonly [EventName, ...EventName[]] = [
  'claim',
  'freeze during the work',
  'dry runs only',
  'everything stopped',
  'project protected',
];
const LONGEST_MEETING_HOURS = 100;
const LAST_ROUND_DAY = 24;
const CAMPAIGN_STARTS_AFTER_NOON_HOURS = 10.5;

export function drawStory(seed: number): Story {
  const dice = { chance: seed };
  const layout = drawLayout(dice, seed);
  const kinds = Array.from({ length: drawInt(dice, MOST_KINDS + 1) }, () => chooseFrom(dice, EVENT_NAMES)!);
  const drawnRounds = kinds.filter((what) => EVENTS[what].beginsRound);
  const roundKinds: EventName[] = drawnRounds.length > 0 ? ['kernel', ...drawnRounds] : ['kernel', 'kernel'];
  const roundDays = roundKinds.map(() => drawInt(dice, LAST_ROUND_DAY + 1));
  const rounds = roundKinds.map((what, i) => eventAt(dice, what, roundDays[i]! * 24 + draw(dice) * 3));
  const others = kinds
    .filter((what) => !EVENTS[what].beginsRound)
    .flatMap((what) => (draw(dice) < 0.4 ? [what, what] : [what]))
    .map((what) => eventAt(dice, what, drawTime(dice, what, chooseFrom(dice, roundDays)!)));
  const events = [...rounds, ...others].toSorted((a, b) => a.at - b.at);
  const aftermath = drawInt(dice, 3) === 0 ? { aftermath: drawAftermath(dice) } : {};
  const story = { layout, events: [...events, ...drawMeetings(dice, events)], ...aftermath };
  const hasFirstNotices = story.aftermath === undefined && drawInt(dice, 3) === 0;
  return hasFirstNotices ? { ...story, firstNotices: drawFirstNotices(dice) } : story;
}

/** Half of the stories have one, which follows the beginning of a round, a drain or an outage. */
function drawMeetings(dice: RandomState, events: readonly StoryEvent[]): StoryEvent[] {
  if (draw(dice) < 0.5) return [];
  const work = events.filter(
    ({ what }) => EVENTS[what].beginsRound || ['drain', 'planned outage', 'retirement'].includes(what),
  );
  const meeting = eventAt(dice, pick(dice, MEETINGS), chooseFrom(dice, work)!.at);
  return [{ ...meeting, hours: Math.min(meeting.hours, LONGEST_MEETING_HOURS), isMeeting: true }];
}

function drawAftermath(dice: RandomState): AftermathEvent[] {
  const names = Object.keys(AFTERMATH) as AftermathEvent[];
  return [...new Set(Array.from({ length: 4 }, () => chooseFrom(dice, names)!))];
}

/** Close to a round, because little can go wrong while nothing is due. */
function drawTime(dice: RandomState, what: EventName, roundDay: number): number {
  const day = Math.max(0, roundDay + pick(dice, [-1, 0, 0, 0, 1, 1, 2, 2, 3, 6]));
  if (!EVENTS[what].isAtNight) return day * 24 + 3 + draw(dice) * 3;
  const isMondayToThursday = day % 7 < 4;
  const night = isMondayToThursday ? day : Math.ceil(day / 7) * 7;
  return night * 24 + CAMPAIGN_STARTS_AFTER_NOON_HOURS + draw(dice) * 0.35;
}

function eventAt(dice: RandomState, what: EventName, at: number): StoryEvent {
  const [least, most] = EVENTS[what].hours ?? [0, 0];
  const hours = Math.min(least + draw(dice) * (most - least), STORY_HOURS - at);
  const event = { what, at: rounded(at), hours: rounded(hours), seed: drawInt(dice, 1e6) };
  if (!EVENTS[what].passes || event.seed % 4 === 0) return event;
  // Three in four wait for the first, the second or the third drain, from the afternoon on.
  return { ...event, at: Math.floor(at) - 1, afterDrains: event.seed % 4 };
}

function rounded(hours: number): number {
  return Math.round(hours * 1000) / 1000;
}
