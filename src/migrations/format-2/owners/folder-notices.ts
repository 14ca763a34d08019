/** Takes back the notices that only reached the default folder, so that they are sent anew and nobody counts as told. */

import { memoize } from '../../../common/memoize.ts';
import { localDay } from '../../../common/time/local-time.ts';
import type { MailReceipt } from '../../../core/engine/job.ts';
import { NO_RELAY } from '../../../core/engine/outbox.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import { type FolderMails, findFolderMails, readMailTraces } from './folder-mails.ts';
import type { NoticeRow, NoticeTimes } from './patch-rows.ts';
import type { StoredNotice } from './restart-notices.ts';

type UpdateProgress = { readonly run: string; readonly endedAt?: string; readonly told: readonly string[] };

export async function withdrawFolderNotices(data: StoredData): Promise<void> {
  const { mail } = data.config;
  const hasChosenFolder = mail !== undefined && 'folder' in mail;
  if (hasChosenFolder) return;
  const inFolder = findFolderMails(await readMailTraces(data));
  await withdrawRestartNotices(data, inFolder);
  await withdrawPatchNotices(data, inFolder);
  await withdrawAnnouncements(data, inFolder);
}

/** The next run announces the work to customers again. A round does not say which run has announced it. */
async function withdrawAnnouncements(data: StoredData, inFolder: FolderMails): Promise<void> {
  if (data.config.mail === undefined) await rewriteRows(data, 'announced-rounds', () => undefined);
  await rewriteRows<UpdateProgress>(data, 'release-updates', (update) =>
    update.endedAt === undefined && inFolder.ofRun(update.run) ? { ...update, told: [] } : update,
  );
}

/** The same as the outbox writes when it gives up a notice for lack of a relay. */
function unsent(postedAt: string): MailReceipt {
  return { postedAt, at: postedAt, state: 'refused', why: NO_RELAY, lacksRelay: true };
}

/** The notices stay, because consents refer to them. Their receipts say that they have reached nobody. */
async function withdrawRestartNotices(data: StoredData, inFolder: FolderMails): Promise<void> {
  await rewriteRows<MailReceipt>(data, 'restart-receipts', (receipt) =>
    receipt.state === 'accepted' && inFolder.postedAt(receipt.postedAt) ? unsent(receipt.postedAt) : receipt,
  );

  const isUntracked = ({ email, receipt, run }: StoredNotice) =>
    email !== null && receipt === undefined && inFolder.ofRun(run);
  const added = [...(await readStoredRows<StoredNotice>(data, 'owner-notices'))]
    .filter(([, notice]) => isUntracked(notice))
    .map(([id, { at }]) => [`${at} ${id}`, JSON.stringify(unsent(at))] as const);
  if (added.length > 0) await data.redis.hset(`${data.prefix}:table:restart-receipts`, new Map(added));
  await rewriteRows<StoredNotice>(data, 'owner-notices', (notice, id) =>
    isUntracked(notice) ? { ...notice, receipt: `${notice.at} ${id}` } : notice,
  );

  // The next request would keep the date of this one, and could be overdue before its owner has read it.
  const receipts = await readStoredRows<MailReceipt>(data, 'restart-receipts');
  await rewriteRows<{ readonly receipt?: string }>(data, 'owner-news', (news, key) =>
    key.startsWith('request ') && receipts.get(news.receipt ?? '')?.lacksRelay ? undefined : news,
  );
}

async function withdrawPatchNotices(data: StoredData, inFolder: FolderMails): Promise<void> {
  const dayOf = memoize((time: string) =>
    localDay(Date.parse(time), data.config.timezone).replaceAll('-', ''),
  );
  const wasInFolder = (key: string) => {
    const address = key.replace(/^contact /, '');
    return memoize((time: string) => inFolder.patchNotice(address, dayOf(time)));
  };

  // This needs the log as it was, so it comes first. The next poll adds the servers that are escalated all the same.
  const untold = new Set<string>();
  for (const [key, { told }] of await readStoredRows<NoticeRow>(data, 'patch-notices')) {
    const isVoid = wasInFolder(key);
    for (const [server, findings] of Object.entries(told))
      if (Object.values(findings).some(({ first, again = first }) => isVoid(again))) untold.add(server);
  }
  await rewriteRows<readonly { readonly id: string }[]>(data, 'patch-escalated', (servers) =>
    servers.filter(({ id }) => !untold.has(id)),
  );
  await rewriteRows<MailReceipt>(data, 'patch-receipts', (receipt, key) =>
    receipt.state === 'accepted' && wasInFolder(key)(receipt.postedAt) ? undefined : receipt,
  );
  await rewriteRows<NoticeRow>(data, 'patch-notices', (row, key) => withoutNotices(row, wasInFolder(key)));
}

/**
 * Removes the notices of these times from a row of the log. `sent` stays, because the outbox would take a second mail
 * of the same day for a copy of the first.
 */
export function withoutNotices(row: NoticeRow, isVoid: (time: string) => boolean): NoticeRow {
  const told = Object.entries(row.told).flatMap(([server, findings]) => {
    const kept = Object.entries(findings).flatMap(([id, times]) => {
      const left = withoutTimes(times, isVoid);
      return left === undefined ? [] : [[id, left] as const];
    });
    return kept.length === 0 ? [] : [[server, Object.fromEntries(kept)] as const];
  });
  const isEmptied = told.length === 0 && Object.keys(row.told).length > 0;
  return { ...row, thread: isEmptied ? undefined : row.thread, told: Object.fromEntries(told) };
}

/** Deadlines then count from the first notice that is known to have left. */
function withoutTimes(times: NoticeTimes, isVoid: (time: string) => boolean): NoticeTimes | undefined {
  const all = [times.first, times.again ?? times.first, times.at];
  const valid = all.filter((time) => !isVoid(time));
  if (valid.length === all.length) return times;
  if (valid.length === 0) return undefined;
  const again = times.again === undefined ? undefined : valid.find((time) => time >= times.again!);
  return { ...times, first: valid[0]!, at: valid.at(-1)!, again };
}
