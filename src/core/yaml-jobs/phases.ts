/** Divides the steps of a job into phases. All targets finish a phase before the next phase starts. */
import type { Definition, YamlStep } from './definition.ts';
import { changes } from './run-step.ts';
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
    if (!step.each) once.push(step);
    else if (phases.length > 0 && once.length === 0 && !targets?.stepByStep) phases.at(-1)!.each.push(step);
    else {
      phases.push({ once, each: [step] });
      once = [];
    }
  }
  return phases.length === 0 ? { phases: [{ once, each: [] }], after: [] } : { phases, after: once };
}

/**
 * Returns the steps after the last phase that should run before `finally` runs on the targets. These are all steps up
 * to the last one that changes something.
 */
export function stepsBeforeCleanup(definition: Definition): readonly YamlStep[] {
  if (!definition.finally.some(({ each }) => each)) return [];
  const { after } = phasesOf(definition);
  return after.slice(0, after.findLastIndex(changes) + 1);
}

/**
 * Whether `finally` on the targets waits for `stepsBeforeCleanup`. It does not wait in a rolling job, which works on a
 * few targets at a time, because all targets would then be out of service at once.
 */
export function defersCleanup(definition: Definition, targetCount: number): boolean {
  const isRolling = paceOf(definition.targets, targetCount).places < targetCount;
  return stepsBeforeCleanup(definition).length > 0 && !isRolling;
}

/** The warning for a job that does not wait for `stepsBeforeCleanup` once it has enough targets. */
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
  return phases.length === 1 && !closing.some(changes);
}
