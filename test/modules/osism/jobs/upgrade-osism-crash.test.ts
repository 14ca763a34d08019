/** An upgrade has the same result, and starts no play twice, wherever its owner dies. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { isOver, type RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { eventually, openTestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { openSite } from '../../../support/nightshift.ts';
import { OsismManager } from '../support/osism-manager.ts';
import { ScaledCloud } from './support/osism-nodes.ts';
import { ALL, begin, engineOn, hasEnded, SEQUENCE, workUntil } from './support/osism-upgrade.ts';

/** All scripts that write to the journal, except for renewals, which depend on the clock. */
const BOUNDARIES = new Set([
  'acquire-run',
  'begin-step',
  'finish-step',
  'acquire-lease',
  'release-lease',
  'park-run',
  'end-run',
]);
const AT_ONCE = 4;

/** An upgrade whose first owner dies at the nth boundary of the journal; the second owner continues. */
async function upgrade(dieAt?: number) {
  const testBed = await openTestBed();
  const manager = await OsismManager.start();
  let boundaries = 0;
  const isHere = ({ script }: { script: string }) => BOUNDARIES.has(script) && boundaries++ === dieAt;
  const first = await engineOn(testBed, manager, {}, isHere);
  const second = await engineOn(testBed, manager);
  const id = await begin(second, { from: 'nova' });
  await Promise.race([first.died, first.engine.work(id)]);
  const { state } = await workUntil(second, id, hasEnded);
  const { told } = manager;
  manager.close();
  await testBed.close();
  return { state, told, boundaries };
}

it('an OSISM upgrade has the same result if its daemon crashes between any two journal entries', async () => {
  const { boundaries, ...whole } = await upgrade();

  const others = await everywhere(Array(boundaries).keys(), AT_ONCE, async (dieAt) => {
    const { state, told } = await upgrade(dieAt);
    return state === 'succeeded' && String(told) === String(ALL.slice(2))
      ? undefined
      : { dieAt, state, told };
  });

  expect(whole).toEqual({ state: 'succeeded', told: ALL.slice(2) });
  expect(boundaries).toBeGreaterThan(10);
  expect(others).toEqual([]);
});

it('an OSISM upgrade has the same result if its daemon is killed while a play is running', async () => {
  const manager = await OsismManager.start();
  const { sshd } = manager;
  const site = await openSite({
    settings: `  upgrade-osism: { armed: true, options: { pollSeconds: 0.1 } }
ssh: { user: ${sshd.user}, key: file:key, knownHosts: known_hosts, addresses: { manager1: "127.0.0.1:${sshd.port}" } }
osism: { manager: manager1, sequence: osism.yaml }
engine: { leaseMs: 3000, renewMs: 200, reconcileMs: 200 }`,
  });
  onTestFinished(async () => {
    await site.close();
    manager.close();
  });
  copyFileSync(sshd.userKeyFile, join(site.dir, 'key'));
  site.write('known_hosts', readFileSync(sshd.knownHosts(), 'utf8'));
  site.write('osism.yaml', JSON.stringify(SEQUENCE));
  manager.hold('keystone');
  const first = site.start('run', 'upgrade-osism', '--go');
  await eventually('the first play', async () => manager.told.length === 2);
  const theRun = async () => (await site.json<RunRecord[]>('runs'))[0]!;
  const { owner } = await theRun();

  first.child.kill('SIGKILL');
  await first.ended;
  const second = site.start('daemon');
  await eventually('another owner', async () => (await theRun()).owner !== owner);
  manager.letGo('keystone');

  const { state } = await eventually('the end of the run', async () => {
    const run = await theRun();
    return isOver(run.state) && run;
  });
  expect(state).toBe('succeeded');
  expect(manager.told).toEqual(ALL);
  second.child.kill('SIGTERM');
  await second.ended;
});

it.each(['cordon hv1', 'migrate a off hv1', 'delete-service'])(
  'scale-osism removes a node only once if its daemon crashes before the step "%s" is recorded',
  async (step) => {
    const [testBed, manager] = await Promise.all([openTestBed(), OsismManager.start()]);
    onTestFinished(() => testBed.close());
    onTestFinished(() => manager.close());
    const cloud = new ScaledCloud(manager);
    const first = await engineOn(
      testBed,
      manager,
      cloud.clients,
      ({ when, script, key }) =>
        when === 'before' && script === 'finish-step' && key?.replace(/^\d+ /, '') === step,
    );
    const second = await engineOn(testBed, manager, cloud.clients);
    const id = await begin(second, { remove: 'hv1' }, { job: 'scale-osism' });
    const end = await Promise.race([first.died.then(() => 'died'), workUntil(first, id, hasEnded)]);
    expect(end).toBe('died');

    expect(await workUntil(second, id, hasEnded)).toMatchObject({ state: 'succeeded' });
    expect(cloud.calls).toEqual(['cordon hv1', 'migrate a']);
    expect(manager.told).toEqual([...new Set(manager.told)]);
  },
);
