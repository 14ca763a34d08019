/** The test runner's summary line and exit status, and its cleanup of only its own leftover processes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { canHoldTests } from './support/files-in-memory.js';
import { CI_PARTS, IN_CI } from './support/in-ci.js';
import { endStrays, run, runAndKeepErrors } from './support/processes.js';
import { withoutSlowTests } from './support/quick-tests.js';
import { addUp, describeFailures, sentence, tally, tallyProgram } from './support/tally.js';

function report(...statuses: string[]) {
  return {
    testResults: [{ assertionResults: statuses.map((status) => ({ status, fullName: `a ${status} test` })) }],
  };
}

describe('the summary line of a test run', () => {
  it.each([
    { why: 'all passed', exit: 0, report: report('passed', 'passed'), line: '2 passed, 0 failed' },
    { why: 'one failed', exit: 1, report: report('passed', 'failed'), line: '1 passed, 1 failed' },
    {
      why: 'some were skipped',
      exit: 0,
      report: report('passed', 'pending', 'todo'),
      line: '1 passed, 0 failed, 2 skipped',
    },
    { why: 'an error fell between the tests', exit: 1, report: report('passed'), line: '1 passed, 1 failed' },
    {
      why: 'one failed and two files did not load',
      exit: 1,
      report: {
        testResults: [
          ...report('failed').testResults,
          { status: 'failed' },
          { status: 'failed', assertionResults: [] },
        ],
      },
      line: '0 passed, 3 failed',
    },
    { why: 'it died without a report', exit: 137, report: undefined, line: '0 passed, 1 failed' },
    {
      why: 'it says that all is well and reports nothing',
      exit: 0,
      report: undefined,
      line: '0 passed, 1 failed',
    },
  ])('the summary of a test run is "$line" when $why', ({ exit, report, line }) => {
    expect(sentence(tally(exit, report))).toBe(line);
  });

  it('the summary of a test run names skipped tests', () => {
    expect(tally(0, report('passed', 'skipped')).skippedNames).toEqual(['a skipped test']);
  });

  it('adds up the counts of several test runs', () => {
    const runs = [
      tally(0, report('passed', 'pending')),
      tally(1, report('passed', 'failed')),
      tally(1, undefined),
    ];

    expect(sentence(addUp(runs))).toBe('2 passed, 2 failed, 1 skipped');
  });
});

it('the workflow has a job for each part of CI', () => {
  const workflow = parse(readFileSync(join(import.meta.dirname, '../.github/workflows/ci.yaml'), 'utf8'));

  expect(workflow.jobs.test.strategy.matrix.part).toEqual(CI_PARTS);
});

describe('the failures at the end of a CI run', () => {
  const stack =
    '\n    at poll (node_modules/vitest/index.js:1:2)\n    at a.test.ts:7:3\n    at a.test.ts:9:1';

  function describeFailedTests(count: number, message: string) {
    const test = { status: 'failed', fullName: 'adds', failureMessages: [message + stack] };
    const assertionResults = Array.from({ length: count }, () => test);
    return describeFailures(
      tally(1, { testResults: [{ name: 'a.test.ts', status: 'failed', assertionResults }] }),
    );
  }

  it('names a test with its error and the line of its assertion', () => {
    expect(describeFailedTests(1, 'expected 1\n\nto be 2')).toEqual([
      'Failed: a.test.ts > adds',
      '  expected 1',
      '  to be 2',
      '  at a.test.ts:7:3',
    ]);
  });

  it.each([
    { count: 1, length: 7, last: '  at a.test.ts:7:3' },
    { count: 10, length: 30, last: '  at a.test.ts:7:3' },
    { count: 15, length: 30, last: `  ${'x'.repeat(400)}` },
    { count: 100, length: 31, last: '70 more failed.' },
  ])('fits $count long errors into $length lines', ({ count, length, last }) => {
    const lines = describeFailedTests(count, `${'x'.repeat(999)}\n`.repeat(50));

    expect([lines.length, lines.at(-1)]).toEqual([length, last]);
  });

  it('names what has failed outside a test, and nothing that has passed', () => {
    const runs = [
      tally(0, report('passed')),
      tally(1, { testResults: [{ name: 'b.test.ts', status: 'failed', message: 'Cannot find module' }] }),
      tally(137, undefined),
      tallyProgram('bench:console', { exit: 0, errors: 'Measuring.' }),
      tallyProgram('bench:life', { exit: 3, errors: '' }),
    ];

    expect(describeFailures(addUp(runs))).toEqual([
      'Failed: b.test.ts',
      '  Cannot find module',
      'Failed: vitest',
      '  It wrote no report, and ended with exit code 137.',
      'Failed: bench:life',
      '  It ended with exit code 3.',
    ]);
  });

  it.each([
    {
      way: 'throws',
      program: 'console.error("Measuring."); throw new TypeError("no answer")',
      cause: 'TypeError: no answer',
    },
    {
      way: 'only says why',
      program: 'console.error("A story fails."); process.exitCode = 1',
      cause: 'A story fails.',
    },
    {
      way: 'leaves a process behind',
      program: `child_process.spawn('sleep', ['600'], { stdio: 'inherit' }); throw new Error('no answer')`,
      cause: 'Error: no answer',
    },
  ])('gives the cause if a program fails and $way', async ({ program, cause }) => {
    using shown = vi.spyOn(process.stderr, 'write').mockReturnValue(true);

    const end = await runAndKeepErrors(process.execPath, ['--eval', program], process.env);
    await endStrays(0);

    expect(shown.mock.calls.join('')).toContain(cause);
    expect(describeFailures(tallyProgram('bench:life', end)).slice(0, 3)).toEqual([
      'Failed: bench:life',
      '  It ended with exit code 1.',
      `  ${cause}`,
    ]);
  });
});

describe.runIf(existsSync('/usr/bin/prlimit'))('a process that outlives its test run', () => {
  it.each([
    { way: 'in a session of its own', command: 'setsid --fork sleep 60' },
    { way: 'without an environment', command: 'env -i setsid --fork sleep 60' },
    { way: 'under another title', command: 'exec -a other sleep 60 &' },
  ])('finds and ends a leftover process: $way', async ({ command }) => {
    await run('bash', ['-c', command], process.env);

    const ended = await endStrays(0);

    expect(ended).toEqual([expect.stringMatching(/^\d+ .*(sleep|other)/)]);
    expect(await endStrays(2_000)).toEqual([]);
  });

  it('does not end a process that belongs to another test run', async () => {
    const other = spawn('sleep', ['60']);
    await once(other, 'spawn');

    const ended = await endStrays(0);

    expect(ended).toEqual([]);
    expect(other.exitCode ?? other.signalCode).toBeNull();
    other.kill('SIGKILL');
  });

  it('the test runner returns the exit status of the program that it ran', async () => {
    expect(await run('sh', ['-c', 'exit 5'], process.env)).toBe(5);
    expect(await run('sh', ['-c', 'kill -KILL $$'], process.env)).toBe(137);
  });
});

it.each([
  { machine: 'a server', options: ['rw,nosuid,nodev'], gib: 8, isUsed: true },
  { machine: 'a small server', options: ['rw,nosuid,nodev'], gib: 2, isUsed: false },
  { machine: 'a container', options: ['rw', 'rw,nosuid,nodev,noexec,relatime'], gib: 8, isUsed: false },
  { machine: 'a machine without that mount', options: [], gib: 8, isUsed: false },
])('keeps temporary files in the memory of $machine: $isUsed', ({ options, gib, isUsed }) => {
  const mounts = ['/dev/vda / ext4 rw 0 0', ...options.map((one) => `tmpfs /dev/shm tmpfs ${one} 0 0`)];

  expect(canHoldTests(mounts.join('\n'), gib * 2 ** 30)).toBe(isUsed);
});

it('every test file that is listed for CI exists', () => {
  const files = Object.values(IN_CI).flat();

  expect(files.filter((file) => !existsSync(join(import.meta.dirname, '..', file)))).toEqual([]);
});

it('CI runs a system test of every module', () => {
  const modules = readdirSync(join(import.meta.dirname, '../src/modules'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);

  expect(
    modules.filter((name) => !IN_CI.system.some((file) => file.startsWith(`test/modules/${name}/`))),
  ).toEqual([]);
});

it('npm test counts a skipped test only if it is in its tier', () => {
  const assertionResults = [[], ['slow'], ['slow', 'quick']].map((tags) => ({
    status: 'skipped',
    fullName: `[${tags.join()}]`,
    tags,
  }));

  expect(tally(0, withoutSlowTests({ testResults: [{ assertionResults }] })).skippedNames).toEqual([
    '[]',
    '[slow,quick]',
  ]);
});

it('gives property tests the same values in every run', async () => {
  expect(await fc.sample(fc.nat(), { numRuns: 5 })).toEqual(await fc.sample(fc.nat(), { numRuns: 5 }));
});
