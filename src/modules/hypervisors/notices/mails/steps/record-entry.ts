/** Records what an owner was told about a server. Notice periods, reminders and outcomes follow from these rows. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { isPlannedEntry, type ListEntry } from '../../../names/list-entry.ts';
import {
  maintenanceNewsKey,
  type NewsTopic,
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  type ServerNotice,
} from '../../../tables/owner-notices.ts';
import { addServerEvent } from '../../../tables/steps/record-events.ts';
import type { EntryToMail } from './entry-to-mail.ts';

const TOPICS: Partial<Record<ListEntry['kind'], NewsTopic>> = {
  harmed: 'harm',
  suspected: 'harm',
  'not-booted': 'harm',
  'alive-again': 'harm',
  'no-longer-suspected': 'harm',
  unreachable: 'silence',
  reachable: 'silence',
  request: 'request',
};

export async function recordEntry(
  { runId }: Context<unknown>,
  { table, now }: StepScope,
  news: EntryToMail,
  receipt?: string,
): Promise<void> {
  const { entry, owner, work, run = runId, follows, maintenance } = news;
  // A live migration has no notice period, and its owner expects no outcome.
  if (entry.kind === 'live-move') return;
  const { id } = entry.server;
  const posted = { email: owner?.email ?? null, at: now().getTime(), receipt };
  if (owner !== undefined && !news.isUnsent && (isPlannedEntry(entry) || entry.kind === 'outage')) {
    const about = entry.kind === 'outage' && entry.how === 'move' ? 'retirement' : entry.kind;
    const [facts, key] = [{ about, from: entry.from } as const, `${about} ${entry.from}`];
    const isReminder = isPlannedEntry(entry) && follows !== undefined;
    if (!isReminder)
      await addServerEvent({ table }, id, { at: posted.at, run: runId, key, code: 'notified', facts });
  }
  if (!isPlannedEntry(entry)) {
    const row = {
      ...posted,
      entry: 'announced' in entry ? { ...entry, announced: undefined } : entry,
      hypervisor: work.hypervisor,
      isContact: owner?.by === 'project' || undefined,
      noticeAt: follows?.at,
      isUnsent: news.isUnsent || undefined,
    };
    if (maintenance === undefined)
      return table(OWNER_NEWS).set(newsKey(TOPICS[entry.kind] ?? 'outcome', id), row);
    return table(OWNER_NEWS).set(maintenanceNewsKey(maintenance.run, id), {
      ...row,
      maintenance: maintenance.run,
      firstNotice:
        entry.kind === 'outage'
          ? { ...(maintenance.firstNotice ?? posted), from: entry.from }
          : maintenance.firstNotice,
    });
  }
  const notices = table(OWNER_NOTICES);
  const isReminder = follows !== undefined;
  if (isReminder) return notices.set(id, { ...(await notices.get(id))!, remindedAt: posted.at });
  const hadAgreed = (work.kind === 'wait' && entry.kind === 'stop') || undefined;
  notices.set(id, {
    ...posted,
    by: owner?.by ?? null,
    run,
    entry,
    work,
    restart: toRestart(news, receipt),
    hadAgreed,
  });
}

function toRestart(
  { entry, work: { hypervisor }, revisedDates }: EntryToMail,
  receipt = '',
): ServerNotice['restart'] {
  if (entry.kind !== 'restart') return undefined;
  const { from, until, isLate } = entry;
  return { hypervisor, from, until, isLate, receipt, revisedDates };
}
