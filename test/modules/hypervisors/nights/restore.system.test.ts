/** Only the run that made a change undoes it. restore-crash.test.ts tries all points of a restore. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { handbackDir, handbackIn } from '../../../../src/core/installation/handback.ts';
import { listOrphans, syncOrphans } from '../../../../src/core/orphans/find-orphans.ts';
import { migrateHandbackFiles } from '../../../../src/migrations/format-2/hypervisors/handback-files.ts';
import { checkRestore, openScene, type Restore } from '../../../support/restore-scenes.ts';

const KIM = { by: 'kim', why: 'a test' };
const DRAIN = { hypervisor: 'hv1', reason: 'disk swap', until: '5h', stopServers: true };

it.each<Restore>([
  { story: 'drain', backup: 'held', loss: 'held again', choice: 'cancel' },
  { story: 'wait', backup: 'waiting', loss: 'failed', choice: 'cancel' },
  { story: 'wait', backup: 'waiting', loss: 'failed', choice: 'resume' },
])('a $story that was backed up when $backup and lost when $loss undoes nothing on $choice', checkRestore);

/** A maintenance of hv1 with a stopped server. */
async function openMaintenance() {
  const scene = await openScene();
  const { engine, world, stateDir, start, pass } = scene;
  // The drain of another job stays open until the end, so it can be killed.
  const trigger = { kind: 'run', by: 'firmware~1' } as const;
  const run = await engine.create({ job: 'drain-hypervisor', options: DRAIN, acting: true, trigger });
  await pass(1);
  const dir = handbackDir(stateDir);
  return {
    ...scene,
    run,
    dir,
    state: () => [world.named('hv1').disabled, world.server('hv1-s2')!.vmState, readdirSync(dir).length],
    async returnOrphan(this: void) {
      await syncOrphans(engine, stateDir);
      await start('return-orphan', { hypervisor: 'hv1' });
      await pass(1);
    },
  };
}

it("a killed run that is resumed leaves a later run's stopped server and hand-back files alone", async () => {
  const { engine, start, pass, until, state, returnOrphan, run } = await openMaintenance();
  await engine.control.kill(run, KIM);
  await returnOrphan();
  await start('drain-hypervisor', { ...DRAIN, reason: 'second disk' });
  await until('guest stopped');
  await pass(0.5);

  await engine.control.resume(run, KIM);
  await pass(0.5);

  expect(state()).toEqual([true, 'stopped', 2]);
});

it('a run deletes only the hand-back files of its own tree, unless it names the writer', async () => {
  const dir = handbackDir((await openScene()).stateDir);
  const isKept = async (run: string, ...options: [] | [{ writtenBy: string[] | 'any run' }]) => {
    await handbackIn(dir, 'job~1~hv1').write('flag', ['unset it']);
    await handbackIn(dir, run).clear('flag', ...options);
    return readdirSync(dir).length === 1;
  };

  expect(await isKept('job~2')).toBe(true);
  expect(await isKept('job~2', { writtenBy: ['job~3'] })).toBe(true);
  expect(await isKept('job~1')).toBe(false);
  expect(await isKept('job~2', { writtenBy: ['job~1~hv1'] })).toBe(false);
  expect(await isKept('job~2', { writtenBy: 'any run' })).toBe(false);
});

it('lists the files of a killed run from 0.2.0, and returns its hypervisor with the stopped server', async () => {
  const { engine, stateDir, dir, run, state, returnOrphan } = await openMaintenance();
  for (const file of readdirSync(dir).map((name) => join(dir, name))) {
    const old = readFileSync(file, 'utf8').replace(/^# For Nightshift: .*\n/m, '');
    writeFileSync(file, old.replace('for a reboot\n', 'for a reboot, as its owner prefers\n'));
  }
  writeFileSync(join(dir, 'restart-guards.txt'), '# Restarts are refused\nssh db1 allow-restarts\n');
  await migrateHandbackFiles({ stateDir });
  expect(await listOrphans(engine, stateDir)).toEqual([]);

  await engine.control.kill(run, KIM);

  const command = 'nightshift orphan return hv1';
  expect(await listOrphans(engine, stateDir)).toMatchObject([
    { subject: 'hypervisor hv1', run, command },
    { subject: 'restart-guards', run: '', lines: ['# Restarts are refused', 'ssh db1 allow-restarts'] },
    { run, command },
  ]);
  await returnOrphan();
  expect(state()).toEqual([false, 'active', 1]);
});
