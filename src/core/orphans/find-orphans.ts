/**
 * Finds orphans by comparing the hand-back files of this machine with the runs in Redis. Daemons copy them into a table,
 * so that every machine shows all of them and operators get one mail about each.
 */
import { rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import type { Engine } from '../engine/engine.ts';
import { ORPHANS, type Orphan } from '../engine/runs/orphan.ts';
import { STANDING_RUNS } from '../engine/runs/standing-runs.ts';
import type { PeriodicTask } from '../engine/upkeep/periodic-tasks.ts';
import { handbackDir, readHandback, UNKNOWN_RUN } from '../installation/handback.ts';

type Store = Pick<Engine, 'control' | 'runs'>;

const SYNC_EVERY_MS = 10_000;

/** The orphans that any machine has recorded. */
export async function recordedOrphans({ control }: Pick<Engine, 'control'>): Promise<Orphan[]> {
  return [...(await control.rows(ORPHANS)).values()].filter(({ undone }) => !undone);
}

/** Like `recordedOrphans`, with the files of this machine as they are now. Works while Redis is not trusted. */
export async function listOrphans(engine: Store, stateDir: string): Promise<Orphan[]> {
  const rows = await engine.control.rows(ORPHANS);
  const here = (await localOrphans(engine, stateDir)).filter((orphan) => !isUndone(orphan, rows));
  const elsewhere = [...rows.values()].filter(
    ({ id, machine, undone }) => !undone && machine !== hostname() && here.every((one) => one.id !== id),
  );
  return [...here, ...elsewhere];
}

/** Brings the table up to date with the files of this machine. */
export async function syncOrphans(engine: Store & Pick<Engine, 'daemons'>, stateDir: string): Promise<void> {
  const { control } = engine;
  const rows = await control.rows(ORPHANS);
  const here = await localOrphans(engine, stateDir);
  const daemons = rows.size === 0 ? [] : await engine.daemons();
  for (const { id, run, machine, undone } of rows.values()) {
    const file = here.find((orphan) => orphan.id === id && orphan.run === run)?.file;
    if (file !== undefined && !undone) continue;
    // Only the machine with the file can tell that it is gone. A row outlives that machine's daemon only as long as the
    // daemon's entry, because nobody could remove it otherwise; a daemon that returns records it again.
    const isWatchedElsewhere =
      machine !== hostname() && daemons.some((node) => node.startsWith(`${machine}.`));
    if (file !== undefined) await rm(file, { force: true });
    if (!isWatchedElsewhere) await control.setRow({ table: ORPHANS, key: id }, { by: '', why: '' });
  }
  await control.recordOrphans(here.filter(({ id, run }) => rows.get(id)?.run !== run));
}

export function orphanTask(engine: () => Engine, stateDir: string): PeriodicTask {
  return {
    what: 'look for orphans',
    everyMs: SYNC_EVERY_MS,
    async work() {
      if (engine().doubt === undefined) await syncOrphans(engine(), stateDir);
    },
  };
}

async function localOrphans(store: Store, stateDir: string): Promise<Orphan[]> {
  const files = await readHandback(handbackDir(stateDir));
  const abandoned = await Promise.all(files.map((file) => isAbandoned(store, file)));
  return files.filter((_, index) => abandoned[index]);
}

/** A file that names no run may belong to any unfinished run that is older than the file. */
async function isAbandoned({ runs, control }: Store, { run, since }: Orphan): Promise<boolean> {
  const isKept = (await control.row(STANDING_RUNS, run)) === 'in force';
  if (isKept && (await runs.state(run)) === undefined) return false;
  if (run !== UNKNOWN_RUN) return runs.isAbandoned(run);
  return (await runs.open()).every(
    ({ acting, outdated, createdAt }) => !acting || outdated || createdAt > since,
  );
}

function isUndone({ id, run }: Orphan, rows: ReadonlyMap<string, Orphan>): boolean {
  return rows.get(id)?.run === run && rows.get(id)?.undone === true;
}
