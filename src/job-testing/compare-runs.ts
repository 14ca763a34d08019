/** Differences between a run that was killed and the same run undisturbed. */
import { isDeepStrictEqual } from 'node:util';
import { formatRunEnd } from './expectations.ts';
import type { RecordedEffect } from './recorder.ts';
import type { SimulatedRun } from './sandbox.ts';

export interface RunDifference {
  /** `repeated safely` does no harm, and `cannot be verified` stops the run for a person. The others are faults. */
  readonly kind:
    | 'ran twice'
    | 'lost'
    | 'unexpected'
    | 'different end'
    | 'cannot be verified'
    | 'repeated safely';
  readonly run: string;
  readonly step: string | undefined;
  readonly what: string;
}

export function compareRuns(undisturbed: SimulatedRun, killed: SimulatedRun): RunDifference[] {
  const unknownIn = ({ steps }: SimulatedRun) => steps.filter(({ state }) => state === 'unknown');
  const unverified = unknownIn(killed).filter(
    ({ run, step }) => !unknownIn(undisturbed).some((usual) => usual.run === run && usual.step === step),
  );
  return [
    ...compareEnds(undisturbed.run, killed.run),
    ...compareEffects(effectsOf(undisturbed), effectsOf(killed)),
    ...unverified.map(
      ({ run, step }): RunDifference => ({
        kind: 'cannot be verified',
        run,
        step,
        what: 'the run waits until a person says whether the step happened',
      }),
    ),
  ];
}

/** Mails count by their recipients, because their texts may contain times that a kill changes. */
function effectsOf({ run, effects, mails }: SimulatedRun): RecordedEffect[] {
  return [
    ...effects,
    ...mails.map(({ to }) => ({
      text: `mail to ${to.join(', ')}`,
      run: run.id,
      step: undefined,
      repeatable: false,
    })),
  ];
}

function compareEffects(
  expected: readonly RecordedEffect[],
  actual: readonly RecordedEffect[],
): RunDifference[] {
  const keyOf = ({ run, step, text }: RecordedEffect): string => JSON.stringify([run, step, text]);
  const [usual, seen] = [Map.groupBy(expected, keyOf), Map.groupBy(actual, keyOf)];
  const count = (effects: readonly RecordedEffect[], text: string): number =>
    effects.filter((effect) => effect.text === text).length;
  return [...new Map([...usual, ...seen])].flatMap(([key, [effect]]): RunDifference[] => {
    const { run, step, text: what, repeatable } = effect!;
    const inStep = (seen.get(key)?.length ?? 0) - (usual.get(key)?.length ?? 0);
    // An effect that has only moved to another step is neither lost nor repeated.
    const inAll = count(actual, what) - count(expected, what);
    if (inStep < 0 && inAll < 0) return [{ kind: 'lost', run, step, what }];
    if (inStep <= 0 || inAll <= 0) return [];
    if (count(expected, what) === 0) return [{ kind: 'unexpected', run, step, what }];
    return [{ kind: repeatable ? 'repeated safely' : 'ran twice', run, step, what }];
  });
}

function compareEnds(usual: SimulatedRun['run'], seen: SimulatedRun['run']): RunDifference[] {
  const different = (what: string): RunDifference[] => [
    { kind: 'different end', run: seen.id, step: seen.failedStep, what },
  ];
  if (seen.state !== usual.state) return different(`${formatRunEnd(seen)} instead of ${usual.state}`);
  if (isDeepStrictEqual(seen.result, usual.result)) return [];
  return different(`returned ${JSON.stringify(seen.result)} instead of ${JSON.stringify(usual.result)}`);
}
