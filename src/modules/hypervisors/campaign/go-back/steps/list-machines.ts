/** The hypervisors and controllers whose boot loaders a campaign looks after. For use inside a step. */

import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { byName } from '../../../../../common/names.ts';
import { quoteReason } from '../../../../../common/text/no-reason.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import { within } from '../../../../../core/engine/within.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { armedAsInDryRun } from '../../../options/settings-fingerprints.ts';
import { controllerSettings } from '../../../reboot/steps/controllers/check-controllers.ts';
import type { ReadinessSettings } from '../../../reboot/steps/readiness/readiness.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { recordFleetCheck } from '../../../tables/steps/record-seen.ts';
import type { PinnedMachine } from '../../../updates/pins/steps/change-pin.ts';

export interface ListedMachine extends PinnedMachine {
  readonly isController: boolean;
  /** Why this run must not change it. */
  readonly whyLeftAlone: string | undefined;
}

const NOVA_MS = 20_000;

/** Adds the hypervisors that have joined since the latest check, if Nova answers at once. */
export async function recordNewHypervisors(ctx: CampaignContext, scope: StepScope): Promise<void> {
  const at = scope.now().getTime();
  const fleet = await within(
    NOVA_MS,
    ctx.cloud.fleet().catch(() => undefined),
  );
  const known = await scope.table(LAST_SEEN).all(() => null);
  if (fleet?.hypervisors.some(({ name }) => !known.has(name)))
    await recordFleetCheck(scope, { fleet, needs: {}, at });
}

/** They come from the latest check, because a pin must not have to wait for Nova, which the same kernel may have hit. */
export async function listBootingMachines(ctx: CampaignContext, scope: StepScope): Promise<ListedMachine[]> {
  const { table, now } = scope;
  const hypervisors = await table(LAST_SEEN).all(({ aggregates }) => aggregates);
  const claims = Object.fromEntries(await table(CLAIMS).all());
  const controllers = controllersOf(ctx.optionsOf?.(ROLL_SERVICES_JOB), [...hypervisors.keys()]);
  return [...hypervisors.keys(), ...controllers].toSorted(byName).map((name) => {
    const aggregates = hypervisors.get(name);
    const claim = currentClaim(claims, name, now().getTime());
    const isController = aggregates === undefined;
    const whyLeftAlone = claim
      ? quoteReason(`${claim.by} has claimed it`, claim.reason)
      : whyOutOfScope(ctx, name, aggregates);
    return { name, isController, settings: settingsOfMachine(ctx, isController), whyLeftAlone };
  });
}

export function settingsOfMachine(
  { options, optionsOf }: CampaignContext,
  isController: boolean,
): ReadinessSettings {
  return isController
    ? { ...controllerSettings(optionsOf?.(ROLL_SERVICES_JOB)), setKernel: options.setKernel }
    : options;
}

/** A controller has no aggregates. */
function whyOutOfScope(
  ctx: CampaignContext,
  name: string,
  aggregates: readonly string[] | undefined,
): string | undefined {
  const { hosts } = ctx.options;
  if (hosts.length > 0 && !hosts.some((typed) => findHypervisor(typed, [name]) === name))
    return 'the option hosts leaves it out';
  if (aggregates === undefined)
    return ctx.scheduleOf?.(ROLL_SERVICES_JOB).armed === true
      ? undefined
      : `the job ${ROLL_SERVICES_JOB} is not armed`;
  const armed = ctx.acting ? ctx.armed : armedAsInDryRun(ctx.armed);
  return whyNotArmed(armed, aggregates) && `the job ${CAMPAIGN_JOB} is not armed for it`;
}
