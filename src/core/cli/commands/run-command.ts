/** `nightshift run`: starts a run of a job. */

import type { Command } from 'commander';
import type { Acting } from '../../../common/dry-run.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { START_FORMATS } from '../../../common/time/parse-deadline.ts';
import type { RawOptions } from '../../actions/job-options.ts';
import { exampleJob, modulesInUse } from '../../module-api/contributions.ts';
import { type CommandContext, currentUser, withInstallation } from '../command-context.ts';
import { EXIT } from '../exit-codes.ts';
import { dryRunFlag, parseOptionFlag } from '../option-flag.ts';

export function defineRun(command: Command): void {
  command
    .description(
      'Starts a run of a job. The run makes changes only if you add --go, the configuration has dryRun: false, and the job is armed. Otherwise it is a dry run, which only shows what would happen. If no daemon is running, this command executes the run itself. You can then interrupt it with Ctrl-C and resume it later.',
    )
    .option('-o, --option <name=value>', 'set an option of the job; repeatable', parseOptionFlag);
  for (const { option, value, description } of runFlags())
    command.option(`--${option} <${value}>`, `${description}; same as --option ${option}=…`);
  command
    .option('--hosts <names>', 'run only on these targets, separated by commas')
    .option('--at <time>', `start later, in the time zone of the configuration: ${START_FORMATS}`)
    .option('--go', 'make changes; without this flag, the run is a dry run')
    .addOption(dryRunFlag())
    .option('-f, --follow', 'show progress until the run ends or starts waiting')
    .addHelpText('after', `\nExample: nightshift run ${exampleJob()} --option limit=2 --go --follow`)
    .action(withInstallation(run));
}

interface RunOptions {
  readonly option?: RawOptions;
  readonly hosts?: string;
  readonly at?: string;
  readonly go?: true;
  readonly follow?: true;
}

/** Starts the run. Waits for a dry run; leaves a run that makes changes to a daemon, unless `--follow` is given. */
async function run(
  context: CommandContext,
  job: string,
  { option = {}, hosts, at, go, follow, ...flags }: RunOptions,
): Promise<number> {
  // Imported here, so that Tab completion of this command does not load them.
  const { jsonSchemaOf, valuesOf } = await import('../../actions/job-options.ts');
  const { findJob } = await import('../../actions/find-job.ts');
  const { parseStartTime, startRun } = await import('../../actions/start-run.ts');
  const { ONLY_HOSTS } = await import('../../yaml-jobs/options.ts');
  const { leaveToDaemon, runInForeground } = await import('../run-in-foreground.ts');
  const { judgeStart } = await import('../../actions/start-verdict.ts');
  const { installation, engine, terminal } = context;
  const trigger = { kind: 'cli', by: currentUser() } as const;
  const definition = findJob(engine.jobs, job).job;
  const { options: schema, hasNoDryRun, dryRunNote } = definition;
  // Jobs in TypeScript have an option of their own for this.
  const hostsOption = ONLY_HOSTS in (jsonSchemaOf(schema).properties ?? {}) ? ONLY_HOSTS : 'hosts';
  const options = {
    ...valuesOf({ ...option, ...optionsFromFlags(flags) }, schema),
    ...(hosts !== undefined && { [hostsOption]: hosts.split(',').map((name) => name.trim()) }),
  };
  if (ONLY_HOSTS in options) await checkHosts(context, job, options);
  const startsAt =
    at === undefined ? undefined : parseStartTime(at, new Date(), installation.config.timezone);
  const { id, acting } = await startRun(
    { ...installation, requester: 'local' },
    { job, options, go: go === true, trigger, startsAt },
  );
  const now = startsAt ?? new Date();
  const verdict = judgeStart(installation.config, { name: job, job: definition, options, now });
  if (verdict.kind === 'closed-window')
    terminal.warn(
      `${verdict.why}${acting.acting ? ' It may still make other changes.' : ''} To ignore the window, add --option outsideWindow=true.`,
    );
  if (ONLY_HOSTS in options) {
    const { formatSharedSteps, sharedStepsOf } = await import('../../yaml-jobs/shared-steps.ts');
    for (const warning of formatSharedSteps(sharedStepsOf(engine.jobs.get(job)))) terminal.warn(warning);
  }
  const dryRun =
    dryRunNote === undefined ? 'a dry run, so nothing will be changed.' : `a dry run. ${dryRunNote}`;
  if (startsAt !== undefined) return announceLaterRun(context, { id, acting, startsAt, dryRun });
  if (acting.acting) terminal.print(`${id}: started. This run makes changes.`);
  else if (hasNoDryRun)
    terminal.print(`${id}: started. This job has no dry run, and updates Nightshift's records.`);
  else terminal.print(`This is ${dryRun} ${asSentence(acting.why)}`);
  if (acting.acting && follow === undefined && (await engine.daemonLives()))
    return leaveToDaemon(context, id);
  const code = await runInForeground(context, id, { follow: follow === true });
  if (!acting.acting && code === EXIT.done) await showScripts(context, job);
  return code;
}

async function showScripts({ installation, engine, terminal }: CommandContext, job: string): Promise<void> {
  const { findScripts } = await import('../../yaml-jobs/shown-scripts.ts');
  const { printScripts } = await import('../output/print-scripts.ts');
  await printScripts(terminal, installation.config, await findScripts(engine.jobs.get(job)?.source));
}

interface LaterRun {
  readonly id: string;
  readonly acting: Acting;
  readonly startsAt: Date;
  /** What follows "It will be" if the run may not act. */
  readonly dryRun: string;
}

async function announceLaterRun(
  { installation, engine, terminal }: CommandContext,
  { id, acting, startsAt, dryRun }: LaterRun,
): Promise<number> {
  const { formatInstant } = await import('../../../common/format.ts');
  terminal.print(
    `${id} will start on ${formatInstant(startsAt, installation.config.timezone)}.`,
    acting.acting ? 'It will make changes.' : `It will be ${dryRun} ${asSentence(acting.why)}`,
    `To withdraw it, run: nightshift cancel ${id}`,
  );
  if (!(await engine.daemonLives()))
    terminal.warn('No daemon is running, and the run needs one to start. To start one: nightshift daemon');
  terminal.json(await engine.runs.get(id));
  return EXIT.done;
}

function runFlags() {
  return modulesInUse().flatMap((module) => module.runFlags ?? []);
}

function optionsFromFlags(flags: Readonly<Record<string, unknown>>): RawOptions {
  return Object.fromEntries(
    runFlags().flatMap(({ option }) =>
      typeof flags[option] === 'string' ? [[option, [flags[option]]]] : [],
    ),
  );
}

/** Refuses hosts that are not targets of a YAML job. Invalid options are left to `startRun`, which reports them all. */
async function checkHosts(
  { installation, engine }: CommandContext,
  job: string,
  given: object,
): Promise<void> {
  const { checkChosenHosts } = await import('../../yaml-jobs/targets/select-targets.ts');
  const { restoreDefinition } = await import('../../yaml-jobs/yaml-job.ts');
  const {
    source,
    job: { options: schema },
  } = engine.jobs.get(job)!;
  const { data } = schema.safeParse({ ...installation.config.jobs[job]?.options, ...given });
  if (source === undefined || data === undefined) return;
  await checkChosenHosts(
    installation.clientsOf(job),
    restoreDefinition(source),
    data as Record<string, unknown>,
  );
}
