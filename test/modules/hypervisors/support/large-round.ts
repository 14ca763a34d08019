/**
 * The stored facts of a large cloud in the middle of a round, as a dry run on a simulated cloud of that size leaves
 * them: one ring is done, a tenth of the hypervisors have GPU servers, and the window is too short for the deadline.
 */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../src/common/time/instant.ts';
import type { Engine } from '../../../../src/core/engine/engine.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { CAMPAIGN_JOB } from '../../../../src/modules/hypervisors/names/jobs.ts';
import { describeCampaignForecast } from '../../../../src/modules/hypervisors/outlook/forecast/describe-forecast.ts';
import { averagePace } from '../../../../src/modules/hypervisors/planner/prediction.ts';
import { FIX_EVIDENCE } from '../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import { FORECASTS } from '../../../../src/modules/hypervisors/tables/forecasts.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { PLAN_OBSTACLES } from '../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { KIM } from '../../../core/engine/support/jobs.ts';
import { server } from '../../../support/builders.ts';

const HOSTS = Array.from({ length: 700 }, (_, i) => `${i < 630 ? 'hv' : 'gpu'}${i}`);
export const PATCHED = HOSTS.slice(0, 2);
export const DATED = HOSTS.slice(2, 202);
export const GPU_NODES = HOSTS.slice(630);
export const WHY_REBOOT =
  'kernel 6.1.0-18-amd64 is running, but 6.1.0-28-amd64 boots next. /run/reboot-required: linux-image-6.1.0-28-amd64';
export const LARGE_SITE = `
dryRun: false
patchWithin: 14d
jobs: { reboot-hypervisors: { armed: true, schedule: "30 22 * * *" } }`;

const RING = 'kernel 6.1.0-28 goes to 200 other hypervisors first';

function gpuServersOn(host: string) {
  return [0, 1, 2, 3].map((i) => server(`${host}-vm${i}`, host, { projectId: `project-${host}` }));
}

/** The kernel has been waiting for `days`. A smaller cloud has the first `size` of the hypervisors. */
export async function storeLargeRound(
  { control }: Engine,
  now: EpochMs,
  days: number,
  size = HOSTS.length,
): Promise<void> {
  const hosts = HOSTS.slice(0, size);
  const [at, since] = [toIso(now), toIso(now - days * DAY_MS)];
  const rows = hosts.flatMap((name): [table: string, key: string, value: Json][] => {
    const isPatched = PATCHED.includes(name);
    const boot = { bootId: name, running: `6.1.0-${isPatched ? 28 : 18}-amd64`, next: '6.1.0-28-amd64' };
    const answer = {
      ...boot,
      at,
      need: isPatched ? 'no' : 'yes',
      why: WHY_REBOOT,
      updates: { kind: 'none' },
    };
    const seen = { at, up: true, zone: 'az1', aggregates: [], servers: 16, answer };
    const kernel = { package: 'kernel', version: '6.1.119-1', stage: 'installed', firstSeen: since };
    const updates = { open: isPatched ? [] : [kernel], listsAt: at, contentAt: at };
    const checked = { at, system: 'debian 12', bootId: name, verdicts: {}, atBoot: {}, updates };
    const plan = { label: 'skipped', why: RING, reasons: reasonsOf(name), bootId: name, at };
    return [
      [LAST_SEEN.name, name, isPatched ? seen : { ...seen, unpatched: { since, bootId: name } }],
      [FIX_EVIDENCE.name, name, { at, answer: checked }],
      ...(isPatched || DATED.includes(name)
        ? []
        : [[PLAN_OBSTACLES.name, name, plan] as [string, string, Json]]),
    ];
  });
  rows.push([FORECASTS, CAMPAIGN_JOB, forecastOfRound(now, days, hosts)]);
  await Promise.all(rows.map(([table, key, value]) => control.setRow({ table, key, value }, KIM)));
}

function reasonsOf(name: string): Json {
  const ring = { code: 'ring', facts: { finding: RING } };
  if (!GPU_NODES.includes(name)) return [ring];
  const cause = { code: 'device', devices: ['PCI device of class gpu'] };
  const servers = gpuServersOn(name).map(({ id, projectId }) => ({ id, name: id, projectId, cause }));
  return [ring, { code: 'servers-block', facts: { servers } }];
}

function forecastOfRound(now: EpochMs, days: number, hosts: readonly string[]) {
  const dates = Object.fromEntries(
    DATED.filter((name) => hosts.includes(name)).map((name, i) => [name, now + (i / 2) * DAY_MS]),
  );
  const blocked = hosts.slice(PATCHED.length + DATED.length, HOSTS.length - GPU_NODES.length);
  const forecast = {
    dates,
    ends: Object.values(dates),
    firstRun: 2,
    heldByRings: [],
    blocked: blocked.map((name) => ({ name, why: 'no scheduled run reaches it within 180 days' })),
    pace: averagePace({}, 0),
    unmovableServers: { count: GPU_NODES.length, days: [] },
    restarts: {},
    ownersHelp: {
      servers: GPU_NODES.flatMap(gpuServersOn),
      finish: now + 180 * DAY_MS,
      stillBlockedCount: 428,
    },
    suggestion: {
      changes: ['drain 32 hypervisors at once', 'extend the window nightly by 2 hours'],
      settings: { 'jobs.reboot-hypervisors.options.parallel.hypervisors': 32 },
      settingsIfSlow: { 'windows.nightly.startBy': '08:00', 'windows.nightly.backBy': '09:00' },
      finish: now + 4 * DAY_MS,
      isEnough: true,
      choice: { basis: '', steps: [], isGentle: false },
      stillBlockedCount: 0,
    },
  };
  const dueDates = Object.fromEntries(hosts.map((name) => [name, now + (14 - days) * DAY_MS]));
  const options = { maxWaiting: 4, waitDays: 14 };
  const facts = { now, zone: 'UTC', dueDates, owners: {}, isScheduled: true, obstructed: [], options };
  return { ...describeCampaignForecast(forecast, facts), run: 'earlier' };
}
