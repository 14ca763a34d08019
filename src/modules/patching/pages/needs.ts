/** The replies from owners that are waiting for a decision. */

import { formatCount, formatList } from '../../../common/format.ts';
import { toIso } from '../../../common/time/instant.ts';
import { describeEndangered } from '../../../core/actions/endangered.ts';
import type { Config } from '../../../core/config/read-config.ts';
import type { OperatorNeed } from '../../../core/console/needs.ts';
import type { OverviewSource } from '../../../core/console/overview.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { groupReplies, needsDecision } from '../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import { findEndedRequests } from '../notices/open-requests.ts';
import { PATCH_CASES } from '../tables.ts';

export default { needs: replyNeeds } satisfies OverviewSource;

async function replyNeeds(engine: Engine, _: unknown, config: Config): Promise<OperatorNeed[]> {
  const { control } = engine;
  const now = new Date();
  const replies = [...(await control.rows(OWNER_REPLIES)).values()];
  const ended = await findEndedRequests(replies, (server) => control.row(PATCH_CASES, server), now);
  const open = replies.filter((reply) => needsDecision(reply, now) && !ended.has(reply.id));
  if (open.length === 0) return [];
  const headline = `${formatCount(groupReplies(open).length, 'reply from an owner needs', 'replies from owners need')} a decision`;
  const exceptions = open.filter(({ topic }) => topic === 'reboot');
  const until = Object.fromEntries(exceptions.map(({ server, at, time = at }) => [server.id, time]));
  const risk =
    exceptions.length === 0
      ? undefined
      : await describeEndangered(
          { kind: 'exception', until },
          { engine, config, now, zone: config.timezone },
        );
  const kept = formatList(
    exceptions.map(({ server }) => server.name),
    5,
  );
  const otherwise = [
    exceptions.length > 0 && `${kept} will keep running for as long as requested, which holds up the reboot.`,
    exceptions.length < open.length &&
      'No extra time will be granted for patches, and no server will be stopped.',
  ];
  return [
    {
      tone: 'needs',
      headline,
      lines: [
        `This concerns ${formatList([...new Set(open.map(({ server }) => server.name))], 5)}.`,
        ...(risk === undefined ? [] : [risk]),
      ],
      since: toIso(Math.min(...open.map(({ at }) => at))),
      otherwise: otherwise.filter(Boolean).join(' '),
      command: 'nightshift replies',
      source: ['the replies', '/compliance/replies'],
      forms: [],
    },
  ];
}
