/** Lists the items of this module under "Needs attention", for the console's start page and for `status`. */

import { type OperatorNeed } from '../../../../core/console/needs.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { recordedOrphans } from '../../../../core/orphans/find-orphans.ts';
import { isInHand } from '../../harm/incidents/incidents.ts';
import { engineSource } from '../../outlook/fleet/engine-source.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { MachineStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { isClaimed, listExplained, readIncidents } from '../../outlook/fleet/read-incidents.ts';
import { listHostsInTrouble } from '../../outlook/maintenances/maintenance-state.ts';
import { CLOUD_FAULT, PRESENT_FAULT } from '../../tables/cloud-fault.ts';
import { listOrphanedChanges } from '../../tables/hand-back.ts';
import { deadlineNeeds, outdatedMirrorNeeds } from './deadline-needs.ts';
import { delayNeeds } from './delay-needs.ts';
import { cloudFaultNeed, maintenanceNeed, orphanedHypervisorNeeds } from './failure-needs.ts';
import { fixNeeds } from './fix-needs.ts';
import { incidentNeed } from './incident-needs.ts';
import { lostArgumentNeeds } from './lost-argument-needs.ts';
import { obstructedControllerNeeds, obstructedHypervisorNeeds } from './obstacle-needs.ts';
import { outageRiskNeeds } from './outage-needs.ts';

export async function readHypervisorNeeds(engine: Engine, view: FleetView): Promise<OperatorNeed[]> {
  const { hypervisors, controllers, fixes, maintenances = [], now } = view;
  const incidents = await readIncidents(engineSource(engine, new Date(view.now)), view);
  const orphans = listOrphanedChanges(await recordedOrphans(engine));
  const explained = listExplained(
    incidents.filter((incident) => !isInHand(incident)),
    view,
  );
  const stored = await engine.control.row(CLOUD_FAULT, PRESENT_FAULT);
  const fault = stored?.isTold ? stored : undefined;
  // A machine gets only one card. If somebody has claimed it, that is the warning of its deadline.
  const withOwnCard = new Set([
    ...explained,
    ...(fault?.kind === 'bus' ? fault.hypervisors : []),
    ...maintenances.flatMap((row) => listHostsInTrouble(row, now)),
    ...orphans.map(({ hypervisor }) => hypervisor),
  ]);
  const lacksCard = ({ name }: MachineStatus): boolean => !withOwnCard.has(name) && !isClaimed(view, name);
  const others = hypervisors.filter(lacksCard);
  return [
    ...(fault === undefined ? [] : [await cloudFaultNeed(engine, fault)]),
    ...incidents.map((incident) => incidentNeed(incident, view)),
    ...(await lostArgumentNeeds(engine, view)),
    ...maintenances.flatMap((row) => maintenanceNeed(row, view) ?? []),
    ...outageRiskNeeds(view),
    ...orphanedHypervisorNeeds(orphans),
    ...delayNeeds(view, explained),
    ...deadlineNeeds(view, explained),
    ...outdatedMirrorNeeds(view),
    ...fixNeeds(fixes, withOwnCard),
    ...obstructedHypervisorNeeds(others, view),
    ...obstructedControllerNeeds({ ...view, controllers: controllers.filter(lacksCard) }),
  ];
}
