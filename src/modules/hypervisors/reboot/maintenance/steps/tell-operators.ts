/** Mails operators the news of a maintenance, and puts its state into the report of the run. */

import { quoteReason } from '../../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { formatStaying } from '../../../outlook/maintenances/describe-maintenance.ts';
import { listOpenHosts, type Maintenance, toHostMaintenance } from '../../../tables/maintenances.ts';
import { describeProgress, isLastDayDue, listNews } from '../maintenance-news.ts';
import { describeNextBoots } from '../updates/next-boots.ts';
import { readNextBoots } from '../updates/steps/read-next-boots.ts';
import { warnOfOpenFixes } from './open-fixes.ts';
import { readRisks } from './read-risks.ts';
import { changeRow } from './stored-row.ts';

/** The mails link to the run of `ctx`. */
export function tellOperators(ctx: Ctx, run: string, key: string): Promise<Maintenance> {
  return changeRow({ ...ctx, runId: run }, key, async (row, scope) => {
    const now = scope.now().getTime();
    const boots = isLastDayDue(row, now) ? await describeRiskyBoots(ctx, scope, row) : null;
    const reader = { now, zone: ctx.zone, boots, risks: await readRisks(ctx, scope, row) };
    const isOver = row.outage === undefined && listOpenHosts(row).length === 0;
    const warnings =
      isOver && row.hosts[row.name]?.disabledByOthers === undefined
        ? await warnOfOpenFixes(ctx, scope, row.name)
        : [];
    const reported = new Set(row.reported);
    for (const [i, { keys, subject, report }] of listNews(row, reader).entries()) {
      if (keys.every((one) => reported.has(one))) continue;
      for (const one of keys) reported.add(one);
      const mail = operatorMail(ctx, subject, { ...report, sections: [...report.sections, ...warnings] });
      // The first run of a drain fails if it leaves its host to an operator.
      const reportsFailure = ctx.runId === run && row.hosts[row.name]?.waitsForOperator === true;
      if (ctx.operators.length > 0) scope.mail(`${key} ${i + 1}`, { ...mail, reportsFailure });
    }
    const progress = describeProgress(row, reader);
    ctx.report({ ...progress, sections: [...progress.sections, ...warnings] });
    if (row.outage === undefined) noteHost(ctx, row);
    return { ...row, reported: [...reported] };
  });
}

async function describeRiskyBoots(ctx: Ctx, scope: StepScope, row: Maintenance): Promise<string[]> {
  const boots = await readNextBoots(ctx, scope, listOpenHosts(row));
  return describeNextBoots(boots.filter(({ stage }) => stage !== 'tried'));
}

/** For a maintenance without a date. Call it inside a step, so that a replay does not show an earlier state again. */
export function noteHost(ctx: Ctx, row: Maintenance): void {
  const subject = `hypervisor ${row.name}`;
  const { stage, outcome = '' } = row.hosts[row.name]!;
  if (stage === 'back') return ctx.note({ subject, verdict: Verdict.maintained, why: outcome });
  const { state, problem, by, reason, staying } = toHostMaintenance(row, row.name);
  ctx.note({
    subject,
    verdict: state === NEEDS_ATTENTION ? state : 'in maintenance',
    why: joinClauses(problem ?? quoteReason(`drained by ${by}`, reason), formatStaying(staying)),
  });
}
