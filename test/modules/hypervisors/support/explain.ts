/** What `nightshift why` prints about a hypervisor of a simulated site, with each paragraph on one line. */
import type { ExplainEngine } from '../../../../src/core/actions/explain.ts';
import { renderReport } from '../../../../src/core/reports/render-text.ts';
import { whyHypervisor } from '../../../../src/modules/hypervisors/actions/why/explain-hypervisor.ts';
import type { SiteSource } from '../../../../src/modules/hypervisors/options/settings-fingerprints.ts';
import { readConfiguredSite } from '../../../../src/modules/hypervisors/options/site.ts';
import { engineSource } from '../../../../src/modules/hypervisors/outlook/fleet/engine-source.ts';
import { readFleetView } from '../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';

interface Site {
  readonly engine: ExplainEngine;
  readonly world: { readonly now: number };
}

export async function explain(
  { engine, world }: Site,
  name: string,
  settings: SiteSource = {},
): Promise<string> {
  const source = engineSource(engine, new Date(world.now));
  const view = await readFleetView(source, readConfiguredSite(settings), world.now);
  const { report } = (await whyHypervisor(engine, name, view))!;
  return renderReport(report!, { zone: 'UTC' }).join('\n');
}
