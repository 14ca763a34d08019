/** A real daemon with everything that can hear of its trouble: a relay, a webhook, a heartbeat file and its API. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import type { Ended } from '../../../support/command-host.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';
import { eventually } from '../../../support/engine.ts';
import { BINARY } from '../../../support/nightshift.ts';
import { freePort } from '../../../support/ports.ts';
import { reply, startSmtp } from '../../../support/smtp.ts';
import { redisServer } from '../../engine/support/redis-server.ts';
import { OPERATE, TOKENS } from '../../http/support/server.ts';

const NAMESPACE = ['--map-root-user', '--mount'];
export const CAN_MOUNT =
  spawnSync('unshare', [...NAMESPACE, 'mount', '-t', 'tmpfs', 'small', tmpdir()]).status === 0;

type OnEnd = (close: () => Promise<void> | void) => void;
export type WatchedSite = Awaited<ReturnType<typeof openWatchedSite>>;

/** With `smallDisk`, the state directory and a private Redis are on a file system of 32 MiB. `onEnd` runs the last first. */
export async function openWatchedSite(onEnd: OnEnd, { smallDisk = false } = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'ns-health-'));
  onEnd(() => rmSync(dir, { recursive: true, force: true }));
  mkdirSync(join(dir, 'state'));
  const disk = smallDisk ? await mountSmallDisk(dir, onEnd) : undefined;
  const server = smallDisk ? undefined : await redisServer();
  const redis = server && new Redis(server.socket);
  onEnd(async () => {
    redis?.disconnect();
    await server?.remove();
  });
  const relay = { refusesAll: false };
  const smtp = await startSmtp({
    onRcptTo: (_, __, done) => done(relay.refusesAll ? reply(554, '5.7.1 Access denied') : null),
  });
  onEnd(() => smtp.close());
  const webhook = await startWebhook(onEnd);
  const listen = `127.0.0.1:${await freePort()}`;
  writeFileSync(
    join(dir, 'nightshift.yaml'),
    `dryRun: false
stateDir: state
${server ? `redis: { url: '${server.socket}' }` : ''}
http: { listen: '${listen}', ${TOKENS} }
heartbeat: { file: heartbeat, everySeconds: 5 }
operators: { mail: [ops@example.org], webhook: '${webhook.url}' }
mail: { smtp: 'smtp://127.0.0.1:${smtp.port}', from: nightshift@example.org }
jobsDir: ${join(import.meta.dirname, '../jobs')}
jobs: { deploy: { armed: true } }
`,
  );

  function start(...args: string[]) {
    const [program = '', ...rest] = [...(disk?.enter ?? []), process.execPath, BINARY, ...args];
    const env = { PATH: process.env.PATH, HOME: dir, ...COMPILE_CACHE, NIGHTSHIFT_CONFIG: 'nightshift.yaml' };
    return spawn(program, rest, { cwd: dir, env, stdio: ['ignore', 'pipe', 'pipe'] });
  }

  const daemon = start('daemon');
  const closed = once(daemon, 'close');
  let log = '';
  daemon.stderr.setEncoding('utf8').on('data', (more: string) => (log += more));
  onEnd(async () => {
    daemon.kill('SIGKILL');
    await closed;
  });
  await eventually('the daemon to start', async () => {
    if (daemon.exitCode !== null) throw new Error(log);
    return log.includes('nightshift is ready');
  });

  const read = (file: string): string =>
    existsSync(join(dir, file)) ? readFileSync(join(dir, file), 'utf8') : '';
  return {
    dir,
    read,
    relay,
    /** Absent with a small disk. */
    redis: redis!,
    redisDir: server?.dir ?? '',
    /** The state directory as this process reaches it. */
    stateDir: disk?.stateDir ?? join(dir, 'state'),
    posts: webhook.posts,
    mails: () => smtp.received.map(({ raw }) => raw.replaceAll('=\r\n', '').replaceAll(/\s+/g, ' ')),
    log: () => log,
    async nightshift(...args: string[]): Promise<Ended> {
      const child = start(...args);
      const [out, err, [exit]] = await Promise.all([
        text(child.stdout),
        text(child.stderr),
        once(child, 'close'),
      ]);
      return { exit: exit as number, out, err };
    },
    async request(path: string, body?: object) {
      const headers = {
        authorization: `Bearer ${OPERATE}`,
        ...(body && { 'content-type': 'application/json' }),
      };
      const answer = await fetch(`http://${listen}${path}`, {
        headers,
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      });
      return { status: answer.status, text: await answer.text() };
    },
  };
}

/** The mount is in a namespace of its own, so it disappears with the last process that uses it. */
async function mountSmallDisk(dir: string, onEnd: OnEnd) {
  const script = 'mount -t tmpfs -o size=32m small state && echo mounted && exec cat';
  const holder = spawn('unshare', [...NAMESPACE, 'sh', '-c', script], { cwd: dir });
  await once(holder.stdout, 'data');
  const stateDir = `/proc/${holder.pid}/root${dir}/state`;
  onEnd(async () => {
    // On a full disk the private Redis cannot record its pid, so it is stopped through its socket.
    const socket = createConnection(join(stateDir, 'redis/redis.sock')).on('error', () => {});
    socket.resume().write('SHUTDOWN NOSAVE\r\n');
    await new Promise((closed) => socket.once('close', closed));
    holder.stdin.end();
    await once(holder, 'close');
  });
  return {
    stateDir,
    enter: ['nsenter', `--target=${holder.pid}`, '--user', '--mount', '--preserve-credentials', '--wd'],
  };
}

async function startWebhook(onEnd: OnEnd) {
  const posts: { subject: string; text: string }[] = [];
  const server = createServer((request, response) => {
    void json(request)
      .then((post) => posts.push(post as (typeof posts)[number]))
      .finally(() => response.end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onEnd(() => {
    server.close();
    server.closeAllConnections();
  });
  return { posts, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
}
