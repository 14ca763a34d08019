/**
 * Keeps new servers off GPU nodes whose restart has been announced. Each newcomer would need a notice of its own, so a
 * busy node would never be rebooted.
 */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import { parseInstants, toIso } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { reserve } from '../../../machine/compute-service/steps/reserve.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { chooseClosures } from '../../../planner/restarts/closures.ts';
import { readPendingNeeds } from '../../planning/steps/read-pending-needs.ts';
import { readPlannerInput } from '../../planning/steps/read-planner-input.ts';
import { checkBeforeStart } from '../../steps/before-start/start-checks.ts';
import type { CampaignNight } from '../../steps/campaign-night.ts';

const CLOSURES_MODULE = import.meta.resolve('../../../planner/restarts/closures.ts');
/** If a restart is further away than this, a later campaign disables the hypervisor. */
const MAX_DISABLED_MS = 6 * DAY_MS;

/** Disables those hypervisors by reserving them. A reservation ends by itself if no campaign reboots the hypervisor. */
export async function disableUntilRestart(ctx: CampaignContext, night: CampaignNight): Promise<void> {
  const chosen = await tryStep(() =>
    ctx.step(
      'choose hypervisors to close',
      { effect: 'read', label: 'Choose which hypervisors get no new servers' },
      (scope) => chooseHypervisors(ctx, scope, night),
    ),
  );
  if (!chosen.ok || chosen.value.names.length === 0) return;
  const { names, until } = parseInstants(chosen.value, { until: true });
  const why = 'it accepts no new servers until its announced restart';
  const candidates = names.map((name) => ({ name, why, label: `closing ${name}` }));
  const { passed } = await checkBeforeStart(ctx, night, candidates, leaveEnabled);
  for (const name of passed) {
    const reserved = await tryStep(() => reserve(ctx, name, until, { forRestarts: true }));
    const isDisabledByThisRun = reserved.ok && reserved.value.ours;
    if (isDisabledByThisRun)
      ctx.note({
        subject: `hypervisor ${name}`,
        verdict: Verdict.notStarted,
        code: 'blocked',
        why,
        until: toIso(until),
      });
  }
}

function leaveEnabled(): void {}

async function chooseHypervisors(ctx: CampaignContext, scope: StepScope, night: CampaignNight) {
  const { plan } = night;
  const plannerInput = await readPlannerInput(ctx, scope, {
    site: ctx,
    needs: await readPendingNeeds(ctx, scope, night),
    deadline: plan.deadline,
  });
  const { names, until } = await scope.compute(
    CLOSURES_MODULE,
    chooseClosures,
    plannerInput,
    scope.now().getTime() + MAX_DISABLED_MS,
  );
  return { names, until: toIso(until) };
}
