/** The commands in the guide to backups are run as they are written, with real daemons, on a machine that is then lost. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { eventually } from '../../support/engine.ts';
import { BINARY } from '../../support/nightshift.ts';

const GUIDE = readFileSync(new URL('../../../docs/guides/backup.md', import.meta.url), 'utf8');
const [BACK_UP = '', UNPACK = '', RESTORE = ''] = Array.from(
  GUIDE.slice(GUIDE.indexOf('## Back up')).matchAll(/```sh\n(.*?)```/gs),
  ([, code]) => code,
);

/** A folder stands for the machine's root. The file `done` is outside of what is backed up, like the world. */
function openMachine() {
  const root = mkdtempSync(join(tmpdir(), 'ns-restore-'));
  const stateDir = join(root, 'var/lib/nightshift');
  const done = join(root, 'done');
  const env = {
    PATH: process.env.PATH,
    HOME: root,
    NIGHTSHIFT_CONFIG: 'etc/nightshift/nightshift.yaml',
    ...COMPILE_CACHE,
  };
  const write = (file: string, data: object) =>
    writeFileSync(join(root, 'etc/nightshift', file), stringify(data));
  const record = (what: string) => ({ name: what, local: ['sh', '-c', `echo ${what} >> ${done}`] });
  mkdirSync(join(root, 'etc/nightshift/jobs'), { recursive: true });
  writeFileSync(done, '');
  write('jobs/invoice.yaml', { summary: 'Send an invoice', steps: [record('invoice')] });
  write('jobs/deploy.yaml', { summary: 'Deploy', steps: [record('deploy')] });
  const inSixHours = (new Date().getUTCHours() + 6) % 24;
  write('nightshift.yaml', {
    dryRun: false,
    timezone: 'UTC',
    stateDir,
    jobsDir: 'jobs',
    http: { listen: '127.0.0.1:0' },
    localCommands: { jobs: ['invoice', 'deploy'] },
    jobs: {
      invoice: { armed: true, schedule: `0 ${inSixHours} * * *`, catchUp: 'last' },
      deploy: { armed: true },
    },
  });
  let stopDaemon = async (): Promise<void> => {};
  onTestFinished(async () => {
    await stopDaemon();
    rmSync(root, { recursive: true, force: true });
  });

  /** The test starts and stops the daemon itself, so `systemctl` does nothing. */
  async function shell(commands: string): Promise<string> {
    const script = commands
      .replaceAll(/nightshift-\S+( \S+)?\.tar\.gz/g, 'backup.tar.gz')
      .replaceAll('-C /', '-C .')
      .replaceAll(/ \/(etc|var)\//g, ' $1/');
    const programs = `systemctl() { :; }; nightshift() { '${process.execPath}' '${BINARY}' "$@"; }`;
    return (await promisify(execFile)('sh', ['-ec', `${programs}\n${script}`], { cwd: root, env })).stdout;
  }
  return {
    shell,
    stateDir,
    done: () => readFileSync(done, 'utf8').split('\n').filter(Boolean).toSorted(),
    runs: async () =>
      JSON.parse(await shell('nightshift --json runs')) as { id: string; job: string; state: string }[],
    /** Resolves when the daemon has checked its schedules. */
    startDaemon: async () => {
      const daemon = spawn(process.execPath, [BINARY, 'daemon'], { cwd: root, env });
      const ended = once(daemon, 'close');
      stopDaemon = async () => {
        daemon.kill();
        await ended;
      };
      let log = '';
      for (const stream of [daemon.stdout, daemon.stderr]) stream.on('data', (text) => (log += text));
      await eventually('the daemon to start', async () => log.includes('nightshift is ready'));
    },
    stopDaemon: () => stopDaemon(),
  };
}

it('after the restore on an empty machine, no command with the effect once runs again without a question', async () => {
  const { shell, stateDir, done, runs, startDaemon, stopDaemon } = openMachine();
  await startDaemon();
  await shell('nightshift freeze; nightshift run deploy --go');
  await stopDaemon();
  await shell('nightshift thaw');
  // The backup is older than the latest invoice.
  const access = await openRedis({ stateDir, onError: () => {} });
  const redis = access.connect();
  const [schedule] = await redis.hkeys('{nightshift}:cursor');
  await redis.hset('{nightshift}:cursor', schedule!, Date.now() - DAY_MS);
  await redis.quit();
  await access.close();
  await shell(BACK_UP);
  await startDaemon();
  await eventually('both jobs to run', async () => done().length === 2);
  await stopDaemon();

  await shell('rm -r /etc/nightshift /var/lib/nightshift');
  await shell(UNPACK);
  const answer = await shell(RESTORE);
  await shell('nightshift thaw');
  await startDaemon();

  expect(answer).toContain('1 unfinished run needs your decision');
  const restored = await runs();
  expect(restored).toMatchObject([{ job: 'deploy', state: 'needs-decision' }]);

  await shell(`nightshift resume ${restored[0]!.id}`);
  const successor = await eventually('the new run to stop', async () =>
    (await runs()).find(({ id, state }) => id !== restored[0]!.id && !['queued', 'running'].includes(state)),
  );
  expect(successor.state).toBe('needs-decision');
  const shown = await shell(`nightshift show ${successor.id}`);
  expect(shown).toMatch(/may\s+have\s+run\s+it/);
  await shell(`nightshift decide ${successor.id} --step deploy --happened yes`);
  await eventually('the new run to succeed', async () =>
    (await runs()).some(({ state }) => state === 'succeeded'),
  );
  expect(done()).toEqual(['deploy', 'invoice']);
});
