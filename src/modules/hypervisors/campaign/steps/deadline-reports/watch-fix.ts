/** Daily reports on a required fix until every hypervisor is patched, and a last one with the evidence. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatDay } from '../../../../../common/format.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import {
  addSections,
  type ReportSection,
  type StructuredReport,
} from '../../../../../core/reports/report.ts';
import { withShortHeadline } from '../../../../../core/reports/short-headline.ts';
import { toSentences } from '../../../../../core/reports/text.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import type { FleetView } from '../../../outlook/fleet/fleet-view.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';
import { evidenceFiles } from '../../../outlook/required-fixes/evidence-files.ts';
import { type FixStatus, isMet } from '../../../outlook/required-fixes/fix-evidence.ts';
import { describeFix, fixPath, fixSubject } from '../../../outlook/required-fixes/fix-report.ts';
import { OVERDUE_MS } from '../../../tables/deadlines.ts';
import { FIX_WATCHES } from '../../../tables/fix-evidence.ts';
import { checkFleet } from '../../planning/steps/check-fleet.ts';
import { renewForecast } from '../../planning/steps/refresh-forecast.ts';
import { everyMorning } from './every-morning.ts';

/** A dry run reports once. After two weeks the run ends, to keep its journal short. */
export async function watchFix(
  ctx: Context<unknown>,
  id: string,
  readSite: () => CampaignSite,
): Promise<void> {
  const mayReport = await ctx.step('record the fix', { effect: 'idempotent' }, (scope) =>
    registerWatch(ctx, scope, id),
  );
  if (!mayReport) return ctx.report({ headline: `Another run is already reporting on ${id}.` });
  const endsAt = ctx.now().getTime() + OVERDUE_MS;
  await everyMorning(ctx, async (day) => {
    const fleetCheck = await tryStep(() =>
      checkFleet(ctx, { ...readSite().options, hosts: [] }, `needs, report ${day}`),
    );
    const report = await ctx.step(`send report ${day}`, { effect: 'idempotent' }, async (scope) => {
      if (fleetCheck.ok) await renewForecast(ctx, scope);
      const view = await readViewInStep(ctx, scope);
      const fix = view.fixes.find((status) => status.id === id);
      if (fix === undefined)
        return { headline: `${id} is no longer configured.`, code: 'removed', sections: [] };
      if (!fleetCheck.ok) return reportFailure(ctx, scope, { id, day, error: fleetCheck.error });
      return reportProgress(ctx, scope, { fix, view, day });
    });
    ctx.report(report);
    const isFixOpen = report.code === 'open';
    return ctx.acting && isFixOpen && ctx.now().getTime() <= endsAt ? 'more' : 'last';
  });
}

/** Records that this run reports on the fix. Returns false if another run is still doing so. */
async function registerWatch(
  ctx: Context<unknown>,
  { table, hasEnded }: StepScope,
  id: string,
): Promise<boolean> {
  if (ctx.fixes?.[id] === undefined)
    throw new PermanentError(`the configuration has no entry ${id} under \`fixes\``);
  if (!ctx.acting) return true;
  const watch = await table(FIX_WATCHES).get(id);
  if (watch !== undefined && watch.run !== ctx.runId && !(await hasEnded(watch.run))) return false;
  table(FIX_WATCHES).set(id, { run: ctx.runId });
  return true;
}

function reportFailure(
  ctx: Context<unknown>,
  scope: StepScope,
  { id, day, error }: { readonly id: string; readonly day: number; readonly error: Error },
): StructuredReport {
  const headline = `The hypervisors could not be checked for ${id} today.`;
  const text = toSentences(error.message);
  const actions = [{ label: 'See what was last known', command: `nightshift why ${id}`, path: fixPath(id) }];
  const next = 'Nightshift does not know which hypervisors are patched now. It checks again every morning.';
  const sections = [
    { key: 'error', text },
    { key: 'next', items: [{ text: next, actions }] },
  ];
  const report = { headline, code: 'open', sections };
  if (ctx.acting && ctx.operators.length > 0)
    scope.mail(
      `report ${day}`,
      operatorMail(ctx, `${id}: the hypervisors could not be checked today`, report),
    );
  return report;
}

function reportProgress(
  ctx: Context<unknown>,
  scope: StepScope,
  { fix, view, day }: { readonly fix: FixStatus; readonly view: FleetView; readonly day: number },
): StructuredReport {
  const report = addSections(
    withShortHeadline(describeFix(fix, view)),
    isMet(fix) ? evidenceSection(fix, view.now, view.zone) : forecastSection(fix, view),
  );
  if (!ctx.acting) return report;
  // This tells the campaign's morning mail that the evidence has been sent.
  scope.table(FIX_WATCHES).set(fix.id, { run: ctx.runId, met: isMet(fix) ? fix.key : undefined });
  if (ctx.operators.length > 0)
    scope.mail(`report ${day}`, {
      ...operatorMail(ctx, fixSubject(fix), report),
      attachments: isMet(fix) ? Object.values(evidenceFiles(fix)) : undefined,
    });
  return report;
}

function forecastSection({ id }: FixStatus, { forecast }: FleetView): ReportSection {
  const actions = [
    { label: 'The state of each hypervisor', command: `nightshift why ${id}`, path: fixPath(id) },
    { label: 'What would help', command: 'nightshift forecast' },
  ];
  return { key: 'forecast', title: 'Forecast', items: [{ text: forecast?.headline ?? '', actions }] };
}

function evidenceSection({ id }: FixStatus, now: EpochMs, zone: string): ReportSection {
  const text = `Every hypervisor was checked on ${formatDay(now, zone)}. The files attached to the mail have the evidence for each one.`;
  return {
    key: 'evidence',
    title: 'Evidence',
    items: [{ text, actions: [{ label: 'Download the evidence', path: fixPath(id) }] }],
  };
}
