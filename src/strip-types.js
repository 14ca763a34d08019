/**
 * Module hook that strips types when Nightshift is installed as a package: Node does not do so below node_modules. Does
 * nothing in a checkout.
 */
import { createHash, randomUUID } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import module from 'node:module';
import { join } from 'node:path';

if (import.meta.url.includes('/node_modules/')) {
  module.registerHooks({
    load(url, context, next) {
      if (!/\/node_modules\/[^?]*\.ts(\?|$)/.test(url)) return next(url, context);
      return {
        format: 'module',
        shortCircuit: true,
        source: stripCached(readFileSync(new URL(url), 'utf8')),
      };
    },
  });
}

/**
 * Keeps results in the folder of Node's compile cache, as Node does for the files that it strips itself.
 *
 * @param {string} source
 */
function stripCached(source) {
  const folder = module.getCompileCacheDir();
  if (folder === undefined) return strip(source);
  const file = join(folder, `${createHash('sha256').update(source).digest('hex')}.js`);
  try {
    const cached = readFileSync(file, 'utf8');
    // Types are replaced by spaces, so any other length means a damaged file.
    if (cached.length === source.length) return cached;
  } catch {
    // Not cached yet.
  }
  const stripped = strip(source);
  try {
    const temporary = `${file}.${randomUUID()}`;
    writeFileSync(temporary, stripped, { mode: 0o600 });
    renameSync(temporary, file);
  } catch {
    // Without a cache, the next start is only slower.
  }
  return stripped;
}

/** @param {string} source */
function strip(source) {
  const { emitWarning } = /** @type {{ emitWarning: typeof process.emitWarning }} */ (process);
  process.emitWarning = () => {}; // the first call warns that the feature is experimental
  try {
    return module.stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
