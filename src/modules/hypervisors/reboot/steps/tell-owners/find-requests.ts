/** Finds the owners who can remove an obstacle of a plan, and are due to be asked. For use inside a step. */
import { DAY_MS, HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { isUnrepairedMove } from '../../../harm/lost-servers/still-down.ts';
import type { ServerCause } from '../../../names/server-cause.ts';
import { type EntryToMail, listServer } from '../../../notices/mails/steps/entry-to-mail.ts';
import { chooseRequestDate } from '../../../notices/request-date.ts';
import { readRestartNotice } from '../../../notices/restart-dates/steps/read-restarts.ts';
import { findRemovableCause, needsShutdown } from '../../../obstacles/servers/owner-requests.ts';
import { type OwnerSettings, ownerRulesOf } from '../../../options/owner-options.ts';
import { readUrgencies } from '../../../outlook/deadlines/steps/read-urgencies.ts';
import type { RebootPlan } from '../../../planner/reboot-plan.ts';
import { NOTICE_RECEIPTS, newsKey, OWNER_NEWS } from '../../../tables/owner-notices.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import { readComingNights } from '../readiness/read-last-resort.ts';

interface RemovableObstacle {
  readonly id: string;
  readonly hypervisor: string;
  readonly cause: ServerCause['code'];
  /** Its drain policy says that the owner does not want to be asked. */
  readonly hasVeto?: boolean;
  /** The server cannot leave once the cause is gone, either. */
  readonly needsRestart?: boolean;
}

/** A week, less the hours by which the starts of two campaigns may differ. */
const REMIND_AFTER_MS = 7 * DAY_MS - 6 * HOUR_MS;
const REST_OF_DAY_MS = 12 * HOUR_MS;

/** The servers of waiting hypervisors are left out, because their runs put the same request to their owners. */
export function listRemovableObstacles({
  held: leftOut,
  waits,
}: Pick<RebootPlan, 'held' | 'waits'>): RemovableObstacle[] {
  return leftOut.flatMap(({ name: hypervisor, reasons = [] }) =>
    reasons.flatMap(({ code, facts }): RemovableObstacle[] => {
      if (code === 'resized-away')
        return facts.servers
          .filter(({ to }) => waits.every(({ name }) => name !== to))
          .map(({ id, isOwnerAsked }) => ({
            id,
            hypervisor,
            cause: 'unconfirmed-resize',
            hasVeto: !isOwnerAsked,
          }));
      if (code !== 'servers-block') return [];
      return facts.servers.flatMap((server) => {
        const cause = findRemovableCause(server);
        if (cause === undefined) return [];
        const needsRestart = needsShutdown(server.cause.code) && !needsShutdown(cause);
        return [{ id: server.id, hypervisor, cause, needsRestart }];
      });
    }),
  );
}

/** Without `owners.ask`, the owners are only looked up, so that operators know whom to ask. */
export async function findRequests(
  ctx: Context<OwnerSettings>,
  scope: StepScope,
  plan: RebootPlan,
): Promise<EntryToMail[]> {
  const obstacles = listRemovableObstacles(plan);
  const now = scope.now().getTime();
  const toAsk: (RemovableObstacle & { readonly server: Server; readonly isLookupOnly: boolean })[] = [];
  for (const obstacle of new Map(obstacles.map((one) => [one.id, one])).values()) {
    if (await isOursToRepair(scope, obstacle)) continue;
    const isLookupOnly = ownerRulesOf(ctx.options)?.ask !== true || obstacle.hasVeto === true;
    if (await wasAskedRecently(scope, obstacle, { isLookupOnly })) continue;
    const server = await ctx.cloud.server(obstacle.id);
    if (server !== undefined) toAsk.push({ ...obstacle, server, isLookupOnly });
  }
  if (toAsk.length === 0) return [];

  const owners = await responsibleOwners(
    ctx,
    scope,
    toAsk.map(({ server }) => server),
  );
  const urgencies = await readUrgencies(ctx, scope, plan.deadline);
  const news = await scope.table(OWNER_NEWS).all();
  const { nights } = await readComingNights(ctx, scope);
  const requests = toAsk.map(
    async ({ server, hypervisor, cause, isLookupOnly, needsRestart }): Promise<EntryToMail> => {
      const last = news.get(newsKey('request', server.id));
      const earlier =
        last?.entry.kind === 'request' && last.entry.cause === cause && !last.isUnsent
          ? last.entry
          : undefined;
      const date = chooseRequestDate({
        now,
        zone: ctx.zone ?? 'UTC',
        dueAt: urgencies[hypervisor]?.dueAt,
        nights,
        restart: (await readRestartNotice(scope, server))?.restart,
        noticeHours: needsRestart ? (ownerRulesOf(ctx.options)?.noticeHours ?? 0) : 0,
        earlier,
      });
      return {
        entry: { kind: 'request', server: listServer(server), cause, ...date },
        owner: owners[server.id],
        work: { kind: 'reboot', hypervisor },
        isUnsent: isLookupOnly,
      };
    },
  );
  return Promise.all(requests);
}

/** An ERROR that our own migration has caused is up to operators, and the owner has had a mail about it. */
async function isOursToRepair({ table }: StepScope, { id, cause }: RemovableObstacle): Promise<boolean> {
  const loss = cause === 'in-error' ? await table(LOST_SERVERS).get(id) : undefined;
  return loss !== undefined && isUnrepairedMove(loss);
}

/** Whether the same request has reached the owner so recently that no reminder is due. */
async function wasAskedRecently(
  { table, now }: StepScope,
  obstacle: RemovableObstacle,
  { isLookupOnly }: { readonly isLookupOnly: boolean },
): Promise<boolean> {
  const last = await table(OWNER_NEWS).get(newsKey('request', obstacle.id));
  if (last === undefined) return false;
  const isSameRequest = last.entry.kind === 'request' && last.entry.cause === obstacle.cause;
  const needsFirstMail = last.isUnsent === true && !isLookupOnly;
  if (!isSameRequest || needsFirstMail) return false;

  const hadAddress = last.email !== null;
  const receipt = last.receipt === undefined ? undefined : await table(NOTICE_RECEIPTS).get(last.receipt);
  const hasArrived = hadAddress && receipt?.state !== 'refused';
  // The reminder after her date is what tells operators to act, so it does not wait for the end of the week.
  const by = last.entry.kind === 'request' && !last.isUnsent ? last.entry.by : undefined;
  const remindAt = Math.min(last.at + REMIND_AFTER_MS, (by ?? Infinity) + REST_OF_DAY_MS);
  return hasArrived && now().getTime() < remindAt;
}

/** Deletes the requests that were met. A request for a shutdown stays until the reboot, after which its owner is told. */
export async function forgetMetRequests({ table }: StepScope, plan: RebootPlan): Promise<void> {
  const blocking = new Set(listRemovableObstacles(plan).map(({ id }) => id));
  const considered = new Set([
    ...plan.later,
    ...[...plan.order, ...plan.waits, ...plan.held].map(({ name }) => name),
  ]);
  for (const [key, { entry, hypervisor }] of await table(OWNER_NEWS).all()) {
    if (entry.kind !== 'request' || needsShutdown(entry.cause) || blocking.has(entry.server.id)) continue;
    if (considered.has(hypervisor)) table(OWNER_NEWS).delete(key);
  }
}
