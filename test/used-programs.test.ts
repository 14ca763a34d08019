/** Which programs are installed for a test or a benchmark. */
import { expect, it } from 'vitest';
import { OPTIONAL_PEERS, PEERS } from './support/machine.js';
import { usedBy } from './support/used-programs.js';

it.for([
  ['test/suites/bench/costs.ts', []],
  ['test/suites/bench/peers.ts', ['ansible-core', 'ansible', 'clustershell']],
  ['test/core/console/browser.system.test.ts', ['chromium']],
] as const)('installs only what %s uses', ([file, packages]) => {
  expect(usedBy([...PEERS, ...OPTIONAL_PEERS], [file]).map(({ debian }) => debian)).toEqual(packages);
});
