/** The order in which targets start. */
import { setImmediate as settled } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type TurnRules, takeTurns } from '../../../src/core/yaml-jobs/take-turns.ts';

function play(rules: Partial<TurnRules<string>>) {
  const turns = new Map<string, { end: () => void; stepAside: () => void }>();
  const done = takeTurns(['a', 'b', 'c', 'd'], {
    places: 2,
    inBatches: false,
    hasBegun: () => false,
    mayStartMore: () => true,
    work: (item, stepAside) => new Promise((end) => turns.set(item, { end, stepAside })),
    ...rules,
  });
  const startedAfter = async (item: string, act: 'end' | 'stepAside'): Promise<string> => {
    turns.get(item)![act]();
    await settled();
    return [...turns.keys()].join('');
  };
  return { done, startedAfter };
}

it.each(['end', 'stepAside'] as const)(
  'starts the next target host as soon as a slot in the worker pool is free: %s',
  async (act) => {
    const { startedAfter } = play({});
    expect([await startedAfter('b', act), await startedAfter('c', act)]).toEqual(['abc', 'abcd']);
  },
);

it('starts a batch when all targets of the previous batch have finished or are blocked', async () => {
  const { startedAfter } = play({ inBatches: true });
  expect([await startedAfter('b', 'end'), await startedAfter('a', 'stepAside')]).toEqual(['ab', 'abcd']);
});

it('continues work on target hosts that were already started before starting new ones', async () => {
  const { startedAfter } = play({ places: 1, hasBegun: (item) => item > 'b' });
  expect([await startedAfter('c', 'end'), await startedAfter('d', 'end')]).toEqual(['cd', 'cda']);
});

it('when a run has to stop, work on the current target hosts finishes, but no new hosts are started', async () => {
  let mayStart = true;
  const { done, startedAfter } = play({ mayStartMore: () => mayStart });
  mayStart = false;
  expect([await startedAfter('a', 'end'), await startedAfter('b', 'end')]).toEqual(['ab', 'ab']);
  await done;
});
