/** Previews a maintenance with a date, and stores it or its new dates. The daemon does everything else. */

import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { formatList } from '../../../../../common/format.ts';
import { asSentence } from '../../../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { withoutEmptySections } from '../../../../../core/reports/report.ts';
import { REFUSED } from '../../../../../core/steps/refused.ts';
import { DRAIN_JOB } from '../../../names/jobs.ts';
import { formatSet } from '../../../names/maintenance-name.ts';
import { readToldAt } from '../../../notices/outages/steps/read-outage-notice.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { isOwnReason } from '../../../tables/disable-reason.ts';
import {
  listOpenHosts,
  MAINTENANCE_CHANGES,
  type Maintenance,
  type MaintenanceChange,
  type Outage,
  withChanges,
} from '../../../tables/maintenances.ts';
import { holdSource, readMaintenances } from '../../../tables/read-holds.ts';
import { assertConfigured } from '../../steps/readiness/assert-configured.ts';
import { describeKeptDisabled, listPreviewedKeys } from '../maintenance-news.ts';
import { listOthers, toRequest, withPlan } from '../merge-plan.ts';
import { findFixedTimes } from '../plan/schedule-moves.ts';
import { previewOutage } from '../plan/steps/preview-outage.ts';
import { storeRow } from './stored-row.ts';

/** Returns why the outage is refused, or null. `wanted` is its row without a plan. */
export async function beginOutage(ctx: Ctx, wanted: Maintenance, from: EpochMs): Promise<string | null> {
  await assertConfigured(ctx, 'settings');
  if (ctx.acting) await ctx.lease('maintenances', 'it is planning an outage');
  const options = {
    effect: ctx.acting ? 'idempotent' : 'read',
    label: 'Plan the outage',
    timeoutMs: HOUR_MS,
  } as const;
  return ctx.step('plan the outage', options, async (scope) => {
    const whyUnarmed = ctx.acting ? await findUnarmed(ctx, wanted) : undefined;
    if (whyUnarmed === undefined) return planAndStore(ctx, scope, wanted, from);
    ctx.report({
      headline: `${formatSet(wanted.name)} cannot be taken out. ${asSentence(whyUnarmed)}`,
      code: REFUSED,
    });
    return whyUnarmed;
  });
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
  from: EpochMs,
): Promise<string | null> {
  const now = scope.now().getTime();
  const { stopServers, ignoreLimits, outsideWindow, commands } = ctx.options;
  const rows = await readMaintenances(holdSource(scope));
  const earlier = rows.find((row) => row.outage !== undefined && isSameSet(row, wanted));
  const times = { ...findFixedTimes(from, 0), closeAt: now };
  const asked: Outage = { ...times, from, stopServers, ignoreLimits, outsideWindow, commands };
  const change = (outage: Outage): MaintenanceChange => {
    return { kind: 'new-dates', run: earlier!.run, at: now, until: wanted.until!, outage };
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
  );
  const sections = withoutEmptySections([...report.sections, disabled]);
  ctx.report({ ...report, sections, ...(refusal !== undefined && { code: REFUSED }) });
  if (refusal !== undefined || !ctx.acting) return refusal ?? null;

  const planned = withPlan(row, asked, plan, now);
  if (earlier === undefined) storeRow(scope.table, { ...planned, reported: listPreviewedKeys(planned, now) });
  else scope.table(MAINTENANCE_CHANGES).set(`${row.name} ${ctx.runId}`, change(planned.outage!));
  return null;
}

function isSameSet(row: Maintenance, { name, hosts }: Maintenance): boolean {
  const [own, wanted] = [new Set(Object.keys(row.hosts)), new Set(Object.keys(hosts))];
  return row.name === name || own.symmetricDifference(wanted).size === 0;
}
