/** Operator actions on one run: decide, resume, cancel and kill. They need nothing but Redis. */

import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import { isInTree } from '../../common/run-names.ts';
import { whyRunIsOutdated } from '../engine/runs/outdated-run.ts';
import { AnyJson, type RunRecord, RunSchema } from '../engine/runs/records.ts';
import { isOver } from '../engine/runs/runs.ts';
import { handbackDir, readHandback } from '../installation/handback.ts';
import {
  defineRedisAction,
  InvalidField,
  OptionalWhy,
  ReasonBody,
  type RedisAction,
  type RedisActionContext,
} from './action.ts';
import {
  Force,
  findHazards,
  findResumeHazards,
  offerOtherHosts,
  refuseHazards,
  remainingHosts,
} from './continue-hazards.ts';
import { awaitReception } from './format-reception.ts';
import { nameRun } from './name-work.ts';
import { parseValue } from './parse-value.ts';
import { recordRunAction } from './record-run-action.ts';
import { getRun } from './resolve-name.ts';
import { cancelWork, findRun, type RunUse } from './run-names.ts';
import { commandsOfTree, formatCommands, formatLeftRunning, ownCommands } from './running-commands.ts';
import { stepLabeller } from './step-labels.ts';

/** `said`: what was done, in one or more lines. */
const ChangedRun = RunSchema.extend({ said: z.string() });

const DecisionBody = z.strictObject({
  step: z.string().min(1).max(1000).describe('Key of the step, as printed by `nightshift show`'),
  happened: z
    .enum(['yes', 'no', 'failed'])
    .describe(
      'Whether the step took effect. Use yes if it did, no if it did not and should run again, or failed if it did not and must not be retried',
    ),
  value: AnyJson.optional().describe(
    'The result of the step in YAML or JSON, if the job needs that result to continue',
  ),
  force: Force,
  why: OptionalWhy,
});

type RunAction<Body> = RedisAction<{ id: string }, Body, typeof ChangedRun>;

interface RunChange<Body> extends Pick<RunAction<Body>, 'description' | 'flags'> {
  readonly name: string;
  /** Decides which run a name stands for. */
  readonly use: RunUse;
  /** For histories. The name of the run follows it. */
  readonly verb: string;
  /** The summary of the route. */
  readonly summary: string;
  readonly body: z.ZodType<Body>;
  /** Changes the run and resolves with a sentence that says what was changed, and with its successor if it has one. */
  readonly change: (
    run: RunRecord,
    body: Body,
    context: RedisActionContext,
  ) => Promise<string | { said: string; id: string }>;
}

export function runAction<Body extends { readonly why: string }>({
  name,
  use,
  verb,
  summary,
  change,
  ...input
}: RunChange<Body>): RunAction<Body> {
  return defineRedisAction<{ id: string }, Body, typeof ChangedRun>({
    ...input,
    id: `${name}Run`,
    redis: 'changes',
    route: ['POST', `/runs/:id/${name}`, summary],
    params: z.object({ id: z.string() }),
    result: ChangedRun,
    response: RunSchema,
    async run(request, context) {
      const changed = await change(await getRun(context.engine, request.id), request, context);
      const { id, said } = typeof changed === 'string' ? { id: request.id, said: changed } : changed;
      return { ...(await getRun(context.engine, id)), said };
    },
    history: async (run, { why }, context) =>
      recordRunAction(context, { run, kind: name, did: `${verb} ${await nameRun(run)}`, why }),
    resolve: async ([typed = ''], body, { engine }) => ({ ...body, id: await findRun(engine, typed, use) }),
    print: ({ said }) => said.split('\n'),
    async confirm({ id, said }, { engine }) {
      const { lines, ...reception } = await awaitReception(engine, id);
      return { lines, json: { run: id, state: await engine.runs.state(id), said, ...reception } };
    },
  });
}

const NO_CLEANUP = 'It has ended without cleanup, and `nightshift orphan list` shows what it left behind';

const OUTCOMES = {
  yes: 'took effect; the run continues with the next step',
  no: 'did not take effect; it will be run again',
  failed: 'did not take effect; it counts as failed',
};

const DECISIONS = { yes: 'took effect', no: 'must run again', failed: 'has failed' };

export const DECIDE_RUN = runAction({
  name: 'decide',
  verb: 'decided the outcome of a step in',
  use: 'decide',
  summary: 'Tell Nightshift whether a step took effect, and continue the run',
  description:
    'Tells Nightshift whether a step with an unknown outcome took effect, and continues the run. ' +
    '`nightshift show` prints the key of the step and what is known about it.',
  body: DecisionBody,
  flags: { step: { placeholder: 'key' }, happened: { placeholder: 'what' }, value: { parse: parseValue } },
  async change(run, { step, happened, value, force, why }, { control, engine, by }) {
    const { id } = run;
    // A decision resumes a run that was killed.
    if (!force && isOver(run.state))
      refuseHazards('The decision was not recorded', await findHazards(engine, run));
    const label = stepLabeller(await engine.runs.journal(id))(step);
    const did = `decided that "${label}" in ${await nameRun(run)} ${DECISIONS[happened]}`;
    await control.decide(id, { step, happened, by, why, did, ...(value !== undefined && { value }) });
    return `${id}: "${step}" ${OUTCOMES[happened]}.`;
  },
});

export const RESUME_RUN = runAction({
  name: 'resume',
  verb: 'resumed',
  use: 'resume',
  summary: 'Resume a run from its last completed step',
  description:
    'Resumes a run that failed, was killed, needs a decision, or lost its process. The steps before the failure are not repeated, and hosts that have finished or were repaired are left alone. Cleanup runs again after new work. ' +
    'The run is executed by a daemon if one is running, otherwise by this command. ' +
    'If Redis has lost data since the run began, or an upgrade has retired it, a new run starts the job again from the first step.',
  body: z.strictObject({ force: Force, why: OptionalWhy }).prefault({}),
  async change(run, { force, why }, { engine, control, by }) {
    const { id, parent, retired } = run;
    const hazards = await findResumeHazards(engine, run);
    const offers =
      hazards.length === 0 ? [] : await offerOtherHosts(engine, run, await remainingHosts(engine, run));
    if (!force) refuseHazards(`${id} was not resumed`, hazards, offers);
    const next = await control.resume(id, { by, why, did: `resumed ${await nameRun(run)}` });
    if (next === id) return `${id} resumed.`;
    const ended = `${id} cannot continue, because ${whyRunIsOutdated({ retired })}. ${NO_CLEANUP}`;
    if (next === undefined) return `${ended}. It was started by ${parent}, so start that job again.`;
    return { id: next, said: `${ended}. The new run ${next} starts the job again from the first step.` };
  },
});

const CancelBody = z
  .strictObject({
    now: z
      .boolean()
      .default(false)
      .describe(
        'Stop the commands that are running on hosts, with their child processes, before cleaning up',
      ),
    force: z
      .boolean()
      .default(false)
      .describe(
        'Confirm that even protected commands may be stopped: updates and migrations of built-in jobs, and cleanup steps',
      ),
    why: OptionalWhy,
  })
  .prefault({});

export const CANCEL_RUN = runAction({
  name: 'cancel',
  verb: 'cancelled',
  use: 'cancel',
  summary: 'Stop a run gracefully: clean up, then end',
  description:
    'Stops a run gracefully. The run aborts its work in progress, undoes its temporary changes, and then ends. ' +
    'A command that only reads, or that must not be repeated, may finish first unless you add --now. ' +
    'For a run that was killed, --now stops the commands that it left running, and cleans nothing up. ' +
    'If Redis has lost data since the run began, or an upgrade has retired it, it ends without cleanup.',
  body: CancelBody,
  async change(run, { now, force, why }, context) {
    const { control, engine, by } = context;
    if (force && !now) throw new InvalidField('force', 'can be used only together with --now');
    const { id } = run;
    const commands = await commandsOfTree(engine.runs, run);
    const ofWork = await cancelWork(context, run, why);
    if (ofWork.length > 0 && isOver(run.state) && commands.length === 0) return ofWork.join('\n');
    const { stopped = [], left = [] } = Object.groupBy(commands, (command) =>
      now && (force || !command.protected) ? 'stopped' : 'left',
    );
    const confirmed = stopped.filter((command) => command.protected);
    const did = `cancelled ${await nameRun(run)}${stopped.length === 0 ? '' : ', and stopped its commands'}`;
    const state = await control.cancel(id, { by, why, did, now, confirmed });
    if (run.outdated) {
      const running = commands.length === 0 ? '' : ` ${formatCommands(commands)} may still be running.`;
      return `${id} is cancelled. ${NO_CLEANUP}.${running}`;
    }
    if (state === 'cancelled') return `${id} is cancelled; it had not started.`;
    return [
      ...(stopped.length === 0 ? [] : [`Nightshift will stop ${formatCommands(stopped)}.`]),
      describeCancel(run, now),
      ...ofWork,
      ...formatLeftRunning(id, left),
    ].join('\n');
  },
});

/** `run`: as it was before this request. */
function describeCancel({ id, state, cancel }: RunRecord, now: boolean): string {
  if (isOver(state)) return `${id} has already ended, so it will not clean up.`;
  if (cancel === undefined || now) return `${id} will clean up and then stop.`;
  return `${id} is already being cancelled (${cancel}), and cancelling it again does not speed that up. It stops when its current step and its cleanup have finished.`;
}

export const KILL_RUN = runAction({
  name: 'kill',
  verb: 'killed',
  use: 'cancel',
  summary: 'Kill a run immediately, without cleanup',
  description:
    'Kills a run immediately, even if the machine that executes it is unreachable. Nothing is cleaned up. ' +
    'Commands that the run has started keep running, and other runs may use their hosts.',
  body: ReasonBody,
  async change(run, { why }, { control, engine, by, stateDir }) {
    const { id, owner } = run;
    const steps = await control.kill(id, { by, why, did: `killed ${await nameRun(run)}` });
    const commands = ownCommands(await getRun(engine, id));
    const lockedOut =
      owner === undefined ? '' : ' The process that was executing the run can no longer update it.';
    const inProgress =
      steps.length === 0
        ? 'No step was in progress'
        : `In progress: ${formatList(steps.map((key) => `"${key}"`))}`;
    return [
      `${id} was killed.${lockedOut} ${inProgress}. Nothing was cleaned up.${await pointToHandback(id, stateDir)}`,
      ...(commands.length === 0 ? [] : ['The run has released its hosts, so other runs may now use them.']),
      ...formatLeftRunning(id, commands),
    ].join('\n');
  },
});

/** Most jobs write no such instructions. The run is killed by now, so a folder that cannot be read is no error. */
async function pointToHandback(id: string, stateDir: string): Promise<string> {
  const folder = handbackDir(stateDir);
  const files = await readHandback(folder).catch(() => undefined);
  const mayHaveAny = files?.some(({ run }) => isInTree(run, id)) ?? true;
  return mayHaveAny ? ` Instructions for undoing its changes are in ${folder}` : '';
}
