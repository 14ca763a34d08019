/** Planning in a worker thread reports its progress, and returns the best plan so far when stopped. */
import { describe, expect, it } from 'vitest';
import { openComputeThread } from '../../../../src/core/engine/execution/worker-thread.ts';
import { planUntil } from '../../../../src/modules/defragment/planner/worker-entry.ts';
import { POLICY as UNBOUND } from './support/policy.ts';
import { fleetOf, hypervisor, server } from './support/small-fleets.ts';

const MODULE = new URL('../../../../src/modules/defragment/planner/worker-entry.ts', import.meta.url).href;
const FLEET = fleetOf(
  [0, 1, 2].map((h) => hypervisor(`hv${h}`)),
  [0, 1, 2].map((h) => server(`s${h}`, `hv${h}`, 2)),
);
const POLICY = { ...UNBOUND, iterations: 20 };
const shared = () => new Int32Array(new SharedArrayBuffer(8));

describe('planUntil', () => {
  it('the defragmentation planner runs in a worker thread and reports its progress', async () => {
    const stop = shared();
    const plan = await openComputeThread(new AbortController().signal)(
      MODULE,
      planUntil,
      FLEET,
      POLICY,
      stop,
    );

    expect(plan).toMatchObject({ emptyAfter: 2, moves: 2 });
    expect(stop[1]).toBe(20);
  });

  it('the defragmentation planner returns the best plan so far when it is stopped', async () => {
    const stop = shared();
    stop[0] = 1;

    await expect(planUntil(FLEET, POLICY, stop)).resolves.toMatchObject({ emptyAfter: 2, moves: 2 });
    expect(stop[1]).toBe(0);
  });
});
