/** Changes to the option `parallel` that may make a campaign faster. */

import type { ParallelLimits } from '../../drain/parallel-limits.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { AdvisedSettings } from '../../tables/forecasts.ts';
import type { Scenario } from '../forecast/scenario.ts';
import { prefixKeys, type Speedup } from './speedup.ts';

/** Parallel drains take at most this share of a large fleet out of service. */
const MAX_SHARE_OUT_OF_SERVICE = 0.1;

/** Adds zones first, and then hypervisors in each zone. The limits for the network stay as they are. */
export function moreInParallel(scenario: Scenario, zonesWithWork: number, fleetSize: number): Speedup[] {
  const { parallel } = scenario;
  const zones = Math.max(1, Math.min(zonesWithWork, parallel.zones ?? zonesWithWork));
  const currentAtOnce = Math.min(parallel.hypervisors, zones * parallel.perZone);
  const maxAtOnce = Math.max(2, zones, Math.floor(fleetSize * MAX_SHARE_OUT_OF_SERVICE));
  const doublings = [1, 2, 4, 8, 16, 32].map((perZone) => Math.min(zones * perZone, maxAtOnce));
  return [...new Set([2, ...doublings])]
    .filter((atOnce) => atOnce > currentAtOnce)
    .map((atOnce) => drainAtOnce(scenario, atOnce, zones));
}

function drainAtOnce({ parallel, concurrency = Infinity }: Scenario, atOnce: number, zones: number): Speedup {
  const instruction = `drain ${atOnce} hypervisors at once`;
  const limits = { hypervisors: atOnce, perZone: Math.max(parallel.perZone, Math.ceil(atOnce / zones)) };
  const speedup = withWorkers(changeParallel(instruction, limits), atOnce, concurrency);
  // The option moveOnce is suggested only to a site that has not set it either way.
  if (parallel.moveOnce !== undefined) return speedup;
  const movingOnce = changeParallel(instruction, { ...limits, moveOnce: true });
  return { ...speedup, gentler: withWorkers(movingOnce, atOnce, concurrency) };
}

/** Each drain needs a worker, and so does the campaign itself. */
function withWorkers(speedup: Speedup, drains: number, concurrency: number): Speedup {
  if (drains < concurrency) return speedup;
  return { ...speedup, settings: { ...speedup.settings, 'engine.concurrency': drains + 1 } };
}

export function morePerRack({ parallel }: Scenario): Speedup[] {
  return [2, 4]
    .filter((perRack) => perRack > parallel.perRack)
    .map((perRack) => changeParallel(`allow ${perRack} drains in one rack`, { perRack }));
}

function changeParallel(instruction: string, limits: Partial<ParallelLimits> & AdvisedSettings): Speedup {
  return {
    instruction,
    settings: prefixKeys(`jobs.${CAMPAIGN_JOB}.options.parallel`, limits),
    apply: (scenario) => ({ ...scenario, parallel: { ...scenario.parallel, ...limits } }),
  };
}
