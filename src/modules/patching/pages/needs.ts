/** The replies from owners that are waiting for a decision. */

import { formatCount, formatList } from '../../../common/format.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../core/console/needs.ts';
import type { OverviewSource } from '../../../core/console/overview.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { groupReplies, needsDecision } from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';

export default { needs: replyNeeds } satisfies OverviewSource;

async function replyNeeds({ control }: Engine): Promise<OperatorNeed[]> {
  const now = new Date();
  const open = [...(await control.rows(OWNER_REPLIES)).values()].filter((reply) => needsDecision(reply, now));
  if (open.length === 0) return [];
  const headline = `${formatCount(groupReplies(open).length, 'reply from an owner needs', 'replies from owners need')} a decision`;
  return [
    {
      tone: 'needs',
      headline,
      lines: [`This concerns ${formatList([...new Set(open.map(({ server }) => server.name))], 5)}.`],
      since: toIso(Math.min(...open.map(({ at }) => at))),
      otherwise: 'No extra time will be granted, and no server will be stopped.',
      command: 'nightshift replies',
      source: ['the replies', '/compliance/replies'],
      forms: [],
    },
  ];
}
