/** Reads what `checkOwnDrain` needs in order to judge a single hypervisor. For use inside a step. */

import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import { withCandidates } from '../../../../openstack/fleet/candidates.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import type { TargetSettings } from '../../../drain/migrate-settings.ts';
import { findAboveCapacity } from '../../../drain/steps/find-undrainable.ts';
import { readDevicesIfNeeded } from '../../../drain/targets/steps/cold-targets.ts';
import { readAvoidedTargets } from '../../../drain/targets/steps/record-arrivals.ts';
import { readReservations } from '../../../machine/compute-service/steps/reserve.ts';
import { readUnsentQuestions } from '../../../notices/consent/steps/read-unsent-questions.ts';
import { readNoticesSoFar } from '../../../notices/steps/read-notices.ts';
import type { Agreements } from '../../../obstacles/servers/drain-policy.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import type { Exclusions } from '../../../planner/exclusions.ts';
import type { DrainCheckInput } from '../../../planner/reboot-plan.ts';
import { NO_START_LIMITS } from '../../../planner/start-limits.ts';
import { BANDWIDTH } from '../../../tables/bandwidth.ts';
import { isDisabledBy, rebootReason } from '../../../tables/disable-reason.ts';
import { readHost } from '../../../tables/read-host.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import type { Reservations } from '../../../tables/reservations.ts';

interface SingleReboot
  extends Partial<Pick<DrainCheckInput, 'avoid' | 'lastResort' | 'waiting' | 'consents'>> {
  /** Not every drain may make room, whatever the site's rules allow. */
  readonly makeRoom?: number;
  readonly name: string;
  readonly need: RebootNeed;
  readonly fleet: Fleet;
  readonly exclusions: Exclusions;
  readonly armed: Clients['armed'];
  readonly agreed?: Agreements;
  readonly drain?: Pick<TargetSettings, 'mayUseStoppedImage' | 'backAt'>;
}

export async function readInputForOne(
  ctx: Context<RebootSettings>,
  { name, need, fleet, exclusions, armed, agreed, drain, makeRoom = 0, ...rest }: SingleReboot,
  scope: StepScope,
): Promise<DrainCheckInput> {
  const policy = { ...ctx.options, agreed };
  const measured = Object.fromEntries(await scope.table(BANDWIDTH).all());
  const servers = fleet.servers.filter(({ hypervisor }) => hypervisor === name);
  const { retirement } = await readHost(scope, name);
  const { disabled } = fleet.hypervisors.find((host) => host.name === name) ?? {};
  return {
    rules: { ...ctx.options, makeRoom },
    urgencies: {},
    avoid: [],
    waiting: {},
    ...rest,
    // These matter only when a campaign chooses among hypervisors.
    startLimits: NO_START_LIMITS,

    lifetimes: {},
    fleet: await withCandidates(ctx.cloud, fleet, ({ hypervisor }) => hypervisor === name),
    needs: { [name]: need },
    avoided: await readAvoidedTargets(scope, rest.avoid ?? [], drain),
    armed,
    measured,
    ownDisableReason: rebootReason(ctx.runId),
    // Other reserved hypervisors cannot take guests yet.
    reserved: keepOwnReservation(await readReservations(scope), name),
    retiring: isDisabledBy(retirement?.run, disabled) ? [name] : [],
    exclusions,
    policy,
    undrainable: await findAboveCapacity(ctx, scope, { fleet, policy, isWanted: (host) => host === name }),
    notice: await readNoticesSoFar(ctx.options, scope),
    lacksMail: ctx.lacksMail,
    unsentQuestions: await readUnsentQuestions(scope),
    devices: await readDevicesIfNeeded(ctx.cloud, servers, policy),
  };
}

function keepOwnReservation(reservations: Reservations, name: string): Reservations {
  const own = reservations[name];
  return own === undefined ? {} : { [name]: own };
}
