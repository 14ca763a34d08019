/**
 * Driver for `npm run check`, `npm test`, `npm run test:*`, `npm run bench:*` and .ci/run. Installs missing requirements,
 * runs the command, and leaves no process behind.
 *
 *   node test/run.js check | test [vitest's arguments] | system [vitest's arguments] | crash [vitest's arguments]
 *                          | search [--seed N] [vitest's arguments] | fuzz [its arguments] | benchmarks
 *                          | platforms [vitest's arguments] | containers [vitest's arguments]
 *                          | lab[s] [vitest's arguments] | hypervisors [vitest's arguments]
 *                          | promises [its arguments] | mutations [its arguments] | bench NAME [its arguments]
 *                          | harms [its arguments] | meetings [its arguments] | ci [PART...] | all [WORD...]
 *                          | changed [--since COMMIT] [--list] [WORD...]
 *
 * It uses no packages, because it installs them. Exit codes: 0 success, 1 failure, 78 missing requirement,
 * 130 and 143 interrupted.
 */
import '../src/setup/require-node.js';
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  environment,
  installPackages,
  installPrograms,
  isMissing,
  Missing,
  ROOT,
} from '../src/setup/install-prerequisites.js';
import { describeResults, runRemaining } from './support/all-suites.js';
import { COMPILE_CACHE_FOLDER } from './support/compile-cache-folder.js';
import { keepTemporaryFilesInMemory } from './support/files-in-memory.js';
import { CI_PARTS, CI_STAGES, IN_CI, MEETINGS_IN_CI, PROMISES_IN_CI } from './support/in-ci.js';
import {
  LAB_PROGRAMS,
  OPTIONAL_PEERS,
  PEERS,
  RPM_PROGRAMS,
  SYSTEM_PROGRAMS,
  TEST_PROGRAMS,
  TEST_RUN,
  whyNoLab,
} from './support/machine.js';
import { listPlatforms } from './support/platform-needs.js';
import {
  endChildrenOnSignals,
  endStrays,
  interruption,
  run,
  runAndKeepErrors,
  runAnyway,
} from './support/processes.js';
import { ONLY_QUICK, withoutSlowTests } from './support/quick-tests.js';
import { sourceFingerprint } from './support/source-fingerprint.js';
import { addUp, describeFailures, oneFailure, sentence, tally, tallyProgram } from './support/tally.js';
import { usedBy } from './support/used-programs.js';

/** @typedef {import('./support/tally.js').Tally} Tally */

const RESULTS = join(ROOT, 'var', 'test');
const LAB = join(ROOT, 'test', 'suites', 'lab', 'openstack', 'up');
/** The script that adds Cinder and OVN to a lab, and the test file that needs them. */
const CINDER_OVN = 'cinder-ovn';
const LAB_RELEASES = ['zed', '2025.1', '2026.1'];
const WHOLE_FILES = ['--project=nightshift', '--project=alone', '--project=system', '--project=crash'];
const HARMS = 'harms/run.ts';
const MEETINGS = 'meetings/run.ts';
const PROMISES = 'promises/run.ts';
/** The pages from which the tests with real hosts take their sudo rules. */
const SUDO_RULES =
  'docs/(guides/bad-kernel|guides/credentials|guides/required-fixes|jobs/reboot-hypervisors).md';
/** The clouds with real hypervisors: the folder of their tests, and the script in it that runs a command next to them. */
const REAL_CLOUDS = {
  'whole-cloud': { folder: 'suites/real-hypervisors/whole-cloud', script: 'bin/with-cloud' },
  'guest-restarts': {
    folder: 'suites/real-hypervisors/guest-restarts',
    script: '../whole-cloud/bin/with-cloud',
  },
  'test-server': { folder: 'suites/real-hypervisors/whole-cloud/test-server', script: '../bin/with-cloud' },
  'power-cut': { folder: 'suites/real-hypervisors/whole-cloud/power-cut', script: '../bin/with-cloud' },
  reinstall: { folder: 'suites/real-hypervisors/whole-cloud/reinstall', script: '../bin/with-cloud' },
  'killed-run': {
    folder: 'suites/real-hypervisors/whole-cloud/killed-run',
    script: '../bin/with-cloud',
  },
  'guest-network': { folder: 'suites/real-hypervisors/guest-network', script: 'bin/with-cloud' },
  'boot-end': { folder: 'suites/real-hypervisors/boot-end', script: 'bin/with-machine' },
  hypervisors: { folder: 'suites/real-hypervisors', script: 'machines/with-cloud' },
};

/** @returns {Promise<Tally>} */
async function check() {
  await installPackages(TEST_RUN);
  // The reference of the API is read from a running server.
  await installPrograms(TEST_PROGRAMS, TEST_RUN);
  const checks = [
    ['tsc'],
    ['tsc', '-p', 'src/core/console/browser'],
    ['tsc', '-p', 'tsconfig.types.json', '--noEmit'],
    ['oxlint', '--type-aware', '--deny-warnings'],
    ['biome', 'check'],
    ['knip'],
    // This is no test, because it would notice every mutant.
    ['node', 'test/suites/mutations/run.ts', '--only-fit'],
    ['vitest', 'run', '-c', 'test/vitest.config.ts', 'test/imports.test.ts', 'test/manual/reference.test.ts'],
  ];

  const failed = [];
  for (const [program = '', ...args] of checks) {
    if (interruption()) break;
    console.log(`\n${[program, ...args].join(' ')}`);
    if ((await run(program, args, environment())) !== 0) failed.push(program);
  }

  if (failed.length > 0 && !interruption()) console.error(`\nThe check failed: ${failed.join(', ')}.`);
  return failed.length > 0 ? oneFailure('check', failed.join(', ')) : { passed: 1, failed: 0, skipped: 0 };
}

/**
 * A word such as `patching` selects among the tests of this suite. A file that is named runs whichever suite it is in.
 *
 * @param {readonly string[]} args
 */
async function test(args) {
  await installPackages(TEST_RUN);
  await installPrograms(TEST_PROGRAMS, TEST_RUN);
  if (args.some((arg) => arg.endsWith('.test.ts')))
    return await vitest('test', [...WHOLE_FILES, ...args], environment());
  const result = await vitest(
    'test',
    ['--project=nightshift', '--project=alone', '--project=quick', ONLY_QUICK, ...args],
    environment(),
  );
  if (!interruption()) console.log('The slow tests are skipped. To run them too: npm run test:system');
  return result;
}

/**
 * Runs the tests that need other programs than Redis and OpenSSH, or that play whole nights and processes.
 *
 * @param {readonly string[]} args
 */
async function system(args) {
  await installPackages(TEST_RUN);
  await installFor(['--project=system', ...args]);
  return await vitest('system', ['--project=system', ...args], environment());
}

/**
 * Kills runs at every boundary of their journals, and daemons at random.
 *
 * @param {readonly string[]} args
 */
async function crash(args) {
  await installPackages(TEST_RUN);
  await installFor(['--project=crash', ...args]);
  // Each of these files runs many nights or daemons at once.
  return await vitest('crash', ['--project=crash', '--maxWorkers=3', ...args], environment());
}

/**
 * Runs the tests on real platforms, one at a time. Each installs or names what it needs.
 *
 * @param {readonly string[]} args
 */
async function platforms(args) {
  await installPackages(TEST_RUN);
  await installFor(['--project=platforms', ...args], RPM_PROGRAMS);
  return await vitest('platforms', ['--project=platforms', '--maxWorkers=1', ...args], environment());
}

/**
 * Runs the tests of the image and of each supported Redis. Without a container engine, they are skipped by name.
 *
 * @param {readonly string[]} args
 */
async function containers(args) {
  await installPackages(TEST_RUN);
  return await vitest('containers', ['--project=containers', '--maxWorkers=1', ...args], environment());
}

/**
 * Installs the programs of the tests that vitest selects with these arguments.
 *
 * @param {readonly string[]} args
 * @param {typeof OPTIONAL_PEERS} optional
 */
async function installFor(args, optional = OPTIONAL_PEERS) {
  await installPrograms(SYSTEM_PROGRAMS, TEST_RUN);
  if (![...PEERS, ...optional].some(isMissing)) return;
  const files = listTestFiles(args);
  await installPrograms(usedBy(PEERS, files), TEST_RUN);
  await provideIfPossible(usedBy(optional, files));
}

/**
 * Empty if vitest refuses the arguments, which the test run then reports.
 *
 * @param {readonly string[]} args
 */
function listTestFiles(args) {
  const list = ['list', '-c', 'test/vitest.config.ts', '--filesOnly', ...args];
  const { stdout } = spawnSync('vitest', list, { encoding: 'utf8', env: environment() });
  return stdout.match(/\btest\/\S+\.ts$/gm) ?? [];
}

/**
 * Runs the property tests and the test of the promises with new values: with a random seed, or the given one.
 *
 * @param {readonly string[]} args
 */
async function search(args) {
  const { seed, rest } = seedIn(args);
  const files = rest.some((arg) => arg.includes('.test.ts')) ? [] : propertyTests();
  console.log(`Property tests with the seed ${seed}.`);
  await installPackages(TEST_RUN);
  await installFor([...WHOLE_FILES, ...files, ...rest], []);
  const result = await vitest('test', [...WHOLE_FILES, ...files, ...rest], {
    ...environment(),
    PROPERTY_SEED: `${seed}`,
  });
  if (result.failed > 0 && !interruption())
    console.error(
      `\nTo repeat it: npm run test:search -- --seed ${seed} FILE. The seed and path that the failure names, as ` +
        'options of its fc.assert, lead straight to the value.',
    );
  if (files.length === 0 || interruption()) return result;
  return addUp([result, await suite(PROMISES, ['--seed', `${seed}`])]);
}

/** @param {readonly string[]} args */
function seedIn(args) {
  const at = args.indexOf('--seed');
  if (at === -1) return { seed: randomInt(2 ** 31), rest: args };
  const seed = Number(args[at + 1]);
  if (!Number.isInteger(seed)) throw new Missing('--seed takes a whole number.');
  return { seed, rest: args.toSpliced(at, 2) };
}

function propertyTests() {
  return readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .map((file) => join('test', file))
    .filter((file) => readFileSync(file, 'utf8').includes("from 'fast-check'"));
}

/**
 * Installs programs without which some tests are skipped. If that fails, prints the reason.
 *
 * @param {readonly import('./support/machine.js').Program[]} programs
 */
async function provideIfPossible(programs) {
  for (const program of programs) {
    try {
      await installPrograms([program], TEST_RUN);
    } catch (error) {
      if (!(error instanceof Missing)) throw error;
      if (!interruption()) console.log(`Tests of ${program.debian} are skipped here: ${error.message}`);
    }
  }
}

/** @param {readonly string[]} args */
async function bench([name = '', ...args], env = {}) {
  const script = join('test', 'suites', 'bench', `${name}.ts`);
  if (!existsSync(script)) throw new Missing(`There is no ${script} to run.`);
  await installPackages(TEST_RUN);
  await installPrograms([...TEST_PROGRAMS, ...usedBy(PEERS, [script])], TEST_RUN);
  const end = await runAndKeepErrors('node', [script, ...args], { ...environment(), ...env });
  return tallyProgram(`bench:${name}`, end);
}

/**
 * Runs a suite that is a program of its own.
 *
 * @param {string} script below test/suites
 * @param {readonly string[]} args
 */
async function suite(script, args) {
  await installPackages(TEST_RUN);
  await installPrograms(TEST_PROGRAMS, TEST_RUN);
  const env = { ...environment(), NODE_COMPILE_CACHE: COMPILE_CACHE_FOLDER };
  const end = await runAndKeepErrors('node', [join('test', 'suites', script), ...args], env);
  return tallyProgram(dirname(script), end);
}

/** Runs every `bench:*` script of package.json once, at the tiny size of test/suites/bench/size.ts. */
async function benchmarks() {
  keepTemporaryFilesInMemory();
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
  const names = Object.keys(scripts).flatMap((script) => /^bench:(.+)/.exec(script)?.[1] ?? []);
  const results = [];
  for (const name of names) {
    if (interruption()) break;
    console.log(`\nbench:${name}, at a tiny size: its figures mean nothing.`);
    const result = await bench([name], { BENCH_TINY: '1', NODE_COMPILE_CACHE: COMPILE_CACHE_FOLDER });
    if (result.failed > 0 && !interruption()) console.error(`bench:${name} did not run to its end.`);
    results.push(result);
  }
  return addUp(results);
}

/**
 * Runs the lab's tests on each OpenStack release in turn, even if one fails.
 *
 * @param {readonly string[]} args
 */
async function labs(args) {
  if (process.env.LAB_DIR) throw new Missing('LAB_DIR names a lab of one release; unset it to test all.');
  const results = [];
  for (const release of LAB_RELEASES) {
    console.log(`\nOpenStack ${release}`);
    results.push(await lab(args, { release }));
    if (interruption()) break;
  }
  return addUp(results);
}

/**
 * `isPatient` starts a single lab with Nova's own timeouts, in which a slow machine makes no hypervisor look dead.
 *
 * @param {readonly string[]} args
 */
async function lab(args, { release = process.env.LAB_RELEASE || 'zed', isPatient = false } = {}) {
  const running = process.env.LAB_DIR;
  const obstacle = running ? undefined : whyNoLab();
  if (obstacle) throw new Missing(obstacle);
  await installPackages(TEST_RUN);
  await installPrograms(LAB_PROGRAMS, TEST_RUN);
  if (running) return await vitest('lab', args, environment());

  const withCinder = { isPatient: true, hasCinderAndOvn: true };
  if (args.some((arg) => arg.includes(CINDER_OVN))) return await onNewLabs(args, 'zed', withCinder);
  const result = await onNewLabs([...args, '--exclude', `**/${CINDER_OVN}.lab.ts`], release, { isPatient });
  if (args.length > 0 || release !== 'zed' || interruption()) return result;
  return addUp([result, await onNewLabs([CINDER_OVN], release, withCinder)]);
}

/**
 * @param {readonly string[]} args
 * @param {string} release
 * @param {{ isPatient: boolean, hasCinderAndOvn?: boolean }} kind
 */
async function onNewLabs(args, release, { isPatient, hasCinderAndOvn = false }) {
  const name = hasCinderAndOvn ? CINDER_OVN : release;
  const addition = join(LAB, '..', CINDER_OVN);
  const dirs = Array.from({ length: isPatient ? 1 : labsFor(args) }, () =>
    mkdtempSync(join(tmpdir(), 'nightshift-lab-')),
  );
  try {
    // One after the other, because each looks for free ports and occupies them only later.
    for (const dir of dirs) {
      const up = ['up', '--release', release, '--dir', dir, '--port-shift', 'auto'];
      const isUp = (await run(LAB, isPatient ? [...up, '--patient'] : up, environment())) === 0;
      if (isUp && (!hasCinderAndOvn || (await run(addition, [dir, 'up'], environment())) === 0)) continue;
      if (!interruption()) console.error('The lab did not come up.');
      const failure = join(dir, 'log', 'failure');
      const cause = existsSync(failure) ? readFileSync(failure, 'utf8') : '';
      return keepLogs(name, dirs, oneFailure('the lab', `It did not come up.\n${cause}`));
    }
    return keepLogs(name, dirs, await vitest('lab', args, { ...environment(), LAB_DIR: dirs.join(':') }));
  } finally {
    if (hasCinderAndOvn) await runAnyway(addition, [...dirs, 'down'], environment());
    await Promise.all(dirs.map((dir) => runAnyway(LAB, ['down', '--dir', dir, '--purge'], environment())));
  }
}

/**
 * Runs the tests of each cloud with real hypervisors in turn, even if one fails. Arguments choose one cloud.
 *
 * @param {readonly string[]} args
 */
async function hypervisors(args) {
  const clouds = /** @type {(keyof typeof REAL_CLOUDS)[]} */ (Object.keys(REAL_CLOUDS));
  const suite = clouds.find((name) => args.some((arg) => arg.includes(name))) ?? 'hypervisors';
  if (process.env.LAB_DIR) return await vitest(suite, args, environment());
  const obstacle = whyNoLab();
  if (obstacle) throw new Missing(obstacle);
  await installPackages(TEST_RUN);
  await installPrograms(LAB_PROGRAMS, TEST_RUN);

  if (args.length > 0) return await onNewHypervisors(suite, args);
  const results = [];
  for (const name of clouds) {
    results.push(await onNewHypervisors(name, []));
    if (interruption()) break;
  }
  return addUp(results);
}

/**
 * @param {keyof typeof REAL_CLOUDS} suite
 * @param {readonly string[]} args
 */
async function onNewHypervisors(suite, args) {
  const { folder, script } = REAL_CLOUDS[suite];
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-hypervisors-'));
  try {
    return keepLogs(
      suite,
      [dir],
      await vitest(suite, args, environment(), [join(ROOT, 'test', folder, script), dir]),
    );
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/**
 * Two clouds halve the time of several files, but each needs more than 1 GiB of memory.
 *
 * @param {readonly string[]} args
 */
function labsFor(args) {
  const isOneFile = args.filter((arg) => arg.endsWith('.lab.ts') && existsSync(arg)).length === 1;
  return totalmem() > 6 * 2 ** 30 && !isOneFile ? 2 : 1;
}

/**
 * @param {string} cloud
 * @param {readonly string[]} dirs
 * @param {Tally} result
 */
function keepLogs(cloud, dirs, result) {
  const logs = join(RESULTS, 'lab-log', cloud);
  rmSync(logs, { recursive: true, force: true });
  if (result.failed > 0 && !interruption()) {
    for (const [n, dir] of dirs.entries())
      if (existsSync(join(dir, 'log'))) cpSync(join(dir, 'log'), join(logs, `${n + 1}`), { recursive: true });
    console.error(`The lab's logs are kept in ${logs}.`);
  }
  return result;
}

/**
 * @param {'test' | 'system' | 'crash' | 'platforms' | 'containers' | 'lab' | keyof typeof REAL_CLOUDS} name
 * @param {readonly string[]} args
 * @param {NodeJS.ProcessEnv} env
 * @param {readonly string[]} wrapper a command that runs vitest as its last arguments
 */
async function vitest(name, args, env, wrapper = []) {
  const suites = new Map(Object.entries({ ...REAL_CLOUDS, lab: { folder: 'suites/lab' } }));
  const config = join('test', suites.get(name)?.folder ?? '', 'vitest.config.ts');
  const report = join(RESULTS, `${name}.json`);
  mkdirSync(RESULTS, { recursive: true });
  rmSync(report, { force: true });
  // The quick tests have hundreds of files, and a line for each would hide the failures.
  const forPeople = args.includes(ONLY_QUICK)
    ? ['minimal', './test/support/progress-reporter.ts']
    : ['default'];
  const reporters = [
    ...forPeople.map((reporter) => `--reporter=${reporter}`),
    '--reporter=json',
    `--outputFile.json=${report}`,
  ];
  const [program = '', ...words] = [...wrapper, 'vitest', 'run', '-c', config, ...reporters, ...args];
  const exit = await run(program, words, env);
  const reported = readReport(report);
  const result = tally(exit, args.includes(ONLY_QUICK) ? withoutSlowTests(reported) : reported);
  // Vitest also counts the tests that a name pattern leaves out as skipped.
  if (!args.some((arg) => /^(-t|--testNamePattern)\b/.test(arg)))
    for (const skipped of result.skippedNames) console.log(`Skipped here: ${skipped}`);
  return result;
}

/** @param {string} path */
function readReport(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined; // vitest ended before it could write
  }
}

/**
 * Runs the named parts, or all of them, even if one fails. Ends with what failed and how long each part took.
 *
 * @param {readonly string[]} names
 */
async function ci(names) {
  const unknown = names.find((name) => !CI_PARTS.some((part) => part === name));
  if (unknown !== undefined)
    throw new Missing(`CI has no part "${unknown}". Its parts are: ${CI_PARTS.join(', ')}.`);
  keepTemporaryFilesInMemory();
  // apt leaves a core idle, so it works beside the two parts that need none of its programs.
  const installed = names.length === 0 ? installForLaterParts() : Promise.resolve();
  const parts = {
    check,
    bench: benchmarks,
    test: () => test([]),
    compatibility: () => installed.then(() => system(IN_CI.compatibility)),
    system: () => system(IN_CI.system),
    // One after the other, which leaves a core to the crash tests. They take the longest.
    promises: async () => addUp([await suite(PROMISES, PROMISES_IN_CI), await suite(HARMS, ['--choice'])]),
    meetings: () => suite(MEETINGS, MEETINGS_IN_CI),
    crash: () => crash(IN_CI.crash),
    containers: () => installed.then(() => containers(IN_CI.containers)),
    lab: () => lab(IN_CI.lab, { isPatient: true }),
  };
  /** @param {keyof typeof parts} name */
  const play = async (name) => {
    const began = performance.now();
    const result = await orMissing(parts[name]);
    const minutes = ((performance.now() - began) / 60_000).toFixed(1);
    return { result, line: `${name}: ${minutes} min (${sentence(result)})` };
  };
  const played = [];
  for (const stage of CI_STAGES) {
    if (interruption()) break;
    const chosen = stage.filter((part) => names.length === 0 || names.includes(part));
    played.push(...(await Promise.all(chosen.map(play))));
  }
  const total = addUp(played.map(({ result }) => result));
  console.log(['', ...describeFailures(total), ...played.map(({ line }) => line)].join('\n'));
  return total;
}

/** @returns {import('./support/all-suites.js').Suite[]} */
function listSuites() {
  const needs = 'root on Debian 12';
  return [
    { name: 'check', ownFiles: /./, run: check },
    { name: 'test', ownFiles: /./, run: () => test([]) },
    { name: 'system', ownFiles: /\.test\.ts$|\.md$/, run: () => system([]) },
    { name: 'bench', run: benchmarks },
    {
      name: 'crash',
      ownFiles: /(crash|-killed|core\/(engine|http)\/[\w-]+)\.test\.ts$/,
      run: () => crash([]),
    },
    { name: 'search', ownFiles: new RegExp(propertyTests().join('|')), run: () => search([]) },
    { name: 'promises --mutants', run: () => suite(PROMISES, ['--mutants']) },
    { name: 'harms', run: () => suite(HARMS, []) },
    { name: 'meetings', run: () => suite(MEETINGS, []) },
    { name: 'fuzz', run: () => suite('fuzz/fuzz.ts', []) },
    {
      name: 'containers',
      needs: 'a container engine',
      ownFiles: /\.containers\.ts$/,
      run: () => containers([]),
    },
    ...listPlatforms().map(({ name, path, needs: programs }) => ({
      name: `platforms ${name}`,
      needs: programs,
      ownFiles: new RegExp(
        /docs\/|CHANGELOG/.test(readFileSync(path, 'utf8'))
          ? `${path}|^docs/|^CHANGELOG`
          : `${path}|${SUDO_RULES}`,
      ),
      run: () => platforms([path]),
    })),
    ...LAB_RELEASES.map((release) => ({
      name: `lab ${release}`,
      needs: `${needs}, and skips the tests that do not apply to its release`,
      ownFiles: /\/lab\/.*\.lab\.ts$/,
      run: () => lab([], { release }),
    })),
    {
      name: 'hypervisors',
      needs,
      ownFiles: new RegExp(`real-hypervisors/.*ts$|${SUDO_RULES}`),
      run: () => hypervisors([]),
    },
    {
      name: 'mutations',
      ownFiles: /\.test\.ts$|\/mutations\//,
      run: () => suite('mutations/run.ts', ['--again']),
    },
  ];
}

/**
 * Runs every suite that has not yet passed on the present source, or only those whose names contain one of the words.
 *
 * @param {readonly string[]} words
 */
async function all(words) {
  return await runSuites(listSuites(), words, 'all.json');
}

/**
 * Runs the tests that the changes since a commit reach. Words choose among the parts that it prints.
 *
 * @param {string[]} args
 * @returns {Promise<Tally>}
 */
async function changed(args) {
  const { values, positionals: words } = parseArgs({
    args,
    allowPositionals: true,
    options: { since: { type: 'string', default: 'HEAD' }, list: { type: 'boolean' } },
  });
  const { chooseTests } = await import('./support/changed/choose-tests.ts');
  const { listChangedFiles, readProject } = await import('./support/changed/read-change.ts');
  const files = listChangedFiles(values.since);
  const parts = chooseTests(files, readProject());
  const reach = parts.length === 0 ? 'No test is reached.' : 'These tests are reached:';
  console.log(`Files changed since ${values.since}: ${files.length}. ${reach}`);
  for (const { name, command, minutes } of parts) {
    console.log(`${minutes.toFixed(1).padStart(6)} min  ${name}`);
    if (values.list)
      for (const path of command.filter((word) => word.includes('/'))) console.log(`              ${path}`);
  }
  const total = Math.ceil(parts.reduce((sum, { minutes }) => sum + minutes, 0));
  if (total > 0)
    console.log(`All take about ${total} min. After an interruption, the same command continues.`);
  if (values.list || parts.length === 0) return { passed: 1, failed: 0, skipped: 0 };
  const suites = parts.map(({ name, command: [command, ...rest] }) => ({
    name,
    ownFiles: /./,
    chosen: rest,
    run: () => COMMANDS[/** @type {keyof typeof COMMANDS} */ (command)](rest),
  }));
  return await runSuites(suites, words, 'changed.json');
}

/**
 * @param {readonly import('./support/all-suites.js').Suite[]} suites
 * @param {readonly string[]} words
 * @param {string} record the file that keeps their results
 */
async function runSuites(suites, words, record) {
  const unknown = words.find((word) => !suites.some(({ name }) => name.includes(word)));
  if (unknown !== undefined)
    throw new Missing(
      `No suite has "${unknown}" in its name. The suites are: ${suites.map(({ name }) => name).join(', ')}.`,
    );
  const chosen = suites
    .filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)))
    .map((one) => ({ ...one, run: () => orStrays(() => orMissing(() => one.run())) }));
  const commit = spawnSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).stdout?.trim();
  /** @type {Map<string, string>} */
  const known = new Map();
  /** @param {import('./support/all-suites.js').Suite} one */
  const fingerprintOf = ({ ownFiles, chosen: tests = [] }) =>
    [known.getOrInsertComputed(String(ownFiles), () => sourceFingerprint(ownFiles)), ...tests].join(' ');
  const source = {
    fingerprints: Object.fromEntries(suites.map((one) => [one.name, fingerprintOf(one)])),
    commit: commit || 'no commit',
  };
  const file = join(RESULTS, record);
  const results = await runRemaining(chosen, {
    file,
    source,
    isInterrupted: () => Boolean(interruption()),
    log: console.log,
  });
  const total = addUp(chosen.flatMap(({ name }) => results[name] ?? []));
  console.log(['', ...describeFailures(total), ...describeResults(suites, results, source)].join('\n'));
  return total;
}

/** If something cannot be installed, the part that needs it tries again and reports it. */
async function installForLaterParts() {
  try {
    await installPackages(TEST_RUN);
    await installFor([...WHOLE_FILES, ...IN_CI.compatibility, ...IN_CI.system, ...IN_CI.crash]);
    if (whyNoLab() === undefined) await run(LAB, ['install'], environment());
  } catch (error) {
    if (!(error instanceof Missing)) throw error;
  }
}

/**
 * If the machine cannot run a part, the others still run. The part counts as skipped if it is the lab, which not every
 * machine supports, and as failed otherwise.
 *
 * @param {() => Promise<Tally>} part
 */
async function orMissing(part) {
  try {
    return await part();
  } catch (error) {
    if (!(error instanceof Missing)) throw error;
    if (!interruption()) console.error(error.message);
    return error.message === whyNoLab()
      ? { passed: 0, failed: 0, skipped: 1 }
      : oneFailure('a requirement', error.message);
  }
}

/** @satisfies {Record<string, (args: string[]) => Promise<Tally>>} */
const COMMANDS = {
  check,
  test,
  system,
  crash,
  search,
  fuzz: (args) => suite('fuzz/fuzz.ts', args),
  promises: (args) => suite(PROMISES, args),
  harms: (args) => suite(HARMS, args),
  meetings: (args) => suite(MEETINGS, args),
  mutations: (args) => suite('mutations/run.ts', args),
  platforms,
  containers,
  lab: (args) => lab(args),
  labs,
  hypervisors,
  bench: (args) => bench(args),
  benchmarks,
  ci,
  all,
  changed,
};

/** @returns {Promise<number>} the exit code */
async function main() {
  const [command = '', ...args] = process.argv.slice(2);
  if (!(command in COMMANDS)) {
    console.error(`node test/run.js ${Object.keys(COMMANDS).join(' | ')}`);
    return 2;
  }
  process.chdir(ROOT);
  endChildrenOnSignals();

  const result = await orStrays(() => COMMANDS[/** @type {keyof typeof COMMANDS} */ (command)](args));
  if (command === 'ci') console.log(sentence(result));
  return result.failed > 0 || result.passed === 0 ? 1 : 0;
}

/**
 * A run that leaves a process behind counts as failed.
 *
 * @param {() => Promise<Tally>} part
 */
async function orStrays(part) {
  let strays;
  let result;
  try {
    result = await part();
  } finally {
    strays = await endStrays(5_000);
    if (!interruption()) for (const stray of strays) console.error(`Left running, now ended: ${stray}`);
  }
  return strays.length > 0 ? addUp([result, { passed: 0, failed: 1, skipped: 0 }]) : result;
}

try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof Missing)) throw error;
  if (!interruption()) console.error(error.message);
  process.exitCode = 78;
}
const signal = interruption();
if (signal) process.exitCode = 128 + constants.signals[signal];
