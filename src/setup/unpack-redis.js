/**
 * Unpacks the distribution's own Redis into the user's cache, so that the demo needs no root on Debian and its relatives.
 *
 * It uses no packages, because it runs before they are installed.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

export const HOW_TO_INSTALL_REDIS =
  'Install Redis or Valkey with `apt-get install redis-server` or `dnf install valkey`, or without root from conda-forge, with `conda install -c conda-forge valkey-server`';

const PACKAGES = ['redis-server', 'redis-tools'];

/** The unpacked program looks for its libraries beside itself first. */
const LAUNCHER = `#!/bin/sh
root=$(dirname "$0")/root
for folder in "$root"/usr/lib/*-linux-* "$root"/lib/*-linux-*; do
  LD_LIBRARY_PATH=$folder\${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
done
export LD_LIBRARY_PATH
exec "$root/usr/bin/redis-server" "$@"
`;

/** It has the program `redis-server` once that is unpacked. */
export function unpackedRedisFolder() {
  return join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'nightshift', 'redis');
}

/**
 * apt verifies what it downloads. Throws an error with its message if anything fails.
 *
 * @param {string} folder
 */
export function unpackRedis(folder) {
  mkdirSync(dirname(folder), { recursive: true });
  const work = mkdtempSync(`${folder}-`);
  try {
    const [downloads, unpacked] = [join(work, 'downloads'), join(work, 'unpacked')];
    for (const one of [downloads, unpacked]) mkdirSync(one);
    download(downloads, work);
    for (const file of readdirSync(downloads)) run('dpkg', ['-x', file, join(unpacked, 'root')], downloads);
    writeFileSync(join(unpacked, 'redis-server'), LAUNCHER, { mode: 0o755 });
    run(join(unpacked, 'redis-server'), ['--version'], work);
    // Another demo may have been quicker.
    if (!existsSync(folder)) renameSync(unpacked, folder);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/**
 * Downloads Redis with the libraries that this machine lacks. Only root can refresh the machine's package lists, so
 * private ones take their place if they are missing or outdated.
 *
 * @param {string} downloads
 * @param {string} work
 */
function download(downloads, work) {
  /** @param {readonly string[]} options */
  const downloadWith = (options) => {
    const install = ['--simulate', '--no-install-recommends', '--reinstall', 'install', ...PACKAGES];
    const planned = run('apt-get', [...options, ...install], work).matchAll(/^Inst (\S+)/gm);
    const names = new Set([...PACKAGES, ...Array.from(planned, ([, name = '']) => name)]);
    run('apt-get', [...options, 'download', ...names], downloads);
  };
  try {
    downloadWith([]);
  } catch {
    mkdirSync(join(work, 'lists', 'partial'), { recursive: true });
    const options = ['-o', `Dir::State::Lists=${join(work, 'lists')}`, '-o', `Dir::Cache=${work}`];
    run('apt-get', [...options, 'update'], work);
    downloadWith(options);
  }
}

/**
 * @param {string} program
 * @param {readonly string[]} args
 * @param {string} cwd
 */
function run(program, args, cwd) {
  const env = { ...process.env, LC_ALL: 'C' };
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, env, encoding: 'utf8' });
  if (status === 0) return stdout;
  throw new Error(`${program} failed with "${error?.message ?? stderr.trim().split('\n').at(-1)}"`);
}
