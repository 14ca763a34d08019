/** Makes an obstacle of each server that is in the way of a drain. Its next step depends on what the owner has been asked. */

import { formatCount } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type ReportText, reportText } from '../../../../core/reports/text.ts';
import { replyActions } from '../../../openstack/owners/reply-mails.ts';
import type { BlockingServer, ResizedServer } from '../../names/reason.ts';
import type { RestartProhibition } from '../../names/restart-prohibition.ts';
import { type Advice, byOperator, STEP_IN_AFTER_DAYS } from '../../obstacles/kinds/obstacle-kind.ts';
import type { UndatedObstacle } from '../../obstacles/obstacle-types.ts';
import { describeRestartProhibition } from '../../obstacles/servers/describe-restarts.ts';
import { describeServerCause } from '../../obstacles/servers/describe-server-cause.ts';
import { isLeftUnasked } from '../../obstacles/servers/drain-policy.ts';
import { adviseOnConsent, listCauseActions } from '../advice/consent-advice.ts';
import { adviseOnRemovableCause, adviseOnRemovalRequest } from '../advice/request-advice.ts';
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
export function resizeObstacle(server: ResizedServer, { requests, seen }: ObstacleFacts): UndatedObstacle {
  const { id, name, to, isOwnerAsked } = server;
  const request = requests?.get(id);
  return {
    code: 'resized-away',
    server: { id, name },
    cause: `The server ${name} was moved to ${to} by a resize that nobody has confirmed, so it may still return.`,
    ...((request && adviseOnRemovalRequest(request, 'unconfirmed-resize', seen.at)) ??
      adviseOnResize(isOwnerAsked, seen)),
    actions: [{ label: 'To confirm it, which cannot be undone', command: confirmResizeCommand(id) }],
  };
}

/** A resize that appears during a night has no request until the next one, and no operator has to act meanwhile. */
function adviseOnResize(isOwnerAsked: boolean, seen: ObstacleFacts['seen']): Omit<Advice, 'actions'> {
  if (!isOwnerAsked) return { who: 'operator', nextStep: 'Ask the owner to confirm or revert the resize.' };
  return {
    who: 'owner',
    ownerHasUntil: (seen.unpatched?.since ?? seen.at) + STEP_IN_AFTER_DAYS * DAY_MS,
    nextStep: 'Nightshift asks the owner to confirm or revert the resize.',
  };
}

function confirmResizeCommand(id: string): string {
  return `${describeServerCause({ code: 'unconfirmed-resize' }).command} ${id}`;
}

/** The first advice that applies counts. */
function adviseOnServer(server: BlockingServer, facts: ObstacleFacts): Advice {
  return (
    adviseOnRemovableCause(server, facts) ??
    adviseOnRestartProhibition(server) ??
    adviseOnConsent(server, facts) ??
    adviseWithoutWait(server, facts) ??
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

/** Nobody has asked the owner of a server that is tied to its hypervisor, and no run waits for it to end. */
function adviseWithoutWait(server: BlockingServer, { wait }: ObstacleFacts): Advice | undefined {
  if (!isLeftUnasked(server) || server.isOwnerless || wait !== undefined) return undefined;
  return byOperator(
    'Arrange a shutdown with the owner, or set the option owners.ask to have Nightshift ask for a restart.',
    ...listCauseActions(server),
  );
}

function adviseOnCause(server: BlockingServer, facts: ObstacleFacts): Advice {
  const { who, nextStep, setting } = describeServerCause(server.cause);
  const ofOwner = server.isOwnerless ? 'No owner is known.' : 'The owner can clear this.';
  const advice = [who === 'owner' && ofOwner, nextStep, setting].filter(Boolean).join(' ');
  const meanwhile = describeMeanwhile(facts);
  return {
    who: who === 'owner' && server.isOwnerless ? 'operator' : who,
    nextStep: meanwhile === undefined ? advice : reportText`${advice} ${meanwhile}`,
    actions: listCauseActions(server),
  };
}

/** Says how long Nightshift waits for the cause to be removed. Undefined if it does not wait. */
function describeMeanwhile({ wait, plan }: ObstacleFacts): ReportText | undefined {
  if (wait?.until !== undefined)
    return reportText`Nightshift is waiting for that until ${{ day: wait.until }}.`;
  const days = plan?.waitTerms?.days;
  if (days === undefined) return undefined;
  return `A campaign disables the hypervisor and waits up to ${formatCount(days, 'day')} for that.`;
}
