/** Nights in virtual time are harmless, fast and deterministic. */
import { describe, expect, it } from 'vitest';
import { whatWentWrong } from '../../support/night-check.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { openRehearsal } from '../../support/rehearsal.ts';

const SIZE = { hypervisors: 8, servers: 40, domain: 'site.example' };

async function night(seed: number, options: object = {}) {
  const rehearsal = await openRehearsal(REBOOT_JOBS, { ...SIZE, seed });
  try {
    const run = await rehearsal.play('reboot-hypervisors', { limit: 8, rings: [], ...options });
    const { log, state } = rehearsal.simulator.world;
    return { run, log: [...log], state: structuredClone(state), handback: [...rehearsal.handback.keys()] };
  } finally {
    await rehearsal.close();
  }
}

describe('a night in virtual time', () => {
  it('simulates a night without any safety violation', async () => {
    const { run, log, state, handback } = await night(7);

    expect(run.state).toBe('succeeded');
    expect(log.filter(({ what }) => what === 'booted')).toHaveLength(4);
    const seen = { log, state, handback, notes: run.notes, report: run.report, outAtOnce: 1 };
    expect(whatWentWrong(seen)).toEqual([]);
  });

  it('simulates exactly the same night for the same seed, and a different night for another seed', async () => {
    // Runs that work side by side, such as a wait and a drain, may act in either order within one millisecond.
    const alone = { maxWaiting: 0 };
    const [first, again, other] = [await night(11, alone), await night(11, alone), await night(12, alone)];

    expect(again.log).toEqual(first.log);
    expect(again.state).toEqual(first.state);
    expect(other.log).not.toEqual(first.log);
  });
});
