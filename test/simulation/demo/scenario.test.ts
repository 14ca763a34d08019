/** The demo's night begins whenever the demo is started. */
import { expect, it } from 'vitest';
import { WEEKDAYS, windowAt } from '../../../src/common/time/window.ts';
import { openingOf, WINDOW, zoneOfNight } from '../../../src/simulation/demo/scenario.ts';

it('at any hour of the day, the demo chooses a time zone in which the maintenance window has just opened', () => {
  for (let hour = 0; hour < 24; hour += 1) {
    const at = Date.UTC(2026, 10, 24, hour, 59);

    const { current } = windowAt({ ...WINDOW, days: WEEKDAYS, except: [] }, zoneOfNight(at), new Date(at));

    expect(current?.opensAt.getTime()).toBe(openingOf(at));
  }
});
