/** The forecast for controllers knows that one member of a cluster goes first. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { type SiteWindow, WEEKDAYS } from '../../../../../src/common/time/window.ts';
import {
  type ControllerQueue,
  projectControllers,
} from '../../../../../src/modules/hypervisors/outlook/forecast/controller-dates.ts';

/** 17 January is a Sunday. */
const jan = (day: number, time = '22:00'): number => Date.parse(`2027-01-${day}T${time}Z`);
const opensOn = (days: SiteWindow['times']['days']): SiteWindow => ({
  name: 'nightly',
  zone: 'UTC',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days, except: [] },
});

const QUEUE: ControllerQueue = {
  from: jan(15),
  starts: [jan(17), jan(24), jan(31)],
  window: opensOn(WEEKDAYS),
  trialMs: 0.9 * DAY_MS,
  due: [['a', 'b', 'c']],
  waiting: new Map(),
  takeTurns: () => false,
};

it.for<[string, Partial<ControllerQueue>, number | undefined]>([
  ['the others follow in the next night', {}, jan(18, '23:30')],
  ['the site has no rings', { trialMs: 0 }, jan(17, '23:30')],
  ['one member of each cluster is due', { due: [['a'], ['x']] }, jan(17, '23:00')],
  ['the window opens once a week', { window: opensOn(['sun']) }, jan(24, '23:30')],
  ['the members take turns', { takeTurns: () => true }, jan(19, '23:30')],
  [
    'the schedule runs later in the next night',
    { starts: [jan(18, '02:00'), jan(19, '02:00')] },
    jan(19, '03:30'),
  ],
  ['the job has no window', { window: undefined }, jan(19, '00:00')],
  ['the job has no schedule', { starts: [] }, undefined],
])('dates the last controller if %s', ([, queue, finishAt]) => {
  expect(projectControllers({ ...QUEUE, ...queue }).finishAt).toBe(finishAt);
});

it.for<[string, Partial<ControllerQueue>, number | undefined]>([
  ['without a schedule', { starts: [] }, jan(18, '23:00')],
  ['after a pause', { from: jan(20, '12:00') }, jan(20, '23:00')],
  ['during a pause without an end', { from: Infinity }, undefined],
  [
    'that take turns in a weekly window',
    { window: opensOn(['sun']), takeTurns: () => true },
    jan(31, '23:00'),
  ],
])('dates the members that are waiting, %s', ([, queue, followersAt]) => {
  const waiting = new Map(['b', 'c'].map((name) => [name, jan(17, '22:10')]));

  expect(projectControllers({ ...QUEUE, due: [['b', 'c']], waiting, ...queue }).followersAt).toBe(
    followersAt,
  );
});
