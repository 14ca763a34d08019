/** Adds to the planner's input what a forecast needs. For use inside a step. */

import { rootJobOf } from '../../../../../common/run-names.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { loadConsentLookup } from '../../../notices/consent/steps/read-consent.ts';
import { type Agreements, hasAgreedInAdvance } from '../../../obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../../../options/owner-options.ts';
import type { Obstructed } from '../../../outlook/fleet/obstructed.ts';
import {
  markUndrainableAsNotReady,
  withMaintenancesAsClaims,
  withoutRestartsAfterOutages,
} from '../../../outlook/forecast/forecast-assumptions.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { holderOf, isRebooting } from '../../../tables/holder.ts';
import { MAINTENANCES } from '../../../tables/maintenances.ts';

/** A hypervisor does not answer during its reboot, but is not blocked. */
const NEED_WHILE_BOOTING = {
  need: 'yes',
  why: 'it is rebooting',
  bootId: '',
  running: '',
  next: '',
} as const;

/**
 * Unlike tonight's plan, a forecast looks past the maintenances and reboots that will end by themselves, and counts on
 * the restarts that owners have agreed to.
 */
export async function readForecastInput(
  ctx: Context<unknown>,
  scope: StepScope,
  plannerInput: RebootPlanInput,
  obstructed: readonly Obstructed[],
): Promise<RebootPlanInput> {
  const input = withoutRestartsAfterOutages(withMaintenancesAsClaims(plannerInput), [
    ...(await scope.table(MAINTENANCES).all()).values(),
  ]);
  const needs = { ...input.needs };
  for (const name of listRebooting(input))
    if (needs[name]?.need === 'unclear') needs[name] = NEED_WHILE_BOOTING;
  return {
    ...input,
    policy: { ...input.policy, agreed: await readAgreements(ctx, scope, input) },
    needs: markUndrainableAsNotReady(needs, obstructed),
  };
}

/** Lists the hypervisors that a campaign is draining or rebooting. Those that only wait for their servers do not count. */
export function listRebooting(input: RebootPlanInput): string[] {
  const rebooting = input.fleet.hypervisors.filter((host) => {
    const holder = holderOf(host, input);
    return isRebooting(holder) && rootJobOf(holder.run) === CAMPAIGN_JOB;
  });
  return rebooting.map(({ name }) => name);
}

/** The consents to a restart that drain policies state, and those that owners have given during a wait. */
async function readAgreements(
  ctx: Context<unknown>,
  scope: StepScope,
  { fleet: { servers }, waiting, policy }: RebootPlanInput,
): Promise<Agreements> {
  const questions = await scope.table(OWNER_QUESTIONS).all();
  const asked = servers.filter(({ id, hypervisor }) => questions.has(id) && hypervisor in waiting);
  // A drain policy allows a restart only after a notice period, which never begins without a mail relay.
  const canNotify = !ctx.lacksMail || !ownerRulesOf(policy)?.noticeHours;
  const inAdvance = servers.filter((server) => canNotify && hasAgreedInAdvance(server, policy));
  const agreed: Record<string, Agreements[string]> = Object.fromEntries(
    inAdvance.map(({ id, status, locked }) => [id, { by: 'owner', askedIn: { status, locked } }]),
  );
  if (asked.length === 0) return agreed;
  const consentOf = await loadConsentLookup(ctx, scope);
  for (const server of asked) {
    const { answer } = await consentOf(server, waiting[server.hypervisor]!.run);
    if (answer?.kind === 'yes' && (canNotify || answer.by !== 'owner'))
      agreed[server.id] = { by: answer.by, askedIn: questions.get(server.id)?.askedIn };
  }
  return agreed;
}
