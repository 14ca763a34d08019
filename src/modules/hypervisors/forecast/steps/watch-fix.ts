/** Daily reports on a required fix until every hypervisor is protected, and a last one with the evidence. */

import { PermanentError } from '../../../../common/errors.ts';
import { formatDay } from '../../../../common/format.ts';
import { wallClockAt } from '../../../../common/time/local-time.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { operatorMail } from '../../../../core/reports/operator-mail.ts';
import { addSections, type ReportSection, type StructuredReport } from '../../../../core/reports/report.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { survey } from '../../campaign/steps/survey.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { CampaignSite } from '../../options/campaign-options.ts';
import { evidenceFiles } from '../../state/fixes/evidence-files.ts';
import { type FixStatus, isMet } from '../../state/fixes/fix-evidence.ts';
import {
  countProtected,
  describeEvidence,
  describeFix,
  fixPath,
  needingAction,
} from '../../state/fixes/fix-report.ts';
import { readFixesIn } from '../../state/steps/check-packages.ts';
import { DEADLINES, OVERDUE_MS, openDeadlines } from '../../tables/deadlines.ts';
import { FIX_WATCHES } from '../../tables/fix-evidence.ts';
import { FORECASTS, type ForecastRecord } from '../../tables/forecasts.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { awaitMorning } from './await-morning.ts';
import { makeForecast } from './make-forecast.ts';

interface Surveyed {
  readonly fix: FixStatus;
  readonly site: CampaignSite;
  readonly needs: Readonly<Record<string, RebootNeed>>;
}

/**
 * Starts the reports on each fix that has none, unless its last report still holds. A hypervisor that returns from
 * repair without the fix therefore reopens the case.
 */
export async function watchRequiredFixes(ctx: Context<unknown>): Promise<void> {
  if (ctx.fixes === undefined) return;
  const unwatched = await ctx.step('find unwatched fixes', { effect: 'read' }, async (scope) => {
    const ids: string[] = [];
    for (const fix of await readFixesIn(scope)) {
      const isClosed = isMet(fix) && fix.watch?.met === fix.key;
      if (!isClosed && (fix.watch === undefined || (await scope.hasEnded(fix.watch.run)))) ids.push(fix.id);
    }
    return ids;
  });
  for (const [n, fix] of unwatched.entries()) await ctx.start(`fix ${n + 1}`, 'watch-deadline', { fix });
}

/** A dry run reports once. After two weeks the run ends, to keep its journal short, and the next campaign starts another. */
export async function watchFix(ctx: Context<unknown>, id: string, site: () => CampaignSite): Promise<void> {
  const isWanted = await ctx.step('record the fix', { effect: 'idempotent' }, (scope) =>
    takeOver(ctx, scope, id),
  );
  if (!isWanted) return ctx.report({ headline: `Another run is already reporting on ${id}.` });
  const endsAt = ctx.now().getTime() + OVERDUE_MS;
  for (let day = 1; ; day += 1) {
    const surveyed = await tryStep(() =>
      survey(ctx, { ...site().options, hosts: [] }, `needs, report ${day}`),
    );
    const report = await ctx.step(`send report ${day}`, { effect: 'idempotent' }, async (scope) => {
      const fix = (await readFixesIn(scope)).find((one) => one.id === id);
      if (fix === undefined && ctx.fixes?.[id] === undefined)
        return { headline: `${id} is no longer configured.`, code: 'removed', sections: [] };
      if (fix === undefined || !surveyed.ok)
        return reportFailure(ctx, scope, { id, day, error: surveyed.ok ? undefined : surveyed.error });
      return reportOn(ctx, scope, { fix, site: site(), needs: surveyed.value, day });
    });
    ctx.report(report);
    if (!ctx.acting || report.code !== 'open' || ctx.now().getTime() > endsAt) return;
    await awaitMorning(ctx, day + 1);
  }
}

async function takeOver(ctx: Context<unknown>, { table, hasEnded }: StepScope, id: string): Promise<boolean> {
  if (ctx.fixes?.[id] === undefined)
    throw new PermanentError(`the configuration has no entry ${id} under \`fixes\``);
  if (!ctx.acting) return true;
  const watch = await table(FIX_WATCHES).get(id);
  if (watch !== undefined && watch.run !== ctx.runId && !(await hasEnded(watch.run))) return false;
  table(FIX_WATCHES).set(id, { run: ctx.runId, left: watch?.left ?? {} });
  return true;
}

function reportFailure(
  ctx: Context<unknown>,
  scope: StepScope,
  { id, day, error }: { readonly id: string; readonly day: number; readonly error: Error | undefined },
): StructuredReport {
  const headline = `The hypervisors could not be checked for ${id} today.`;
  const text = toSentences(error?.message ?? 'the fix has just been configured');
  const actions = [{ label: 'See what was last known', command: `nightshift why ${id}`, path: fixPath(id) }];
  const next = 'Nightshift does not know which hypervisors are protected now. It checks again every morning.';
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

async function reportOn(
  ctx: Context<unknown>,
  scope: StepScope,
  { fix, site, needs, day }: Surveyed & { readonly day: number },
): Promise<StructuredReport> {
  const [now, zone] = [scope.now(), ctx.zone ?? 'UTC'];
  const forecast = await forecastFix(ctx, scope, { fix, site, needs });
  const states = describeFix(fix, { now, zone });
  const report = isMet(fix)
    ? addSections(states, evidenceSection(fix, now, zone))
    : { ...states, sections: [forecastSection(fix, forecast), ...states.sections] };
  if (!ctx.acting) return report;

  const today = new Date(wallClockAt(now.getTime(), zone)).toISOString().slice(0, 10);
  const left = { ...fix.watch?.left, [today]: fix.open.length };
  const outlook = isMet(fix) ? { met: fix.key } : { forecast: forecast.headline };
  scope.table(FIX_WATCHES).set(fix.id, { run: ctx.runId, left, ...outlook });
  const at = Date.parse(fix.deadline);
  if ((await openDeadlines(scope)).every((other) => other.at >= at))
    scope.table(FORECASTS).set(CAMPAIGN_JOB, forecast);
  scope.table(DEADLINES).set(ctx.runId, { by: fix.id, at });
  if (ctx.operators.length > 0)
    scope.mail(`report ${day}`, {
      ...operatorMail(ctx, `${fix.id}: ${countProtected(fix)}`, report),
      ...(isMet(fix) && { attachments: Object.values(evidenceFiles(fix)) }),
    });
  return report;
}

/** Protected hypervisors that need a reboot take up time too, but it does not matter if they are blocked. */
function forecastFix(
  ctx: Context<unknown>,
  scope: StepScope,
  { fix, site, needs }: Surveyed,
): Promise<ForecastRecord> {
  const open = new Set(fix.open.map(({ name }) => name));
  const stuck = needingAction(fix)
    .filter(({ name }) => needs[name]?.need !== 'unclear')
    .map((host) => [host.name, { need: 'unclear', why: describeEvidence(host), unfit: true }] as const);
  return makeForecast(ctx, scope, {
    site,
    needs: { ...needs, ...Object.fromEntries(stuck) },
    deadline: Date.parse(fix.deadline),
    mayBlock: (name) => open.has(name),
  });
}

function forecastSection({ id }: FixStatus, { headline }: ForecastRecord): ReportSection {
  const actions = [
    { label: 'The state of each hypervisor', command: `nightshift why ${id}`, path: fixPath(id) },
    { label: 'What would help', command: 'nightshift forecast' },
  ];
  return { key: 'forecast', title: 'Forecast', items: [{ text: headline, actions }] };
}

function evidenceSection({ id }: FixStatus, now: Date, zone: string): ReportSection {
  const text = `Every hypervisor was checked on ${formatDay(now, zone)}. The files attached to the mail have the evidence for each one.`;
  return {
    key: 'evidence',
    title: 'Evidence',
    items: [{ text, actions: [{ label: 'Download the evidence', path: fixPath(id) }] }],
  };
}
