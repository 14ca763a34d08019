/**
 * The start of commands: the CPU time of the real command against that of `runs`, in turns, with a filled compile cache.
 * The site is in the middle of a round, and has a job of its own.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openInstallation } from '../../../src/core/installation/installation.ts';
import { LARGE_SITE, storeLargeRound } from '../../modules/hypervisors/support/large-round.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { type Figure, median, spread } from './figures.ts';
import { sized } from './size.ts';

const ENTRY = join(import.meta.dirname, '../../../src/nightshift.js');
const MOST = 1.5;

/** With `--at`, `run` checks and creates the run, but nobody executes it. */
const COMMANDS = sized({
  full: [
    'run pause --at 1h',
    'run reboot-hypervisors --at 1h',
    'status',
    'check-config',
    'job list',
    'forecast',
    'findings',
    'owners',
    'drains',
    'why hv10',
  ],
  tiny: ['run pause --at 1h'],
});

export async function* measureStart(hosts: number, rounds: number): AsyncIterable<Figure> {
  const folder = mkdtempSync(join(tmpdir(), 'ns-bench-start-'));
  const path = join(folder, 'nightshift.yaml');
  mkdirSync(join(folder, 'jobs'));
  writeFileSync(join(folder, 'jobs/pause.yaml'), 'summary: Wait a moment\nsteps: [{ wait: 1s }]\n');
  writeFileSync(path, `stateDir: ${join(folder, 'state')}\njobsDir: jobs${LARGE_SITE}`);
  const cpuTimeOf = (line: string) => measureCpuMs([ENTRY, '-c', path, ...line.split(' ')], folder);
  // Keeps the private Redis running, as a daemon does.
  const installation = await openInstallation({ path, isCommand: true });
  try {
    await storeLargeRound(installation.engine, Date.now(), 1, hosts);
    for (const line of [...COMMANDS, 'runs']) await cpuTimeOf(line);
    const timesOfRuns: number[] = [];
    for (const line of COMMANDS) {
      const ratios: number[] = [];
      for (let round = 0; round < rounds; round++) {
        timesOfRuns.push(await cpuTimeOf('runs'));
        ratios.push((await cpuTimeOf(line)) / timesOfRuns.at(-1)!);
      }
      const ratio = median(ratios);
      yield {
        what: `\`${line}\`, CPU time against \`runs\``,
        figure: `${ratio.toFixed(2)} ×`,
        bar: `≤ ${MOST} ×`,
        met: ratio <= MOST,
        how: spread(ratios, { digits: 2 }),
      };
    }
    yield {
      what: '`runs`, CPU time',
      figure: `${median(timesOfRuns).toFixed(0)} ms`,
      how: spread(timesOfRuns, { digits: 0 }),
    };
  } finally {
    await installation.close();
    rmSync(folder, { recursive: true });
  }
}

/** In user and system mode. Node does not report the usage of a child process, so bash measures it. */
async function measureCpuMs(args: readonly string[], folder: string): Promise<number> {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" > /dev/null';
  const { stderr } = await promisify(execFile)('bash', ['-c', script, 'bash', process.execPath, ...args], {
    cwd: folder,
    env: { PATH: process.env.PATH, HOME: folder, ...COMPILE_CACHE },
  });
  const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(stderr) ?? [];
  return 1000 * (Number(user) + Number(system));
}
