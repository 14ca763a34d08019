/** Shortcuts that run a read-only job and print its report: `audit` and `shadow report`. */
import type { Command } from 'commander';
import { findJob } from '../../../core/actions/find-job.ts';
import { type RawOptions, valuesOf } from '../../../core/actions/job-options.ts';
import { startRun } from '../../../core/actions/start-run.ts';
import { type CommandContext, currentUser, withInstallation } from '../../../core/cli/command-context.ts';
import { parseOptionFlag } from '../../../core/cli/option-flag.ts';
import { runInForeground } from '../../../core/cli/run-in-foreground.ts';

export function defineAudit(command: Command): void {
  defineReport(
    command,
    'audit-cloud',
    'Lists problems in the cloud, when each one started, and how to fix it.',
  );
}

export function defineShadowReport(command: Command): void {
  defineReport(
    command,
    'shadow-report',
    'Compares the reboots that an unarmed campaign planned with the reboots that operators performed.',
  ).option('--since <date>', 'compare planned and actual reboots only from this date, such as 2026-11-24');
}

function defineReport(command: Command, job: string, description: string): Command {
  return command
    .description(
      `${description} Runs the read-only job ${job} and prints its report. To list the options of the job: nightshift jobs ${job}`,
    )
    .option('-o, --option <name=value>', 'set an option of the job; can be repeated', parseOptionFlag)
    .action(withInstallation((context: CommandContext, flags: ReportFlags) => report(context, job, flags)));
}

interface ReportFlags {
  readonly option?: RawOptions;
  readonly since?: string;
}

/** Like `run` without `--go`, but does not mention the dry run. */
async function report(context: CommandContext, job: string, { option, since }: ReportFlags): Promise<number> {
  const { installation, engine } = context;
  const typed = since === undefined ? { ...option } : { ...option, since: [since] };
  const options = valuesOf(typed, findJob(engine.jobs, job).job.options);
  const trigger = { kind: 'cli', by: currentUser() } as const;
  const { id } = await startRun(
    { ...installation, requester: 'local' },
    { job, options, go: false, trigger },
  );
  return runInForeground(context, id, { follow: false });
}
