/** Differences between a run that was killed and the same run undisturbed. */
import { isDeepStrictEqual } from 'node:util';
import { formatRunEnd } from './expectations.ts';
import type { RecordedEffect } from './recorder.ts';
import type { SimulatedRun } from './sandbox.ts';

export const SEVERITY = {
  'ran twice': 'fault',
  lost: 'fault',
  unexpected: 'fault',
  'different end': 'fault',
  'cannot be verified': 'warning',
  // It may contain durations.
  'different result': 'warning',
  'repeated, but idempotent': 'note',
} as const;

export interface RunDifference {
  readonly kind: keyof typeof SEVERITY;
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
        what: 'the run waits until an operator decides whether the step took effect',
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
    return [{ kind: repeatable ? 'repeated, but idempotent' : 'ran twice', run, step, what }];
  });
}

function compareEnds(usual: SimulatedRun['run'], seen: SimulatedRun['run']): RunDifference[] {
  const place = { run: seen.id, step: seen.failedStep };
  if (seen.state !== usual.state)
    return [{ ...place, kind: 'different end', what: `${formatRunEnd(seen)} instead of ${usual.state}` }];
  if (isDeepStrictEqual(seen.result, usual.result)) return [];
  return [
    {
      ...place,
      kind: 'different result',
      what: `${JSON.stringify(seen.result)} instead of ${JSON.stringify(usual.result)}`,
    },
  ];
}
