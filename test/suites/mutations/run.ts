/**
 * Puts small bugs into the guards of a copy of the project, one at a time, and reports those that the tests miss.
 *
 *   npm run test:mutations -- [--quick] [--again] [--list] [--only-fit] [WORD…]
 *
 * The mutants are a list instead of the work of a tool such as Stryker, which mutates only JavaScript and TypeScript.
 * Many guards are Lua or shell scripts, and a typical bug in the others is to use an earlier answer instead of a fresh
 * one, which no operator of such a tool does.
 */

import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../../src/common/errors.ts';
import { ONLY_QUICK } from '../../support/quick-tests.js';
import { LISTS } from './all-lists.ts';
import { openCaughtMutants } from './caught-mutants.ts';
import { applyMutant, type Mutant } from './mutant.ts';

const ROOT = join(import.meta.dirname, '../../..');
const NOT_COPIED = new Set(['.git', 'node_modules', 'var']);

type TestResult =
  | { readonly kind: 'passed' }
  | { readonly kind: 'failed'; readonly test: string; readonly output: string }
  /** No test has failed, but the run has, for example because a mutant is not valid code. */
  | { readonly kind: 'broken'; readonly output: string };

interface VitestReport {
  readonly testResults: readonly {
    readonly name: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

function main(): number {
  const { values, positionals: words } = parseArgs({
    allowPositionals: true,
    options: {
      quick: { type: 'boolean' },
      again: { type: 'boolean' },
      list: { type: 'boolean' },
      'only-fit': { type: 'boolean' },
    },
  });
  const mutants = selectMutants(words);
  assertCurrent(mutants);
  if (values['only-fit']) return 0;
  if (values.list) {
    for (const mutant of mutants) console.log(describe(mutant));
    return 0;
  }

  using copy = copyProject();
  const caught = openCaughtMutants(copy.folder, join(ROOT, 'var/test/caught-mutants'));
  const due = values.again ? mutants : mutants.filter((mutant) => !caught.has(mutant));
  if (due.length < mutants.length)
    console.log(
      `${mutants.length - due.length} of ${mutants.length} mutants are unchanged since they were caught. To try them too, add --again.`,
    );
  if (due.length > 0) assertPassing(copy.folder, [...new Set(due.flatMap(({ tests }) => tests))]);
  let missed = due.filter((mutant) => {
    if (!isCaught(copy.folder, mutant, mutant.tests)) return true;
    caught.add(mutant);
    return false;
  });
  if (!values.quick && missed.length > 0) {
    console.log('\nTrying the remaining mutants against all of `npm test`.');
    assertPassing(copy.folder, []);
    missed = missed.filter((mutant) => !isCaught(copy.folder, mutant, []));
  }
  console.log(`\nThe tests caught ${mutants.length - missed.length} of ${mutants.length} mutants.`);
  for (const mutant of missed) console.log(`  Missed: ${describe(mutant)}`);
  return missed.length === 0 ? 0 : 1;
}

/** A word selects the list of that name, or the mutants whose file or description contains it. */
function selectMutants(words: readonly string[]): Mutant[] {
  const all = Object.values(LISTS).flat();
  if (words.length === 0) return all;
  const selected = words.flatMap((word) => {
    const list = Object.entries(LISTS).find(([name]) => name === word)?.[1];
    const found = list ?? all.filter((mutant) => describe(mutant).includes(word));
    if (found.length === 0)
      throw new Error(`No mutant matches "${word}". To see all mutants, add --list and no word.`);
    return found;
  });
  return [...new Set(selected)];
}

function assertCurrent(mutants: readonly Mutant[]): void {
  const stale = mutants.flatMap((mutant) => {
    const gone = [mutant.file, ...mutant.tests].find((path) => !existsSync(join(ROOT, path)));
    if (gone !== undefined) return [`  ${describe(mutant)}\n    ${gone} does not exist`];
    const applied = applyMutant(readFileSync(join(ROOT, mutant.file), 'utf8'), mutant);
    return applied.kind === 'stale' ? [`  ${describe(mutant)}\n    ${applied.why}`] : [];
  });
  if (stale.length > 0)
    throw new Error(
      `These mutants no longer fit the code. Update them in test/suites/mutations/lists.\n${stale.join('\n')}`,
    );
}

function copyProject(): Disposable & { readonly folder: string } {
  const folder = mkdtempSync(join(tmpdir(), 'ns-mutants-'));
  // With a newer lock file, a test of the demo would run npm ci, which empties the checkout's linked packages.
  for (const name of readdirSync(ROOT).filter((entry) => !NOT_COPIED.has(entry)))
    cpSync(join(ROOT, name), join(folder, name), { recursive: true, preserveTimestamps: true });
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  return { folder, [Symbol.dispose]: () => rmSync(folder, { recursive: true }) };
}

/** A test that fails anyway would seem to catch every mutant. */
function assertPassing(folder: string, tests: readonly string[]): void {
  const result = runTests(folder, tests);
  if (result.kind === 'passed') return;
  throw new Error(
    `The tests fail without a mutant: ${result.kind === 'failed' ? result.test : ''}\n${result.output}`,
  );
}

function isCaught(folder: string, mutant: Mutant, tests: readonly string[]): boolean {
  const file = join(folder, mutant.file);
  const original = readFileSync(file, 'utf8');
  const applied = applyMutant(original, mutant);
  if (applied.kind === 'stale') throw new Error(`${mutant.file} changed while the project was being copied.`);
  writeFileSync(file, applied.source);
  const result = runTests(folder, tests);
  writeFileSync(file, original);
  if (result.kind === 'broken')
    console.log(
      `No test could be run with the following mutant. Check that it is valid code.\n${result.output}`,
    );
  console.log(
    result.kind === 'failed'
      ? `caught  ${describe(mutant)}\n        by ${result.test}`
      : `MISSED  ${describe(mutant)}`,
  );
  return result.kind === 'failed';
}

/** Stops at the first test that fails. Without `tests`, runs all of `npm test`. */
function runTests(folder: string, tests: readonly string[]): TestResult {
  const report = join(folder, 'report.json');
  rmSync(report, { force: true });
  const options = [
    '--project=nightshift',
    '--project=alone',
    // A guard that acts across whole nights names a system test.
    tests.length > 0 ? '--project=system' : '--project=quick',
    // In a slow file, only a test that `npm test` runs may catch a mutant.
    ONLY_QUICK,
    '--bail=1',
    '--reporter=json',
    `--outputFile=${report}`,
  ];
  const { status, signal, stderr } = spawnSync(
    'vitest',
    ['run', '-c', 'test/vitest.config.ts', ...options, ...tests],
    {
      cwd: folder,
      stdio: ['ignore', 'ignore', 'pipe'],
      encoding: 'utf8',
      maxBuffer: Infinity,
    },
  );
  if (status === 0) return { kind: 'passed' };
  if (signal !== null) throw new Error(`The tests were interrupted by ${signal}.`);
  const failure = existsSync(report)
    ? findFailure(JSON.parse(readFileSync(report, 'utf8')), folder)
    : undefined;
  return failure ?? { kind: 'broken', output: stderr };
}

function findFailure({ testResults }: VitestReport, folder: string): TestResult | undefined {
  return testResults.flatMap(({ name, assertionResults }) =>
    assertionResults
      .filter(({ status }) => status === 'failed')
      .map(
        ({ fullName, failureMessages }): TestResult => ({
          kind: 'failed',
          test: `${relative(folder, name)}: ${fullName}`,
          output: failureMessages.join('\n'),
        }),
      ),
  )[0];
}

function describe({ file, allows }: Mutant): string {
  return `${file}: ${allows}`;
}

// The signal also reaches the tests. This process goes on until it has removed its copy.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});
try {
  process.exitCode = main();
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = 1;
}
