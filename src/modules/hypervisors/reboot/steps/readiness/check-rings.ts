/** Applies the planner's rings to an unattended reboot that no campaign has planned. For use inside a step. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { roomRules } from '../../../options/capacity-options.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { readOpenNeeds } from '../../../outlook/fleet/steps/read-needs.ts';
import type { Exclusions } from '../../../planner/exclusions.ts';
import { limitByAllRings } from '../../../planner/rings/image-rings.ts';
import { listUnderWay, type RingRule } from '../../../planner/rings/rings.ts';
import { holdSource, readHolds } from '../../../tables/read-holds.ts';
import type { KnownNeed } from '../../../tables/reboot-need.ts';
import { LOST_SERVERS, listLostAfterWork } from '../../../tables/watched-servers.ts';
import type { RebootWork } from '../reboot-work.ts';

interface Examination {
  readonly need: KnownNeed;
  readonly fleet: Fleet;
  readonly exclusions: Exclusions;
}

/** Undefined if the hypervisor has a place in the rings, or needs none. */
export async function whyRingsHold(
  work: RebootWork,
  scope: StepScope,
  { need, fleet, exclusions }: Examination,
): Promise<string | undefined> {
  const { ctx, name } = work;
  if (ctx.options.askedBy === 'person' || (await isPlannedByCampaign(work, scope))) return undefined;
  const rings = await readRings(ctx, scope, { needs: { [name]: need }, fleet, exclusions });
  const why = rings.whyNot({ name });
  if (why !== undefined || !rings.competesForPlace(name)) return why;
  const { isRunning } = await scope.activityOf(CAMPAIGN_JOB);
  return isRunning ? 'a campaign is running, and may have given away the places of the ring' : undefined;
}

/** The site's rings, in which the hypervisors of `needs` ask for a place. */
export async function readRings(
  ctx: Context<RebootSettings>,
  scope: StepScope,
  { needs, fleet, exclusions }: Omit<Examination, 'need'> & { readonly needs: Record<string, KnownNeed> },
): Promise<RingRule> {
  const underWay = listUnderWay(fleet, await readHolds(holdSource(scope), fleet.hypervisors));
  return limitByAllRings(readSiteRules(ctx), {
    ...exclusions,
    fleet,
    needs: { ...(await readOpenNeeds(scope, [])), ...needs },
    lost: listLostAfterWork(await scope.table(LOST_SERVERS).all()),
    ready: Object.keys(needs),
    underWay: underWay.filter((other) => !(other in needs)),
    sources: [],
    reach: roomRules(ctx.options).reach,
  });
}

/** A site's own job may start `reboot-hypervisor` too. */
export async function isPlannedByCampaign({ ctx }: RebootWork, { requestOf }: StepScope): Promise<boolean> {
  const { kind, by } = ctx.trigger;
  return kind === 'run' && by !== undefined && (await requestOf(by))?.job === CAMPAIGN_JOB;
}
