/** The one reader of the history of a hypervisor, and that of a server. Pages, `why`, the API and owners' lists use them. */

import { shortName } from '../../../../../common/names.ts';
import { rootJobOf } from '../../../../../common/run-names.ts';
import { describeEntries } from '../../../../../core/actions/activity.ts';
import type { ExplainEngine } from '../../../../../core/actions/explain.ts';
import type { AuditEntry } from '../../../../../core/engine/audit-trail.ts';
import type { Engine } from '../../../../../core/engine/engine.ts';
import type { RunControl } from '../../../../../core/engine/runs/run-control.ts';
import type { EarlierNote } from '../../../../../core/engine/runs/runs.ts';
import { textParts } from '../../../../../core/reports/text.ts';
import { DRAIN_JOB } from '../../../names/jobs.ts';
import { CLAIMS } from '../../../tables/claims.ts';
import { FINISHED_MAINTENANCES, type MaintenanceFacts } from '../../../tables/finished-maintenances.ts';
import { hostRecordTable } from '../../../tables/host-records.ts';
import { MAINTENANCES } from '../../../tables/maintenances.ts';
import { SERVER_MOVES, type StoredServer } from '../../../tables/servers.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import type { FleetView } from '../../fleet/fleet-view.ts';
import { type HostEvent, listHostEvents } from '../host-events.ts';
import { listServerEvents, type ServerEvent } from '../server-events.ts';

type Store = Pick<Engine, 'control' | 'runs'>;

/** The newest event comes first. Empty unless a job has seen the hypervisor. */
export async function readHostHistory(
  engine: ExplainEngine,
  name: string,
  view: FleetView,
): Promise<HostEvent[]> {
  const { control, runs } = engine;
  const status = view.hypervisors.find((host) => host.name === name);
  if (status === undefined) return [];
  const { seen, reboot } = view.observed.get(name)!;
  const subject = `hypervisor ${name}`;
  const [records, maintenances, watched, byPeople, latestNote, earlierNotes] = await Promise.all([
    control.rows(hostRecordTable(name)),
    readAllMaintenances(control),
    control.row(WATCHED_MACHINES, name),
    readActsOfPeople(engine, name, view.zone),
    readLatestNote(engine, subject),
    runs.earlierNotes(subject),
  ]);
  return listHostEvents({
    status,
    seen,
    reboot,
    records: [...records.values()],
    maintenances,
    crashes: watched?.boot?.crashes,
    byPeople,
    latestNote,
    earlierNotes,
  });
}

/** The history of each server, in the same order. Its newest event comes first. */
export async function readServerHistories(
  engine: Store,
  servers: readonly Pick<StoredServer, 'id' | 'name'>[],
): Promise<ServerEvent[][]> {
  const { control } = engine;
  const [maintenances, losses] = await Promise.all([
    readAllMaintenances(control),
    control.rows(LOST_SERVERS),
  ]);
  return Promise.all(
    servers.map(async ({ id, name }) =>
      listServerEvents({
        id,
        moves: (await control.row(SERVER_MOVES, id)) ?? [],
        maintenances,
        loss: losses.get(id),
        latestNote: await readLatestNote(engine, `server ${name}`),
      }),
    ),
  );
}

/** Also those that are no longer in force, because they have happened all the same. */
async function readAllMaintenances(control: RunControl): Promise<MaintenanceFacts[]> {
  // In this order, one that ends in between is not missed.
  const open = await control.rows(MAINTENANCES);
  return [
    ...new Map<string, MaintenanceFacts>([...open, ...(await control.rows(FINISHED_MAINTENANCES))]).values(),
  ];
}

async function readLatestNote({ runs }: Store, subject: string): Promise<EarlierNote | undefined> {
  const latest = await runs.why(subject);
  if (latest === undefined) return undefined;
  const { verdict, code, why } = latest.note;
  return { run: latest.run, at: latest.at, verdict, code, why };
}

/** The entries of the activity that name the hypervisor, oldest first. */
async function readActsOfPeople({ audit }: ExplainEngine, name: string, zone: string): Promise<HostEvent[]> {
  const short = shortName(name);
  const { entries } = await audit.page({
    all: false,
    limit: Infinity,
    isRecent: true,
    matches: (entry) => namesHost(entry, name, short) && isEventOfItsOwn(entry),
  });
  const described = await describeEntries(entries, zone);
  return entries
    .map(({ act, until }, i): HostEvent => {
      const { at, by, what, run, why: reason } = described[i]!;
      const origin = { at: Date.parse(at), run: run || undefined };
      if (act.startsWith(`delete ${CLAIMS.name} `))
        return { ...origin, code: 'unclaimed', facts: { by, reason } };
      if (!act.startsWith(`set ${CLAIMS.name} `))
        return { ...origin, code: 'action', facts: { by, what, reason } };
      return {
        ...origin,
        code: 'claimed',
        facts: { by, reason, until: until ? Date.parse(until) : undefined },
      };
    })
    .toReversed();
}

/** A dry run changes nothing, and a maintenance says itself who has begun it. An expired claim is deleted much later. */
function isEventOfItsOwn({ act, run, by }: AuditEntry): boolean {
  return act !== 'dry run' && !(act === 'create' && rootJobOf(run) === DRAIN_JOB) && by !== 'nightshift';
}

/** hv1 is not named by hv10. In the ID of a run, a tilde precedes the name. */
function namesHost({ act, run, did = '' }: AuditEntry, name: string, short: string): boolean {
  const isIn = (part: unknown): boolean =>
    typeof part === 'string' &&
    part.includes(short) &&
    part.split(/[\s~",]/).some((word) => word === name || word === short);
  return isIn(act) || isIn(run) || textParts(did).some(isIn);
}
