/** Keeps a hypervisor whose owners have agreed to a restart from being the first to boot an update. For use inside a step. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { isLaterTurn } from '../../../obstacles/ends-by-itself.ts';
import { findUnbootedVersions } from '../../../planner/restarts/first-boots.ts';
import { listUnmovable } from '../../../planner/restarts/last-resort.ts';
import type { RingRule } from '../../../planner/rings/rings.ts';
import type { RingInput } from '../../../planner/rings/rollout-progress.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { PLAN_OBSTACLES } from '../../../tables/plan-obstacles.ts';
import { failedDrainSinceBoot } from '../../../tables/reboots.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';

/** An older answer may be from before the update. */
const FRESH_MS = 12 * HOUR_MS;

/** Undefined unless the next campaign can be expected to boot the update on an emptied hypervisor. */
export async function whyAnotherBootsFirst(
  { ctx, name }: RebootWork,
  { table }: StepScope,
  { fleet, needs, records, now }: RingInput,
  rings: RingRule,
): Promise<string | undefined> {
  const versionOf = findUnbootedVersions(needs, records);
  const version = versionOf(name);
  const { armed, cron } = ctx.scheduleOf?.(CAMPAIGN_JOB) ?? {};
  const stopping = new Set(
    listUnmovable({ policy: ctx.options }, fleet.servers).map(({ hypervisor }) => hypervisor),
  );
  if (version === undefined || !stopping.has(name) || !armed || cron === undefined) return undefined;

  const [seen, obstacles] = [await table(LAST_SEEN).all(), await table(PLAN_OBSTACLES).all()];
  const isCandidate = (other: string): boolean => {
    const mayNeedIt = versionOf(other) === version || now - (seen.get(other)?.answer?.at ?? now) > FRESH_MS;
    const reasons = obstacles.get(other)?.reasons;
    const isFree = reasons === undefined || (reasons.length > 0 && reasons.every(isLaterTurn));
    return mayNeedIt && isFree && failedDrainSinceBoot(records[other], needs[other]) === undefined;
  };
  const first = fleet.hypervisors
    .filter((host) => host.up && host.disabled === undefined && !stopping.has(host.name))
    .find(
      (host) => isCandidate(host.name) && rings.whyNot({ name: host.name, keepsDate: true }) === undefined,
    );
  return first && `an emptied hypervisor has to boot ${version} before any server is shut down for it`;
}
