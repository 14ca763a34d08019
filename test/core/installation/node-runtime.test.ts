/** `check-config` says which Node.js is in use, and who updates it. */
import { expect, it } from 'vitest';
import { describeRuntime, warnOfOtherRuntimes } from '../../../src/core/installation/node-runtime.ts';

const BUNDLED = '/usr/lib/nightshift/runtime/node';
const SYSTEM = { version: '26.13.0', path: '/usr/bin/node-26' };

it.each([
  [BUNDLED, 'build the package again'],
  [SYSTEM.path, "the system's updates patch it"],
  ['/usr/local/bin/node', 'update it as you installed it'],
])('says of %s: %s', (path, updates) => {
  expect(describeRuntime({ ...SYSTEM, path })).toContain(updates);
});

it.each([
  ['the same Node.js', SYSTEM, 0],
  ['an unknown Node.js', undefined, 0],
  ['the version before an update', { ...SYSTEM, version: '26.12.0' }, 1],
  ['the bundled copy', { ...SYSTEM, path: BUNDLED }, 1],
])('asks for a restart only if the daemon is known to differ: %s', (_, runtime, warnings) => {
  expect(warnOfOtherRuntimes([{ pid: 7, runtime }], SYSTEM)).toHaveLength(warnings);
});
