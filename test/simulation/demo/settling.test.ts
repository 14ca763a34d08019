/** Detection of the end of a demo night: all root runs have ended or nothing changes, and nothing is frozen. */
import { expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { createEndDetector } from '../../../src/simulation/demo/settling.ts';

function run(id: string, state: RunRecord['state'], parent?: string): RunRecord {
  return { id, state, steps: [], ...(parent === undefined ? {} : { parent }) } as unknown as RunRecord;
}

const WAITS = [run('a', 'waiting')];

it('the demo ends its simulated night when all top-level runs have ended, even if child runs are waiting', () => {
  const isOver = createEndDetector();
  const now = { isFrozen: false, atMs: 0 };

  expect(isOver([run('a', 'succeeded'), run('a~b', 'waiting', 'a')], now)).toBe(true);
  expect(isOver([run('a', 'succeeded'), run('a~b', 'running', 'a')], now)).toBe(false);
});

it('the demo ends its simulated night when nothing has changed for ten seconds', () => {
  const isOver = createEndDetector();
  const after = (seconds: number) => isOver(WAITS, { isFrozen: false, atMs: seconds * 1000 });

  expect([0, 9, 11].map(after)).toEqual([false, false, true]);
});

it('the demo does not end its simulated night during a freeze or just after the freeze is lifted', () => {
  const isOver = createEndDetector();
  const frozen = [0, 20, 40].map((seconds) => isOver(WAITS, { isFrozen: true, atMs: seconds * 1000 }));
  const thawed = [41, 49, 51].map((seconds) => isOver(WAITS, { isFrozen: false, atMs: seconds * 1000 }));

  expect(frozen).toEqual([false, false, false]);
  expect(thawed).toEqual([false, false, true]);
});
