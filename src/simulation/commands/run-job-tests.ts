/** Execution and output of `nightshift test` and `nightshift drill`. */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '../../common/errors.ts';
import { layerOptions } from '../../common/option-layers.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import { UserError } from '../../common/user-error.ts';
import { type RawOptions, valuesOf } from '../../core/actions/job-options.ts';
import { type GlobalOptions, terminalFor } from '../../core/cli/command-context.ts';
import { EXIT } from '../../core/cli/exit-codes.ts';
import { interruptSignal } from '../../core/cli/exit-handling.ts';
import { RefusedError } from '../../core/engine/errors.ts';
import { RedisAway } from '../../core/installation/redis-connection.ts';
import { drill } from '../job-testing/drill.ts';
import { findTests } from '../job-testing/find-tests.ts';
import { openSandbox } from '../job-testing/sandbox.ts';
import { defaultTest, type JobTest } from '../job-testing/test-file.ts';
import {
  junitReport,
  type NamedVerdict,
  type TestVerdict,
  verdictOfDrill,
  verdictOfTest,
} from '../job-testing/verdicts.ts';

interface Options extends GlobalOptions {
  readonly jobs?: string;
  readonly junit?: string;
  readonly option?: RawOptions;
  readonly strict?: true;
  readonly thorough?: true;
  readonly verbose?: true;
}

type Mode = 'test' | 'drill';

/** Returns the exit code. */
export async function runJobTests(mode: Mode, names: readonly string[], options: Options): Promise<number> {
  const { strict = false, verbose = false, thorough } = options;
  const terminal = terminalFor(options);
  const { jobs, suites } = await select(mode, names, options);
  const signal = interruptSignal();
  const sandbox = await openSandbox(jobs, signal).catch((error: unknown) => {
    throw error instanceof RefusedError ? new RedisAway(messageOf(error), { cause: error }) : error;
  });
  const progress = (killed: number, all: number): void =>
    terminal.transient(`  killed at ${killed} of ${all} boundaries`);
  const check = async (job: string, test: JobTest): Promise<TestVerdict> =>
    mode === 'test'
      ? verdictOfTest(test, await sandbox.run(job, test), verbose)
      : verdictOfDrill(await drill(sandbox, job, test, { thorough, progress }), { strict, verbose });

  const results: NamedVerdict[] = [];
  try {
    for (const { job, file, tests } of suites) {
      terminal.print(tests.length === 0 ? `${job} has no tests (${file})` : job);
      for (const test of tests) {
        const startedAt = performance.now();
        const verdict = await check(job, test).catch(notRun);
        const result = {
          job,
          test: test.name,
          seconds: Math.round(performance.now() - startedAt) / 1000,
          ...verdict,
        };
        results.push(result);
        terminal.print(...formatResult(result));
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
    terminal.warn('Interrupted.');
    return EXIT.tryAgain;
  } finally {
    await sandbox.close();
  }
  const failed = results.filter(({ failures }) => failures.length > 0).length;
  terminal.print('', `${results.length - failed} passed, ${failed} failed.`);
  if (options.junit !== undefined)
    await writeReport(options.junit, junitReport(`nightshift ${mode}`, results));
  terminal.json({ passed: results.length - failed, failed, results });
  return failed === 0 ? EXIT.done : EXIT.failed;
}

async function select(
  mode: Mode,
  names: readonly string[],
  { config, jobs: folder, option }: Options,
): ReturnType<typeof findTests> {
  const { jobs, suites: found } = await findTests(names, { config, folder });
  const suites = found.map((suite) => {
    const { job, file, tests } = suite;
    if (tests.length > 0 && option !== undefined)
      throw new UserError(`--option is for jobs without tests; set the options of ${job} in ${file}.`);
    if (tests.length > 0 || mode === 'test') return suite;
    const schema = jobs.get(job)!.job.options;
    return { ...suite, tests: [defaultTest(layerOptions(schema, {}, valuesOf(option ?? {}, schema)))] };
  });
  if (suites.some(({ tests }) => tests.length > 0)) return { jobs, suites };
  throw new UserError(
    suites[0] === undefined
      ? `There are no jobs in ${folder ?? 'jobsDir'}.`
      : `There are no tests. Create ${suites[0].file}; the smallest is \`tests: [{ name: succeeds }]\`.`,
  );
}

/** A test that cannot start fails by itself, and the others still run. */
function notRun(error: unknown): TestVerdict {
  if (!(error instanceof UserError || error instanceof RefusedError)) throw error;
  return { summary: 'could not be run', failures: error.message.split('\n'), notes: [] };
}

function formatResult({ test, seconds, summary, failures, notes }: NamedVerdict): string[] {
  return [
    `  ${failures.length === 0 ? 'ok  ' : 'FAIL'}  ${toSingleLine(test)} (${seconds.toFixed(1)} s)`,
    ...[summary, ...failures, ...notes].map((line) => `        ${toSingleLine(line)}`),
  ];
}

async function writeReport(file: string, report: string): Promise<void> {
  try {
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, report);
  } catch (error) {
    throw new UserError(`${file} cannot be written: ${messageOf(error)}`);
  }
}
