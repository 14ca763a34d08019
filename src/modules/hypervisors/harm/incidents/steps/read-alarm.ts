/** The incidents of the harm that an alarm is about, as the main section of its mail. For use inside a step. */

import { messageOf } from '../../../../../common/errors.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Mail } from '../../../../../core/engine/job.ts';
import { contributions } from '../../../../../core/module-api/contributions.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import type { ReportSection } from '../../../../../core/reports/report.ts';
import { announceStop } from '../../../names/breakers.ts';
import { incidentSection } from '../describe-incident.ts';
import { type Incident, type IncidentFacts, listIncidents } from '../incidents.ts';

declare module '../../../../../core/module-api/define-module.ts' {
  interface Contributions {
    /** Adds the machines that wait for each incident, and their deadline. Only a layer above `harm` knows those. */
    readonly consequences: (
      ctx: Context<unknown>,
      scope: StepScope,
      incidents: readonly Incident[],
    ) => Promise<Incident[]>;
  }
}

export async function readAlarmSection(
  ctx: Context<unknown>,
  scope: StepScope,
  news: Omit<IncidentFacts, 'breakers'>,
): Promise<ReportSection> {
  const incidents = listIncidents({ ...news, breakers: await scope.table(BREAKERS).all() });
  const withNews = incidents.filter(({ troubles }) => troubles.length > 0);
  return incidentSection(await addConsequences(ctx, scope, withNews));
}

/** The alarm for a stop that has just begun, and that no single host or server accounts for. */
export async function readStopAlarm(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  cause: string,
): Promise<Mail> {
  const breakers = new Map([...(await scope.table(BREAKERS).all())].filter(([other]) => other === name));
  const incidents = await addConsequences(ctx, scope, listIncidents({ breakers }));
  const subject = announceStop(name, cause);
  return operatorMail(ctx, subject, { headline: `${subject}.`, sections: [incidentSection(incidents)] });
}

/** The alarm goes out even if they cannot be read. */
async function addConsequences(
  ctx: Context<unknown>,
  scope: StepScope,
  incidents: readonly Incident[],
): Promise<readonly Incident[]> {
  if (incidents.length === 0) return incidents;
  try {
    const [add] = await contributions('consequences');
    return await add!(ctx, scope, incidents);
  } catch (error) {
    scope.log.warn(`The alarm does not say which hosts are waiting: ${messageOf(error)}`);
    return incidents;
  }
}
