/** The notices of earlier releases do not record what their mail said. This is what their readers do about that. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { ListEntry } from '../names/list-entry.ts';
import type { ServerNotice } from '../tables/owner-notices.ts';
import type { StoredServer } from '../tables/servers.ts';

/** Only the dates of a restart were stored, so no other notice can be shown. */
export async function restoreEntry(
  id: string,
  { restart }: ServerNotice,
  readServersOn: (hypervisor: string) => Promise<readonly StoredServer[] | undefined>,
): Promise<ListEntry | undefined> {
  if (restart === undefined) return undefined;
  const listed = (await readServersOn(restart.hypervisor))?.find((server) => server.id === id);
  const server = { id, name: listed?.name ?? id, project: listed?.project };
  return { kind: 'restart', server, cause: 'unknown', from: restart.from, until: restart.until };
}

interface Reader {
  readonly runId: string;
  /** Set if it is the run of one hypervisor. */
  readonly hypervisor?: string;
  readonly now: EpochMs;
}

/** Such a notice may have been left behind long ago, so it gets an outcome only while it is in use. */
export function isStillInUse({ run, restart }: ServerNotice, { runId, hypervisor, now }: Reader): boolean {
  const isOwnNotice = hypervisor !== undefined && run === runId;
  const isRecentRestart = restart !== undefined && restart.until > now - DAY_MS;
  return isOwnNotice || isRecentRestart;
}
