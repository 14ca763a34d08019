/** Tells operators at once that a hypervisor has failed with servers off, because the rest of the night may take hours. */

import { formatCount } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { describeSilences } from '../../harm/crashed-machines/describe-silences.ts';
import { incidentHeadline, incidentItem } from '../../harm/incidents/describe-incident.ts';
import { asIfLasting, isAway } from '../../harm/incidents/incidents.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { CHECKS_FAILED } from '../../names/reason.ts';
import { readIncidentsOn } from '../../outlook/fleet/steps/read-view.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { isLeftOffBy, SERVER_MOVES } from '../../tables/servers.ts';

/** For use inside the step that has recorded the failure. */
export async function reportServersOff(ctx: Context<unknown>, scope: StepScope, name: string): Promise<void> {
  const moves = [...(await scope.table(SERVER_MOVES).all()).values()];
  const off = moves.filter((ofServer) => isLeftOffBy(ctx.runId, ofServer)).length;
  if (off === 0 || ctx.operators.length === 0) return;
  const record = (await scope.table(REBOOTS).get(name))!;
  scope.table(REBOOTS).set(name, { ...record, owesAllClear: true });

  // The view would show the hypervisor as in progress until this run has ended.
  const hasEnded = async (run: string) => run === ctx.runId || scope.hasEnded(run);
  const [incident] = await readIncidentsOn(ctx, { ...scope, hasEnded }, [name]);
  // A host that Nova has heard from is back, and only SSH is missing.
  const lacksOnlySsh =
    record.awaitsSecondLook === true &&
    incident?.troubles.every((one) => one.kind === 'failed' && isAway(one.failure)) === true &&
    (await ctx.cloud.service(name).catch(() => undefined))?.up === true;
  const isOwnFault =
    record.reason?.code === CHECKS_FAILED && !record.unanswered?.at(-1)?.wasSiteAway && !lacksOnlySsh;
  const stillOff = `${formatCount(off, 'server is', 'servers are')} still off`;
  const state = record.awaitsSecondLook
    ? `The work on ${name} was interrupted, and ${stillOff}`
    : `${stillOff} on ${name}`;
  const summary = record.wasAway ? describeSilences([{ name }]) : state;
  const subject = incident && isOwnFault ? incidentHeadline(incident) : summary;
  const item = incident
    ? incidentItem(isOwnFault ? asIfLasting(incident) : incident)
    : { subject: name, text: asSentence(record.why) };
  const mayBeSlow =
    isOwnFault && incident?.troubles.every((one) => one.kind === 'failed' && isAway(one.failure));
  const next = `${mayBeSlow ? 'The boot may only be slow. ' : ''}Nightshift keeps looking, and will write again.`;
  const sections: ReportSection[] = [
    { key: 'attention', state: NEEDS_ATTENTION, items: [item] },
    ...(record.awaitsSecondLook ? [{ key: 'next', text: next }] : []),
  ];
  scope.mail(`servers are off on ${name}`, operatorMail(ctx, subject, { headline: `${subject}.`, sections }));
}
