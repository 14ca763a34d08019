/** While live migration is broken, a campaign tries to move one server. This file chooses it. For use inside a step. */

import { compareText } from '../../../../common/text/compare-text.ts';
import type { StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { Guest } from '../../drain/steps/guest.ts';
import { asGuest } from '../../drain/steps/read-guests.ts';
import { chooseAnother } from '../../drain/targets/steps/migration-target.ts';
import { findHostReasons } from '../../obstacles/kinds/host-obstacles.ts';
import { decideDrain, losesNetworkWhileMoving } from '../../obstacles/servers/drain-policy.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { findOwnHypervisors } from '../../options/own-servers.ts';
import { readExclusions } from '../../planner/steps/read-exclusions.ts';
import { currentClaim } from '../../tables/claims.ts';
import { nightOf } from '../../tables/nights.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { SERVER_MOVES } from '../../tables/servers.ts';

/** Each search for a target asks the cloud. */
const MAX_CANDIDATES = 20;

interface Search {
  readonly needs: Readonly<Record<string, RebootNeed>>;
  readonly settings: CampaignContext['options'];
}

/**
 * Returns at most one server, and for a schedule only once a night. Servers take turns, so that a stubborn one cannot keep
 * the stop up. Those that have to move anyway go first, and of them the oldest, because a new server may be able to move
 * while the others cannot.
 */
export async function chooseTestMigration(
  ctx: CampaignContext,
  scope: StepScope,
  { needs, settings }: Search,
): Promise<{ readonly guest: Guest; readonly from: string }[]> {
  const histories = await scope.table(SERVER_MOVES).all();
  const latest = [...histories.values()]
    .flat()
    .filter(({ how }) => how === 'failed')
    .toSorted((a, b) => a.endedAt - b.endedAt)
    .at(-1);
  const wasTriedTonight =
    latest && nightOf(latest.endedAt, ctx.zone) === nightOf(scope.now().getTime(), ctx.zone);
  if (wasTriedTonight && ctx.trigger.kind === 'cron') return [];

  const failedAt = ({ id }: Server) =>
    histories.get(id)?.findLast(({ how }) => how === 'failed')?.endedAt ?? 0;
  const mayStay = ({ hypervisor }: Server) => Number(needs[hypervisor]?.need !== 'yes');
  const candidates = (await listMovable(ctx, scope, { needs, settings })).toSorted(
    (a, b) => failedAt(a) - failedAt(b) || mayStay(a) - mayStay(b) || compareText(a.createdAt, b.createdAt),
  );
  for (const { id, hypervisor: from } of candidates.slice(0, MAX_CANDIDATES)) {
    const server = await ctx.cloud.server(id);
    if (server?.hypervisor !== from || decideDrain(server, settings).does !== 'live') continue;
    const { mbPerSecond } = settings;
    const failedTo = latest?.failedTo;
    const guest = { ...(await asGuest(ctx, server, 'live', settings)), mbPerSecond, target: null, failedTo };
    const choice = { tried: [], lastChoices: failedTo };
    const target = await chooseAnother(ctx, scope, { guest, from, settings }, choice);
    if (target !== undefined) return [{ guest: { ...guest, target }, from }];
  }
  return [];
}

/** The running servers of the hypervisors that this campaign may work on. */
async function listMovable(
  ctx: CampaignContext,
  scope: StepScope,
  { needs, settings }: Search,
): Promise<Server[]> {
  const { claims, now } = await readExclusions(ctx, scope);
  const fleet = await ctx.cloud.trackedFleet();
  const own = findOwnHypervisors(fleet, settings);
  const sources = fleet.hypervisors.filter(({ name, aggregates, disabled, up }) => {
    const claim = currentClaim(claims, name, now);
    const host = { need: needs[name], aggregates, claim, disabled, isServiceDown: !up };
    return name in needs && findHostReasons({ ...host, rules: settings, armed: ctx.armed }).length === 0;
  });
  const names = new Set(sources.map(({ name }) => name)).difference(own);
  return fleet.servers.filter(
    (server) =>
      names.has(server.hypervisor) &&
      server.status === 'ACTIVE' &&
      decideDrain(server, settings).does === 'live' &&
      !losesNetworkWhileMoving(server, settings),
  );
}
