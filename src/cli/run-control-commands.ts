/** Commands that control runs: `decide`, `approve`, `cancel` and `kill`. */
import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { availableJobs } from '../app/check-config.ts';
import { formatList } from '../common/format.ts';
import type { Reception } from '../engine/reception.ts';
import { isOver } from '../engine/runs.ts';
import { questionsOf } from '../operator-actions/describe-runs.ts';
import { currentUser, type RedisContext, withRedis } from './command-context.ts';
import { EXIT } from './exit-codes.ts';
import { formatReception } from './format-reception.ts';
import { parseValue } from './job-options.ts';
import { findRun } from './resolve-name.ts';

/** Options of these commands; `step` and `happened` are mandatory for `decide`. */
interface ControlFlags {
  readonly reason: string;
  readonly step?: string;
  readonly happened?: 'yes' | 'no' | 'failed';
  readonly value?: string;
}

/** Changes the run and resolves with a sentence that says what was changed. */
type ControlAction = (context: RedisContext, run: string, options: ControlFlags) => Promise<string>;

export function registerRunControlCommands(program: Command): void {
  addControlCommand(program, 'decide', decide)
    .summary('tell Nightshift whether a step took effect, and continue the run')
    .description(
      'Tells Nightshift whether a step with unknown outcome took effect, and continues the run. `nightshift show` names ' +
        'the step and what is known about it.',
    )
    .requiredOption('--step <key>', 'key of the step, as printed by show')
    .addOption(
      new Option(
        '--happened <what>',
        'yes: it took effect; no: run it again; failed: it did not, do not retry',
      )
        .choices(['yes', 'no', 'failed'])
        .makeOptionMandatory(),
    )
    .option('--value <value>', 'result of the step (YAML or JSON), if the job needs it');
  program
    .command('approve <run> <question>')
    .summary('answer a question of a run')
    .description(
      'Answers a question of a run, given by its key as in the mail and in `show`. A question can be answered before it ' +
        'is asked, even for a scheduled run that does not exist yet. The first answer counts.',
    )
    .addOption(new Option('--answer <answer>', 'your answer').choices(['yes', 'no']).makeOptionMandatory())
    .option('--reason <text>', 'recorded in the audit log', 'no reason given')
    .action(withRedis('changes', approve));
  addControlCommand(program, 'cancel', cancel)
    .summary('stop a run gracefully: clean up, then end')
    .description(
      'Stops a run gracefully: aborts what is in progress, restores what the run has changed temporarily, then ends it.',
    );
  addControlCommand(program, 'kill', kill)
    .summary('kill a run immediately, without cleanup')
    .description(
      'Kills a run immediately, even if the machine that executes it is unreachable. Nothing is cleaned up.',
    );
}

function addControlCommand(program: Command, name: string, act: ControlAction): Command {
  return program
    .command(`${name} <run>`)
    .option('--reason <text>', 'recorded in the audit log', 'no reason given')
    .action(
      withRedis('changes', async (context, prefix: string, options: ControlFlags) => {
        const { engine, terminal } = context;
        const run = await findRun(engine, prefix);
        const said = await act(context, run, options);
        terminal.print(said);
        const daemons = await printReception(context, run);
        terminal.json({ run, state: await engine.runs.state(run), said, ...(daemons && { daemons }) });
        return EXIT.done;
      }),
    );
}

const decide: ControlAction = async ({ engine }, run, { step = '', happened = 'no', value, reason }) => {
  const decision = { step, happened, by: currentUser(), why: reason };
  await engine.control.decide(
    run,
    value === undefined ? decision : { ...decision, value: parseValue(value) },
  );
  const outcomes = {
    yes: 'took effect; the run continues after it',
    no: 'did not take effect; it will be run again',
    failed: 'did not take effect; it counts as failed',
  };
  return `${run}: "${step}" ${outcomes[happened]}.`;
};

async function approve(
  context: RedisContext,
  prefix: string,
  key: string,
  { answer, reason }: { answer: 'yes' | 'no'; reason: string },
): Promise<number> {
  const { engine, terminal } = context;
  const run = (await isScheduledRun(prefix, context)) ? prefix : await findRun(engine, prefix);
  const record = await engine.runs.get(run);
  const [open] = record === undefined ? [] : questionsOf(record);
  const holds = await engine.control.approve(run, { key, answer, by: currentUser(), why: reason });
  const said =
    holds.by === currentUser() && holds.answer === answer
      ? `${run}: answered "${key}" with ${answer}.`
      : `${run}: ${holds.by} had already answered "${key}" with ${holds.answer}; that answer counts.`;
  terminal.print(
    open === undefined || open === key
      ? said
      : `${said} The run is still waiting for an answer to "${open}".`,
  );
  const daemons = await printReception(context, run);
  const state = daemons === undefined ? await engine.runs.state(run) : undefined;
  if (state !== undefined) terminal.print(`The run has continued and ended: ${state}.`);
  terminal.json({ run, key, ...holds, ...(daemons && { daemons }) });
  return EXIT.done;
}

/** Whether this is the id of a past or future scheduled run: `job~20261124T224100Z`. */
async function isScheduledRun(id: string, { engine, settings }: RedisContext): Promise<boolean> {
  const [, job] = /^(.+)~\d{8}T\d{6}Z$/.exec(id) ?? [];
  if (job === undefined) return false;
  const hasRun = (await engine.runs.list({ job, limit: 1 })).length > 0;
  return hasRun || job in (await availableJobs(settings.jobsDir));
}

const cancel: ControlAction = async ({ engine }, run, { reason }) => {
  const state = await engine.control.cancel(run, { by: currentUser(), why: reason });
  return state === 'cancelled'
    ? `${run} is cancelled; it had not started.`
    : `${run} is stopping; it cleans up first.`;
};

const kill: ControlAction = async ({ engine, settings }, run, { reason }) => {
  const { owner } = (await engine.runs.get(run)) ?? {};
  const steps = await engine.control.kill(run, { by: currentUser(), why: reason });
  const lockedOut = owner === undefined ? '' : ` ${owner} was running it and can no longer write to it.`;
  const inProgress =
    steps.length === 0
      ? 'No step was in progress'
      : `In progress: ${formatList(steps.map((key) => `"${key}"`))}`;
  return `${run} was killed.${lockedOut} ${inProgress}. Nothing was cleaned up; how to undo its changes: ${join(settings.stateDir, 'handback')}`;
};

/** Prints which daemons received the request. Undefined, and silent, if the run has ended or does not exist yet. */
async function printReception(
  { engine, terminal }: RedisContext,
  id: string,
): Promise<Reception | undefined> {
  const state = await engine.runs.state(id);
  if (state === undefined || isOver(state)) return undefined;
  const reception = await engine.control.reception(id);
  terminal.print(...formatReception(reception, engine, { id, state }));
  return reception;
}
