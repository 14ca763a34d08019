/**
 * An owner who chooses a later night moves the date on the pages of her neighbours at once. This stores their new date,
 * so that it holds whatever she answers next.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RunControl } from '../../../../core/engine/runs/run-control.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { indexReplies, type OwnerReply } from '../../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../../openstack/owners/tables.ts';
import { OWNER_NOTICES, type ServerNotice } from '../../tables/owner-notices.ts';
import { readNoticeRecords } from '../notice-records.ts';
import { findNightOfNeighbours } from '../restart-dates/late-notices.ts';
import type { RestartTerms } from '../restart-dates/restart-time.ts';

/** `answers` are about to be stored. The dates go first, so that no page shows one that the guard does not know. */
export async function keepShownDates(
  control: RunControl,
  answers: readonly OwnerReply[],
  terms: RestartTerms | undefined,
): Promise<void> {
  const aboutRestarts = answers.filter(({ topic }) => topic === 'reboot');
  if (terms === undefined || aboutRestarts.length === 0) return;
  const { notices, restartNotices } = await readNoticeRecords((table) => control.rows(table));
  const repliesOf = indexReplies([...aboutRestarts, ...(await control.rows(OWNER_REPLIES)).values()]);
  const hypervisors = new Set(
    aboutRestarts.flatMap(({ server }) => notices.get(server.id)?.restart?.hypervisor ?? []),
  );
  await control.observe(async ({ table }) => {
    for (const hypervisor of hypervisors) {
      const together = restartNotices.get(hypervisor)!;
      for (const notice of together.filter(({ restart }) => restart!.until > terms.now)) {
        // What follows from her own answers stays hers to change.
        const ofOthers = together.filter(({ email }) => mailKey(email ?? '') !== mailKey(notice.email ?? ''));
        const to = findNightOfNeighbours(notice, { terms, repliesOf, notices: ofOthers });
        if (to === undefined) continue;
        await table(OWNER_NOTICES).update(notice.entry!.server.id, (stored) =>
          stored?.at === notice.at ? putOff(stored, to, terms.now) : stored,
        );
      }
    }
  });
}

function putOff(notice: ServerNotice, to: EpochMs, at: EpochMs): ServerNotice {
  const { restart } = notice;
  if (restart === undefined || (restart.putOff?.to ?? 0) >= to) return notice;
  return { ...notice, restart: { ...restart, putOff: { at, to } } };
}
