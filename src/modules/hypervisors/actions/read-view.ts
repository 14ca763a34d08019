/** Reads the view of the fleet for a command, a page, a route or the metrics. */
import type { ExplainContext, ExplainEngine } from '../../../core/actions/explain.ts';
import { parseSite } from '../options/site.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { type FleetView, readFleetView } from '../outlook/fleet/fleet-view.ts';

export function readView(engine: ExplainEngine, { config, raw, now }: ExplainContext): Promise<FleetView> {
  // Commands that must work with a faulty configuration have only a few keys in `config`, and the whole file in `raw`.
  const site = parseSite(raw ? raw.config : config, config.timezone);
  return readFleetView(engineSource(engine, now), site, now.getTime());
}
