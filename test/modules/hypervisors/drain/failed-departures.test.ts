/** What follows when drains cannot live-migrate a server. */

import { expect, it } from 'vitest';
import { z } from 'zod';
import { type DrainPolicy } from '../../../../src/modules/hypervisors/drain/drain-policy.ts';
import {
  type FailedDeparture,
  sourceBlockedUntil,
  stubbornAmong,
  whyStubborn,
  withFailedDeparture,
} from '../../../../src/modules/hypervisors/drain/failed-departures.ts';
import type { Guest } from '../../../../src/modules/hypervisors/drain/steps/guest.ts';
import { moveGuests } from '../../../../src/modules/hypervisors/drain/steps/move-guests.ts';
import { rebootSettings } from '../../../../src/modules/hypervisors/options/reboot-options.ts';
import { outcomeOf } from '../support/drain-decisions.ts';

/** Each failure is `SERVER HYPERVISOR RUN HOW`. `failed` was sent to two targets, `one-target` to one, `refused` to none. */
function record(failures: readonly string[], { haveOthersLeft }: { haveOthersLeft: boolean }) {
  const known: Record<string, FailedDeparture> = {};
  for (const [hour, failure] of failures.entries()) {
    const [id = '', from = '', run = '', how = ''] = failure.split(' ');
    const targets = { failed: ['hv8', 'hv9'], 'one-target': ['hv9'] }[how] ?? [];
    const runs = how === 'refused' ? [] : [run];
    const at = new Date(hour * 3_600_000).toISOString();
    const departure = haveOthersLeft ? { run, at } : undefined;
    known[id] = withFailedDeparture(known, id, { from, at, runs, drains: [run], targets, departure });
  }
  return known;
}

it.each<[string, string[], string | undefined]>([
  ['one failed drain', ['web hv1 a failed'], undefined],
  ['one failed drain that was recorded twice', ['web hv1 a failed', 'web hv1 a failed'], undefined],
  ['two failed drains', ['web hv1 a failed', 'web hv1 b failed'], 'server-keeps-failing'],
  ['failed drains of different hypervisors', ['web hv2 a failed', 'web hv1 b failed'], undefined],
  [
    'its first failure, which follows that of another server',
    ['db hv1 a failed', 'web hv1 b failed'],
    undefined,
  ],
  ['two refusals', ['web hv1 a refused', 'web hv1 b refused'], undefined],
  ['three refusals', ['web hv1 a refused', 'web hv1 b refused', 'web hv1 c refused'], 'drain-keeps-failing'],
  [
    'three refusals of different servers',
    ['db hv1 a refused', 'mail hv1 b refused', 'web hv1 c refused'],
    'drain-keeps-failing',
  ],
  ['refusals on other hypervisors', ['db hv2 a refused', 'db hv2 b refused', 'web hv1 c refused'], undefined],
  ['two failures on the way to the only target', ['web hv1 a one-target', 'web hv1 b one-target'], undefined],
  [
    'three failures on the way to the only target',
    ['web hv1 a one-target', 'web hv1 b one-target', 'web hv1 c one-target'],
    'drain-keeps-failing',
  ],
])('decides whether a server counts as repeatedly failing to migrate (history: %s)', (_, failures, code) => {
  const known = record(failures, { haveOthersLeft: true });

  expect(whyStubborn(known.web!)).toBe(code);
  expect(stubbornAmong([{ id: 'web', hypervisor: 'hv1' }], known)).toEqual(code ? ['web'] : []);
  expect(stubbornAmong([{ id: 'web', hypervisor: 'hv7' }], known)).toEqual([]);
});

it.each<[string, string[], { stubborn: string[]; isSourceBlocked: boolean }]>([
  [
    'one server has failed twice',
    ['web hv1 a failed', 'web hv1 b failed'],
    { stubborn: [], isSourceBlocked: false },
  ],
  [
    'two servers have failed',
    ['web hv1 a failed', 'db hv1 b failed'],
    { stubborn: [], isSourceBlocked: false },
  ],
  [
    'two servers have failed in three drains',
    ['web hv1 a failed', 'db hv1 b failed', 'web hv1 c failed'],
    { stubborn: [], isSourceBlocked: true },
  ],
  [
    'Nova has refused two servers in three drains',
    ['web hv1 a refused', 'db hv1 b refused', 'web hv1 c refused'],
    { stubborn: [], isSourceBlocked: true },
  ],
  [
    'its only server has failed three times',
    ['web hv1 a failed', 'web hv1 b failed', 'web hv1 c failed'],
    { stubborn: ['web'], isSourceBlocked: false },
  ],
])('judges a hypervisor that no server has left (%s)', (_, failures, expected) => {
  const known = record(failures, { haveOthersLeft: false });

  expect({
    stubborn: stubbornAmong(
      ['web', 'db'].map((id) => ({ id, hypervisor: 'hv1' })),
      known,
    ),
    isSourceBlocked: sourceBlockedUntil(known.web!) !== undefined,
  }).toEqual(expected);
  expect(whyStubborn(known.web!)).not.toBe('server-keeps-failing');
  expect(sourceBlockedUntil(known.web!, { run: 'by hand', at: '1970-01-02' })).toBeUndefined();
});

const COLD = { allow: { cold: true, stop: false }, owners: { ask: false } };

it.each<[string, Partial<DrainPolicy>, string]>([
  ['is waited for by default', {}, 'keeps-failing'],
  ['is migrated cold where that is allowed and announced', COLD, 'cold'],
  ['is not migrated cold without a notice', { ...COLD, owners: undefined }, 'keeps-failing'],
  ['is not migrated cold where owners are asked', { ...COLD, owners: { ask: true } }, 'keeps-failing'],
  [
    'is not migrated cold if its project has chosen live migration',
    { ...COLD, projects: { alpha: 'live' } },
    'keeps-failing',
  ],
  ['is stopped once its owner has agreed', { agreed: { web: { by: 'link' } } }, 'stop'],
  ['is tried again where the site says so', { movable: ['live migration keeps failing'] }, 'live'],
])(
  'decides what a drain does with a server whose live migration keeps failing (the server %s)',
  (_, site, does) => {
    const policy = {
      projects: {},
      classes: [],
      allow: { cold: false, stop: false },
      stubborn: ['web'],
      ...site,
    };

    expect(outcomeOf({ id: 'web', projectId: 'alpha', status: 'ACTIVE', locked: false }, policy)).toBe(does);
  },
);

it.each([1, 2])(
  'migrates a server first if its migration has failed before (%i migrations at once)',
  async (servers) => {
    const ctx = {
      now: () => new Date(0),
      step: (_key: string, _options: unknown, act: () => Promise<unknown>) => act(),
    } as unknown as Parameters<typeof moveGuests>[0];
    const guests = [{ id: 'a' }, { id: 'b', failedTo: ['hv2'] }, { id: 'c' }] as unknown as Guest[];
    const tried: string[] = [];

    const obstacle = await moveGuests(ctx, guests, {
      settings: z.object(rebootSettings).parse({ parallel: { servers } }),
      keyOf: ({ id }) => id,
      whyLate: () => undefined,
      async move({ id }) {
        tried.push(id);
        return { why: 'it failed again' };
      },
    });

    expect({ tried, obstacle }).toEqual({ tried: ['b'], obstacle: { why: 'it failed again' } });
  },
);
