/** Lists the items of this module under "Needs attention", for the console's start page and for `status`. */

import { type OperatorNeed } from '../../../../core/console/needs.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { recordedOrphans } from '../../../../core/orphans/find-orphans.ts';
import { listMaintenances } from '../../actions/maintenance.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { listOrphanedChanges } from '../../tables/hand-back.ts';
import { crashNeeds, silenceNeeds } from './crash-needs.ts';
import { deadlineNeeds, outdatedMirrorNeeds } from './deadline-needs.ts';
import { delayNeeds } from './delay-needs.ts';
import { failedRebootNeeds, maintenanceNeed, orphanedHypervisorNeeds } from './failure-needs.ts';
import { fixNeeds } from './fix-needs.ts';
import { lostArgumentNeeds } from './lost-argument-needs.ts';
import { withLostServerNeeds } from './lost-server-needs.ts';
import { obstructedControllerNeeds, obstructedHypervisorNeeds } from './obstacle-needs.ts';
import { suspectNeeds } from './suspect-needs.ts';

export async function readHypervisorNeeds(engine: Engine, view: FleetView): Promise<OperatorNeed[]> {
  const { hypervisors, fixes, crashes, silences } = view;
  const maintenances = (await listMaintenances(engine)).filter(({ state }) => state === NEEDS_ATTENTION);
  const failedReboots = hypervisors.filter(
    ({ state, run }) => state === 'failed' && maintenances.every((maintenance) => maintenance.run !== run),
  );
  const orphans = listOrphanedChanges(await recordedOrphans(engine));
  // A hypervisor gets only one card.
  const withOwnCard = new Set([
    ...[...failedReboots, ...crashes, ...silences].map(({ name }) => name),
    ...[...maintenances, ...orphans].map(({ hypervisor }) => hypervisor),
  ]);
  const others = hypervisors.filter(({ name }) => !withOwnCard.has(name));
  return [
    ...(await withLostServerNeeds(engine, await failedRebootNeeds(engine, failedReboots), view)),
    ...crashNeeds(view),
    ...silenceNeeds(view),
    ...(await suspectNeeds(engine)),
    ...(await lostArgumentNeeds(engine, view)),
    ...maintenances.map(maintenanceNeed),
    ...orphanedHypervisorNeeds(orphans),
    ...delayNeeds(view),
    ...deadlineNeeds(view),
    ...outdatedMirrorNeeds(view),
    ...fixNeeds(fixes, withOwnCard),
    ...obstructedHypervisorNeeds(others, view),
    ...obstructedControllerNeeds(view),
  ];
}
