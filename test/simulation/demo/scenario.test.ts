/** The demo's two days end whenever the demo is started. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { wallClockAt } from '../../../src/common/time/local-time.ts';
import { demoTimes } from '../../../src/simulation/demo/scenario.ts';

it('at any hour of the day, the demo ends on the morning after its second night', () => {
  for (let hour = 0; hour < 24; hour += 1) {
    const at = Date.UTC(2026, 10, 24, hour, 59);

    const { zone, start, kernel, lastNight } = demoTimes(at);

    const today = Math.floor(wallClockAt(at, zone) / DAY_MS);
    const local = [start, kernel, lastNight, at]
      .map((time) => wallClockAt(time, zone))
      .map((time) => `${Math.floor(time / DAY_MS) - today} ${new Date(time).toISOString().slice(11, 16)}`);
    expect(local).toEqual(['-2 08:30', '-2 22:15', '-1 22:00', '0 10:59']);
  }
});
