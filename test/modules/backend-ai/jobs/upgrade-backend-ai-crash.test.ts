/** A Backend.AI upgrade has the same result no matter at which step the daemon crashes. */
import { expect, it } from 'vitest';
import { type DeathPoint, openTestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { playUpgrade } from '../../../support/play-upgrade.ts';
import { BackendAiCluster, MAJOR, MINORS } from '../support/backend-ai-cluster.ts';

/** The point before a step is the same as after the previous one. */
const isBoundary = ({ when, script }: DeathPoint): boolean =>
  script === 'finish-step' || (script === 'begin-step' && when === 'after');

/** The final state of the cluster, and the actions that must happen only once. Uses its own installation, because only one upgrade runs at a time. */
async function upgrade(deathAt: (point: DeathPoint) => boolean) {
  const testBed = await openTestBed();
  try {
    const cluster = new BackendAiCluster(testBed.stateDir, [MINORS[2], MAJOR]);
    const run = await playUpgrade(testBed, cluster, { release: '24.09.0', deathAt });
    const { error } = await run.end();
    const once = cluster.read('acts').filter((act) => /^(save|install|migrate) /.test(act));
    return {
      error,
      state: cluster.state,
      database: [...cluster.read('db'), ...cluster.read('heads')],
      takesSessions: cluster.read('status'),
      once: once.toSorted(),
    };
  } finally {
    await testBed.close();
  }
}

it('upgrade-backend-ai has the same result no matter at which point the daemon crashes', async () => {
  const boundaries: string[] = [];
  const whole = await upgrade((point) => {
    if (isBoundary(point)) boundaries.push(`${point.when} ${point.script} ${point.key}`);
    return false;
  });

  const others = await everywhere(boundaries.keys(), 12, async (boundary) => {
    let seen = 0;
    const end = await upgrade((point) => isBoundary(point) && seen++ === boundary);
    return JSON.stringify(end) === JSON.stringify(whole) ? undefined : { died: boundaries[boundary], end };
  });

  expect(others).toEqual([]);
  expect(whole.error).toBeUndefined();
  expect(whole.state).toEqual(['manager 24.9.0 runs', 'webserver 24.9.0 runs', 'agent 24.9.0 runs']);
  expect(whole.once).toHaveLength(7);
  expect(boundaries.length).toBeGreaterThan(40);
});
