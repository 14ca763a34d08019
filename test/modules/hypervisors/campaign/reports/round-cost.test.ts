/** What a dry run says that the round would cost. */
import { expect, it } from 'vitest';
import { describeRoundCost } from '../../../../../src/modules/hypervisors/campaign/reports/round-cost.ts';
import type { RebootNeed } from '../../../../../src/modules/hypervisors/tables/reboot-need.ts';

const withGuests = (guests: number): RebootNeed => ({
  need: 'yes',
  why: '',
  bootId: '',
  running: '1',
  next: '2',
  guests,
});
const needs = { hv1: withGuests(10), hv2: withGuests(3), hv3: withGuests(0), undated: withGuests(7) };
const [EVENING, MORNING, NEXT_EVENING] = ['24T23', '25T03', '25T23'].map((time) =>
  Date.parse(`2026-11-${time}:00Z`),
) as [number, number, number];

it.each<[Record<string, number>, string[]]>([
  [{}, []],
  [
    { hv3: EVENING },
    [
      'The reboots would take 1 night, no live migrations and no restarts of servers, not counting 3 hypervisors without a date.',
    ],
  ],
  [
    { hv1: EVENING, hv2: MORNING, hv3: NEXT_EVENING },
    [
      'The reboots would take 2 nights, at least 11 live migrations and 2 restarts of servers, not counting 1 hypervisor without a date.',
    ],
  ],
])('counts only the hypervisors with the dates %j', (dates, sentences) => {
  const restarts = { hv2: ['gpu-a', 'gpu-b'], undated: ['gpu-c'] };

  const { request, cost } = describeRoundCost({ needs }, { dates, restarts }, 'UTC');

  expect([request, cost].filter(Boolean)).toEqual(sentences);
});

it('names each night by the day on which it begins, the earliest first', () => {
  const dates = { hv1: NEXT_EVENING, hv2: MORNING };

  expect(Object.entries(describeRoundCost({ needs }, { dates }, 'UTC').nights!)).toEqual([
    ['hv2', 'Tue 24 Nov'],
    ['hv1', 'Wed 25 Nov'],
  ]);
});
