/**
 * Finds and installs the programs and npm packages that the demo and the tests need.
 *
 * It uses no packages, because it installs them.
 */
import { accessSync, constants, existsSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { HOW_TO_INSTALL_REDIS, unpackedRedisFolder, unpackRedis } from './unpack-redis.js';

/** The checkout, absolute. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const BIN = join(ROOT, 'node_modules', '.bin');
/** Stands for all development tools. */
const A_TOOL = 'node_modules/vitest';
const APT_INSTALL = join(ROOT, 'src/setup/apt-install');

/** A requirement is missing that the user has to install. */
export class Missing extends Error {}

/**
 * A program under any of its names, and its Debian package.
 *
 * @typedef {{ readonly any: readonly string[], readonly debian: string }} Program
 */

/**
 * `name` begins messages (`The tests`). `run` runs a program with its output passed through, and returns the exit code.
 *
 * @typedef {{
 *   readonly name: string,
 *   readonly runsOnlyTheProduct?: boolean,
 *   readonly run: (program: string, args: readonly string[], env: NodeJS.ProcessEnv) => Promise<number>,
 * }} Needer
 */

/** @type {Program} */
export const REDIS = { any: ['redis-server', 'valkey-server'], debian: 'redis-server' };

/** Environment for programs: npm's programs come first in PATH, and colours are off without a terminal. */
export function environment() {
  const plain = process.stdout.isTTY || process.env.FORCE_COLOR !== undefined ? {} : { NO_COLOR: '1' };
  return { ...process.env, ...plain, PATH: [BIN, ...searchPath()].join(delimiter) };
}

function searchPath() {
  const inherited = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder && folder !== BIN);
  const administrators = ['/usr/local/sbin', '/usr/sbin', '/sbin'];
  return [...inherited, ...administrators.filter((folder) => !inherited.includes(folder))];
}

/** @param {string} program */
function isHere(program) {
  return searchPath().some((folder) => {
    try {
      accessSync(resolve(folder, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/**
 * Installs the npm packages of the checkout if they are missing or older than the lock file. The working directory
 * must be the checkout.
 *
 * @param {Needer} needer
 */
export async function installPackages({ run, runsOnlyTheProduct = false }) {
  const installed = join(ROOT, 'node_modules', '.package-lock.json');
  const install = chooseInstallation({
    isCurrent:
      existsSync(installed) &&
      statSync(installed).mtimeMs >= statSync(join(ROOT, 'package-lock.json')).mtimeMs,
    hasTools: existsSync(join(ROOT, A_TOOL)),
    needsTools: !runsOnlyTheProduct,
  });
  if (install === undefined) return;
  process.stdout.write('Installing the npm packages (npm ci).\n');
  // Without the programs in node_modules, because npm ci first deletes them.
  const env = { ...process.env, PATH: searchPath().join(delimiter) };
  // Concurrent runs of npm ci would leave an incomplete folder, so take a lock.
  const [program, ...args] = [
    ...(isHere('flock') ? ['flock', 'package-lock.json'] : []),
    'sh',
    '-c',
    install,
  ];
  if ((await run(program, args, env)) !== 0) throw new Missing('npm ci failed; see its output above.');
}

/**
 * The shell command that installs the packages, unless another process has done so meanwhile. Undefined if nothing is
 * missing. The development tools are left out where they are not needed, but never removed.
 *
 * @param {{ readonly isCurrent: boolean, readonly hasTools: boolean, readonly needsTools: boolean }} state
 */
export function chooseInstallation({ isCurrent, hasTools, needsTools }) {
  if (isCurrent && (hasTools || !needsTools)) return undefined;
  const isDone = `[ node_modules/.package-lock.json -nt package-lock.json ]${needsTools ? ` && [ -d ${A_TOOL} ]` : ''}`;
  const tools = hasTools || needsTools ? '--include=dev' : '--omit=dev';
  return `${isDone} || npm ci --loglevel=error ${tools} --include=optional`;
}

/** @param {Program} program */
export function isMissing({ any }) {
  return !any.some(isHere);
}

/**
 * Installs missing programs on Debian as root. Otherwise throws an error that says how to install them.
 *
 * @param {readonly Program[]} programs
 * @param {Needer} needer
 */
export async function installPrograms(programs, { name, run }) {
  const missing = programs.filter(isMissing).map(({ debian }) => debian);
  if (missing.length === 0) return;
  if (!isDebian() || process.getuid?.() !== 0)
    throw new Missing(
      `${name} needs ${missing.join(', ')}. On Debian and Ubuntu: sudo apt-get install ${missing.join(' ')}`,
    );
  process.stdout.write(`Installing ${missing.join(', ')} (apt-get).\n`);
  if ((await run(APT_INSTALL, missing, environment())) !== 0)
    throw new Missing(`apt-get could not install ${missing.join(', ')}; see its output above.`);
}

/**
 * For the demo. Root installs Redis on Debian, and anybody else gets it unpacked into the cache.
 *
 * @param {Needer} needer
 */
export async function provideRedis(needer) {
  if (isDebian() && process.getuid?.() === 0) return installPrograms([REDIS], needer);
  provideRedisWithoutRoot();
}

export function provideRedisWithoutRoot() {
  const folder = unpackedRedisFolder();
  if (REDIS.any.some(isHere) || existsSync(folder)) return;
  if (!isHere('apt-get') || !isHere('dpkg'))
    throw new Missing(`The demo needs Redis. ${HOW_TO_INSTALL_REDIS}.`);
  process.stdout.write(`Unpacking your distribution's Redis into ${folder}.\n`);
  try {
    unpackRedis(folder);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new Missing(`The demo could not unpack Redis, because ${why}. ${HOW_TO_INSTALL_REDIS}.`);
  }
}

export function isDebian() {
  return release('ID') === 'debian';
}

/**
 * A value from /etc/os-release; empty if it is missing.
 *
 * @param {string} key
 */
export function release(key) {
  const file = '/etc/os-release';
  if (!existsSync(file)) return '';
  const line = readFileSync(file, 'utf8')
    .split('\n')
    .find((each) => each.startsWith(`${key}=`));
  return (line ?? '').slice(key.length + 1).replaceAll('"', '');
}
