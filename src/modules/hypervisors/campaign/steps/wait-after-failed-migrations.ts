/** Starts waiting for the servers whose migration has failed again tonight, so that their owners are asked a day sooner. */
import { tryStep } from '../../../../core/steps/try-step.ts';
import { isRepeatedFailure } from '../../names/obstacle.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { planReboots } from '../../planner/reboot-order.ts';
import type { CampaignStop } from '../campaign-result.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import type { CampaignPlan } from '../planning/steps/plan-campaign.ts';
import { readPendingNeeds } from '../planning/steps/read-pending-needs.ts';
import { PLANNER, readPlannerInput } from '../planning/steps/read-planner-input.ts';
import type { CampaignNight } from './campaign-night.ts';
import { listNowWaiting, startWaitingForServers } from './start-waiting-for-servers.ts';

/**
 * At the end of a run, disables the hypervisors whose servers keep failing to migrate, and begins to wait for
 * those servers. If the campaign has ended early (`stop`), it skips the hypervisors that the remaining drains need as
 * targets, and leaves those to the next campaign.
 */
export async function waitAfterFailedMigrations(
  ctx: CampaignContext,
  night: CampaignNight & { readonly plan: CampaignPlan },
  stop: CampaignStop | undefined,
): Promise<void> {
  const { plan, outcomes } = night;
  const blockedTonight = new Set(
    outcomes.flatMap(({ name, code }) => (isRepeatedFailure(code) ? [name] : [])),
  );
  // The option `maxWaiting` limits how many hypervisors may be disabled for that at once.
  if (blockedTonight.size === 0 || plan.waits.length >= ctx.options.maxWaiting) return;
  if (isCloudSuspect(ctx, night, stop)) return;

  const planned = await tryStep(() =>
    chooseHypervisorsToWait(ctx, night, {
      blockedTonight,
      hasEndedEarly: stop !== undefined,
    }),
  );
  if (!planned.ok) return;
  const replanned: CampaignNight = { ...night, plan: { ...plan, ...planned.value }, waitStarts: new Map() };
  await startWaitingForServers(ctx, replanned, replanned.plan.waits);
  const started = listNowWaiting(replanned);
  for (const [index, outcome] of outcomes.entries()) {
    if (!started.includes(outcome.name)) continue;
    outcomes[index] = { ...outcome, isWaiting: true };
  }
}

/** After a failed health check, an open breaker or many failed drains, the cloud is a likelier cause than the servers. */
function isCloudSuspect(
  { options }: CampaignContext,
  { plan, outcomes }: CampaignNight,
  stop: CampaignStop | undefined,
): boolean {
  if (stop?.isUnhealthy || stop?.openBreaker) return true;
  const { maxGivenBack: maxFailedDrains } = options;
  return whyNoMoreDrains({ outcomes, order: plan.order }, maxFailedDrains) !== null;
}

interface WaitingLimits {
  readonly blockedTonight: ReadonlySet<string>;
  readonly hasEndedEarly: boolean;
}

/** Returns two fields of a plan under their stored names: the hypervisors that are to wait, and the failing servers. */
function chooseHypervisorsToWait(
  ctx: CampaignContext,
  night: CampaignNight & { readonly plan: CampaignPlan },
  { blockedTonight, hasEndedEarly }: WaitingLimits,
) {
  const { plan } = night;
  const waiting = new Set(plan.waits.map(({ name }) => name));
  const label = 'Plan the waits for servers whose migration keeps failing';
  return ctx.step('plan the waits for stubborn servers', { effect: 'read', label }, async (scope) => {
    const pending = Object.entries(await readPendingNeeds(ctx, scope, night));
    const needs = Object.fromEntries(pending.filter(([name]) => !waiting.has(name)));
    const input = await readPlannerInput(ctx, scope, { site: ctx, needs, deadline: plan.deadline });
    const { waits, stubborn: serversThatKeepFailing = [] } = await scope.compute(PLANNER, planReboots, input);
    const notNeededAsTargets = waits.filter(({ startsFirst }) => startsFirst);
    const mayStart = hasEndedEarly ? notNeededAsTargets : waits;
    return {
      waits: mayStart.filter(({ name }) => blockedTonight.has(name)),
      stubborn: serversThatKeepFailing,
    };
  });
}
