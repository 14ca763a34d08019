/** Reads the view of the fleet for a command, a page, a route or the metrics. */
import type { ExplainContext, ExplainEngine } from '../../../core/actions/explain.ts';
import { readActivity } from '../../../core/engine/runs/read-activity.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { type FleetView, readFleetView } from '../state/fleet-view.ts';
import { parseSite } from '../state/site.ts';
import type { FactSource } from '../state/stored-facts.ts';

export function readView(engine: ExplainEngine, { config, raw, now }: ExplainContext): Promise<FleetView> {
  return readFleetView(
    engineSource(engine, now),
    parseSite(raw ? raw.config : config, config.timezone),
    now.getTime(),
  );
}

export function engineSource({ control, runs }: ExplainEngine, now: Date): FactSource {
  return {
    activityOf: (job) => readActivity({ control, runs }, job, now),
    rows: (table) => control.rows(table),
    holders: (hypervisors) => runs.holders(hypervisors.map(([name]) => `hypervisor ${name}`)),
    isOpen: async (run) =>
      (await runs.briefs([run])).some(({ state, outdated }) => !isOver(state) && !outdated),
  };
}
