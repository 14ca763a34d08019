#!/usr/bin/env node
/**
 * Entry point of the `nightshift` command. Runs it on a Node that supports TypeScript: this one, or the one that npm
 * installed as a dependency.
 *
 * Plain JavaScript that old versions of Node can parse, so that they can print what is needed.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import module from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const isNewEnough = major > 24 || (major === 24 && minor >= 12);

// Some distributions build Node without TypeScript.
if (isNewEnough && process.features.typescript) {
  stopWithLauncher();
  // Not in Node's default, a directory below /tmp: cached code is executed.
  module.enableCompileCache(join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'nightshift'));
  // Short commands end before this, and so do not pay for loading it.
  setTimeout(() => void import('./tune-gc.js').then((gc) => gc.tuneGcWhenHeapIsLarge()), 1000).unref();
  void import('./strip-types.js')
    .then(() => import('./resolve-quickly.js'))
    .then(() => import('./use-modules.ts'))
    .then(() =>
      process.argv[2] === 'demo' ? import('./simulation/demo/main.ts') : import('./core/cli/main.ts'),
    );
} else {
  const node = bundledNode();
  if (node && node !== process.execPath) runOn(node);
  else {
    console.error(
      isNewEnough
        ? `Nightshift needs Node's support for TypeScript, which ${process.execPath} lacks or has turned off. Check NODE_OPTIONS, or install Node from nodejs.org.`
        : `Nightshift needs Node 24.12 or newer, and this is ${process.versions.node}. On Linux (x64, arm64) npm install includes it; for other systems see nodejs.org.`,
    );
    process.exitCode = 78;
  }
}

/** A launcher that is killed cannot pass the signal on, but its channel closes. Otherwise a daemon would keep its port. */
function stopWithLauncher() {
  if (!process.send) return;
  const stop = () => process.kill(process.pid, 'SIGTERM');
  if (!process.connected) stop();
  process.once('disconnect', stop);
  if (process.channel) process.channel.unref();
}

function bundledNode() {
  try {
    const require = module.createRequire(import.meta.url);
    return require.resolve(`node-${process.platform}-${process.arch}/bin/node`);
  } catch {
    return undefined;
  }
}

/** @param {string} node */
function runOn(node) {
  const self = fileURLToPath(import.meta.url);
  const child = spawn(node, [...process.execArgv, self, ...process.argv.slice(2)], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
  });
  const signals = /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']);
  for (const signal of signals)
    process.on(signal, () => {
      if (signal === 'SIGTERM' || signal === 'SIGHUP' || !inForegroundOfTerminal()) child.kill(signal);
    });
  child.on('error', (error) => {
    console.error(
      `Cannot start the Node that npm installed (${error.message}). Nightshift needs Node 24.12 or newer.`,
    );
    process.exitCode = 78;
  });
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code);
    for (const each of signals) process.removeAllListeners(each);
    process.kill(process.pid, signal);
  });
}

/** In the foreground, the terminal signals both processes. Forwarding would count as a second Ctrl-C. */
function inForegroundOfTerminal() {
  try {
    const afterName = readFileSync('/proc/self/stat', 'utf8').replace(/^.*\) /s, '');
    const [, , group, , , foreground] = afterName.split(' ');
    return group === foreground;
  } catch {
    return false;
  }
}
