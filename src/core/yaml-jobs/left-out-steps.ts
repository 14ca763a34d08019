/** In the demo, a step that cannot be simulated is left out and reported. It gets no made-up result, and the job goes on. */
import type { YamlStep } from './definition.ts';
import { whyUnmet } from './expectation.ts';
import { wordsOf } from './run-command.ts';
import { placeOf } from './steps/step-place.ts';
import type { StepContext } from './steps/step-type.ts';
import { MissingOutput } from './template.ts';

/** The reasons, by the names of the steps. */
export type LeftOutSteps = Map<string, string>;

type Place = Pick<StepContext, 'ctx' | 'target' | 'values'>;

/** Undefined if the step can run, or if its condition skips it anyway. */
export async function whyStepIsLeftOut(step: YamlStep, place: Place): Promise<string | undefined> {
  const { ctx, values } = place;
  const { command, unless, needsRealWorld, isLocal } = step.action;
  // The visitor has allowed local commands in the configuration.
  if (isLocal || (step.when && whyUnmet(step.when, values) !== undefined)) return undefined;
  if (needsRealWorld === 'http') return 'the demo sends no HTTP requests';
  if (needsRealWorld === 'input')
    return 'the simulated hosts take no scripts, files, `env`, `stdin` or `cwd`';
  const { host = '' } = placeOf(step, place);
  for (const words of [unless?.ssh, command]) {
    const why = words && (await ctx.whyNotSimulated?.(host, wordsOf(words, values)));
    if (why !== undefined) return why;
  }
  return undefined;
}

/** The reason to leave a step out, if it has only failed because an earlier one was left out. */
export function whyLeftOutToo(error: unknown, leftOut: LeftOutSteps | undefined): string | undefined {
  const isConsequence = error instanceof MissingOutput && leftOut?.has(error.step);
  return isConsequence ? `it needs the output of ${error.step}` : undefined;
}
