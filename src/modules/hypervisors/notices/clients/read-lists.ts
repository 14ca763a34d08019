/**
 * Reads what is planned for the servers of owners and what has happened to them, for pages and commands. It asks only
 * Redis.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { isOver } from '../../../../core/engine/runs/runs.ts';
import { PAUSED_SCHEDULES } from '../../../../core/engine/schedule-pauses.ts';
import type { OpenRestart } from '../../../openstack/owners/owner-list.ts';
import { indexReplies } from '../../../openstack/owners/replies.ts';
import { OWNER_REPLIES } from '../../../openstack/owners/tables.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { isOffForOutage, type ListEntry } from '../../names/list-entry.ts';
import type { SiteSettings } from '../../options/site.ts';
import { CLAIMS, currentClaim } from '../../tables/claims.ts';
import { LAST_SEEN } from '../../tables/last-seen.ts';
import {
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  type OwnerNews,
  type ServerNotice,
} from '../../tables/owner-notices.ts';
import { readMaintenances } from '../../tables/read-holds.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { SERVER_MOVES } from '../../tables/servers.ts';
import { WAITING_HYPERVISORS } from '../../tables/waiting-hypervisors.ts';
import { replyToQuestion } from '../consent/consent.ts';
import {
  findCurrentEntry,
  withFirstPossibleDate,
  withOwnersAnswer,
  withTimeChosenByOwner,
} from '../current-entry.ts';
import { readNoticeRecords } from '../notice-records.ts';
import { findOutageEntry, isLastEntry } from '../outages/outage-entry.ts';
import type { AnnouncedWork } from '../outcomes/judge-outcome.ts';
import { findCorrection } from '../restart-dates/late-notices.ts';
import { findOpenRestart, findRenewedRestart } from '../restart-dates/possible-nights.ts';
import { restartTermsOf } from '../restart-dates/restart-time.ts';

type Store = Pick<Engine, 'control'> & { readonly runs: Pick<Engine['runs'], 'state'> };

export interface CurrentEntry {
  readonly entry: ListEntry;
  /** No mail has said so yet. */
  readonly isUnmailed: boolean;
  /** The notice that it has come from, if any. */
  readonly notice?: ServerNotice;
  /** It is an announced restart that its owner can still reply to. */
  readonly isOpenRestart?: boolean;
  /** Returns what its owner can still choose for a restart. Only her page needs this. */
  readonly findChoice?: () => OpenRestart | undefined;
  /** The runs of a maintenance mail its changes. */
  readonly isOfMaintenance?: boolean;
}

/** Returns the entries of the addresses and servers for which `isWanted` holds. */
export async function readLists(
  store: Store,
  isWanted: (email: string, serverId: string) => boolean,
  now: EpochMs,
  site: SiteSettings,
): Promise<CurrentEntry[]> {
  const { control } = store;
  const isRowWanted = ({ email }: Pick<ServerNotice, 'email'>, id: string): boolean =>
    email !== null && isWanted(email, id);
  const news = await control.rows(OWNER_NEWS);
  const claims = Object.fromEntries(await control.rows(CLAIMS));
  const repliesOf = indexReplies((await control.rows(OWNER_REPLIES)).values());
  const { notices: tracked, restartNotices } = await readNoticeRecords((table) => control.rows(table));
  const terms = restartTermsOf(site, now);
  const pause = await control.row(PAUSED_SCHEDULES, CAMPAIGN_JOB);
  const pausedUntil = pause?.until === undefined ? now : Date.parse(pause.until);
  const ofMaintenances = await readMaintenanceEntries(
    store,
    [...news.values()].filter(
      (row) => row.maintenance !== undefined && isRowWanted(row, row.entry.server.id),
    ),
    now,
  );
  const entries: CurrentEntry[] = [];
  const shown = new Set<string>();
  for (const [id, notice] of await control.rows(OWNER_NOTICES)) {
    const { work, entry: planned } = notice;
    if (work === undefined || planned === undefined || !isRowWanted(notice, id)) continue;
    const lastMailed = news.get(newsKey('outcome', id));
    if (lastMailed?.noticeAt === notice.at) shown.add(newsKey('outcome', id));
    const withDelivery = tracked.get(id);
    const notices = restartNotices.get(work.hypervisor) ?? [];
    const facts = {
      notice,
      work,
      planned,
      lastMailed,
      correction: withDelivery && findCorrection(withDelivery, { terms, repliesOf, notices }),
      ...(await readWorkFacts(store, { id, notice, work })),
    };
    const claim = currentClaim(claims, work.hypervisor, now);
    const present = findCurrentEntry({ ...facts, claim }, now);
    const isHarmedSince =
      'downFrom' in present.entry && (news.get(newsKey('harm', id))?.at ?? 0) >= present.entry.downFrom;
    if (isHarmedSince) continue;
    const { entry, isUnmailed } = present;
    const outages = ofMaintenances.flatMap(({ entry: other }) =>
      isOffForOutage(other) && other.server.id === id ? other : [],
    );
    const closed = [{ from: now, until: Math.max(claim?.until ?? now, pausedUntil) }, ...outages];
    const nightFacts = terms && {
      terms,
      repliesOf,
      notices,
      closed,
      limit: site.rules.limit,
      restartNotices,
    };
    const renewed = withDelivery && nightFacts && findRenewedRestart(entry, withDelivery, nightFacts);
    const answered =
      entry.kind === 'question'
        ? withOwnersAnswer(entry, {
            recorded: (await control.answerTo(notice.run, `stop ${id}`))?.answer,
            reply: replyToQuestion(repliesOf(id, { email: notice.email! }), { run: notice.run, now }),
          })
        : (renewed ?? withTimeChosenByOwner(entry, notice.email, repliesOf));
    entries.push({
      entry: withDelivery === undefined ? answered : withFirstPossibleDate(answered, withDelivery, terms),
      isUnmailed,
      notice,
      isOpenRestart: entry.kind === 'restart' || entry.kind === 'delayed',
      findChoice: () => withDelivery && findOpenRestart(entry, withDelivery, nightFacts),
    });
  }
  const otherNews = [...news].filter(
    ([key, row]) => !shown.has(key) && isRowWanted(row, row.entry.server.id) && standsAlone(row),
  );
  return [...entries, ...otherNews.map(([, { entry }]) => ({ entry, isUnmailed: false })), ...ofMaintenances];
}

/** Each server has an entry for each open maintenance, or else the latest. */
async function readMaintenanceEntries(
  { control }: Store,
  news: readonly OwnerNews[],
  now: EpochMs,
): Promise<CurrentEntry[]> {
  if (news.length === 0) return [];
  // Only rows that owners have heard of are used, and those no longer depend on their first run.
  const rows = await readMaintenances({ rows: (table) => control.rows(table), isOpen: async () => true });
  const isOpen = ({ entry }: OwnerNews): boolean => entry.kind === 'outage' || entry.kind === 'down';
  const shown = Map.groupBy(news, ({ entry }) => entry.server.id)
    .values()
    .flatMap((own) =>
      own.some(isOpen) ? own.filter(isOpen) : own.toSorted((a, b) => a.at - b.at).slice(-1),
    );
  return Array.from(shown, ({ entry: told, maintenance }) => {
    const row = rows.find(({ run }) => run === maintenance);
    const { server } = told;
    const present = row && !isLastEntry(told) ? findOutageEntry(row, server.id, told, now) : undefined;
    return {
      entry: present === undefined ? told : { ...present, server },
      isUnmailed: false,
      isOfMaintenance: true,
    };
  });
}

/** That an earlier notice was postponed or called off is out of date once there is a newer notice. */
function standsAlone({ entry, noticeAt, isUnsent, maintenance }: OwnerNews): boolean {
  const isAboutEarlierNotice = noticeAt !== undefined && !('downFrom' in entry);
  return !isUnsent && !isAboutEarlierNotice && maintenance === undefined;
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
    wait: await control.row(WAITING_HYPERVISORS, work.hypervisor),
    isRunOver: runState === undefined || isOver(runState),
  };
}
