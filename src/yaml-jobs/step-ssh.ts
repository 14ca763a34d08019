/** Step type `ssh`: runs a command on a hypervisor. */
import { z } from 'zod';
import { isRetryable, messageOf, PermanentError } from '../common/errors.ts';
import { KEPT_DAYS } from '../common/steps/detached-script.ts';
import type { Effect, StepScope, Verdict } from '../engine/job.ts';
import { ActingCommand, type CommandOutcome } from './acting-command.ts';
import { mismatch } from './expectation.ts';
import { formatCommand, runCommand, runProbe, wordsOf } from './run-command.ts';
import { Command, Expectation } from './schemas.ts';
import { ActingStepKeys, checkActing, DONE, type StepContext, type StepEnd, stepType } from './step-type.ts';

/** The default is the safest effect: never repeated automatically. */
const EFFECT: Effect = 'once';
const TIMEOUT_MS = 10 * 60_000;
/** The step's timeout exceeds the command's, so that there is time to stop the command and report its outcome. */
const MARGIN_MS = 5 * 60_000;
const TRIES = 3;
const DAY_MS = 86_400_000;

const Step = z
  .strictObject({
    ssh: Command,
    on: z.string().min(1).optional(),
    ...ActingStepKeys,
    expect: Expectation.prefault({}),
  })
  .superRefine((step, ctx) => checkActing({ ...step, effect: step.effect ?? EFFECT }, ctx));

type Ssh = z.output<typeof Step>;

export const ssh = stepType({
  schema: Step,
  read: (step) => ({
    says: formatCommand(step.ssh),
    effect: step.effect ?? EFFECT,
    needsHost: true,
    ...(step.unless === undefined ? {} : { unless: step.unless }),
    work: (at) => work(step, at),
  }),
});

async function work(step: Ssh, at: StepContext): Promise<StepEnd> {
  const { ctx, key, values, host = '', isCleanup } = at;
  const { effect = EFFECT, retry, timeout: timeoutMs = TIMEOUT_MS } = step;
  const argv = wordsOf(step.ssh, values);
  const onlyOnce = effect === 'once';
  const order = { host, argv, timeoutMs, once: onlyOnce || effect === 'verify', onlyOnce };
  const command = new ActingCommand(ctx, order);
  await ctx.step<void>(
    key,
    {
      effect,
      inputs: { host, argv },
      disruptive: effect !== 'read' && !isCleanup,
      timeoutMs: timeoutMs + MARGIN_MS,
      retry:
        retry === undefined
          ? { tries: TRIES }
          : { tries: retry.tries, firstMs: retry.pause, maxMs: retry.pause },
      ...(effect === 'read'
        ? {}
        : {
            verify: (scope) => findOutcome(command, { step, effect, at }, scope),
            verifyTimeoutMs: timeoutMs + MARGIN_MS,
            verifyStops: !onlyOnce,
            leavesTrace: true,
          }),
    },
    async (scope) => {
      const result = await (effect === 'read' ? runCommand(ctx, order, scope) : command.run(scope));
      const fault = mismatch(result, step.expect, { values, probe: false });
      if (fault === undefined) return;
      if (retry === undefined) throw new PermanentError(fault);
      throw Object.assign(new Error(fault), { retryable: true });
    },
  );
  return DONE;
}

/** Determines whether the command took effect: from its exit code, else with the step's probe, else by asking a person. */
async function findOutcome(
  command: ActingCommand,
  { step, effect, at }: { readonly step: Ssh; readonly effect: Effect; readonly at: StepContext },
  scope: StepScope,
): Promise<Verdict<void>> {
  const { verify, expect, retry } = step;
  const { values, host = '' } = at;
  const { outcome, seen } = await command.findOutcome(scope);
  // After a resume the exit code may be outdated: a repeated earlier step may have undone the effect.
  if (outcome.state === 'ended' && !(scope.resumed && verify !== undefined)) {
    const fault = mismatch(outcome, expect, { values, probe: false });
    if (fault === undefined) return { happened: 'yes', value: undefined };
    if (retry === undefined) return { happened: 'failed', why: fault };
  }
  const { what, how } = command.describe(outcome, scope);
  const evidence = seen ? how : `${what}; ${how}`;
  let shown = '';
  if (verify !== undefined && outcome.state !== 'unseen') {
    const found = await runProbe(at, { probe: verify, host }, scope.signal).catch((error: unknown) => {
      throw Object.assign(new Error(`${messageOf(error)}; ${evidence}`, { cause: error }), {
        retryable: isRetryable(error),
      });
    });
    if ('fits' in found) return { happened: 'yes', value: undefined };
    shown = `\`${formatCommand(wordsOf(verify.ssh, values))}\` does not confirm that it took effect (${found.fault}); `;
  }
  // A repeated command joins one that is still running, except where the host cannot tell.
  const mayRepeat = effect === 'idempotent' || (effect === 'verify' && !isDoubtful(outcome));
  if (mayRepeat) return { happened: 'no' };
  const isExpired = scope.now().getTime() - scope.since.getTime() > KEPT_DAYS * DAY_MS;
  const neverBegun = outcome.state === 'none' && !seen && !isExpired;
  return { happened: 'unclear', evidence: shown + evidence, ...(neverBegun && { begun: false }) };
}

function isDoubtful({ state }: CommandOutcome): boolean {
  return state === 'plain' || state === 'unseen' || state === 'runs';
}
