/** What happens to the reference site in each week. It has dice of its own, and so does not depend on Nightshift. */
import { draw, type RandomState } from '../../../src/common/random.ts';
import { DAY_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import type { PassingFault } from '../promises/agenda.ts';
import type { EventName } from '../promises/events/index.ts';
import { START } from '../promises/site/start.ts';

export interface Week {
  /** Monday at noon. */
  readonly from: number;
  readonly update: { readonly at: number; readonly isUrgent: boolean; readonly isQemuAlone: boolean };
  /** When a guest hangs by itself, and when others are paused for good. */
  readonly hangAt: number;
  readonly pausesAt: readonly number[];
  readonly faults: readonly PassingFault[];
}

const WEEK_MS = 7 * DAY_MS;

const PASSING_FAULTS = [
  'SSH away',
  'Nova away',
  'message bus away',
  'relay down',
  'management network away',
  'slow boot',
] as const satisfies EventName[];
const SHARE_DURING_WORK = 0.8;
const [MONDAY, FRIDAY, SATURDAY] = [0, 4, 5];

/**
 * The first kernel arrives at once. The required one arrives in the middle, and the next update after its deadline.
 * Every fourth week brings only QEMU.
 */
export function drawWeeks({ seed, size, weeks }: { seed: number; size: number; weeks: number }): Week[] {
  const dice = { chance: seed };
  const urgentWeek = Math.max(1, Math.floor(weeks / 2));
  const fixedDays = new Map([
    [0, MONDAY],
    [urgentWeek, FRIDAY],
    [urgentWeek + 1, SATURDAY],
  ]);
  return Array.from({ length: weeks }, (_, week) => {
    const from = START + week * WEEK_MS;
    const day = fixedDays.get(week) ?? drawInt(dice, FRIDAY + 1);
    const faults = Array.from({ length: pick(dice, [1, 2, 2, 3]) }, () => drawFault(dice, from, size));
    const isUrgent = week === urgentWeek;
    const update = { at: from + day * DAY_MS, isUrgent, isQemuAlone: week % 4 === 2 && !isUrgent };
    const anyTime = (): number => from + drawInt(dice, WEEK_MS);
    return { from, update, faults, hangAt: anyTime(), pausesAt: [anyTime(), anyTime()] };
  });
}

/** A fault that waits for work in vain comes on Sunday. */
function drawFault(dice: RandomState, weekFrom: number, size: number): PassingFault {
  const what = pick(dice, PASSING_FAULTS);
  const isDuringWork = draw(dice) < SHARE_DURING_WORK || what === 'slow boot';
  return {
    what,
    ms: (5 + drawInt(dice, 116)) * MINUTE_MS,
    at: weekFrom + (isDuringWork ? 6 * DAY_MS : drawInt(dice, 6 * DAY_MS)),
    afterDrains: isDuringWork ? 1 + drawInt(dice, Math.ceil(size / 2)) : Infinity,
    seed: drawInt(dice, 1e6),
  };
}
