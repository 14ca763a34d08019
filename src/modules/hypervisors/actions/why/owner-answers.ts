/** The note of a wait is as old as its latest check, so `why` takes the answers that owners and operators have stored since. */

import type { Note } from '../../../../core/engine/job.ts';
import { readColumn } from '../../../../core/reports/sheet.ts';
import { formatReply, newestFirst, type OwnerReply } from '../../../openstack/owners/replies.ts';
import { answerByOperator, type RecordedAnswer } from '../../notices/consent/consent.ts';
import { consentCommand } from '../../notices/consent/consent-command.ts';

interface AskedServer {
  readonly id: string;
  readonly name: string;
  /** An operator's answer for the owner, which counts before a reply. */
  readonly recorded?: RecordedAnswer | undefined;
}

interface Wait {
  readonly run: string;
  /** The servers that are in the way. */
  readonly servers: readonly AskedServer[];
  readonly replies: readonly OwnerReply[];
  readonly zone: string;
}

export function findLatestReply(replies: readonly OwnerReply[], serverId: string): OwnerReply | undefined {
  return replies
    .filter(({ topic, server }) => topic === 'reboot' && server.id === serverId)
    .toSorted(newestFirst)[0];
}

/** The table has only the names of servers, so a name that occurs twice keeps its row. */
export function withStoredAnswers(note: Note, { run, servers, replies, zone }: Wait): Note {
  const { sheet, lines, since } = note;
  const column = sheet?.keys?.indexOf('answer') ?? -1;
  if (sheet === undefined || since === undefined || column < 0) return note;
  const answered = servers.flatMap((server) => {
    if (server.recorded !== undefined)
      return [{ server, answer: answerByOperator(server.recorded).why, isSettled: true }];
    const reply = findLatestReply(replies, server.id);
    const counts = reply && reply.at >= Date.parse(since) && reply.decision?.verdict !== 'declined';
    if (!counts) return [];
    return [{ server, answer: `"${formatReply(reply, zone)}"`, isSettled: reply.answer === 'may-stop' }];
  });
  const names = readColumn(sheet, 'server');
  const rows = sheet.rows.map((row, i) => {
    const isUnique = names.indexOf(names[i]!) === names.lastIndexOf(names[i]!);
    const { answer } = answered.find(({ server }) => isUnique && server.name === names[i]) ?? {};
    return answer === undefined ? row : row.with(column, answer);
  });
  const needless = answered.flatMap(({ server, isSettled }) =>
    isSettled ? consentCommand(run, server) : [],
  );
  return {
    ...note,
    sheet: { ...sheet, rows },
    lines: lines?.filter((line) => !needless.some((command) => line.endsWith(command))),
  };
}
