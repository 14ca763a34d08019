/** Makes an obstacle of each server that is in the way of a drain. Its next step depends on what the owner has been asked. */

import { formatCount } from '../../../common/format.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import { joinSentences, type ReportText, reportText, toSentences } from '../../../core/reports/text.ts';
import { replyActions } from '../../openstack/owners/reply-mails.ts';
import { consentCommand } from '../names/consent-command.ts';
import type { BlockingServer, Reason, ResizedServer } from '../names/reason.ts';
import type { RestartProhibition } from '../names/restart-prohibition.ts';
import type { ServerCause } from '../names/server-cause.ts';
import { describeRestartProhibition } from './describe-restarts.ts';
import { describeServerCause } from './describe-server-cause.ts';
import { describeDelivery, type TrackedNotice } from './notice-delivery.ts';
import type { TrackedRequest } from './notice-records.ts';
import { type Advice, byItself, byOperator } from './obstacle-kinds/obstacle-kind.ts';
import type { UndatedObstacle } from './obstacle-types.ts';
import { describeRequest, findRemovableCause } from './owner-requests.ts';
import type { ObstacleFacts } from './stored-facts.ts';

export function serverObstacles(servers: readonly BlockingServer[], facts: ObstacleFacts): UndatedObstacle[] {
  return servers.map((server) => {
    const { id, name, cause } = server;
    const { problem, sharedProblem } = describeServerCause(cause);
    return {
      code: cause.code,
      server: { id, name },
      cause: `The server ${name} ${problem}.`,
      sharedProblem,
      ...adviseOnServer(server, facts),
    };
  });
}

/** The obstacle of the hypervisor that the server has left. */
export function resizeObstacle(server: ResizedServer, { requests }: ObstacleFacts): UndatedObstacle {
  const { id, name, to, isOwnerAsked } = server;
  const request = requests?.get(id);
  return {
    code: 'resized-away',
    server: { id, name },
    cause: `The server ${name} was moved to ${to} by a resize that nobody has confirmed, so it may still return.`,
    ...((request && adviseOnFixRequest(request, 'unconfirmed-resize')) ?? adviseOnResize(isOwnerAsked)),
    actions: [{ label: 'To confirm it, which cannot be undone', command: confirmResizeCommand(id) }],
  };
}

/** Says who can remove the cause, whether they have been asked, and which setting would make that unnecessary. */
function adviseOnFixRequest(
  request: TrackedRequest,
  cause: ServerCause['code'],
): Omit<Advice, 'actions'> | undefined {
  const { entry, email, delivery, isUnsent } = request;
  const words = entry.kind === 'request' ? describeRequest(entry.cause, entry.server.id) : undefined;
  if (words === undefined) return undefined;
  const task = `${words.action}${words.ofServer ? ' of' : ''} ${entry.server.name}`;
  // A locked server that cannot leave anyway is not helped by a setting that lets it move.
  const setting = entry.kind === 'request' && entry.cause === cause ? words.setting : undefined;
  const advise = (who: Advice['who'], step: ReportText) => ({
    who,
    nextStep: joinSentences([step, setting ?? '']),
  });
  if (email === null) return advise('operator', `No owner is known, so find somebody who can ${task}.`);
  if (isUnsent) return advise('operator', `Ask the owner, ${email}, to ${task}.`);
  if (delivery.kind === 'undelivered')
    return advise(
      'operator',
      `Mail to the owner, ${email}, was refused or has bounced, so find somebody who can ${task}.`,
    );
  if (delivery.kind !== 'delivered')
    return advise('owner', `Nightshift is asking the owner, ${email}, to ${task}.`);
  return advise(
    'owner',
    reportText`The owner, ${email}, was asked on ${{ day: toIso(request.at) }} to ${task}.`,
  );
}

function adviseOnResize(isOwnerAsked: boolean): Omit<Advice, 'actions'> {
  return isOwnerAsked
    ? { who: 'owner', nextStep: 'Nightshift asks the owner to confirm or revert the resize.' }
    : { who: 'operator', nextStep: 'Ask the owner to confirm or revert the resize.' };
}

function confirmResizeCommand(id: string): string {
  return `${describeServerCause({ code: 'unconfirmed-resize' }).command} ${id}`;
}

/** Undefined unless the owner has a request to remove the cause. */
function adviseOnRemovableCause(
  server: BlockingServer,
  { wait, requests }: ObstacleFacts,
): Advice | undefined {
  const request = requests?.get(server.id);
  const cause = wait === undefined ? findRemovableCause(server) : undefined;
  if (cause === undefined || request?.entry.kind !== 'request' || request.entry.cause !== cause)
    return undefined;
  const advice = adviseOnFixRequest(request, server.cause.code);
  const [command = ''] = describeRequest(cause, server.id)?.commands ?? [];
  return advice && { ...advice, actions: [{ label: `The owner of ${server.name} can run`, command }] };
}

/** The first advice that applies counts. */
function adviseOnServer(server: BlockingServer, facts: ObstacleFacts): Advice {
  return (
    adviseOnRemovableCause(server, facts) ??
    adviseOnRestartProhibition(server) ??
    adviseOnConsent(server, facts) ??
    adviseOnCause(server, facts)
  );
}

/** A server that Nightshift must not restart without consent is left to an operator. */
function adviseOnRestartProhibition(server: BlockingServer): Advice | undefined {
  const { bar: prohibition, cause } = server;
  if (prohibition === undefined) return undefined;
  const hasOwnStepForOperators =
    prohibition.code === 'protected' && describeServerCause(cause).who === 'operator';
  if (hasOwnStepForOperators) return undefined;
  return byOperator(describeRestartProhibition(prohibition), ...listProhibitionActions(server, prohibition));
}

function listProhibitionActions(server: BlockingServer, prohibition: RestartProhibition): Advice['actions'] {
  if (prohibition.code === 'exception' && prohibition.reply !== undefined)
    return replyActions(prohibition.reply);
  // Nova refuses every other command of the owner while the server is locked.
  const isLocked = prohibition.code === 'protected' && prohibition.isLocked;
  return listCauseActions(server, isLocked ? 'openstack server unlock' : undefined);
}

/** Says how far the request for consent to a restart has come: agreed, refused, sent, or still to be sent. */
function adviseOnConsent(server: BlockingServer, { wait, plan, notices }: ObstacleFacts): Advice | undefined {
  const { who } = describeServerCause(server.cause);
  const consent = wait?.agreed?.[server.id];
  if (consent !== undefined || server.hasAgreed) return adviseAfterConsent(server.name, consent?.from);
  const refusal = describeRefusal(server, plan?.reasons ?? []);
  if (refusal !== undefined) return { who, nextStep: refusal, actions: listCauseActions(server) };
  if (!server.canAsk) return undefined;
  const notice = notices?.get(server.id);
  if (wait !== undefined && notice?.run === wait.run) return adviseOnConsentRequest(server, notice);
  if (!plan?.waitTerms?.asksOwners || who !== 'owner') return undefined;
  return { who, nextStep: describeComingConsentRequest(plan.waitTerms.days), actions: [] };
}

function adviseOnCause(server: BlockingServer, facts: ObstacleFacts): Advice {
  const { who, nextStep, setting } = describeServerCause(server.cause);
  const step = setting === undefined ? nextStep : `${nextStep} ${setting}`;
  const advice = who === 'owner' ? `The owner can clear this. ${step}` : step;
  return { who, nextStep: reportText`${advice}${describeWait(facts)}`, actions: listCauseActions(server) };
}

/** Offers the command that removes the server's cause, or `otherCommand` in its place. */
function listCauseActions({ id, name, cause }: BlockingServer, otherCommand?: string): Advice['actions'] {
  const { who, command: usualCommand } = describeServerCause(cause);
  const command = otherCommand ?? usualCommand;
  const label = who === 'owner' ? `The owner of ${name} can run` : `For ${name}`;
  return command === undefined ? [] : [{ label, command: `${command} ${id}` }];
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
  const asked = reportText`asked on ${{ day: toIso(at) }} to agree to a restart`;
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

function describeComingConsentRequest(days: number): string {
  return `Nightshift disables the hypervisor, asks the owner to agree to a restart, and waits up to ${formatCount(days, 'day')}.`;
}

/** Returns undefined unless the owner has refused to have the server stopped. */
function describeRefusal({ id, name }: BlockingServer, reasons: readonly Reason[]): ReportText | undefined {
  const refusals = reasons.flatMap(({ code, facts }) => (code === 'stop-refused' ? facts.servers : []));
  const refusal = refusals.find((server) => server.id === id);
  if (refusal === undefined) return undefined;
  return reportText`${toSentences(refusal.why)} The owner of ${name} will be asked again after ${{ day: refusal.askAgainAt }}.`;
}

/** Says what Nightshift does in the meantime. The text is empty, or begins with a space. */
function describeWait({ wait, plan }: ObstacleFacts): ReportText {
  const waitTerms = plan?.waitTerms;
  if (wait?.until !== undefined)
    return reportText` Nightshift is waiting for that until ${{ day: toIso(wait.until) }}.`;
  if (waitTerms === undefined) return '';
  return ` A campaign disables the hypervisor and waits up to ${formatCount(waitTerms.days, 'day')} for that.`;
}
