/** `nightshift test` and `nightshift drill`. They need no daemon and no cloud; the simulation is loaded on demand. */

import type { Command } from 'commander';
import { describeArgument } from '../../core/cli/describe-argument.ts';
import { parseOptionFlag } from '../../core/cli/option-flag.ts';

function withSharedOptions(command: Command, name: 'test' | 'drill'): Command {
  describeArgument(
    command,
    'the jobs to test (default: your own jobs, or the built-in jobs if jobsDir is not set)',
  );
  return command
    .option('--jobs <folder>', 'folder of jobs (default: jobsDir)')
    .option('--junit <file>', 'write a JUnit report')
    .action(async (jobs: string[], _: unknown, self: Command) => {
      const { runJobTests } = await import('./run-job-tests.ts');
      process.exitCode = await runJobTests(name, jobs, self.optsWithGlobals());
    });
}

export function defineTest(command: Command): void {
  withSharedOptions(command, 'test')
    .description(
      "Runs the tests in tests/JOB.yaml next to the job's file, on a simulated cloud and simulated hosts. It compares the job's actions and mails with the expected ones, and exits with 1 if a test fails.",
    )
    .option(
      '--verbose',
      "list the job's actions, its mails, and the calls for which the test defines no response",
    );
}

export function defineDrill(command: Command): void {
  withSharedOptions(command, 'drill')
    .description(
      'Runs each test of a job on a simulated cloud, and kills the run before and after every step and action. It reports steps that ran twice, were lost or cannot be verified, and exits with 1 if it finds a problem. A job without tests is run with every question answered yes.',
    )
    .option(
      '-o, --option <name=value>',
      'set an option of a job that has no tests; repeatable',
      parseOptionFlag,
    )
    .option('--strict', 'also fail if a step cannot be verified, or the job returns a different result')
    .option(
      '--thorough',
      'use a separate run for each simulated crash, which is slower but shows exactly which crash causes a problem',
    )
    .option('--verbose', 'list the calls for which the test defines no response');
}
