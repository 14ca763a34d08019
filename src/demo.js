/**
 * `npm run demo`: installs missing prerequisites, and runs `nightshift demo` with its files in var/.
 *
 * It uses no packages, because it installs them. Exit codes: those of the demo (see src/simulation/demo/main.ts),
 * 78 if a prerequisite is missing.
 */
import './setup/require-node.js';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { environment, installPackages, Missing, provideRedis, ROOT } from './setup/install-prerequisites.js';

/** @type {Set<import('node:child_process').ChildProcess>} */
const running = new Set();

/**
 * Runs a program. Resolves with its exit code, or the signal that ended it.
 *
 * @param {string} program
 * @param {readonly string[]} args
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<number | NodeJS.Signals>}
 */
function start(program, args, env) {
  return new Promise((resolve) => {
    const child = spawn(program, args, { stdio: 'inherit', env });
    running.add(child);
    child.on('error', (error) => {
      running.delete(child);
      process.stderr.write(`${program} does not start: ${error.message}\n`);
      resolve(127);
    });
    child.on('exit', (code, signal) => {
      running.delete(child);
      resolve(signal ?? code ?? 1);
    });
  });
}

/** @returns {Promise<number | NodeJS.Signals>} */
async function demo() {
  const needer = {
    name: 'The demo',
    runsOnlyTheProduct: true,
    /** @type {(program: string, args: readonly string[], env: NodeJS.ProcessEnv) => Promise<number>} */
    run: async (...given) => {
      const end = await start(...given);
      return typeof end === 'number' ? end : 1;
    },
  };
  // First what a person may have to install, because npm takes a minute.
  await provideRedis(needer);
  await installPackages(needer);

  return start(process.execPath, [join('src', 'nightshift.js'), 'demo', ...process.argv.slice(2)], {
    ...environment(),
    NIGHTSHIFT_DEMO_IN: process.env.NIGHTSHIFT_DEMO_IN || 'var',
    // A fresh clone has no `nightshift` on the PATH.
    NIGHTSHIFT_DEMO_BY_NPM: '1',
  });
}

// A terminal also sends Ctrl-C to the demo; other signals reach only this process and are forwarded.
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP']))
  process.on(signal, () => {
    if (signal === 'SIGINT' && process.stdin.isTTY) return;
    for (const child of running) child.kill(signal);
  });

process.chdir(ROOT);
try {
  const end = await demo();
  if (typeof end === 'number') process.exitCode = end;
  else {
    process.removeAllListeners(end);
    process.kill(process.pid, end);
  }
} catch (error) {
  if (!(error instanceof Missing)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 78;
}
