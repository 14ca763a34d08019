/** The next step for a server whose owner is asked to agree to a restart. */

import { formatCount } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import { type ReportText, reportText, toSentences } from '../../../../core/reports/text.ts';
import type { BlockingServer, Reason } from '../../names/reason.ts';
import { consentCommand } from '../../notices/consent/consent-command.ts';
import { describeDelivery, type TrackedNotice } from '../../notices/notice-delivery.ts';
import {
  type Advice,
  byItself,
  byOperator,
  STEP_IN_AFTER_DAYS,
} from '../../obstacles/kinds/obstacle-kind.ts';
import { describeServerCause } from '../../obstacles/servers/describe-server-cause.ts';
import { mustUnpauseFirst } from '../../obstacles/servers/owner-requests.ts';
import type { ObstacleFacts } from '../fleet/stored-facts.ts';

/** Says how far the request for consent to a restart has come. Undefined if the owner is not asked. */
export function adviseOnConsent(
  server: BlockingServer,
  { wait, plan, notices, seen }: ObstacleFacts,
): Advice | undefined {
  const { who } = describeServerCause(server.cause);
  const consent = wait?.agreed?.[server.id];
  if (consent !== undefined || server.hasAgreed) return adviseAfterConsent(server.name, consent?.from);
  const refusal = describeRefusal(server, plan?.reasons ?? []);
  if (refusal !== undefined) return { who, nextStep: refusal, actions: listCauseActions(server) };
  if (!server.canAsk) return undefined;

  const notice = notices?.get(server.id);
  const wasAskedByWaitingRun = wait !== undefined && notice?.run === wait.run;
  if (wasAskedByWaitingRun) {
    const advice = adviseOnConsentRequest(server, notice);
    const stepInAt = (seen.unpatched?.since ?? wait.since) + STEP_IN_AFTER_DAYS * DAY_MS;
    return advice.who === 'owner'
      ? { ...advice, ownerHasUntil: Math.min(stepInAt, wait.until ?? stepInAt) }
      : advice;
  }
  const terms = plan?.waitTerms;
  const willBeAsked = terms?.asksOwners && who === 'owner' && !server.isOwnerless;
  return willBeAsked ? adviseBeforeConsentRequest(server, terms.days) : undefined;
}

function adviseOnConsentRequest(server: BlockingServer, notice: TrackedNotice): Advice {
  const { run, email, at, delivery } = notice;
  const path = withQuery('/do/consent', { run, server: server.id });
  const recordYes = { label: `Record a yes for ${server.name}`, command: consentCommand(run, server), path };
  if (email === null)
    return byOperator(
      `No owner of ${server.name} is known, so find somebody who can agree to a restart.`,
      recordYes,
    );
  if (delivery.kind === 'undelivered')
    return byOperator(
      toSentences(describeDelivery(notice), 'find somebody who can agree to a restart'),
      recordYes,
    );
  if (delivery.kind === 'sending')
    return { who: 'nobody', nextStep: toSentences(describeDelivery(notice)), actions: [recordYes] };
  const asked = reportText`asked on ${{ day: at }} to agree to a restart`;
  return {
    who: describeServerCause(server.cause).who,
    nextStep: reportText`The owner of ${server.name} was ${asked}, and has not agreed yet.`,
    sharedNextStep: reportText`Their owners were ${asked}, and have not agreed yet.`,
    actions: [recordYes],
  };
}

function adviseAfterConsent(server: string, from: EpochMs | undefined): Advice {
  const restart = from ? reportText`a restart, which can happen from ${{ at: from }}` : 'a restart';
  return {
    ...byItself(reportText`The owner of ${server} has agreed to ${restart}.`),
    sharedNextStep: reportText`Their owners have agreed to ${restart}.`,
  };
}

/** A deadline can be at risk before any run is waiting, and so before a consent can be recorded. */
function adviseBeforeConsentRequest(server: BlockingServer, days: number): Advice {
  const { who, nextStep } = describeServerCause(server.cause);
  const plan = `Nightshift disables the hypervisor, asks the owner to agree to a restart, and waits up to ${formatCount(days, 'day')}.`;
  return {
    who,
    nextStep: `${plan} The owner can clear this sooner. ${nextStep}`,
    actions: listCauseActions(server),
  };
}

/** Returns undefined unless the owner has refused to have the server stopped. */
function describeRefusal({ id, name }: BlockingServer, reasons: readonly Reason[]): ReportText | undefined {
  const refusals = reasons.flatMap(({ code, facts }) => (code === 'stop-refused' ? facts.servers : []));
  const refusal = refusals.find((server) => server.id === id);
  if (refusal === undefined) return undefined;
  return reportText`${toSentences(refusal.why)} The owner of ${name} will be asked again after ${{ day: refusal.askAgainAt }}.`;
}

/** Offers the command that removes the server's cause, or `otherCommand` in its place. */
export function listCauseActions(server: BlockingServer, otherCommand?: string): Advice['actions'] {
  const { id, name, cause } = server;
  if (otherCommand === undefined && mustUnpauseFirst(server))
    return [{ label: `${name} must be unpaused first`, command: `openstack server unpause ${id}` }];
  const { who, command: usualCommand } = describeServerCause(cause);
  const command = otherCommand ?? usualCommand;
  const label = who === 'owner' && !server.isOwnerless ? `The owner of ${name} can run` : `For ${name}`;
  return command === undefined ? [] : [{ label, command: `${command} ${id}` }];
}
