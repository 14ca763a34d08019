/**
 * A private Redis server in the state directory, on a unix socket.
 *
 * It outlives the process that started it, so that others can use it; the last one to leave stops it. Two
 * servers on one append-only file would corrupt it, so the server holds a kernel lock for as long as it
 * lives. A volatile server is of no use to others: the kernel ends it with the process that started it, even
 * if that is killed.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, statfsSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { joinClauses } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { HOW_TO_INSTALL_REDIS, unpackedRedisFolder } from '../../../setup/unpack-redis.js';
import { RefusedError } from '../errors.ts';

interface PrivateRedisOptions {
  readonly stateDir: string;
  readonly volatile?: true;
}

/** Limit for the path of a unix socket. */
const LONGEST_SOCKET_PATH = 100;
const READY_WITHIN_MS = 15_000;
const GONE_WITHIN_MS = 15_000;
const POLL_MS = 20;
/** Interval between attempts to start while another server, or another start, holds the lock. */
const START_EVERY_MS = 200;
/** Exit code of `flock` if the lock is taken. */
const LOCKED = 75;
/** Connection name of processes that are leaving, so that two of them do not wait for each other. */
const LEAVING = 'nightshift-leaving';

/** Redis has no setting for the permissions of its files. */
const WITH_PRIVATE_FILES = ['/bin/sh', '-c', 'umask 077 && exec "$@"', 'sh'];

const FOLDERS = [
  ...(process.env.PATH ?? '').split(delimiter),
  '/usr/bin',
  '/usr/sbin',
  '/usr/local/bin',
  unpackedRedisFolder(),
];

const starting = new Map<string, Promise<string>>();

function socketOf({ stateDir }: PrivateRedisOptions): string {
  const socket = join(resolve(stateDir), 'redis', 'redis.sock');
  if (socket.length <= LONGEST_SOCKET_PATH) return socket;
  const digest = createHash('sha256').update(socket).digest('hex').slice(0, 16);
  return join(tmpdir(), `nightshift-${digest}.sock`);
}

/** Uses the running server or starts one; resolves with its socket once it responds. */
export function ensurePrivateRedis(place: PrivateRedisOptions): Promise<string> {
  const socket = socketOf(place);
  return starting.getOrInsertComputed(socket, () =>
    findOrStart(place, socket).finally(() => starting.delete(socket)),
  );
}

async function findOrStart(place: PrivateRedisOptions, socket: string): Promise<string> {
  if (await isReady(socket)) return socket;
  const dir = join(resolve(place.stateDir), 'redis');
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const deadline = performance.now() + READY_WITHIN_MS;
  let server: ChildProcess | undefined;
  let startAt = 0;
  while (!(await isReady(socket))) {
    const locked = server?.exitCode === LOCKED;
    if (server !== undefined && !locked && hasEnded(server)) {
      throw new RefusedError(`the private Redis failed to start; ${whereToLook(dir)}`);
    }
    if (performance.now() > deadline) {
      throw new RefusedError(
        `the private Redis has not responded for ${READY_WITHIN_MS / 1000} s${locked ? ', although its process is running' : ''}; ${whereToLook(dir)}`,
      );
    }
    if (server === undefined || (locked && performance.now() > startAt)) {
      startAt = performance.now() + START_EVERY_MS;
      server = await start(place, dir);
    }
    await sleep(POLL_MS);
  }
  return socket;
}

/** On a full disk, the server cannot log why it ended. */
function whereToLook(dir: string): string {
  if (statfsSync(dir).bavail === 0) return `the disk of ${dir} is full`;
  const log = join(dir, 'redis.log');
  const lastLine = readFileSync(log, 'utf8').trimEnd().split('\n').at(-1) ?? '';
  const checker = /(?:redis|valkey)-check-aof/.exec(lastLine)?.[0];
  if (checker === undefined) return `see ${log}`;
  const manifest = join(dir, 'appendonlydir', 'appendonly.aof.manifest');
  const repair = asTyped([checker, '--fix', existsSync(manifest) ? manifest : join(dir, 'appendonly.aof')]);
  return `its data file is damaged, as can happen in a power loss. Make a copy of ${dir}, and then cut off the damaged end with: ${repair}`;
}

async function start(place: PrivateRedisOptions, dir: string): Promise<ChildProcess> {
  const log = openSync(join(dir, 'redis.log'), 'a', 0o600);
  const durable = place.volatile
    ? ['--appendonly', 'no']
    : ['--appendonly', 'yes', '--appendfsync', 'always'];
  const server = spawn(
    'flock',
    [
      '--nonblock',
      '--no-fork',
      '--conflict-exit-code',
      `${LOCKED}`,
      join(dir, 'lock'),
      ...(place.volatile ? ['setpriv', '--pdeathsig', 'KILL', '--'] : []),
      ...WITH_PRIVATE_FILES,
      await findServer(),
    ].concat(
      ['--port', '0', '--unixsocket', socketOf(place), '--unixsocketperm', '700', '--dir', dir, '--save', ''],
      durable,
      ['--maxmemory-policy', 'noeviction', '--pidfile', join(dir, 'redis.pid')],
    ),
    { detached: true, stdio: ['ignore', log, log] },
  );
  closeSync(log);
  server.unref();
  const failed = Promise.withResolvers<never>();
  server.once('error', (error) =>
    failed.reject(new RefusedError(`the private Redis cannot be started: ${error.message}`)),
  );
  const spawned = new Promise<void>((done) => server.once('spawn', done));
  await Promise.race([spawned, failed.promise]);
  return server;
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

/**
 * Stops the server unless another process is still using it; true if it is no longer running. Nothing is
 * lost: the next process starts it again.
 */
export async function leavePrivateRedis(place: PrivateRedisOptions): Promise<boolean> {
  const socket = socketOf(place);
  if (!(await isListening(socket))) return true;
  const deadline = performance.now() + GONE_WITHIN_MS;
  const redis = new Redis(socket, {
    connectionName: LEAVING,
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    disconnectTimeout: 20,
    commandTimeout: GONE_WITHIN_MS,
  });
  redis.on('error', () => {});
  try {
    const clients = String(await redis.client('LIST'))
      .trim()
      .split('\n');
    if (clients.some((client) => !client.includes(` name=${LEAVING} `))) return false;
    await redis.shutdown();
  } catch {
    // SHUTDOWN closes the connection instead of replying, so only the socket shows whether it has succeeded.
  } finally {
    redis.disconnect();
  }
  while (await isListening(socket)) {
    if (performance.now() > deadline) return false;
    await sleep(POLL_MS);
  }
  return true;
}

/** Whether a server holds the socket, even if it is too busy to reply, as while it writes its files to a slow disk. */
function isListening(socket: string): Promise<boolean> {
  return new Promise((done) => {
    const connection = createConnection(socket, () => {
      connection.destroy();
      done(true);
    });
    // EAGAIN means that the server's queue of new connections is full.
    connection.once('error', (error: NodeJS.ErrnoException) => done(error.code === 'EAGAIN'));
  });
}

/** Whether a server listens on the socket and has finished loading. */
function isReady(socket: string): Promise<boolean> {
  return new Promise((done) => {
    const connection = createConnection(socket);
    const answer = (yes: boolean): void => {
      connection.destroy();
      done(yes);
    };
    connection.once('connect', () => connection.write('PING\r\n'));
    connection.once('data', (data) => answer(data.toString().startsWith('+PONG')));
    connection.once('error', () => answer(false));
    connection.once('close', () => answer(false));
    connection.setTimeout(1000, () => answer(false));
  });
}

/** Finds the server program: the first of redis-server and valkey-server in these folders. */
export async function findServer(folders: readonly string[] = FOLDERS): Promise<string> {
  for (const name of ['redis-server', 'valkey-server']) {
    for (const folder of folders) {
      const file = join(folder, name);
      const found = await access(file, constants.X_OK).then(
        () => true,
        () => false,
      );
      if (found) return file;
    }
  }
  throw new RefusedError(
    joinClauses(
      'neither redis-server nor valkey-server is installed on this machine',
      HOW_TO_INSTALL_REDIS,
      'Or set redis.url',
    ),
  );
}
