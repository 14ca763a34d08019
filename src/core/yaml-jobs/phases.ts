/** Divides the steps of a job into phases. All targets finish a phase before the next phase starts. */
import type { Definition, YamlStep } from './definition.ts';

export interface Phase {
  /** Steps that run once, before the targets start. */
  readonly once: readonly YamlStep[];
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
