#!/usr/bin/env node
/**
 * Entry point of the `nightshift` command.
 *
 * Plain JavaScript that old versions of Node can parse, so that they can print what is needed.
 */
import './setup/require-node.js';
import module from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';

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
