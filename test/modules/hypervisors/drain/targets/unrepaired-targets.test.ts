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
import { openHarmSite } from '../../../../support/campaigns/harm-site.ts';
import { guestsOn, setRunning } from '../../../../support/play-night.ts';

const FAILURE = {
  verdict: Verdict.failed,
  at: 1,
  why: 'less memory',
  kernel: '6.1',
  run: 'gone',
  took: [],
};
const HEALED = { kind: 'healed', failedAt: 1, since: 2, isEnabled: true } as const;
const DRAIN = { hypervisor: 'hv1', reason: 'disk swap', until: '1h', moveStopped: true };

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

/** hv3 has failed. It is empty, so Nova's scheduler prefers it. */
async function openSite() {
  const site = await openHarmSite({ serversPerHost: 3 });
  for (const server of guestsOn(site.world, 'hv3')) deleteServer(site.world, server);
  await site.control.setRow({ table: REBOOTS, key: 'hv3', value: FAILURE }, { by: 'test', why: '' });
  return { ...site, targets: () => site.events('moved').map(({ to }) => to) };
}

it('a host that is enabled during a drain gets no server', async () => {
  const { world, engine, pass, events, targets } = await openSite();
  cordon(world, world.named('hv3'), 'failed');
  await engine.create({
    job: 'drain-hypervisor',
    options: DRAIN,
    acting: true,
    trigger: { kind: 'cli', by: 'kim' },
  });
  await pass(1000);
  expect(events('migration began')).toHaveLength(1);

  uncordon(world, world.named('hv3'));
  await pass(30 * 60_000);

  expect(targets()).toEqual(['hv2', 'hv2', 'hv2']);
});

it('an enabled host gets no stopped server either', async () => {
  const site = await openSite();
  for (const server of guestsOn(site.world, 'hv1')) setRunning(server, false);

  await site.play('drain-hypervisor', DRAIN);

  expect(site.targets()).toEqual(['hv2', 'hv2', 'hv2']);
});

it('refuses a drain whose only target has failed, and says which', async () => {
  const site = await openSite();
  cordon(site.world, site.world.named('hv2'), 'ECC errors');

  const { error } = await site.play('drain-hypervisor', DRAIN);

  expect(error).toMatch(/No server is migrated to hv3, which failed.*nightshift why hv3/);
  expect(error).not.toMatch(/breaker|did not leave/);
  expect(site.events('cordoned').map(({ hypervisor }) => hypervisor)).toEqual(['hv2']);
});
