/** Folder of a demo: stores everything needed to continue an interrupted night. */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { messageOf, PermanentError } from '../../common/errors.ts';
import { HOUR_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { leavePrivateRedis } from '../../core/engine/redis/private-redis.ts';
import { makeSshKeys } from '../cloud/hosts/hosts.ts';
import { saveState } from '../cloud/persistence.ts';
import type { SimulatorState } from '../cloud/state.ts';
import type { FleetOptions } from './fleet.ts';

/** The parameters of a demo, stored so that it can be continued. */
export interface DemoSettings {
  /** `at` is the real time at which the demo was started. */
  readonly fleet: FleetOptions;
  readonly timesFaster: number;
  /** The port of the console, to which the mails link. */
  readonly apiPort: number;
  readonly input?: OwnInput | undefined;
}

/** The visitor's file that takes the place of the two days. `feed` is an entry of `feeds` in the configuration. */
export type OwnInput =
  { readonly kind: 'fleet' } | { readonly kind: 'jobs' } | { readonly kind: 'feed'; readonly feed: object };

/** The moment at which the demo has killed the daemon, and the migration that was under way. */
export interface StagedCrash {
  readonly at: EpochMs;
  readonly server: string;
  readonly hypervisor: string;
}

export interface Folder {
  /** Its path for messages, such as `var/demo`. */
  readonly name: string;
  /** 1 for the first of several concurrent demos. */
  readonly number: number;
  /** The absolute path of a file in the folder. */
  at(file: string): string;
}

/** Held by this process as long as it runs. */
const LOCK = 'lock';
const NIGHT = 'night.json';
const CLOUD = 'cloud.json';
const OVER = 'over';
const STATE = 'state';
const CRASH = 'crash.json';
/** An empty file whose modification time is the simulated time, because that can be set cheaply and atomically. */
const CLOCK = 'clock';
export const MAIL_FOLDER = 'mail';
export const DAEMON_LOG = 'daemon.log';
/** What a new demo deletes. The cloud comes first, because a folder without it has no night. */
const RESULTS = [CLOUD, NIGHT, OVER, STATE, CRASH, CLOCK, MAIL_FOLDER, DAEMON_LOG];
const CONTINUES_WITHIN_MS = 4 * HOUR_MS;

/** The folder of the demo with this number. */
export function folderOf(number: number, env: NodeJS.ProcessEnv): Folder {
  const parent =
    env.NIGHTSHIFT_DEMO_IN || join(env.XDG_STATE_HOME || join(homedir(), '.local/state'), 'nightshift-demo');
  const name = join(parent, number === 1 ? 'demo' : `demo-${number}`);
  return { name, number, at: (file) => resolve(name, file) };
}

/** Creates and locks the folder. False if another demo holds it. */
export function lock({ name }: Folder): boolean {
  const file = openLock(name);
  // The lock belongs to the open file, so it outlives `flock`. The kernel releases it when this process ends.
  const { status, error } = spawnSync('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'inherit', file] });
  if (status === 0) return true;
  closeSync(file);
  if (error !== undefined)
    throw new PermanentError(`The demo needs flock, from util-linux: ${error.message}`);
  return false;
}

function openLock(folder: string): number {
  try {
    mkdirSync(folder, { recursive: true });
    return openSync(join(folder, LOCK), 'a');
  } catch (error) {
    throw new PermanentError(
      `The demo cannot write to ${folder} (${messageOf(error)}). Set NIGHTSHIFT_DEMO_IN to another folder.`,
    );
  }
}

/** The file that stores the simulated cloud. */
export function cloudFile(folder: Folder): string {
  return folder.at(CLOUD);
}

/** The state directory of the demo's daemon. */
export function stateDir(folder: Folder): string {
  return folder.at(STATE);
}

/** The interrupted night in this folder, unless it was begun hours ago, or with a file of the visitor. */
export function findInterruptedNight(folder: Folder, now: number): DemoSettings | undefined {
  if (existsSync(folder.at(OVER)) || !existsSync(cloudFile(folder)) || !existsSync(folder.at(CLOCK)))
    return undefined;
  const night = readDemoSettings(folder);
  return night.input === undefined && now - night.fleet.at < CONTINUES_WITHIN_MS ? night : undefined;
}

/** Keeps the visitor's files. Returns false, and changes nothing, if the Redis of the previous demo is still in use. */
export async function deleteResults(folder: Folder): Promise<boolean> {
  if (!(await leavePrivateRedis({ stateDir: stateDir(folder) }))) return false;
  for (const file of RESULTS) rmSync(folder.at(file), { recursive: true, force: true });
  return true;
}

/** The cloud is written last: if the process is killed before, no night has begun. */
export function beginNight(folder: Folder, night: DemoSettings, state: SimulatorState): void {
  writeFileSync(folder.at(NIGHT), `${JSON.stringify(night)}\n`);
  writeFileSync(folder.at(CLOCK), '');
  saveSimulatedTime(folder, state.at);
  saveState(cloudFile(folder), { state, keys: makeSshKeys() });
}

export function readDemoSettings(folder: Folder): DemoSettings {
  return JSON.parse(readFileSync(folder.at(NIGHT), 'utf8')) as DemoSettings;
}

export function saveSimulatedTime(folder: Folder, now: EpochMs): void {
  utimesSync(folder.at(CLOCK), now / 1000, now / 1000);
}

export function readSimulatedTime(folder: Folder): EpochMs {
  return Math.ceil(statSync(folder.at(CLOCK)).mtimeMs);
}

export function saveCrash(folder: Folder, crash: StagedCrash): void {
  writeFileSync(folder.at(`${CRASH}.new`), `${JSON.stringify(crash)}\n`);
  renameSync(folder.at(`${CRASH}.new`), folder.at(CRASH));
}

/** Undefined until the demo has killed the daemon. */
export function readCrash(folder: Folder): StagedCrash | undefined {
  const file = folder.at(CRASH);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as StagedCrash) : undefined;
}

/** Marks the night as over, so that the next demo in this folder begins a new one. */
export function endNight(folder: Folder): void {
  writeFileSync(folder.at(OVER), '');
}
