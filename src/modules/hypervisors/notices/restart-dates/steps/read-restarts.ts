/** Reads whether servers may be restarted as the last resort. For use inside a step. */
import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { formatText } from '../../../../../core/reports/text.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import { isFrom, newestFirst } from '../../../../openstack/owners/replies.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_REPLIES } from '../../../../openstack/owners/tables.ts';
import { Verdict } from '../../../names/verdict.ts';
import { describeRestartProhibition } from '../../../obstacles/servers/describe-restarts.ts';
import type { DrainPolicy } from '../../../obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../../../options/owner-options.ts';
import {
  addressStatusAt,
  DELIVERY_PROBLEMS,
  NOTICE_RECEIPTS,
  OWNER_REFUSALS,
  type ServerNotice,
} from '../../../tables/owner-notices.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { readUnusedNotice } from '../../steps/read-notices.ts';
import { mayRestartNow, type RestartFacts, restartStatus, whyUnsafeToRestart } from '../restart-notices.ts';

const REQUESTS_AT_ONCE = 8;

/** Returns the facts by server ID. It makes a request to the cloud for each server. */
export async function readRestartFacts(
  ctx: Context<unknown>,
  scope: StepScope,
  servers: readonly Server[],
): Promise<Map<string, RestartFacts>> {
  if (servers.length === 0) return new Map();
  const { table } = scope;
  const replies = [...(await table(OWNER_REPLIES).all()).values()];
  const owners = await responsibleOwners(ctx, scope, servers);
  const repliesWithTime = replies
    .filter(({ topic, time }) => topic === 'reboot' && time !== undefined)
    .toSorted(newestFirst);
  const entries = await mapWithLimit(
    servers,
    REQUESTS_AT_ONCE,
    async (server): Promise<[string, RestartFacts]> => {
      const { id } = server;
      const owner = owners[id]?.email;
      if (owner === undefined) return [id, {}];
      const notice = await readRestartNotice(scope, server);
      const facts = {
        owner,
        isContact: owners[id]?.by === 'project',
        notice,
        needsSecret: await ctx.cloud.mayHaveEncryptedVolume(id),
        receipt: notice?.restart && (await table(NOTICE_RECEIPTS).get(notice.restart.receipt)),
        deliveryProblem: addressStatusAt(
          await table(DELIVERY_PROBLEMS).get(mailKey(owner)),
          scope.now().getTime(),
        ),
        reply: repliesWithTime.find((reply) => reply.server.id === id && isFrom(reply, owner)),
        refusal: await table(OWNER_REFUSALS).get(id),
      };
      return [id, facts];
    },
  );
  return new Map(entries);
}

/** A notice is about one reboot of one hypervisor, even if the server was not restarted for it. */
export async function readRestartNotice(
  scope: StepScope,
  { id, hypervisor }: Server,
): Promise<ServerNotice | undefined> {
  const notice = await readUnusedNotice(scope, id);
  if (notice?.restart?.hypervisor !== hypervisor) return undefined;
  const reboot = await scope.table(REBOOTS).get(hypervisor);
  return reboot?.verdict === Verdict.rebooted && reboot.at > notice.at ? undefined : notice;
}

/** Repeats the safeguards at the moment of acting, for those of the servers `ids` that stop only because of a notice. */
export async function whyRestartIsNotAllowed(
  ctx: Context<unknown>,
  scope: StepScope,
  { ids, policy }: { readonly ids: readonly string[]; readonly policy: DrainPolicy },
): Promise<string | undefined> {
  const announcedIds = ids.filter((id) => policy.agreed?.[id]?.by === 'notice');
  if (announcedIds.length === 0) return undefined;
  const fleet = await ctx.cloud.trackedFleet();
  const stopping = fleet.servers.filter(({ id, status }) => ids.includes(id) && status !== 'SHUTOFF');
  const servers = stopping.filter(({ id }) => announcedIds.includes(id));
  const facts = await readRestartFacts(ctx, scope, servers);
  for (const server of servers) {
    const status = restartStatus(
      facts.get(server.id)!,
      ownerRulesOf(policy)?.noticeHours ?? Infinity,
      scope.now().getTime(),
    );
    const prohibition =
      status.kind === 'prohibited'
        ? status.prohibition
        : whyUnsafeToRestart(server, stopping, { fleet, policy });
    if (prohibition !== undefined)
      return `${server.name} was not stopped. ${formatText(describeRestartProhibition(prohibition), ctx.zone ?? 'UTC')}`;
    if (!mayRestartNow(status, scope.now().getTime()))
      return `${server.name} was not stopped, because its restart is no longer announced for this time`;
  }
  return undefined;
}
