/** The check of the notice just before a server is stopped or migrated cold. For use inside a step. */
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { DrainPolicy } from '../drain-policy.ts';
import { whyTooEarly } from '../owner-notices.ts';
import { readUnusedNotices } from './read-notices.ts';
import { whyRestartIsOff } from './read-restarts.ts';

/** Returns why the server must keep running, as a message that names it. */
export async function whyNoticeForbids(
  ctx: Context<unknown>,
  scope: StepScope,
  server: Server,
  policy: DrainPolicy,
): Promise<string | undefined> {
  const agreedBy = policy.agreed?.[server.id]?.by;
  if (agreedBy === 'notice') return whyRestartIsOff(ctx, scope, { ids: [server.id], policy });
  const noticeHours = policy.owners?.noticeHours;
  if (noticeHours === undefined) return undefined;

  const notices = await readUnusedNotices(scope, [server.id]);
  // A wait ends only after its notice period, but the mail may have come back since. That does not matter if the
  // owner has answered it.
  const isUndelivered = notices[server.id]?.delivery.kind === 'undelivered';
  if (agreedBy !== undefined && !(agreedBy === 'owner' && isUndelivered)) return undefined;
  const early = whyTooEarly([server], { notices, noticeHours, now: scope.now().getTime() });
  return early && joinClauses(`${server.name} was not interrupted`, early.reason.facts.finding);
}
