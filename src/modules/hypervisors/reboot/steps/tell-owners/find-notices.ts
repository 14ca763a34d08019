/** Finds the servers whose owners have to be told of a shutdown or a migration. For use inside a step. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { type EntryToMail, listServer } from '../../../notices/mails/steps/entry-to-mail.ts';
import type { AnnouncedWork } from '../../../notices/outcomes/judge-outcome.ts';
import { findFittingNotice, hasMissedOwner } from '../../../notices/owner-notices.ts';
import { readUnusedNotices } from '../../../notices/steps/read-notices.ts';
import {
  type DrainPolicy,
  decideDrain,
  losesNetworkWhileMoving,
  mayUnpauseBriefly,
} from '../../../obstacles/servers/drain-policy.ts';
import { type OwnerSettings, ownerRulesOf } from '../../../options/owner-options.ts';
import { policyOfPlan, type RebootPlan, serversToNotify } from '../../../planner/reboot-plan.ts';

export type NoticeContext = Context<OwnerSettings & Omit<DrainPolicy, 'owners'>>;

export function findPlannedInterruptions(
  ctx: NoticeContext,
  scope: StepScope,
  plan: RebootPlan,
  work: AnnouncedWork['kind'],
): Promise<EntryToMail[]> {
  const ids = plan.held.flatMap((held) => serversToNotify(held) ?? []);
  return findInterruptions(ctx, scope, { ids, policy: policyOfPlan(ctx.options, plan), work });
}

/** Those of the servers `ids` that their drain policy interrupts, and that have no notice or one that did not arrive. */
export async function findInterruptions(
  ctx: NoticeContext,
  scope: StepScope,
  {
    ids,
    policy,
    work,
  }: { readonly ids: readonly string[]; readonly policy: DrainPolicy; readonly work: AnnouncedWork['kind'] },
): Promise<EntryToMail[]> {
  if (ids.length === 0) return [];
  const now = scope.now().getTime();
  const notices = await readUnusedNotices(scope, ids);
  const needsNotice = (server: Server): boolean => {
    const notice = findFittingNotice(notices, server, now, policy);
    return notice === undefined || hasMissedOwner(notice);
  };
  const wanted = new Set(ids);
  const servers = (await ctx.cloud.trackedFleet()).servers.filter(
    (server) => wanted.has(server.id) && needsNotice(server),
  );
  const owners = await responsibleOwners(ctx, scope, servers);
  const from = now + (ownerRulesOf(ctx.options)?.noticeHours ?? 0) * HOUR_MS;
  return servers.flatMap((server): EntryToMail[] => {
    const kind = chooseNoticeKind(server, policy);
    if (kind === undefined) return [];
    const entry = { kind, server: listServer(server), from };
    return [{ entry, owner: owners[server.id], work: { kind: work, hypervisor: server.hypervisor } }];
  });
}

function chooseNoticeKind(
  server: Server,
  policy: DrainPolicy,
): 'stop' | 'cold-move' | 'unpause' | 'network-gap' | undefined {
  if (mayUnpauseBriefly(server, policy)) return 'unpause';
  if (losesNetworkWhileMoving(server, policy)) return 'network-gap';
  const { does } = decideDrain(server, policy);
  if (does === 'cold') return 'cold-move';
  return does === 'stop' ? does : undefined;
}

export function announcesMoves({ options }: NoticeContext, { order }: RebootPlan): boolean {
  return ownerRulesOf(options)?.announceMoves === true && order.length > 0;
}

export async function findPlannedMoves(
  ctx: NoticeContext,
  scope: StepScope,
  plan: RebootPlan,
): Promise<EntryToMail[]> {
  if (!announcesMoves(ctx, plan)) return [];
  const policy = policyOfPlan(ctx.options, plan);
  const drained = new Set(plan.order.map(({ name }) => name));
  const makingRoom = new Set(plan.order.flatMap(({ makesRoom = [] }) => makesRoom.map(({ id }) => id)));
  const willMove = (server: Server): boolean =>
    makingRoom.has(server.id) ||
    (drained.has(server.hypervisor) && decideDrain(server, policy).does === 'live');
  return findMoves(ctx, scope, willMove);
}

export async function findMoves(
  ctx: NoticeContext,
  scope: StepScope,
  willMove: (server: Server) => boolean,
): Promise<EntryToMail[]> {
  const { servers } = await ctx.cloud.trackedFleet();
  const moving = servers.filter(
    (server) =>
      willMove(server) &&
      decideDrain(server, ctx.options).does === 'live' &&
      !losesNetworkWhileMoving(server, ctx.options),
  );
  const contacts = await ctx.cloud.projectContacts([...new Set(moving.map(({ projectId }) => projectId))]);
  return moving.map((server) => ({
    entry: { kind: 'live-move', server: listServer(server), from: scope.now().getTime() },
    owner: contacts[server.projectId],
    work: { kind: 'reboot', hypervisor: server.hypervisor },
  }));
}
