/** The restarts that owners are expecting, for the mails of other modules. For use inside a step. */

import type { StepScope } from '../../../../../core/context.ts';
import type { AnnouncedRestart } from '../../../../openstack/owners/owner-list.ts';
import { readReplies } from '../../../../openstack/owners/steps/read-replies.ts';
import type { EntryOf, ListEntry } from '../../../names/list-entry.ts';
import { OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import { withTimeChosenByOwner } from '../../current-entry.ts';
import { isCertainRestart } from '../../outcomes/judge-outcome.ts';
import { hasExpired } from '../../owner-notices.ts';
import { readUnusedNotice, trackNotice } from '../../steps/read-notices.ts';

/** Leaves out questions and restarts that are only possible, because owners must not count on them. */
export default async function readAnnouncedRestarts(
  scope: StepScope,
): Promise<Map<string, AnnouncedRestart>> {
  const now = scope.now().getTime();
  const restarts = new Map<string, AnnouncedRestart>();
  const repliesOf = await readReplies(scope);
  for (const [id, stored] of await scope.table(OWNER_NOTICES).all()) {
    const entry = stored.entry && withTimeChosenByOwner(stored.entry, stored.email, repliesOf);
    if (entry === undefined || !isCertainInterruption(entry)) continue;
    const notice = await readUnusedNotice(scope, id);
    if (notice === undefined || hasExpired(notice, now)) continue;
    const until = notice.restart?.until;
    if ((until ?? Infinity) > now && (await trackNotice(scope, notice)).delivery.kind !== 'undelivered')
      restarts.set(id, { from: Math.max(entry.from, notice.restart?.from ?? entry.from), until });
  }
  return restarts;
}

function isCertainInterruption(entry: ListEntry): entry is EntryOf<'stop' | 'cold-move' | 'restart'> {
  return entry.kind === 'stop' || entry.kind === 'cold-move' || isCertainRestart(entry);
}
