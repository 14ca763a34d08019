/** Warns that a maintenance has returned a hypervisor to service without a required fix. */

import { formatList } from '../../../../../common/format.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { ReportSection } from '../../../../../core/reports/report.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';

/** An operator may have installed a fix during the maintenance, which only the next fleet check would show. For use inside a step. */
export async function warnOfOpenFixes(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
): Promise<ReportSection[]> {
  if (ctx.fixes === undefined) return [];
  const ids = (await readViewInStep(ctx, scope)).fixes.flatMap(({ id, unpatched }) =>
    unpatched.some((host) => host.name === name) ? [id] : [],
  );
  if (ids.length === 0) return [];
  const text = `${name} is back in service, but is not known to be patched against ${formatList(ids)}.`;
  const check = { label: 'To check it', command: `nightshift run ${CAMPAIGN_JOB} --hosts ${name}` };
  return [{ key: 'fixes', items: [{ code: 'fix-open', facts: { fixes: ids }, text, actions: [check] }] }];
}
