/** A failed hypervisor that somebody has enabled gets no server. No daemon looks at it in these tests. */
import { expect, it } from 'vitest';
import { Verdict } from '../../../../../src/modules/hypervisors/names/verdict.ts';
import { REBOOTS } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import {
  listUnrepaired,
  type RepairCheck,
} from '../../../../../src/modules/hypervisors/tables/repair-checks.ts';
import { cordon, uncordon } from '../../../../../src/simulation/cloud/cordon.ts';
import { deleteServer } from '../../../../../src/simulation/cloud/servers.ts';
import { openScene } from '../../../../support/on-demand.ts';
import { guestsOn, hv, setRunning } from '../../../../support/play-night.ts';

const FAILURE = {
  verdict: Verdict.failed,
  at: 1,
  why: 'less memory',
  kernel: '6.1',
  run: 'gone',
  errors: 0,
  took: [],
};
const HEALED = { kind: 'healed', failedAt: 1, since: 2, isEnabled: true } as const;
const DRAIN = { hypervisor: 'hv01', reason: 'disk swap', until: '4h', moveStopped: true };

it.for<[string, boolean, RepairCheck | undefined]>([
  ['has not been checked', true, undefined],
  ['was last checked while it was disabled', true, { ...HEALED, isEnabled: false }],
  ['was sound after an earlier failure', true, { ...HEALED, failedAt: 0 }],
  ['fails a check', true, { ...HEALED, kind: 'broken', why: '' }],
  ['cannot be reached over SSH', true, { ...HEALED, kind: 'away', why: '' }],
  ['has failed only after its checks', true, { ...HEALED, kind: 'answers', work: { hasPassedChecks: true } }],
  ['is enabled and sound', false, HEALED],
])('a failed host that %s is barred: %s', ([, isBarred, check]) => {
  const barred = listUnrepaired(new Map([['hv1', FAILURE]]), new Map(check && [['hv1', check]]));

  expect(barred).toEqual(isBarred ? ['hv1'] : []);
});

/** hv03 has failed. It is empty, so Nova's scheduler prefers it. */
async function openSite() {
  const scene = await openScene({
    hypervisors: 6,
    site: () => ({ optionsOf: () => ({ pollMs: 20_000 }) }),
  });
  for (const server of guestsOn(scene.world, 'hv03')) deleteServer(scene.world, server);
  await scene.engine.control.setRow({ table: REBOOTS, key: 'hv03', value: FAILURE }, { by: 'test', why: '' });
  for (const name of ['hv04', 'hv05', 'hv06']) cordon(scene.world, hv(scene.world, name), 'another zone');
  return scene;
}

it('a host that is enabled during a drain gets no server', async () => {
  const { world, engine, wait, show } = await openSite();
  const guests = guestsOn(world, 'hv01');
  cordon(world, hv(world, 'hv03'), 'failed');
  const run = await engine.create({
    job: 'drain-hypervisor',
    options: DRAIN,
    acting: true,
    trigger: { kind: 'cli', by: 'kim' },
  });
  while (guests.every(({ task, host }) => task === null && host === 'hv01')) {
    expect((await show(run)).error).toBeUndefined();
    await wait(0.1);
  }

  uncordon(world, hv(world, 'hv03'));
  await wait(60);

  expect(new Set(guests.map(({ host }) => host))).toEqual(new Set(['hv02']));
});

it('an enabled host gets no stopped server either', async () => {
  const { world, start } = await openSite();
  const guests = guestsOn(world, 'hv01');
  for (const server of guests) setRunning(server, false);

  await start('drain-hypervisor', DRAIN);

  expect(new Set(guests.map(({ host }) => host))).toEqual(new Set(['hv02']));
});

it('refuses a drain whose only target has failed, and says which', async () => {
  const { world, start, show } = await openSite();
  cordon(world, hv(world, 'hv02'), 'ECC errors');

  const { error } = await show(await start('drain-hypervisor', DRAIN));

  expect(error).toMatch(/No server is migrated to hv03, which failed.*nightshift why hv03/);
  expect(error).not.toMatch(/breaker|did not leave/);
});
