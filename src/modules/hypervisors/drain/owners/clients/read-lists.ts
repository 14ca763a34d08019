/** Reads the lists of owners outside a run. */

import { type EpochMs, toIso } from '../../../../../common/time/instant.ts';
import type { Engine } from '../../../../../core/engine/engine.ts';
import { isOver } from '../../../../../core/engine/runs/runs.ts';
import { indexReplies } from '../../../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../../../openstack/owners/tables.ts';
import type { ListEntry } from '../../../names/list-entry.ts';
import { readNoticeRecords } from '../../../state/notice-records.ts';
import { restartTermsOf } from '../../../state/restart-time.ts';
import type { SiteSettings } from '../../../state/site.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { newsKey, OWNER_NEWS, OWNER_NOTICES, type ServerNotice } from '../../../tables/owner-notices.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { SERVER_LISTS, SERVER_MOVES } from '../../../tables/servers.ts';
import { type AnnouncedWork, judgeLateNotice } from '../judge-outcome.ts';
import { afterReply, inPossibleNight, presentEntry } from '../present-list.ts';

type Store = Pick<Engine, 'control'> & { readonly runs: Pick<Engine['runs'], 'state'> };

export interface PresentEntry {
  readonly entry: ListEntry;
  /** No mail has said so yet. */
  readonly isUnmailed: boolean;
  /** The notice that it has come from, if any. */
  readonly notice?: ServerNotice;
  /** The announced time of a restart that its owner can still reply to. */
  readonly openRestart?: string;
}

/** Returns the entries of the addresses and servers for which `isWanted` holds. */
export async function readLists(
  store: Store,
  isWanted: (email: string, serverId: string) => boolean,
  now: EpochMs,
  site: SiteSettings,
): Promise<PresentEntry[]> {
  const { control } = store;
  const isRead = ({ email }: Pick<ServerNotice, 'email'>, id: string): boolean =>
    email !== null && isWanted(email, id);
  const news = await control.rows(OWNER_NEWS);
  const claims = Object.fromEntries(await control.rows(CLAIMS));
  const repliesOf = indexReplies((await control.rows(OWNER_REPLIES)).values());
  const { notices: tracked } = await readNoticeRecords((table) => control.rows(table));
  const terms = restartTermsOf(site, now);
  const entries: PresentEntry[] = [];
  const shown = new Set<string>();
  for (const [id, notice] of await control.rows(OWNER_NOTICES)) {
    const { work } = notice;
    const planned =
      work !== undefined && isRead(notice, id) ? await readPlanned(store, id, notice) : undefined;
    if (work === undefined || planned === undefined) continue;
    const lastMailed = news.get(newsKey('outcome', id));
    if (lastMailed?.noticeAt === notice.at) shown.add(newsKey('outcome', id));
    const sent = tracked.get(id);
    const facts = {
      notice,
      work,
      planned,
      lastMailed,
      correction: sent && judgeLateNotice(sent, terms, repliesOf),
      ...(await readWorkFacts(store, { id, notice, work })),
    };
    const present = presentEntry({ ...facts, claim: currentClaim(claims, work.hypervisor, now) }, now);
    const isHarmedSince =
      'downFrom' in present.entry && (news.get(newsKey('harm', id))?.at ?? 0) >= present.entry.downFrom;
    if (isHarmedSince) continue;
    const { entry, isUnmailed } = present;
    const openRestart =
      entry.kind === 'restart' || entry.kind === 'delayed' ? toIso(notice.restart?.from) : undefined;
    const answered = afterReply(entry, notice.email, repliesOf);
    const dated = sent === undefined ? answered : inPossibleNight(answered, sent, terms);
    entries.push({ entry: dated, isUnmailed, notice, openRestart });
  }
  for (const [key, row] of news) {
    // A newer notice has made it out of date that an earlier one was postponed.
    const isOutdated = row.noticeAt !== undefined && !('downFrom' in row.entry);
    if (isRead(row, row.entry.server.id) && !row.isUnsent && !isOutdated && !shown.has(key))
      entries.push({ entry: row.entry, isUnmailed: false });
  }
  return entries;
}

/** What has happened to the server, its hypervisor and the run that sent the notice. */
async function readWorkFacts(
  { control, runs }: Store,
  { id, notice, work }: { readonly id: string; readonly notice: ServerNotice; readonly work: AnnouncedWork },
) {
  const runState = work.kind === 'wait' ? await runs.state(notice.run) : undefined;
  return {
    moves: await control.row(SERVER_MOVES, id),
    reboot: await control.row(REBOOTS, work.hypervisor),
    seen: await control.row(LAST_SEEN, work.hypervisor),
    isRunOver: runState === undefined || isOver(runState),
  };
}

/** Earlier releases stored only the dates of a restart. */
async function readPlanned(
  { control }: Store,
  id: string,
  { entry, restart }: ServerNotice,
): Promise<ListEntry | undefined> {
  if (entry !== undefined || restart === undefined) return entry;
  const listed = (await control.row(SERVER_LISTS, restart.hypervisor))?.find((server) => server.id === id);
  const server = { id, name: listed?.name ?? id, project: listed?.project };
  return {
    kind: 'restart',
    server,
    cause: 'unknown',
    from: restart.from,
    until: restart.until,
  };
}
