/** The effect of an owner's reply on notices about a finding. No reply resolves a finding or moves its deadline. */
import { DAY_MS } from '../../../common/time/duration.ts';
import { disputedUntil, type OwnerReply } from '../../openstack/owners/replies.ts';
import type { EvaluatedFinding } from '../findings/finding-history.ts';
import { changedAt } from './notice-log.ts';
import type { ServerWithOwner } from './notice-types.ts';

/** How long "fixed" is believed without a newer report of the server. */
const UNCONFIRMED_MS = 7 * DAY_MS;

/** The newest reply about the finding, unless the finding has changed since its mail. */
export function replyTo(finding: EvaluatedFinding, { replies }: ServerWithOwner): OwnerReply | undefined {
  const reply = replies?.find(({ server }) => server.findings?.includes(finding.id));
  if (reply === undefined) return undefined;
  const changes = [finding.since, changedAt(finding), finding.urgentAt ?? ''];
  return changes.some((at) => Date.parse(at) > reply.askedAt) ? undefined : reply;
}

/** Until when nobody is asked about the finding, in milliseconds since 1970; 0 without a reply. */
export function answeredUntil(finding: EvaluatedFinding, owned: ServerWithOwner): number {
  const reply = replyTo(finding, owned);
  if (reply === undefined) return 0;
  // Time that was granted is an exemption, which an operator may have ended early.
  const { exemptionEndedAt } = finding;
  const endedAt =
    reply.decision && exemptionEndedAt ? Date.parse(exemptionEndedAt) : Number.POSITIVE_INFINITY;
  if (reply.answer === 'more-time') return Math.min(reply.time ?? 0, endedAt);
  if (reply.answer !== 'fixed') return Number.POSITIVE_INFINITY;
  if (disputedUntil(reply) > 0) return disputedUntil(reply);
  const repliedAt = reply.at;
  const { lastReport = '', scanFailed } = owned.evaluated.report ?? {};
  const hasReported = !scanFailed && Date.parse(lastReport) > repliedAt;
  return hasReported ? repliedAt : repliedAt + UNCONFIRMED_MS;
}
