/**
 * Divides the steps of a job into phases. All targets finish a phase before the next phase starts. For example:
 *
 *     announce   once    phase 1
 *     stop       each    phase 1
 *     migrate    once    phase 2
 *     upgrade    each    phase 2
 *     switch     once    after the phases, and makes a change
 *     mail       once    after the phases
 *
 * A target normally runs its `finally` steps as soon as it has finished its last phase. If a later step makes a change, as
 * `switch` does, the targets defer their cleanup until that step has run.
 */
import type { Definition, YamlStep } from './definition.ts';
import { changes as makesChanges } from './run-step.ts';
import { paceOf } from './targets/targets.ts';

export interface Phase {
  /** Steps that run once, before the targets start. */
  readonly once: readonly YamlStep[];
  /** Steps that run on each target. */
  readonly each: readonly YamlStep[];
}

/** There is always at least one phase. `after` are the steps that run once at the end. */
export function phasesOf({ steps, targets }: Pick<Definition, 'steps' | 'targets'>): {
  readonly phases: readonly Phase[];
  readonly after: readonly YamlStep[];
} {
  const phases: { once: YamlStep[]; each: YamlStep[] }[] = [];
  let once: YamlStep[] = [];
  for (const step of steps) {
    if (!step.each) {
      once.push(step);
      continue;
    }
    const lastPhase = phases.at(-1);
    const continuesPhase = lastPhase !== undefined && once.length === 0 && !targets?.stepByStep;
    if (continuesPhase) lastPhase.each.push(step);
    else phases.push({ once, each: [step] });
    once = [];
  }
  return phases.length === 0 ? { phases: [{ once, each: [] }], after: [] } : { phases, after: once };
}

/** The steps that a deferred cleanup waits for: those after the phases, up to the last one that makes a change. */
export function stepsBeforeCleanup(definition: Definition): readonly YamlStep[] {
  if (!definition.finally.some(({ each }) => each)) return [];
  const { after } = phasesOf(definition);
  return after.slice(0, after.findLastIndex(makesChanges) + 1);
}

/** A rolling job works on a few targets at a time. If it deferred their cleanup, all would be out of service at once. */
export function defersCleanup(definition: Definition, targetCount: number): boolean {
  const { places: targetsAtOnce } = paceOf(definition.targets, targetCount);
  const isRolling = targetsAtOnce < targetCount;
  return stepsBeforeCleanup(definition).length > 0 && !isRolling;
}

/** Warns that a job which should defer its cleanup becomes a rolling job if it has many targets. */
export function earlyCleanupWarnings(definition: Definition): string[] {
  const step = stepsBeforeCleanup(definition).at(-1);
  const { pool, batch } = definition.targets ?? {};
  if (step === undefined || (pool ?? batch) === '100%') return [];
  const setting = pool === undefined ? 'batch' : 'pool';
  return [
    `\`finally\` runs on each target before the step ${step.label} if the job has more targets than it works on at a time. To clean up after that step, set \`${setting}: 100%\` under \`targets\``,
  ];
}

/** Whether a target can finish late without holding up other targets, or a change that is made for all of them. */
export function hasIndependentTargets(definition: Definition): boolean {
  const { phases, after } = phasesOf(definition);
  const closing = [...after, ...definition.onError, ...definition.finally].filter(({ each }) => !each);
  return phases.length === 1 && !closing.some(makesChanges);
}

/** Whether a change for all targets is made while they wait, as a migration between "stop" and "start" is. */
export function needsAllTargets(definition: Definition, afterPhase = 1): boolean {
  const between = phasesOf(definition)
    .phases.slice(afterPhase)
    .flatMap(({ once }) => once);
  return between.some(makesChanges) || stepsBeforeCleanup(definition).length > 0;
}

/** Whether the job has targets only to write to their owners. No step runs on them, so they take no turns. */
export function onlyMailsOwners({ steps, onError, finally: finallySteps }: Definition): boolean {
  const usesTargets = [...steps, ...onError, ...finallySteps].some(({ each }) => each);
  return !usesTargets && steps.some(({ action }) => action.mailsOwners);
}
