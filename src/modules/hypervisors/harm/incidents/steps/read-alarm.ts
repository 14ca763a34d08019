/** The incidents of the harm that an alarm is about, as the main section of its mail. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { ReportSection } from '../../../../../core/reports/report.ts';
import { readHostsOnStoppedKernels } from '../../breakers/steps/stopped-kernels.ts';
import { incidentSection } from '../describe-incident.ts';
import { type IncidentFacts, listIncidents, withExposed } from '../incidents.ts';

export async function readAlarmSection(
  scope: StepScope,
  news: Omit<IncidentFacts, 'breakers'>,
): Promise<ReportSection> {
  const exposed = await readHostsOnStoppedKernels(scope);
  const incidents = listIncidents({ ...news, breakers: await scope.table(BREAKERS).all() });
  return incidentSection(
    incidents.filter(({ troubles }) => troubles.length > 0).map((incident) => withExposed(incident, exposed)),
  );
}
