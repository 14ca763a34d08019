/** The next step for a server whose owner has been asked to remove an obstacle, such as a lock. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import type { EntryOf } from '../../names/list-entry.ts';
import type { BlockingServer } from '../../names/reason.ts';
import type { ServerCause } from '../../names/server-cause.ts';
import type { TrackedRequest } from '../../notices/notice-records.ts';
import type { Advice } from '../../obstacles/kinds/obstacle-kind.ts';
import { describeRequest, findRemovableCause } from '../../obstacles/servers/owner-requests.ts';
import type { ObstacleFacts } from '../fleet/stored-facts.ts';

/** Undefined unless the owner has a request to remove the cause. */
export function adviseOnRemovableCause(
  server: BlockingServer,
  { wait, requests, seen }: ObstacleFacts,
): Advice | undefined {
  // A run that is waiting for the server asks for consent instead.
  if (wait !== undefined) return undefined;
  const request = requests?.get(server.id);
  const cause = findRemovableCause(server);
  if (cause === undefined || request?.entry.kind !== 'request' || request.entry.cause !== cause)
    return undefined;
  const advice = adviseOnRemovalRequest(request, server.cause.code, seen.at);
  const [command = ''] = describeRequest(cause, server.id)?.commands ?? [];
  const label = isOverdue(request.entry, seen.at)
    ? 'To do that yourself'
    : `The owner of ${server.name} can run`;
  return advice && { ...advice, actions: [{ label, command }] };
}

/** Says who can remove the cause, whether they have been asked, and which setting would make that unnecessary. */
export function adviseOnRemovalRequest(
  request: TrackedRequest,
  cause: ServerCause['code'],
  seenAt: EpochMs,
): Omit<Advice, 'actions'> | undefined {
  const { entry, email, delivery, isUnsent } = request;
  if (entry.kind !== 'request') return undefined;
  const words = describeRequest(entry.cause, entry.server.id);
  if (words === undefined) return undefined;
  const task = `${words.action}${words.ofServer ? ' of' : ''} ${entry.server.name}`;
  // A locked server that cannot leave anyway is not helped by a setting that lets it move.
  const setting = entry.cause === cause ? words.setting : undefined;
  const advise = (who: Advice['who'], step: ReportText) => ({
    who,
    ownerHasUntil: who === 'owner' ? entry.by : undefined,
    nextStep: joinSentences([step, setting ?? '']),
  });
  if (email === null) return advise('operator', `No owner is known, so find somebody who can ${task}.`);
  if (isUnsent) return advise('operator', `Ask the owner, ${email}, to ${task}.`);
  if (delivery.kind === 'undelivered' && delivery.isOutdated)
    return advise(
      'operator',
      `The mail to the owner, ${email}, could not be sent in time. Ask the owner to ${task}.`,
    );
  if (delivery.kind === 'undelivered')
    return advise(
      'operator',
      delivery.lacksRelay
        ? `The owner, ${email}, was not asked, because no mail relay was configured. Ask the owner to ${task}.`
        : `Mail to the owner, ${email}, was refused or has bounced, so find somebody who can ${task}.`,
    );
  if (isOverdue(entry, seenAt))
    return advise(
      'operator',
      `The owner, ${email}, has not acted in time, and Nightshift will not. An operator must contact the owner, or ${task}.`,
    );
  if (delivery.kind !== 'delivered')
    return advise('owner', `Nightshift is asking the owner, ${email}, to ${task}.`);
  const otherwise =
    entry.by === undefined ? '' : reportText` After ${{ day: entry.by }}, an operator must act.`;
  return advise(
    'owner',
    reportText`The owner, ${email}, was asked on ${{ day: request.at }} to ${task}.${otherwise}`,
  );
}

/** Whether the obstacle was still there after the owner's date. Her reminder waits for the next campaign, which may be days away. */
function isOverdue(request: EntryOf<'request'>, seenAt: EpochMs): boolean {
  return request.isOverdue === true || (request.by !== undefined && request.by < seenAt);
}
