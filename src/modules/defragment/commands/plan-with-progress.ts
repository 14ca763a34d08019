/** Runs the planner in a worker thread with a progress bar. Can be stopped at any time. */

import { renderProgress } from '../../../core/actions/format-log.ts';
import { terminalOn } from '../../../core/cli/output/terminal.ts';
import { openComputeThread } from '../../../core/engine/execution/worker-thread.ts';
import { startTimer } from '../../../core/engine/timer.ts';
import type { FleetFile } from '../../openstack/fleet/fleet-file.ts';
import type { DefragmentPlan, DefragmentPolicy } from '../defragment-plan.ts';
import { planUntil } from '../planner/worker-entry.ts';

const PLANNER = new URL('../planner/worker-entry.ts', import.meta.url).href;

/** How often the progress bar is redrawn. */
const REDRAW_MS = 200;

/**
 * Resolves with the finished plan, or with the best plan so far when the time limit is reached or `signal` aborts. The
 * progress bar is on standard error.
 */
export async function planInThread(
  fleet: FleetFile,
  policy: DefragmentPolicy,
  { seconds, signal }: { readonly seconds: number; readonly signal: AbortSignal },
): Promise<DefragmentPlan> {
  // Two numbers shared by both threads: whether to stop, and the number of rounds done.
  const shared = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  const end = (): void => void Atomics.store(shared, 0, 1);
  signal.addEventListener('abort', end);
  const stopTimer = startTimer(seconds * 1000, end);
  const began = performance.now();
  // The search ends with the rounds or the time, whichever is first.
  const stopShowing = showProgress(() => {
    const rounds = Atomics.load(shared, 1) / policy.iterations;
    return Math.max(rounds, (performance.now() - began) / 1000 / seconds);
  });
  try {
    return await openComputeThread(new AbortController().signal)(PLANNER, planUntil, fleet, policy, shared);
  } finally {
    stopTimer();
    signal.removeEventListener('abort', end);
    stopShowing();
  }
}

function showProgress(partDone: () => number): () => void {
  const { stderr } = process;
  const terminal = terminalOn({ out: stderr, err: stderr }, { json: false });
  const show = (): void => {
    const done = Math.min(100, Math.floor(partDone() * 100));
    terminal.transient(renderProgress({ done, total: 100, unit: '%' }, terminal.width));
  };
  const timer = setInterval(show, REDRAW_MS);
  return () => {
    clearInterval(timer);
    // Clears the progress bar.
    terminal.print();
  };
}
