/** Reboots are admitted only if they end within the window and fit its budget. */
import { describe, expect, it } from 'vitest';
import type { SiteWindow } from '../../../../src/common/time/window.ts';
import {
  createStartRules,
  NO_START_LIMITS,
  type StartLimits,
} from '../../../../src/modules/hypervisors/planner/start-limits.ts';
import { applyStartRules } from '../../../../src/modules/hypervisors/planner/start-rules.ts';
import type { RebootRecord } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { hypervisor, needsReboot } from '../../../support/builders.ts';
import { NO_EXCLUSIONS } from '../../../support/plan-input.ts';

const times = {
  open: '22:00',
  startBy: '04:00',
  backBy: '05:00',
  days: ['mon', 'tue', 'wed', 'thu'],
  except: [],
} as const;
const window: SiteWindow = { name: 'nightly', times, zone: 'UTC' };

function tried(at: string): RebootRecord {
  return {
    at: Date.parse(at),
    verdict: 'failed',
    why: '',
    kernel: '6.1.0-28',
    run: 'r',
    took: [],
  };
}

/** Which of hv1 (takes an hour) and hv2 (five hours) may go at `now`, and why not. */
function tonight(now: string, more: Partial<StartLimits>, records: Record<string, RebootRecord> = {}) {
  const hypervisors = ['hv1', 'hv2', 'hv9'].map((name) => hypervisor(name));
  const fleet = { takenAt: now, hypervisors, servers: [], groups: [] };
  const needs = { hv1: needsReboot(), hv2: needsReboot() };
  const exclusions = { ...NO_EXCLUSIONS, now: Date.parse(now), records };
  const { all } = createStartRules(
    { fleet, needs, lost: [], exclusions, startLimits: { ...NO_START_LIMITS, ...more } },
    ['hv1', 'hv2'],
  );
  const queue = [
    { name: 'hv1', domains: [], needSeconds: 3600 },
    { name: 'hv2', domains: [], needSeconds: 5 * 3600 },
  ];
  return applyStartRules(queue, all, 9).held.map(({ name, why }) => `${name}: ${why}`);
}

describe('the maintenance window', () => {
  it.each([
    { when: 'leaves time for both hypervisors', now: '2026-11-24T22:30:00Z', held: [] },
    { when: 'is in its first half, where no prediction counts', now: '2026-11-25T01:00:00Z', held: [] },
    {
      when: 'is too short for one hypervisor',
      now: '2026-11-25T02:00:00Z',
      held: ['hv2: it takes ~5 h and would not be finished by 05:00 (window nightly)'],
    },
    {
      when: 'has not opened yet, because a daytime plan is for the coming night',
      now: '2026-11-24T12:00:00Z',
      held: [],
    },
    {
      when: 'no longer allows new work, which the campaign reports separately',
      now: '2026-11-25T04:30:00Z',
      held: [],
    },
  ])(
    'plans only the reboots that would finish within the maintenance window (the window $when)',
    ({ now, held }) => {
      expect(tonight(now, { window })).toEqual(held);
    },
  );
});

it.each([
  { scheduled: ['2026-11-25T02:00Z'], now: '2026-11-25T02:20Z', held: 0 },
  { scheduled: ['2026-11-24T03:00Z', '2026-11-25T02:00Z'], now: '2026-11-25T02:20Z', held: 0 },
  { scheduled: ['2026-11-25T02:00Z'], now: '2026-11-25T03:40Z', held: 1 },
  { scheduled: ['2026-11-24T22:00Z', '2026-11-25T02:00Z'], now: '2026-11-25T02:20Z', held: 1 },
])(
  'a prediction holds $held hypervisors at $now if campaigns start at $scheduled',
  ({ scheduled, now, held }) => {
    expect(tonight(now, { window: { ...window, starts: scheduled.map(Date.parse) } })).toHaveLength(held);
  },
);

describe('the reboot budget of a maintenance window', () => {
  const budgets = [{ per: 'window', atMost: 2 } as const];
  const spent = 'hv2: the budget of 2 per window is used up: 1 already attempted, 1 already planned';

  it.each([
    {
      what: 'the reboots attempted since the window opened',
      at: '2026-11-24T22:10:00Z',
      now: '2026-11-24T23:00:00Z',
      held: [spent],
    },
    {
      what: 'no reboots from the previous night',
      at: '2026-11-24T03:00:00Z',
      now: '2026-11-24T23:00:00Z',
      held: [],
    },
  ])('counts $what against the reboot limit of the maintenance window', ({ at, now, held }) => {
    expect(tonight(now, { window, budgets }, { hv9: tried(at) })).toEqual(held);
  });

  it.each([
    { what: 'the reboots attempted in the last 24 hours', at: '2026-11-24T03:00:00Z', held: [spent] },
    { what: 'no reboots older than 24 hours', at: '2026-11-23T22:59:59Z', held: [] },
  ])('counts $what against the reboot limit if there is no maintenance window', ({ at, held }) => {
    expect(tonight('2026-11-24T23:00:00Z', { budgets }, { hv9: tried(at) })).toEqual(held);
  });
});
