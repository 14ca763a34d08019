/** What follows when drains cannot live-migrate a server. */

import { expect, it } from 'vitest';
import { z } from 'zod';
import {
  findRepeatedFailure,
  findServiceOutage,
  listServersThatKeepFailing,
  withFailedDeparture,
} from '../../../../../src/modules/hypervisors/drain/failed-migrations/failed-departures.ts';
import type { Guest } from '../../../../../src/modules/hypervisors/drain/steps/guest.ts';
import { moveGuests } from '../../../../../src/modules/hypervisors/drain/steps/move-guests.ts';
import { asReason } from '../../../../../src/modules/hypervisors/names/reason.ts';
import type { DrainPolicy } from '../../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import { rebootSettings } from '../../../../../src/modules/hypervisors/options/reboot-options.ts';
import { type FailedDeparture } from '../../../../../src/modules/hypervisors/tables/failed-departures.ts';
import { outcomeOf } from '../../support/drain-decisions.ts';

const FAILURES: Record<string, Partial<FailedDeparture>> = {
  failed: { targets: ['hv8', 'hv9'] },
  'one-target': { targets: ['hv9'] },
  refused: {},
  outage: { outage: 'Cinder', targets: ['hv8', 'hv9'] },
  overfull: { isSourceAtFault: true },
  elsewhere: { from: 'hv2', targets: ['hv8', 'hv9'] },
};

it.each<[Record<number, string>, string | undefined]>([
  [{ 0: 'failed' }, undefined],
  [{ 0: 'failed', 1: 'failed', 6: 'failed' }, undefined],
  [{ 0: 'failed', 24: 'failed' }, 'server-keeps-failing'],
  [{ 0: 'elsewhere', 24: 'failed' }, undefined],
  [{ 0: 'refused', 24: 'refused' }, 'drain-keeps-failing'],
  [{ 0: 'one-target', 24: 'one-target' }, 'drain-keeps-failing'],
  [{ 0: 'outage', 24: 'outage', 48: 'failed' }, undefined],
  [{ 0: 'failed', 24: 'outage' }, undefined],
  [{ 0: 'failed', 24: 'outage', 48: 'failed' }, 'server-keeps-failing'],
  [{ 0: 'overfull', 24: 'overfull' }, undefined],
])('decides whether a server is stubborn after these failures, by hour: %j', (failures, code) => {
  let web: FailedDeparture | undefined;
  for (const [hour, how] of Object.entries(failures)) {
    const at = Number(hour) * 3_600_000;
    web = withFailedDeparture(web ? { web } : {}, 'web', { from: 'hv1', at, targets: [], ...FAILURES[how] });
  }

  expect(findRepeatedFailure(web!)).toBe(code);
  expect(listServersThatKeepFailing([{ id: 'web', hypervisor: 'hv1' }], { web: web! })).toEqual(
    code ? ['web'] : [],
  );
  expect(listServersThatKeepFailing([{ id: 'web', hypervisor: 'hv7' }], { web: web! })).toEqual([]);
});

it.each([
  ['Connection to cinder host failed: Unable to establish connection', 'Cinder'],
  ["Unexpected API Error. <class 'keystoneauth1.exceptions.connection.ConnectFailure'>", 'Neutron'],
  ['ConnectFailure', 'Neutron'],
  [
    'Migration error: Unable to establish connection to http://127.0.0.1:30896/v2.0/ports?device_id=c9d6',
    'Neutron',
  ],
  ['Binding failed for port 3f2a, please check neutron logs for more information.', undefined],
])('finds the outage, if any, in the message "%s"', (message, service) => {
  expect(findServiceOutage(message)).toBe(service);
});

const COLD = { allow: { cold: true, stop: false }, owners: { ask: false, otherwise: 'restart' } } as const;

it.each<[string, Partial<DrainPolicy>, string]>([
  ['stays by default', {}, 'keeps-failing'],
  ['is migrated cold where that is allowed and announced', COLD, 'cold'],
  ['is not migrated cold without a notice', { ...COLD, owners: false }, 'keeps-failing'],
  [
    'is not migrated cold where owners are asked',
    { ...COLD, owners: { ask: true, otherwise: 'restart' } },
    'keeps-failing',
  ],
  [
    'is not migrated cold unless restarts are permitted',
    { ...COLD, owners: { ask: false, otherwise: 'give-back' } },
    'keeps-failing',
  ],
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
      serversThatKeepFailing: ['web'],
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
      limit: { window: undefined },
      async move({ id }) {
        tried.push(id);
        return asReason('migration-failed', 'it failed again');
      },
    });

    expect({ tried, obstacle }).toEqual({
      tried: ['b'],
      obstacle: asReason('migration-failed', 'it failed again'),
    });
  },
);
