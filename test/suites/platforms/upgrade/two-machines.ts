/** Two machines on one Redis, one mail relay and one simulated cloud, on which real processes of any release can be started. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { onTestFinished } from 'vitest';
import { openSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import { redisServer } from '../../../core/engine/support/redis-server.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';
import { eventually } from '../../../support/engine.ts';
import { freePort } from '../../../support/ports.ts';
import { fastClock } from '../../../support/simulator.ts';
import { startSmtp } from '../../../support/smtp.ts';

export type Machine = 'a' | 'b';

/** Everything is stopped when the test ends. */
export async function openTwoMachines() {
  const redisPort = await freePort();
  const server = await redisServer('--bind', '127.0.0.1', '--port', String(redisPort));
  const redis = new Redis(server.socket);
  const simulator = await openSimulator({ seed: 7, hypervisors: 6, servers: 8, clock: fastClock(20) });
  const relay = await startSmtp();
  const children: ChildProcess[] = [];
  const { dir } = server;
  const { ssh } = simulator;
  const write = (file: string, text: string) => writeFileSync(join(dir, file), text, { mode: 0o600 });
  onTestFinished(async () => {
    await Promise.all(children.map(kill));
    redis.disconnect();
    await simulator.close();
    await relay.close();
    await server.remove();
  });
  write('key', ssh.key);
  write('known_hosts', ssh.knownHosts);
  for (const machine of ['a', 'b']) {
    const settings = {
      dryRun: false,
      stateDir: machine,
      redis: { url: `redis://127.0.0.1:${redisPort}` },
      http: { listen: '127.0.0.1:0' },
      operators: { mail: ['ops@example.org'] },
      mail: { smtp: `smtp://127.0.0.1:${relay.port}`, from: 'nightshift@example.org' },
      ssh: { user: ssh.user, key: 'file:key', knownHosts: 'known_hosts', addresses: ssh.addresses },
      jobs: {
        'reboot-hypervisors': {
          armed: true,
          options: { pollMs: 500, watchSeconds: 1, rings: [], allow: { stop: true } },
        },
        'drain-hypervisor': { armed: true },
      },
    };
    write(`${machine}.yaml`, JSON.stringify(settings));
  }

  /** `root` is the folder of a release. */
  function start(root: string, machine: Machine, ...args: string[]) {
    const argv = [join(root, 'src/nightshift.js'), '-c', `${machine}.yaml`, ...args];
    const env = { PATH: process.env.PATH, HOME: dir, ...COMPILE_CACHE, ...simulator.env };
    const child = spawn(process.execPath, argv, { cwd: dir, env, stdio: ['ignore', 'pipe', 'pipe'] });
    children.push(child);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    const hasSaid = async (words: string): Promise<boolean> => {
      if (!output.includes(words) && child.exitCode !== null) throw new Error(`it has ended:\n${output}`);
      return output.includes(words);
    };
    return {
      pid: child.pid,
      ended: once(child, 'close').then(([exit]) => ({ exit: exit as number | null, output })),
      says: (words: string) => eventually(`"${words}"`, () => hasSaid(words)),
      kill: () => kill(child),
    };
  }

  return { dir, redis, world: simulator.world, mails: relay.received, start };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}
