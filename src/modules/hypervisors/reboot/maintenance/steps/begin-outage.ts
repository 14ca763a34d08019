/** Previews a maintenance with a date, and stores it or its new dates. The daemon does everything else. */

import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { formatList } from '../../../../../common/format.ts';
import { asSentence } from '../../../../../common/text/sentence.ts';
import { shellQuote } from '../../../../../common/text/shell-quote.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { withoutEmptySections } from '../../../../../core/reports/report.ts';
import { REFUSED } from '../../../../../core/steps/refused.ts';
import { DRAIN_JOB } from '../../../names/jobs.ts';
import { formatSet } from '../../../names/maintenance-name.ts';
import { maintenanceNoun } from '../../../names/work.ts';
import { readToldAt } from '../../../notices/outages/steps/read-outage-notice.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { isOwnReason } from '../../../tables/disable-reason.ts';
import {
  listOpenHosts,
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type Maintenance,
  type MaintenanceChange,
  type Outage,
  withChanges,
} from '../../../tables/maintenances.ts';
import { holdSource, readMaintenances } from '../../../tables/read-holds.ts';
import { assertConfigured } from '../../steps/readiness/assert-configured.ts';
import { describeKeptDisabled, listPreviewedKeys } from '../maintenance-news.ts';
import { listOthers, toRequest, withPlan } from '../merge-plan.ts';
import { describeUnchanged, findRepeated, listAdded, withReplaced } from '../outage-change.ts';
import { findFixedTimes } from '../plan/schedule-moves.ts';
import { previewOutage } from '../plan/steps/preview-outage.ts';
import { listPreviewedOfRetirement } from '../retirement-news.ts';
import { recordPlan } from './record-changes.ts';
import { storeRow } from './stored-row.ts';

/** Returns why the outage is refused, or null. `wanted` is its row without a plan. */
export async function beginOutage(ctx: Ctx, wanted: Maintenance, from: EpochMs): Promise<string | null> {
  await assertConfigured(ctx, 'settings');
  if (ctx.acting) await ctx.lease('maintenances', 'it is planning an outage');
  // A new reason is written into the row itself, which no other run may change meanwhile.
  const reworded = ctx.acting ? await findReworded(ctx, wanted, from) : null;
  if (reworded !== null) await ctx.lease(`maintenance ${reworded}`, 'it is changing the reason');
  const options = {
    effect: ctx.acting ? 'idempotent' : 'read',
    label: 'Plan the outage',
    timeoutMs: HOUR_MS,
  } as const;
  const refusal = await ctx.step('plan the outage', options, async (scope) => {
    const whyUnarmed = ctx.acting ? await findUnarmed(ctx, wanted) : undefined;
    if (whyUnarmed === undefined) return planAndStore(ctx, scope, wanted, { from, reworded });
    ctx.report({
      headline: `${formatSet(wanted.name)} cannot be ${ctx.options.by === undefined ? 'taken out' : 'retired'}. ${asSentence(whyUnarmed)}`,
      code: REFUSED,
    });
    return whyUnarmed;
  });
  if (reworded !== null) await ctx.release(`maintenance ${reworded}`);
  return refusal;
}

/** The run that names the outage which is to get another reason, or null. */
function findReworded(ctx: Ctx, wanted: Maintenance, from: EpochMs): Promise<string | null> {
  return ctx.step('find the outage', { effect: 'read' }, async (scope) => {
    const earlier = findRepeated(await readMaintenances(holdSource(scope)), { ...wanted, from });
    return earlier !== undefined && earlier.reason !== wanted.reason && isRewordable(earlier)
      ? earlier.run
      : null;
  });
}

/** Nightshift knows a host that it has disabled by the exact words of the reason in Nova. */
function isRewordable(row: Maintenance): boolean {
  return listOpenHosts(row).every(
    (name) =>
      row.hosts[name]!.stage === 'planned' && !row.hosts[name]!.refusal && !row.hosts[name]!.advancingRun,
  );
}

/** Refuses what a repeated command could only ignore. */
function whyUnchangeable(earlier: Maintenance, wanted: Maintenance, mayReword: boolean): string | undefined {
  if (earlier.reason !== wanted.reason && !(mayReword && isRewordable(earlier)))
    return `the reason cannot be changed once the drain has begun. To change anything else, repeat the command with --reason ${shellQuote(earlier.reason)}`;
  return undefined;
}

async function findUnarmed({ cloud, armed }: Ctx, { hosts }: Maintenance): Promise<string | undefined> {
  if (armed === true) return undefined;
  const unarmed = (await cloud.hypervisors()).flatMap(({ name, aggregates }) =>
    name in hosts && whyNotArmed(armed, aggregates) !== undefined ? name : [],
  );
  return unarmed.length === 0 ? undefined : `${DRAIN_JOB} is not armed for ${formatList(unarmed, 5)}`;
}

async function planAndStore(
  ctx: Ctx,
  scope: StepScope,
  wanted: Maintenance,
  { from, reworded }: { readonly from: EpochMs; readonly reworded: string | null },
): Promise<string | null> {
  const now = scope.now().getTime();
  const { stopServers, ignoreLimits, outsideWindow, commands } = ctx.options;
  const rows = await readMaintenances(holdSource(scope));
  const earlier = findRepeated(rows, { ...wanted, from });
  const why = earlier && whyUnchangeable(earlier, wanted, !ctx.acting || reworded === earlier.run);
  if (why !== undefined) {
    ctx.report({
      headline: `The ${maintenanceNoun(earlier!)} of ${formatSet(earlier!.name)} stays as it is. ${asSentence(why)}`,
      code: REFUSED,
    });
    return why;
  }
  const times = { ...findFixedTimes(from, 0), closeAt: now };
  const isFinal = ctx.options.by !== undefined || undefined;
  const asked: Outage = { ...times, from, isFinal, stopServers, ignoreLimits, outsideWindow, commands };
  const change = (outage: Outage, reported?: readonly string[]): MaintenanceChange => {
    const hosts = Object.fromEntries(listAdded(earlier!, wanted).map((name) => [name, wanted.hosts[name]!]));
    const { name, aggregates, until } = wanted;
    const added = Object.keys(hosts).length === 0 ? undefined : { name, aggregates, hosts, reported };
    return { kind: 'new-dates', run: earlier!.run, at: now, until: until!, outage, added };
  };
  const row = earlier === undefined ? wanted : withChanges(earlier, [change(asked)]);
  const request = {
    ...toRequest(row, asked, now),
    toldAt: await readToldAt(scope, row),
    hosts: listOpenHosts(row),
    closedAt: earlier?.outage?.from === from ? toRequest(earlier, earlier.outage, now).closedAt : undefined,
  };
  const { plan, report, refusal } = await previewOutage(ctx, scope, request, listOthers(rows, row.run));
  const reasons = await ctx.cloud.disableReasons();
  const disabled = describeKeptDisabled(
    request.hosts.map((name) => [name, isOwnReason(reasons.get(name) ?? '') ? undefined : reasons.get(name)]),
    maintenanceNoun({ outage: asked }),
  );
  const reader = { now, zone: ctx.zone };
  const others = refusal === undefined ? rows.filter(({ run }) => run !== row.run) : [];
  const unchanged = describeUnchanged(others, request.hosts, reader);
  const whole = { ...report, sections: withoutEmptySections([unchanged, ...report.sections, disabled]) };
  if (refusal !== undefined) ctx.report({ ...whole, code: REFUSED });
  else ctx.report(earlier ? withReplaced(whole, { earlier, wanted, outage: asked }, reader) : whole);
  if (refusal !== undefined || !ctx.acting) return refusal ?? null;

  const planned = withPlan(row, asked, plan, now);
  const reported = (isFinal ? listPreviewedOfRetirement : listPreviewedKeys)(planned, now);
  if (earlier === undefined) await storeRow(scope.table, { ...planned, reported });
  else scope.table(MAINTENANCE_CHANGES).set(`${row.name} ${ctx.runId}`, change(planned.outage!, reported));
  if (earlier !== undefined) await recordPlan(scope, { ...planned, by: wanted.by, changedAt: now }, earlier);
  if (reworded === row.run) {
    const { by, reason } = wanted;
    await scope.table(MAINTENANCES).update(reworded, (last) => last && { ...last, by, reason });
  }
  return null;
}
