/**
 * The start-up of commands: the CPU time of the real command against that of `node -e 0`, in turns, with a filled
 * compile cache. Exits with 1 if a ratio misses its target. `--entry` measures another checkout. With `--against`, it
 * compares `status` and `why` on 700 hypervisors with those of release 0.6.0 instead.
 *
 *   npm run bench:cli -- [--rounds 9] [--entry FILE] [--against FILE]
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { stringify } from 'yaml';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import { median, renderMarkdown, spread } from './figures.ts';
import { exitCodeOf, sized } from './size.ts';

interface Measured {
  readonly what: string;
  readonly args: readonly string[];
  readonly most?: number;
}

const COMMANDS: readonly Measured[] = [
  { what: '`--help`', args: ['--help'], most: 4 },
  { what: '`--version`', args: ['--version'], most: 4 },
  { what: 'Tab after `ru`', args: ['__complete', '--', 'ru'] },
  { what: 'Tab after `run `', args: ['__complete', '--', 'run', ''] },
  { what: 'Tab after `run --`', args: ['__complete', '--', 'run', '--'] },
  { what: 'Tab after `claim --`', args: ['__complete', '--', 'claim', '--'] },
  { what: 'Tab after `show `', args: ['__complete', '--', 'show', ''] },
  { what: '`runs`', args: ['runs'] },
];

const VIEWS: readonly Measured[] = [
  { what: '`status`', args: ['status'], most: 0.6 },
  { what: '`why hv300`', args: ['why', 'hv300'], most: 0.6 },
];

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: sized({ full: '9', tiny: '1' }) },
    entry: { type: 'string', default: join(import.meta.dirname, '../../../src/nightshift.js') },
    against: { type: 'string' },
  },
});
const entry = resolve(values.entry);
const against = values.against && resolve(values.against);
const digits = against ? 2 : 1;
const folder = mkdtempSync(join(tmpdir(), 'ns-bench-cli-'));
const stateDir = join(folder, 'state');
const config = join(folder, 'nightshift.yaml');
const env = { PATH: process.env.PATH, HOME: folder, NIGHTSHIFT_CONFIG: config };

/** Milliseconds in user and system mode. Node does not report the usage of a child process, so bash measures it. */
async function cpuTimeOf(args: readonly string[]): Promise<number> {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" > /dev/null';
  const { stderr } = await promisify(execFile)('bash', ['-c', script, 'bash', process.execPath, ...args], {
    cwd: folder,
    env,
  });
  const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(stderr) ?? [];
  return 1000 * (Number(user) + Number(system));
}

/** Leaves what a daemon would have stored in the middle of a round. */
async function storeLargeSite(): Promise<void> {
  await import('../../../src/use-modules.ts');
  const { keepCheckedJobs } = await import('../../../src/core/installation/checked-jobs.ts');
  const { openInstallation } = await import('../../../src/core/installation/installation.ts');
  const { LARGE_SITE, storeLargeRound } = await import('../../modules/hypervisors/support/large-round.ts');
  const text = `stateDir: ${stateDir}${LARGE_SITE}`;
  writeFileSync(config, text);
  const installation = await openInstallation({ path: config });
  await keepCheckedJobs(stateDir, text);
  await storeLargeRound(installation.engine, Date.now(), 1);
  await installation.close();
}

mkdirSync(join(folder, 'jobs'));
mkdirSync(stateDir, { mode: 0o700 });
writeFileSync(config, stringify({ stateDir, jobsDir: 'jobs' }));
writeFileSync(
  join(folder, 'jobs/pause.yaml'),
  stringify({ summary: 'Wait a moment', steps: [{ wait: '1s' }] }),
);
// Keeps the private Redis running, as a daemon does.
const redis = await openRedis({ url: undefined, ca: undefined, stateDir, onError: () => {} });
try {
  await cpuTimeOf([entry, 'run', 'pause']);
  if (against) await storeLargeSite();
  const rows: string[][] = [];
  for (const { what, args, most } of against ? VIEWS : COMMANDS) {
    const yardstick = against ? [against, ...args] : ['-e', '0'];
    await cpuTimeOf([entry, ...args]);
    await cpuTimeOf(yardstick);
    const ratios: number[] = [];
    for (let round = 0; round < Number(values.rounds); round++)
      ratios.push((await cpuTimeOf([entry, ...args])) / (await cpuTimeOf(yardstick)));
    const ratio = median(ratios);
    const isMissed = most !== undefined && ratio > most;
    if (isMissed) process.exitCode = exitCodeOf({ missed: true });
    rows.push([
      what,
      `${ratio.toFixed(digits)} ×`,
      ...(most === undefined ? ['', ''] : [`≤ ${most} ×`, isMissed ? 'NO' : 'yes']),
      spread(ratios, { digits }),
    ]);
  }
  console.log(
    renderMarkdown(
      ['what', `CPU time against ${against ?? '`node -e 0`'}`, 'wanted', 'met', 'how'],
      rows,
    ).join('\n'),
  );
} finally {
  await redis.close();
  rmSync(folder, { recursive: true });
}
