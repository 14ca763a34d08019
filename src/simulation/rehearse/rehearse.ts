/** Forecasts a campaign on a fleet by running the real jobs on a simulated cloud, once per seed. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAY_MS } from '../../common/time/duration.ts';
import { openRedis, type RedisAccess } from '../../core/engine/redis/redis.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { ownerRulesOf } from '../../modules/hypervisors/options/owner-options.ts';
import { readSiteRules } from '../../modules/hypervisors/options/site-rules.ts';
import type { FleetFile } from '../../modules/openstack/fleet/fleet-file.ts';
import type { FaultRule } from '../cloud/failures.ts';
import { openFleetSimulator } from '../cloud/simulator.ts';
import type { SimulatedTimings } from '../cloud/timings.ts';
import { openEnvironment } from './environment.ts';
import { type Forecast, forecastOf, type RehearsalOutcome } from './forecast.ts';
import { runCampaignOn } from './run-campaign.ts';
import {
  campaignOptionsOf,
  firstDeadline,
  type Options,
  type RehearsedSite,
  withCampaignOptions,
} from './site.ts';

export interface RehearsalOptions {
  readonly fleet: FleetFile;
  readonly site: RehearsedSite;
  /** ms since the epoch; the rehearsal starts with the first night after it. */
  readonly from: number;
  /** Maximum number of nights. */
  readonly nights: number;
  /** Faults to inject; see `faultRules`. */
  readonly faults: readonly FaultRule[];
  readonly seeds: readonly number[];
}

export interface RehearsalProgress {
  /** Number of the current rehearsal, from 1. `rehearsals`: their total number. */
  readonly rehearsal: number;
  readonly rehearsals: number;
  readonly night: number;
  readonly done: number;
  readonly needed: number;
}

export interface RehearsalHooks {
  readonly signal?: AbortSignal;
  readonly progress?: (far: RehearsalProgress) => void;
}

/** A private Redis and a folder, which are deleted afterwards. */
export interface Workspace {
  readonly redis: RedisAccess;
  readonly stateDir: string;
  readonly signal: AbortSignal | undefined;
}

/** Machines that take five minutes to reboot, and APIs that take three seconds to list 1,000 rows. */
export const REHEARSED_PACE: Partial<SimulatedTimings> = {
  apiMs: 50,
  rowMs: 3,
  stopMs: 5000,
  awayMs: 285_000,
  agentMs: 10_000,
  tokenMs: 3650 * DAY_MS,
};

/** Waits take days, and checking on them every five minutes would be most of the work of a rehearsal. */
const SLOW_POLLING = { waitPollSeconds: 3600 };

/**
 * Deterministic for the same input. Uses a private Redis that is stopped at the end, and sends nothing. Throws the
 * signal's reason when it aborts, and `RefusedError` if Redis cannot be started.
 */
export function rehearse(
  options: RehearsalOptions,
  { signal, progress }: RehearsalHooks = {},
): Promise<Forecast> {
  return inWorkspace(signal, async (workspace) => {
    const rehearsals: RehearsalOutcome[] = [];
    for (const [index, seed] of options.seeds.entries()) {
      const far = { rehearsal: index + 1, rehearsals: options.seeds.length };
      const report = (night: number, done: number, needed: number): void =>
        progress?.({ ...far, night, done, needed });
      rehearsals.push(await rehearseOnce(options, { ...workspace, seed, report }));
    }
    return forecastOf(rehearsals);
  });
}

export async function inWorkspace<T>(
  signal: AbortSignal | undefined,
  use: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const stateDir = await mkdtemp(join(tmpdir(), 'nightshift-rehearsal-'));
  const redis = await openRedis({ stateDir, volatile: true, onError: () => {} });
  try {
    return await use({ redis, stateDir, signal });
  } finally {
    await redis.close();
    await rm(stateDir, { recursive: true, force: true });
  }
}

interface RehearsalContext extends Workspace {
  readonly seed: number;
  readonly report: (night: number, done: number, needed: number) => void;
}

async function rehearseOnce(
  { fleet, site: given, from, nights, faults }: RehearsalOptions,
  { seed, redis, stateDir, signal, report }: RehearsalContext,
): Promise<RehearsalOutcome> {
  const simulator = openFleetSimulator(fleet, { seed, at: from, pace: REHEARSED_PACE });
  // Copied, because each rule counts its matches.
  simulator.faults.rules.push(...faults.map((rule) => ({ ...rule })));
  const site = withCampaignOptions(given, {
    ...SLOW_POLLING,
    ...deadlineForRestarts(given, from),
    ...campaignOptionsOf(given),
  });
  const { jobs, schedules, clientsOf } = site;
  const own = join(stateDir, `seed-${seed}`);
  const environment = await openEnvironment({
    jobs,
    simulator,
    redis,
    prefix: `{rehearsal-${seed}}`,
    stateDir: own,
    schedules,
    more: clientsOf,
  });
  try {
    return await runCampaignOn(environment, { seed, site, nights, signal, progress: report });
  } finally {
    await environment.close();
  }
}

/** Servers are restarted only for a deadline. Packages are not simulated, so the option `by` stands in for the site's. */
function deadlineForRestarts(site: RehearsedSite, from: number): Options {
  const deadline = firstDeadline(site, from);
  const mayRestart = ownerRulesOf(readSiteRules(site.clientsOf(CAMPAIGN_JOB)))?.otherwise === 'restart';
  return mayRestart && deadline !== undefined ? { by: new Date(deadline).toISOString() } : {};
}
