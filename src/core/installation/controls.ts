/**
 * Opens only the Redis of an installation, for commands that must work even with a broken configuration. Creates no
 * Redis and no directory, and leaves no file that the service cannot read.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { join } from 'node:path';
import { PermanentError } from '../../common/errors.ts';
import { type ControlSettings, readControlSettings } from '../config/control-settings.ts';
import { Secret } from '../config/secret.ts';
import { ownerOf, WrongUser } from '../config/state.ts';
import type { Clients } from '../context.ts';
import { Engine } from '../engine/engine.ts';
import type { Access } from '../engine/redis/redis-trust.ts';
import { createLog, type LogOptions } from './log.ts';
import { reachRedis } from './redis-connection.ts';
import { becomeOwner } from './service-user.ts';

export interface Controls {
  readonly settings: ControlSettings;
  readonly engine: Engine<Clients>;
  close(): Promise<void>;
}

/** There is no state directory or Redis data yet. */
export class NoState extends PermanentError {
  override readonly name = 'NoState';
  readonly where: string;

  constructor(where: string) {
    super(
      `there is no Nightshift data in ${where}, so nothing was done. If the service uses another configuration file, pass it with: nightshift -c FILE …`,
    );
    this.where = where;
  }
}

export interface ControlOptions {
  readonly path?: string | undefined;
  readonly access: Access;
  /** See `EngineOptions`. */
  readonly anyFormat?: boolean;
  readonly logTo: LogOptions['destination'];
}

/** Throws `ConfigError`, `WrongUser`, `NoState`, `OlderFormat` or `RedisAway`. */
export async function openControls({
  path,
  access,
  anyFormat = false,
  logTo,
}: ControlOptions): Promise<Controls> {
  const settings = await readControlSettings({ path, env: process.env, cwd: process.cwd() });
  const { stateDir, redisUrl, file } = settings;
  becomeOwner(stateDir);
  if (redisUrl === undefined) {
    const place = join(stateDir, 'redis');
    const why = file === undefined ? ' (no configuration file found)' : '';
    if (!existsSync(place)) throw new NoState(`${stateDir}${why}`);
    if (!mayUse(place)) throw new WrongUser(place, ownerOf(stateDir));
  }
  const secrets = redisUrl === undefined ? [] : [new Secret(redisUrl)];
  const log = createLog({ secrets, ...(logTo && { destination: logTo }) });
  const idle = () => Promise.reject(new Error('this command cannot execute runs'));
  const redis = await reachRedis({ url: redisUrl, ca: settings.redisCa, stateDir, acceptUnsafe: true }, log);
  for (const setting of redis.unsafe) log.warn(`Redis ${redis.name}: ${setting}`);
  const engine = await Engine.open<Clients>({
    redis,
    stateDir,
    jobs: new Map(),
    clientsFor: idle,
    deliver: idle,
    log,
    mailHost: '',
    access,
    anyFormat,
    isCommand: true,
  });
  const close = () => engine.close();
  if (!engine.isUnused) return { settings, engine, close };
  await close();
  throw new NoState(`Redis (${engine.redisName})`);
}

function mayUse(folder: string): boolean {
  try {
    accessSync(folder, constants.R_OK | constants.W_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
