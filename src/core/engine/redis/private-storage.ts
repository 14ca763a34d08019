/**
 * Notices that the files of a private Redis were deleted or replaced while it is running. Such a server still answers on
 * its open connections, but it stores nothing, and commands such as `freeze` reach another server or none.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { parseInfo } from './redis-requirements.ts';

export interface StoragePlace {
  readonly dir: string;
  readonly socket: string;
  readonly isDurable: boolean;
}

/** Redis 7 keeps a folder, and Redis 6 a single file. */
const DATA_FILES = ['appendonlydir', 'appendonly.aof'];

export class PrivateStorage {
  readonly #place: StoragePlace;
  readonly #redis: Redis;
  /** Of the server that last answered on the connection. */
  #pid: string | undefined;

  constructor(place: StoragePlace, connection: Redis) {
    this.#place = place;
    this.#redis = connection;
  }

  /** Cheap enough for every step. False also after a restart of the server, so only `fault` proves a loss. */
  get seemsIntact(): boolean {
    const { dir, socket, isDurable } = this.#place;
    const hasData = !isDurable || DATA_FILES.some((name) => existsSync(join(dir, name)));
    // A server that has started on a full disk leaves its pid file empty.
    const isRecorded = this.#pid !== undefined && [this.#pid, ''].includes(this.#recordedPid() ?? 'missing');
    return hasData && existsSync(socket) && isRecorded;
  }

  /** What is wrong and what to do; undefined if the files belong to the server. */
  async fault(): Promise<string | undefined> {
    // A server that ends removes its socket too, so the same server must still answer after the files were missing.
    for (let answers = 0; !this.seemsIntact; answers += 1) {
      const pid = parseInfo(await this.#redis.info('server')).process_id;
      if (pid === this.#pid && answers > 0)
        return `The files or the socket of the private Redis in ${this.#place.dir} were deleted or replaced while it was running, so this process has stopped all work. Restart Nightshift`;
      this.#pid = pid;
    }
    return undefined;
  }

  #recordedPid(): string | undefined {
    try {
      return readFileSync(join(this.#place.dir, 'redis.pid'), 'utf8').trim();
    } catch {
      return undefined;
    }
  }
}
