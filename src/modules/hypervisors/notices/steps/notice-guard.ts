/** The check of the notice just before a server is stopped, migrated cold or moved without its network. For use inside a step. */
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { type DrainPolicy, losesNetworkWhileMoving } from '../../obstacles/servers/drain-policy.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import { whyTooEarly } from '../owner-notices.ts';
import { whyRestartIsNotAllowed } from '../restart-dates/steps/read-restarts.ts';
import { readUnusedNotices } from './read-notices.ts';

/** Returns why the server must keep running, as a message that names it. */
export async function whyNoticeForbids(
  ctx: Context<unknown>,
  scope: StepScope,
  server: Server,
  policy: DrainPolicy,
): Promise<string | undefined> {
  const agreedBy = policy.agreed?.[server.id]?.by;
  const isLastResort = agreedBy === 'notice';
  if (isLastResort) return whyRestartIsNotAllowed(ctx, scope, { ids: [server.id], policy });
  const noticeHours = ownerRulesOf(policy)?.noticeHours;
  // An owner who has answered the question knows of it, whatever has become of the mail.
  const hasAnswered = agreedBy === 'link' || agreedBy === 'operator';
  if (noticeHours === undefined || hasAnswered) return undefined;

  const notices = await readUnusedNotices(scope, [server.id]);
  // The run has already waited for the notice period of such a server, but the mail may have bounced since.
  const hasAgreedByDrainPolicy = agreedBy === 'owner';
  if (hasAgreedByDrainPolicy && notices[server.id]?.delivery.kind !== 'undelivered') return undefined;
  const early = whyTooEarly([server], { notices, noticeHours, policy, now: scope.now().getTime() });
  return early && joinClauses(`${server.name} was not interrupted`, early.reason.facts.finding);
}

/** Returns why the server must not be live-migrated yet. Neutron is asked now, because a port can be attached at any time. */
export async function whyPortForbidsMove(
  { cloud }: Context<unknown>,
  scope: Pick<StepScope, 'table' | 'now'>,
  server: Server,
  policy: DrainPolicy,
): Promise<string | undefined> {
  const noticeHours = ownerRulesOf(policy)?.noticeHours;
  const withPort: Server = { ...server, hasDirectPort: true };
  if (!noticeHours || !losesNetworkWhileMoving(withPort, policy)) return undefined;
  if (!(await cloud.hasDirectPort(server.id))) return undefined;
  const notices = await readUnusedNotices(scope, [server.id]);
  return whyTooEarly([withPort], { notices, noticeHours, policy, now: scope.now().getTime() })?.reason.facts
    .finding;
}
