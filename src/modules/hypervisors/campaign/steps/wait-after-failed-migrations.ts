/** Starts waiting for the servers whose migration has failed again tonight, so that their owners are asked a day sooner. */
import { tryStep } from '../../../../core/steps/try-step.ts';
import { isRepeatedFailure } from '../../names/obstacle.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { planReboots } from '../../reboot/plan/reboot-order.ts';
import { listPendingReboots } from '../campaign-progress.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import type { CampaignStop } from '../night-tally.ts';
import type { CampaignNight } from './campaign-night.ts';
import type { CampaignPlan } from './plan-campaign.ts';
import { PLANNER, readPlannerInput } from './read-planner-input.ts';
import { listStartedWaits, startWaits, type WaitStarts } from './start-waits.ts';

/**
 * At the end of a run, disables the hypervisors whose servers keep failing to migrate, and starts a run that waits for
 * those servers. If the campaign has ended early (`stop`), it skips the hypervisors that the remaining drains need as
 * targets, and leaves those to the next campaign.
 */
export async function waitAfterFailedMigrations(
  ctx: Campaign,
  night: CampaignNight & { readonly plan: CampaignPlan },
  stop: CampaignStop | undefined,
): Promise<void> {
  const { plan, outcomes } = night;
  const blockedTonight = new Set(
    outcomes.flatMap(({ name, code }) => (isRepeatedFailure(code) ? [name] : [])),
  );
  const freeWaitSlots = ctx.options.maxWaiting - plan.waits.length;
  if (blockedTonight.size === 0 || freeWaitSlots <= 0) return;
  if (isCloudSuspect(ctx, night, stop)) return;

  const planned = await tryStep(() =>
    planWaits(ctx, night, { blockedTonight, freeWaitSlots, hasEndedEarly: stop !== undefined }),
  );
  if (!planned.ok) return;
  const waitStarts: WaitStarts = new Map();
  await startWaits(
    ctx,
    { ...night, plan: { ...plan, ...planned.value } },
    { waits: planned.value.waits, waitStarts },
  );
  const started = listStartedWaits(waitStarts);
  for (const [index, outcome] of outcomes.entries()) {
    if (!started.includes(outcome.name)) continue;
    outcomes[index] = { ...outcome, isWaiting: true };
    ctx.note({ subject: `hypervisor ${outcome.name}`, verdict: 'waits', why: outcome.why });
  }
}

/** After a failed health check, an open breaker or many failed drains, the cloud is a likelier cause than the servers. */
function isCloudSuspect(
  { options }: Campaign,
  { plan, outcomes }: CampaignNight,
  stop: CampaignStop | undefined,
): boolean {
  if (stop?.isUnhealthy || stop?.openBreaker) return true;
  const { maxGivenBack: maxFailedDrains } = options;
  return whyNoMoreDrains({ outcomes, order: plan.order }, maxFailedDrains) !== null;
}

interface WaitLimits {
  readonly blockedTonight: ReadonlySet<string>;
  readonly freeWaitSlots: number;
  readonly hasEndedEarly: boolean;
}

function planWaits(
  ctx: Campaign,
  night: CampaignNight & { readonly plan: CampaignPlan },
  { blockedTonight, freeWaitSlots, hasEndedEarly }: WaitLimits,
) {
  const { plan } = night;
  const waiting = new Set(plan.waits.map(({ name }) => name));
  const pending = new Set(listPendingReboots(night)).difference(waiting);
  const needs = Object.fromEntries(Object.entries(plan.needs).filter(([name]) => pending.has(name)));
  const label = 'Plan the waits for servers whose migration keeps failing';
  return ctx.step('plan the waits for stubborn servers', { effect: 'read', label }, async (scope) => {
    const input = await readPlannerInput(ctx, scope, { site: ctx, needs, deadline: plan.deadline });
    const { waits, stubborn: keepFailing = [] } = await scope.compute(PLANNER, planReboots, {
      ...input,
      maxWaiting: freeWaitSlots,
    });
    const notNeededAsTargets = waits.filter(({ startsFirst }) => startsFirst);
    const mayStart = hasEndedEarly ? notNeededAsTargets : waits;
    return { waits: mayStart.filter(({ name }) => blockedTonight.has(name)), stubborn: keepFailing };
  });
}
