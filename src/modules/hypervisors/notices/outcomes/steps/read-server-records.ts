/**
 * Finds the servers whose owners are still waiting to hear how a notice or an interruption has ended. For use inside a
 * step.
 */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import {
  expectsOutcome,
  newsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  type OwnerNews,
  type ServerNotice,
} from '../../../tables/owner-notices.ts';
import { holdSource, readMaintenances } from '../../../tables/read-holds.ts';
import { SERVER_MOVES, type ServerMove } from '../../../tables/servers.ts';
import { type AnnouncedWork, lastInterruption } from '../judge-outcome.ts';
import { listShutdowns, type Shutdown } from '../shutdowns.ts';

export interface Occasion {
  /** The run has finished its work on this hypervisor. Others are left to their own runs. */
  readonly hypervisor?: string;
  /** That hypervisor has turned out to need no reboot. */
  readonly isUnneeded?: boolean;
  /** A campaign has finished its night. */
  readonly campaign?: {
    readonly hypervisors: readonly string[];
    /**
     * The start of the night in which the hypervisor is now expected, if a date can be given. `until` is the end of a
     * notice whose night was missed.
     */
    readonly findNextNight: (hypervisor: string, until?: EpochMs) => Promise<EpochMs | undefined>;
    /** The codes of what keeps the hypervisor from its reboot. */
    readonly findObstacles: (hypervisor: string) => Promise<readonly string[]>;
    readonly noticeHours: number;
  };
}

/** What is stored about one server. */
export interface ServerRecords {
  readonly id: string;
  readonly notice?: ServerNotice;
  readonly work: AnnouncedWork;
  /** The latest outcome and harm that its owner was told of. */
  readonly lastMailed?: OwnerNews;
  readonly harm?: OwnerNews;
  readonly move?: ServerMove;
  /** By this run. A request that has failed is in no table, but may have worked. */
  readonly shutdown?: Shutdown;
}

/** The servers with a notice that has not ended, or with an interruption whose end their owners have not heard. */
export async function readOpenRecords(scope: StepScope, occasion: Occasion): Promise<ServerRecords[]> {
  const notices = await scope.table(OWNER_NOTICES).all();
  const news = await scope.table(OWNER_NEWS).all();
  const shutdowns =
    occasion.hypervisor === undefined ? new Map<string, Shutdown>() : listShutdowns(scope.journal());
  const stillDown = [...news.values()].flatMap(({ entry }) =>
    entry.kind === 'still-down' ? [entry.server.id] : [],
  );
  const { hypervisor } = occasion;

  const readRecords = async (id: string): Promise<ServerRecords> => {
    const stored = notices.get(id);
    const notice = stored !== undefined && expectsOutcome(stored) ? stored : undefined;
    const lastMailed = news.get(newsKey('outcome', id));
    const work = notice?.work ?? {
      kind: 'reboot',
      hypervisor: hypervisor ?? lastMailed?.hypervisor ?? '',
    };
    const move = lastInterruption(await scope.table(SERVER_MOVES).get(id));
    return {
      id,
      notice,
      work,
      lastMailed,
      harm: news.get(newsKey('harm', id)),
      move,
      shutdown: shutdowns.get(id),
    };
  };

  const ids = [...new Set([...notices.keys(), ...shutdowns.keys(), ...stillDown])].toSorted();
  const maintenances = await readMaintenances(holdSource(scope));
  return (await Promise.all(ids.map(readRecords))).filter(
    (records) =>
      concernsRun(records, hypervisor) &&
      !maintenances.some((row) => isToldByMaintenance(records, row)) &&
      (isInterrupted(records) || isNoticeOpen(records)),
  );
}

/** A maintenance keeps servers off for longer than its runs last, and writes to their owners itself. */
function isToldByMaintenance({ id, move }: ServerRecords, { run, servers }: Maintenance): boolean {
  const { off, end } = servers[id] ?? {};
  return off !== undefined && (end === undefined || move?.run === run);
}

/** The run of one hypervisor reports only on its own servers. */
function concernsRun({ work, shutdown }: ServerRecords, hypervisor: string | undefined): boolean {
  return hypervisor === undefined || hypervisor === work.hypervisor || shutdown !== undefined;
}

/** Whether the server was taken down, and its owner has not heard the end of that. */
export function isInterrupted({ notice, lastMailed, harm, move, shutdown }: ServerRecords): boolean {
  if (lastMailed?.entry.kind === 'still-down') return true;
  const isAfterNotice = move !== undefined && notice !== undefined && move.endedAt > notice.at;
  const downSince = shutdown?.at ?? (isAfterNotice ? move.startedAt : undefined);
  if (downSince === undefined) return false;
  const isEnd = lastMailed?.entry.kind === 'running-again' || lastMailed?.entry.kind === 'left-down';
  const hasHeardOfEnd = isEnd && lastMailed.at >= downSince;
  const hasHeardOfHarm = harm !== undefined && harm.at >= downSince;
  return !hasHeardOfEnd && !hasHeardOfHarm;
}

function isNoticeOpen({ notice, lastMailed, move }: ServerRecords): boolean {
  if (notice === undefined || notice.email === null) return false;
  const isUsed = move !== undefined && move.endedAt > notice.at;
  const hasFinalOutcome = lastMailed?.noticeAt === notice.at && lastMailed.entry.kind !== 'delayed';
  return !isUsed && !hasFinalOutcome;
}
