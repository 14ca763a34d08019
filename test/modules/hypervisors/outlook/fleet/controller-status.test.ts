/** Controllers have obstacles and dates as hypervisors do. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { asConverted } from '../../../../../src/core/engine/table-name.ts';
import { parseSite } from '../../../../../src/modules/hypervisors/options/site.ts';
import { readFleetView } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import type { FactSource } from '../../../../../src/modules/hypervisors/outlook/fleet/stored-facts.ts';
import {
  NEEDS_SOMEBODY,
  NO_FORECAST,
  patchedBy,
} from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import {
  CONTROLLER_FORECASTS,
  CONTROLLERS,
  MEMBER_TRIALS,
  UNVERIFIED_CONTROLLERS,
} from '../../../../../src/modules/hypervisors/tables/controllers.ts';
import { NEEDS_REBOOT, SEEN_AT } from '../../support/stored-facts.ts';

const TOMORROW = SEEN_AT + DAY_MS;

interface Changes {
  readonly answer?: object;
  readonly job?: object;
  readonly options?: object;
  readonly unverified?: object;
  readonly forecast?: object;
  readonly trials?: object;
}

function configure({ job, options }: Changes) {
  const clusters = { db: { members: ['ctl1', 'ctl2'] } };
  const controllerJob = {
    armed: true,
    schedule: '0 21 * * *',
    ...job,
    options: { clusters, install: 'needed', ...options },
  };
  // A file has no undefined values.
  return parseSite(JSON.parse(JSON.stringify({ jobs: { 'roll-services': controllerJob } })), 'UTC');
}

async function readController(changes: Changes) {
  const forecast = {
    at: SEEN_AT,
    finishAt: TOMORROW,
    fingerprint: configure({}).fingerprints?.controllerJob,
  };
  const tables: Record<string, object | undefined> = {
    [CONTROLLERS.name]: {
      ctl1: { at: SEEN_AT, unpatched: { since: SEEN_AT }, answer: { ...NEEDS_REBOOT, ...changes.answer } },
    },
    [UNVERIFIED_CONTROLLERS.name]: changes.unverified,
    [MEMBER_TRIALS]: changes.trials,
    [CONTROLLER_FORECASTS.name]: { 'roll-services': { ...forecast, ...changes.forecast } },
  };
  const source: FactSource = {
    activityOf: async () => ({ isRunning: false, stoppedBy: [] }),
    rows: async (table) => new Map(Object.entries(tables[asConverted(table).name] ?? {})),
    isOpen: async (run) => run === 'open',
    activeRunsOn: async () => [],
  };
  return (await readFleetView(source, configure(changes), SEEN_AT)).controllers[0]!;
}

const pending = (updates = {}) => ({
  need: 'no',
  updates: { kind: 'pending', roles: ['kernel'], ...updates },
});

it.each<[string, Changes, string, string]>([
  ['does not answer', { answer: { need: 'unclear' } }, 'unknown', 'need-unclear'],
  ['is not ready', { answer: { need: 'unclear', unfit: true } }, 'blocked', 'need-unclear'],
  ['Ceph cannot spare', { answer: { blockedByRole: 'Ceph is degraded' } }, 'blocked', 'host-role'],
  ['holds its kernel back', { answer: pending({ held: ['kernel'] }) }, 'needs-update', 'kernel-held'],
  [
    'holds its microcode back',
    { answer: pending({ roles: ['microcode'], held: ['microcode'] }) },
    'needs-update',
    'update-held',
  ],
  [
    'gets no updates',
    { answer: pending(), options: { install: undefined } },
    'needs-update',
    'not-scheduled',
  ],
  ['has no armed job', { job: { armed: false } }, 'skipped', 'not-scheduled'],
  ['may not be rebooted', { options: { restartsOnly: true } }, 'skipped', 'not-scheduled'],
  ['has failed its checks', { unverified: { ctl1: { run: 'ended', at: SEEN_AT } } }, 'failed', 'unverified'],
])('asks an operator to act for a controller that %s', async (_, changes, label, code) => {
  expect(await readController(changes)).toMatchObject({
    label,
    estimate: NEEDS_SOMEBODY,
    obstacles: [{ code, who: 'operator', since: SEEN_AT }],
  });
});

it.each<[string, Changes, unknown]>([
  ['it needs a reboot', {}, patchedBy(TOMORROW)],
  ['it needs an update', { answer: pending() }, patchedBy(TOMORROW)],
  ['it is being rebooted', { unverified: { ctl1: { run: 'open' } } }, patchedBy(TOMORROW)],
  [
    'it follows another member, although the job has no schedule',
    {
      job: { schedule: undefined },
      trials: { ctl1: { waiting: {} } },
      forecast: { fingerprint: undefined, followersAt: TOMORROW + DAY_MS },
    },
    patchedBy(TOMORROW + DAY_MS),
  ],
  ['it is up to date', { answer: { need: 'no' } }, undefined],
  ['the schedule has changed', { job: { schedule: '0 21 1 * *' } }, NO_FORECAST],
  ['its need is newer than the forecast', { forecast: { at: Date.UTC(2026, 10, 1) } }, NO_FORECAST],
  ['the date has passed', { forecast: { finishAt: 1 } }, NO_FORECAST],
  ['another controller has failed', { unverified: { ctl2: { run: 'ended' } } }, NO_FORECAST],
])('gives the estimate of a controller if %s', async (_, changes, expected) => {
  const { estimate, obstacles } = await readController(changes);

  expect([estimate, obstacles]).toEqual([expected, []]);
});
