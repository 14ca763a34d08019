/** What `npm run test:all` runs again, and what its table says. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { describeResults, runRemaining } from './all-suites.js';
import { listPlatforms } from './platform-needs.js';
import { isDependency } from './source-fingerprint.js';

const SOURCE = { fingerprints: { passes: 'a', fails: 'b', 'lacks programs': 'c' }, commit: 'aaaaaaa' };
const CHANGED = { fingerprints: { passes: 'd', fails: 'e', 'lacks programs': 'f' }, commit: 'bbbbbbb' };
const OTHER_TEST_CHANGED = { ...CHANGED, fingerprints: { ...SOURCE.fingerprints, fails: 'e' } };
const TALLIES = {
  passes: { passed: 3, failed: 0, skipped: 0 },
  fails: { passed: 2, failed: 1, skipped: 0 },
  'lacks programs': { passed: 0, failed: 0, skipped: 4 },
};

function openSuites() {
  const folder = mkdtempSync(join(tmpdir(), 'ns-all-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const started: string[] = [];
  const suites = Object.entries(TALLIES).map(([name, tally]) => ({
    name,
    needs: 'squid',
    async run() {
      started.push(name);
      return tally;
    },
  }));
  async function run(source = SOURCE, interruptedIn = '') {
    started.length = 0;
    const isInterrupted = () => started.includes(interruptedIn);
    const results = await runRemaining(suites, {
      file: join(folder, 'all.json'),
      source,
      isInterrupted,
      log() {},
    });
    return { started: [...started], table: describeResults(suites, results, source) };
  }
  return { run };
}

it.each([
  ['the same source', SOURCE, ['fails', 'lacks programs']],
  ['a change to another suite', OTHER_TEST_CHANGED, ['fails', 'lacks programs']],
  ['changed source', CHANGED, ['passes', 'fails', 'lacks programs']],
])('runs again what has not passed on %s', async (_, source, expected) => {
  const { run } = openSuites();
  await run();

  expect((await run(source)).started).toEqual(expected);
});

it('does not remember a suite that was interrupted, and starts no further one', async () => {
  const { run } = openSuites();

  const { started, table } = await run(SOURCE, 'passes');

  expect(started).toEqual(['passes']);
  expect(table[1]).toMatch(/^passes +not run$/);
  expect((await run()).started).toContain('passes');
});

it('marks results of other source, and says what a skipped suite needs', async () => {
  const { run } = openSuites();
  await run();

  expect((await run(CHANGED, 'fails')).table).toEqual(
    [
      'SUITE           RESULT                         MINUTES  REMARK',
      'passes          3 passed, 0 failed             0.0',
      'fails           2 passed, 1 failed             0.0      It ran on other source, at aaaaaaa.',
      'lacks programs  0 passed, 0 failed, 4 skipped  0.0      It ran on other source, at aaaaaaa. It needs squid.',
    ].map((line) => expect.stringMatching(new RegExp(`^${line.replaceAll('0.0', '\\d\\.\\d')}$`))),
  );
});

it.each([
  ['src/core/context.ts', true],
  ['package-lock.json', true],
  ['test/support/engine.ts', true],
  ['test/suites/platforms/support/package-host.ts', true],
  ['test/suites/lab/fleet.lab.ts', true],
  ['test/suites/real-hypervisors/campaign.lab.ts', false],
  ['test/suites/platforms/ceph.platform.ts', false],
  ['test/imports.test.ts', false],
  ['test/suites/mutations/lists/roles.ts', false],
  ['docs/concepts.md', false],
  ['CHANGELOG.md', false],
  ['src/modules/README.md', false],
])('knows whether a change to %s concerns the lab', (path, expected) => {
  expect(isDependency(path, /\/lab\/.*\.lab\.ts$/)).toBe(expected);
});

it('finds every platform test in the README, with what it needs', () => {
  const platforms = listPlatforms();

  expect(platforms.filter(({ needs }) => needs === undefined).map(({ name }) => name)).toEqual([]);
  expect(platforms).toContainEqual(expect.objectContaining({ name: 'proxy', needs: 'squid' }));
});
