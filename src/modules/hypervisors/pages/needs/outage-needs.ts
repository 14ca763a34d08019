/** The items under "Needs attention" for outages whose shutdown would be held, and for precautions that are missing. */

import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { formatMaintenanceName } from '../../names/work.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { describeMissingPrecautions } from '../../outlook/maintenances/missing-precautions.ts';
import {
  describeRisk,
  holdsServers,
  listOutageRisks,
  permissionIn,
  summarizeRisk,
} from '../../outlook/maintenances/outage-risks.ts';
import { isRetirement } from '../../tables/maintenances.ts';
import { maintenancePath } from '../maintenances/maintenance-paths.ts';

export function outageRiskNeeds(view: FleetView): OperatorNeed[] {
  const { maintenances = [], now } = view;
  return maintenances.flatMap((row) => {
    const need = (headline: string, lines: readonly string[], otherwise: string): OperatorNeed[] => {
      const item = { subject: row.name, text: [`${headline}.`, ...lines].join(' ') };
      const source = [row.name, maintenancePath(row, maintenances)] as const;
      return lines.length === 0
        ? []
        : [{ tone: 'needs', headline, lines, item, otherwise, source, forms: [] }];
    };
    const risks = listOutageRisks(row, permissionIn(view), now);
    const ofOutage = risks.some(holdsServers)
      ? 'Servers that are still running when the power is cut will crash.'
      : 'Nightshift will shut the servers down, but will not call the hypervisors ready.';
    const consequence = isRetirement(row) ? 'Its servers will stay where they are.' : ofOutage;
    return [
      ...(risks.length === 0 ? [] : need(summarizeRisk(row, view), risks.map(describeRisk), consequence)),
      ...need(
        `A precaution is missing in ${formatMaintenanceName(row)}`,
        describeMissingPrecautions(row),
        'Nightshift will try again every hour.',
      ),
    ];
  });
}
