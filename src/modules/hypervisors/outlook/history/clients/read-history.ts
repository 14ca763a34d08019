/** The one reader of the history of a hypervisor, and that of a server. Pages, `why`, the API and owners' lists use them. */

import { shortName } from '../../../../../common/names.ts';
import { rootJobOf } from '../../../../../common/run-names.ts';
import type { Engine } from '../../../../../core/engine/engine.ts';
import type { EventOf, NotedFacts } from '../../../names/event.ts';
import { JOBS_WITH_EVENTS } from '../../../names/jobs.ts';
import { type HostEvent, hostEventTable } from '../../../tables/host-events.ts';
import { SERVER_EVENTS } from '../../../tables/server-events.ts';
import { SERVER_MOVES, type StoredServer } from '../../../tables/servers.ts';
import { listServerEvents, type ServerEvent } from '../server-events.ts';

type Store = Pick<Engine, 'control' | 'runs'>;
type Noted = EventOf<{ noted: NotedFacts }>;

/** In no order. A person may have used the short name before any job had seen the hypervisor. */
export async function readHostEvents(engine: Pick<Engine, 'control'>, name: string): Promise<HostEvent[]> {
  const tables = [...new Set([name, shortName(name)])].map((one) => engine.control.rows(hostEventTable(one)));
  return (await Promise.all(tables)).flatMap((rows) => [...rows.values()]);
}

/** The history of each server, in the same order. Its newest event comes first. */
export function readServerHistories(
  engine: Store,
  servers: readonly Pick<StoredServer, 'id' | 'name'>[],
): Promise<ServerEvent[][]> {
  const { control } = engine;
  return Promise.all(
    servers.map(async ({ id, name }) => {
      const [moves = [], stored = []] = await Promise.all([
        control.row(SERVER_MOVES, id),
        control.row(SERVER_EVENTS, id),
      ]);
      return listServerEvents(moves, [...stored, ...(await readNotes(engine, name, stored))]);
    }),
  );
}

/** What other jobs, such as a site's own, have noted about a server. The engine keeps the latest of these notes. */
async function readNotes({ runs }: Store, name: string, stored: readonly ServerEvent[]): Promise<Noted[]> {
  const subject = `server ${name}`;
  const [latest, earlier] = await Promise.all([runs.why(subject), runs.earlierNotes(subject)]);
  const copied = new Set(stored.flatMap(({ code, run, at }) => (code === 'noted' ? `${run} ${at}` : [])));
  return [...earlier, ...(latest ? [{ ...latest.note, run: latest.run, at: latest.at }] : [])]
    .map(
      ({ run, at, verdict, code, why }): Noted => ({
        at: Date.parse(at),
        run,
        code: 'noted',
        facts: { verdict, code, why },
      }),
    )
    .filter(({ run = '', at }) => !JOBS_WITH_EVENTS.has(rootJobOf(run)) && !copied.has(`${run} ${at}`));
}
