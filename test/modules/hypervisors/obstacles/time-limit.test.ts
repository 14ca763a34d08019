/** An act must end within the window, and before the end of its maintenance or the shutdown of its outage. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { type TimeLimit, whyOverTime } from '../../../../src/modules/hypervisors/obstacles/time-limit.ts';

const NOW = Date.parse('2026-11-25T04:50Z');
const window = {
  name: 'nightly',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
  zone: 'UTC',
};
const soon = NOW + 5 * MINUTE_MS;

it.each<[TimeLimit, number, boolean]>([
  [{ window }, 9, false],
  [{ window }, 11, true],
  [{ window, reserveMs: 5 * MINUTE_MS }, 6, true],
  [{ window: undefined }, 600, false],
  [{ window, end: { kind: 'outage', at: soon } }, 4, false],
  [{ window, end: { kind: 'outage', at: soon } }, 6, true],
  [{ window: undefined, end: { kind: 'maintenance', at: NOW } }, 0, true],
])('judges an act in the last ten minutes of the window (case %#)', (limit, minutes, isLate) => {
  expect(whyOverTime(limit, NOW, { takesMs: minutes * MINUTE_MS }) !== undefined).toBe(isLate);
});
