/** Finds the servers whose owners have to be told of a shutdown or a migration. For use inside a step. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { type EntryToMail, listServer } from '../../../notices/mails/steps/entry-to-mail.ts';
import type { AnnouncedWork } from '../../../notices/outcomes/judge-outcome.ts';
import { unexpiredNotice } from '../../../notices/owner-notices.ts';
import { readUnusedNotices } from '../../../notices/steps/read-notices.ts';
import { type DrainPolicy, decideDrain } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerSettings } from '../../../options/owner-options.ts';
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
  const now = scope.now().getTime();
  const notices = await readUnusedNotices(scope, ids);
  const needsNotice = (id: string): boolean => {
    const notice = unexpiredNotice(notices, id, { now });
    return notice === undefined || notice.delivery.kind === 'undelivered';
  };
  const unnotified = new Set(ids.filter(needsNotice));
  if (unnotified.size === 0) return [];
  const servers = (await ctx.cloud.trackedFleet()).servers.filter(({ id }) => unnotified.has(id));
  const owners = await responsibleOwners(ctx, scope, servers);
  const from = now + (ctx.options.owners?.noticeHours ?? 0) * HOUR_MS;
  return servers.flatMap((server): EntryToMail[] => {
    const { does } = decideDrain(server, policy);
    if (does !== 'stop' && does !== 'cold') return [];
    const entry = { kind: does === 'stop' ? 'stop' : 'cold-move', server: listServer(server), from } as const;
    return [{ entry, owner: owners[server.id], work: { kind: work, hypervisor: server.hypervisor } }];
  });
}

export function announcesMoves({ options }: NoticeContext, { order }: RebootPlan): boolean {
  return options.owners?.announceMoves === true && order.length > 0;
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
    (server) => willMove(server) && decideDrain(server, ctx.options).does === 'live',
  );
  const contacts = await ctx.cloud.projectContacts([...new Set(moving.map(({ projectId }) => projectId))]);
  return moving.map((server) => ({
    entry: { kind: 'live-move', server: listServer(server), from: scope.now().getTime() },
    owner: contacts[server.projectId],
    work: { kind: 'reboot', hypervisor: server.hypervisor },
  }));
}
