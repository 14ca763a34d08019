/**
 * The container engine of a test file: the Docker in `DOCKER_HOST`, or else a private podman. That one has its own
 * namespaces, so its processes, mounts and networks end with the test process, even if this is killed.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { GenericContainer, StartedTestContainer } from 'testcontainers';
import { afterAll, onTestFinished } from 'vitest';
import { messageOf } from '../../../../src/common/errors.ts';
import { eventually } from '../../../support/engine.ts';

const PODMAN = join(import.meta.dirname, 'podman');
const NODE = 'docker.io/library/node:26-slim';

export interface ContainerEngine {
  /** Why there is none; the tests are then skipped. */
  readonly missing?: string;
  /** Runs a command of docker and returns its output. */
  readonly docker: (...args: string[]) => Promise<string>;
}

/** The standard output of a program. Rejects with its error output if it fails. */
export async function outputOf(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { maxBuffer: 2 ** 26 })).stdout.trim();
}

/** To be called at the top of a test file. Pulls the image, and runs it to see whether the engine works. */
export async function useContainerEngine(image = NODE): Promise<ContainerEngine> {
  const cleanup = new AsyncDisposableStack();
  try {
    const docker = process.env.DOCKER_HOST ? outputOf.bind(null, 'docker') : await startPodman(cleanup);
    await docker('pull', image);
    await docker('run', '--rm', image, 'env');
    afterAll(() => cleanup.disposeAsync());
    return { docker };
  } catch (error) {
    await cleanup.disposeAsync();
    const missing = `No container engine; set DOCKER_HOST, or run as root with micromamba. ${messageOf(error)}`;
    process.stderr.write(`${missing}\n`);
    return { missing, docker: () => Promise.reject(new Error(missing)) };
  }
}

async function startPodman(cleanup: AsyncDisposableStack): Promise<ContainerEngine['docker']> {
  if (process.getuid?.() !== 0) throw new Error('This user is not root.');
  await outputOf('micromamba', '--version');
  const dir = mkdtempSync(join(tmpdir(), 'ns-podman-'));
  cleanup.defer(() => rmSync(dir, { recursive: true, force: true }));
  await outputOf(PODMAN, dir, 'install');

  const service = spawn('unshare', ['--pid', '--kill-child', '--mount-proc', PODMAN, dir, 'serve'], {
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  let errors = '';
  service.stderr.on('data', (text: Buffer) => (errors += text.toString()));
  const ended = once(service, 'exit');
  cleanup.defer(async () => {
    service.stdin.end();
    await ended;
  });
  await eventually('podman to listen', async () => {
    if (service.exitCode !== null) throw new Error(errors);
    return existsSync(join(dir, 'podman.sock'));
  });

  process.env.DOCKER_HOST = `unix://${dir}/podman.sock`;
  process.env.TESTCONTAINERS_HOST_OVERRIDE = '127.0.0.1';
  process.env.TESTCONTAINERS_RYUK_DISABLED = 'true';
  const namespaces = [
    `--mount=/proc/${service.pid}/ns/mnt`,
    `--pid=/proc/${service.pid}/ns/pid_for_children`,
  ];
  return (...args) => outputOf('nsenter', ...namespaces, PODMAN, dir, ...args);
}

/** Starts a container for the current test, and prints its log if that fails. */
export async function start(container: GenericContainer): Promise<StartedTestContainer & { log(): string }> {
  let log = '';
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(log);
  });
  const started = await container
    .withStartupTimeout(180_000)
    .withLogConsumer((stream) => stream.on('data', (text: string) => (log += text)))
    .start();
  onTestFinished(async () => {
    await started.stop();
  });
  return Object.assign(started, { log: () => log });
}
