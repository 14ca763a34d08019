/**
 * Status files in `stateDir/daemons`: which settings each daemon on this machine uses, how its last reload ended, and
 * what keeps it from working.
 * A file is valid only while the process that wrote it is alive, so a reused process id never receives a signal.
 */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { formatList } from '../../common/format.ts';
import { findChangedSettingsFiles, type SettingsSnapshot } from '../config/settings-files.ts';
import type { Fault } from '../health/trouble.ts';
import { type NodeRuntime, OWN_RUNTIME } from './node-runtime.ts';

export interface DaemonStatus {
  readonly pid: number;
  /** Start of the process, in clock ticks since boot. */
  readonly started: string;
  readonly runtime?: NodeRuntime;
  readonly settings: SettingsSnapshot;
  /** `beganAt`: ms since 1970. `error`: why it was refused. `warning`: what the new settings endanger. */
  readonly reload?: {
    readonly beganAt: number;
    readonly error?: string;
    readonly warning?: string | undefined;
  };
  /** Its name in Redis. */
  readonly node?: string;
  /** See `HEALTH_KEY`. */
  readonly healthKey?: string;
  /** Commands cannot learn these from Redis if the daemon cannot reach it, or reaches another server. */
  readonly faults?: readonly Fault[];
}

/** `/readyz` gives its reasons to whoever sends this, because only those who may read the state directory know it. */
export const HEALTH_KEY: string = randomUUID();
export const HEALTH_KEY_HEADER = 'nightshift-health-key';

export interface OutdatedDaemon {
  readonly pid: number;
  readonly changed: readonly string[];
}

/** Writes the status of this process, and removes those of dead ones. */
export function writeStatus(
  stateDir: string,
  status: Pick<DaemonStatus, 'settings' | 'reload' | 'node' | 'faults'>,
): void {
  const { pid } = process;
  const file = fileOf(stateDir, pid);
  mkdirSync(folderOf(stateDir), { recursive: true, mode: 0o700 });
  writeFileSync(
    `${file}.new`,
    JSON.stringify({
      pid,
      started: startOf(pid) ?? '',
      runtime: OWN_RUNTIME,
      healthKey: HEALTH_KEY,
      ...status,
    }),
    {
      mode: 0o600,
    },
  );
  renameSync(`${file}.new`, file);
  for (const other of readAll(stateDir)) if (!isAlive(other)) removeStatus(stateDir, other.pid);
}

export function removeStatus(stateDir: string, pid = process.pid): void {
  rmSync(fileOf(stateDir, pid), { force: true });
}

/** The daemons that are running on this machine. */
export function localDaemons(stateDir: string): DaemonStatus[] {
  return readAll(stateDir).filter(isAlive);
}

/** The daemons on this machine whose settings differ from the files. */
export async function outdatedDaemons(stateDir: string): Promise<OutdatedDaemon[]> {
  const all = localDaemons(stateDir).map(async ({ pid, settings }) => ({
    pid,
    changed: await findChangedSettingsFiles(settings),
  }));
  return (await Promise.all(all)).filter(({ changed }) => changed.length > 0);
}

export function formatOutdated({ pid, changed }: OutdatedDaemon): string {
  return `The daemon (pid ${pid}) is running with old settings: ${formatList(changed, 3)} changed. To apply the changes, run: nightshift reload`;
}

function readAll(stateDir: string): DaemonStatus[] {
  const folder = folderOf(stateDir);
  const files = orNothing(() => readdirSync(folder)) ?? [];
  return files
    .filter((file) => file.startsWith(`${hostname()}_`) && file.endsWith('.json'))
    .flatMap(
      (file) => orNothing(() => JSON.parse(readFileSync(join(folder, file), 'utf8')) as DaemonStatus) ?? [],
    );
}

function isAlive({ pid, started }: DaemonStatus): boolean {
  const actual = startOf(pid);
  return actual !== undefined && actual === started;
}

/** Field 22 of proc_pid_stat(5). The second field, the name, may contain spaces. */
function startOf(pid: number): string | undefined {
  return orNothing(
    () =>
      readFileSync(`/proc/${pid}/stat`, 'utf8')
        .replace(/^.*\) /s, '')
        .split(' ')[19],
  );
}

function folderOf(stateDir: string): string {
  return join(stateDir, 'daemons');
}

function fileOf(stateDir: string, pid: number): string {
  return join(folderOf(stateDir), `${hostname()}_${pid}.json`);
}

/** Daemons and their files may disappear at any time. */
function orNothing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
