/** Starts the same dry run with an earlier release and with this version, each with its own Redis, on one simulated cloud. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { openSimulator, type Simulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { redisServer } from '../../../core/engine/support/redis-server.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';
import { patchList } from '../../../support/patch-list.ts';
import { freePort } from '../../../support/ports.ts';
import { installRelease, REPOSITORY } from './release.ts';

interface DryRun {
  readonly job: string;
  readonly options?: Record<string, unknown>;
  /** Further keys at the top of the configuration. */
  readonly settings?: Record<string, unknown>;
  readonly prepare?: (world: World) => void;
}

export async function planWithBoth(
  commit: string,
  dryRun: DryRun,
): Promise<{ before: RunRecord; now: RunRecord }> {
  const simulator = await openSimulator({ seed: 7, hypervisors: 12, servers: 120, clock: Date });
  onTestFinished(() => simulator.close());
  dryRun.prepare?.(simulator.world);
  const before = await plan(installRelease(commit), simulator, dryRun);
  return { before, now: await plan(REPOSITORY, simulator, dryRun) };
}

async function plan(
  root: string,
  { ssh, world, env }: Simulator,
  { job, options = {}, settings }: DryRun,
): Promise<RunRecord> {
  const port = await freePort();
  const server = await redisServer('--bind', '127.0.0.1', '--port', String(port));
  onTestFinished(() => server.remove());
  const configuration = {
    stateDir: 'state',
    redis: { url: `redis://127.0.0.1:${port}` },
    ssh: { user: ssh.user, key: 'file:key', knownHosts: 'known_hosts', addresses: ssh.addresses },
    feeds: { list: { drop: { file: 'patches.ndjson', listsClean: true } } },
    jobs: { [job]: { options } },
    ...settings,
  };
  const files = {
    'nightshift.yaml': JSON.stringify(configuration),
    key: ssh.key,
    known_hosts: ssh.knownHosts,
    'patches.ndjson': patchList(Object.keys(world.state.servers), new Date()),
  };
  const cwd = server.dir;
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text, { mode: 0o600 });
  const args = [join(root, 'src/nightshift.js'), '-c', 'nightshift.yaml', 'run', job, '--json'];
  const environment = { PATH: process.env.PATH, HOME: cwd, ...COMPILE_CACHE, ...env };
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd,
    env: environment,
    maxBuffer: 2 ** 26,
  });
  return JSON.parse(stdout);
}
