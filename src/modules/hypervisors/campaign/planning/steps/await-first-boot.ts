/**
 * A campaign for the waiting hypervisors alone has no emptied one that could boot an update first. It leaves that to the
 * site's next campaign, so that no server is shut down for an update that may not boot. For use inside a step.
 */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { Reason } from '../../../names/reason.ts';
import { isLaterTurn } from '../../../obstacles/ends-by-itself.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { readOpenNeeds } from '../../../outlook/fleet/steps/read-needs.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { findUnbootedVersions } from '../../../planner/restarts/first-boots.ts';
import { listUnmovable } from '../../../planner/restarts/last-resort.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { PLAN_OBSTACLES } from '../../../tables/plan-obstacles.ts';
import { failedDrainSinceBoot } from '../../../tables/reboots.ts';

/** An older answer may be from before the update. */
const FRESH_MS = 12 * HOUR_MS;

/** Returns the reason by the name of each hypervisor that is held back. */
export async function findAwaitingFirstBoot(
  ctx: Context<unknown>,
  scope: StepScope,
  { options }: CampaignSite,
  {
    fleet,
    waiting,
    exclusions,
    ...input
  }: Pick<RebootPlanInput, 'fleet' | 'needs' | 'waiting' | 'exclusions'>,
): Promise<Record<string, Reason>> {
  const { armed, cron } = ctx.scheduleOf?.(CAMPAIGN_JOB) ?? {};
  const { hosts } = options;
  const isForWaits = hosts.length > 0 && hosts.every((name) => name in waiting);
  if (!isForWaits || !armed || cron === undefined || String(hosts) === String(readSiteRules(ctx).hosts))
    return {};

  const { records, now } = exclusions;
  const needs = { ...(await readOpenNeeds(scope, [])), ...input.needs };
  const versionOf = findUnbootedVersions(needs, records);
  const stopping = new Set(
    listUnmovable({ policy: options }, fleet.servers).map(({ hypervisor }) => hypervisor),
  );
  const [seen, obstacles] = [await scope.table(LAST_SEEN).all(), await scope.table(PLAN_OBSTACLES).all()];
  const mayBoot = (name: string, version: string): boolean => {
    const mayNeedIt = versionOf(name) === version || now - (seen.get(name)?.answer?.at ?? now) > FRESH_MS;
    const reasons = obstacles.get(name)?.reasons;
    const isFree = reasons === undefined || (reasons.length > 0 && reasons.every(isLaterTurn));
    return mayNeedIt && isFree && failedDrainSinceBoot(records[name], needs[name]) === undefined;
  };
  const emptiable = fleet.hypervisors.filter(
    ({ name, up, disabled }) => up && disabled === undefined && !stopping.has(name),
  );
  const held = hosts.flatMap((name): [string, Reason][] => {
    const version = stopping.has(name) ? versionOf(name) : undefined;
    if (version === undefined || !emptiable.some((other) => mayBoot(other.name, version))) return [];
    const finding = `an emptied hypervisor has to boot ${version} before any server is shut down for it`;
    return [[name, { code: 'ring', facts: { finding } }]];
  });
  return Object.fromEntries(held);
}
