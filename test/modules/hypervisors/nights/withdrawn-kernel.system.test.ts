/** The repositories withdraw a kernel that all hosts have installed and two have booted, with the daemon in simulated time. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { resetBreaker } from '../../../../src/core/actions/breakers.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { defineTable } from '../../../../src/core/engine/table-name.ts';
import { FIX_EVIDENCE } from '../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

const STOP = `kernel ${NEW_KERNEL}`;
const SUCCESSOR = '6.1.0-29-amd64';

/** It is noon after the night of the first ring. */
async function openSite() {
  const options = { install: 'needed', pollMs: 30_000 };
  const site = await openDaemonSite({
    hosts: 5,
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
  });
  await site.reload({ patchWithin: '14d' });
  const hosts = Object.values(site.world.state.hypervisors);
  const oldKernel = hosts[0]!.boot.kernel;
  const offer = (kernel: string, to = hosts): void => {
    for (const host of to) host.packages = { ...host.packages, mirror: { kernel } };
  };
  offer(NEW_KERNEL);
  await site.skip(14 * HOUR_MS);
  expect(site.patched()).toHaveLength(2);
  return Object.assign(site, {
    hosts,
    offer,
    withdraw: (from = hosts) => offer(oldKernel, from),
    alarms: () => site.mailsToOperators().filter(({ subject }) => subject.includes('withdrawn')),
    reset: () =>
      resetBreaker(site.engine.control, { name: STOP, by: 'kim', why: 'fine' }, new Date(site.world.now)),
    countDue: async () =>
      [...(await site.engine.control.rows(FIX_EVIDENCE)).values()].filter(
        ({ answer }) => answer?.updates?.open.length !== 0,
      ).length,
  });
}

it('stops the kernel with one alarm, leaves no host due, and goes on when it is on offer again', async () => {
  const site = await openSite();
  site.withdraw();
  await site.skip(DAY_MS);
  expect([await site.openBreakers(), await site.countDue()]).toEqual([[STOP], 0]);
  await site.skip(DAY_MS);

  expect(site.patched()).toHaveLength(2);
  const item =
    /withdrawn kernel 6.1.0-28-amd64.* running on hv1 and hv2\. hv3, hv4 and hv5 would start that kernel/;
  expect(site.alarms().map(({ text }) => text.replaceAll(/\s+/g, ' '))).toEqual([
    expect.stringMatching(item),
  ]);
  const status = JSON.stringify(await site.status());
  expect(status).toMatch(item);
  expect(status).not.toMatch(/hosts? (is|are) waiting/);

  site.offer(NEW_KERNEL);
  await site.skip(DAY_MS);
  expect([await site.openBreakers(), site.patched().length]).toEqual([[], 5]);
});

it('keeps the stop until a successor has replaced the kernel everywhere', async () => {
  const site = await openSite();
  site.withdraw();
  await site.skip(DAY_MS);
  site.offer(SUCCESSOR);
  await site.skip(3 * DAY_MS);

  const boots = site.events('booted').filter(({ kernel }) => kernel === NEW_KERNEL);
  expect([await site.openBreakers(), boots.length, site.alarms().length]).toEqual([[], 2, 1]);
  expect(site.hosts.map(({ boot }) => boot.kernel)).toEqual(Array(5).fill(SUCCESSOR));
});

it('respects a reset', async () => {
  const site = await openSite();
  site.withdraw();
  await site.skip(DAY_MS);
  await site.reset();
  await site.skip(2 * DAY_MS);

  expect([await site.openBreakers(), site.patched().length, site.alarms().length]).toEqual([[], 5, 1]);
});

it('reports the withdrawal of a kernel that harm has stopped, and does not end that stop', async () => {
  const site = await openSite();
  const value = { state: 'open', since: site.world.now, why: 'hv1 has crashed' } as const;
  await site.engine.control.setRow({ table: BREAKERS, key: STOP, value }, { by: 'test', why: '' });
  site.withdraw();
  await site.skip(DAY_MS);
  expect([site.alarms().length, await site.countDue()]).toEqual([1, 0]);

  site.offer(NEW_KERNEL);
  await site.skip(DAY_MS);
  expect([await site.openBreakers(), await site.countDue()]).toEqual([[STOP], 3]);
});

it('stops nothing if one host has lost a repository', async () => {
  const site = await openSite();
  site.withdraw([site.world.named('hv5')]);
  await site.skip(DAY_MS);

  const evidence = await site.engine.control.row(FIX_EVIDENCE, 'hv5');
  expect(evidence?.answer?.kernels?.isWithdrawn).toBe(true);
  expect([await site.openBreakers(), site.patched().length, site.alarms()]).toEqual([[], 5, []]);
});

it.for([
  ['stops a kernel that is still withdrawn', false],
  ['stops nothing if a successor has appeared', true],
] as const)('after a release that only mailed the withdrawal, it %s', async ([, hasSuccessor]) => {
  const site = await openSite();
  const { control } = site.engine;
  const change = { by: 'test', why: '' };
  site.withdraw();
  for (const [key, { answer, ...row }] of await control.rows(FIX_EVIDENCE)) {
    const value = {
      ...row,
      answer: { ...answer!, kernels: { ...answer!.kernels!, isWithdrawn: true as const } },
    };
    await control.setRow({ table: FIX_EVIDENCE, key, value }, change);
  }
  const table = defineTable<string>('update-reminders');
  await control.setRow({ table, key: `withdrawal of ${NEW_KERNEL}`, value: NEW_KERNEL }, change);
  if (hasSuccessor) site.offer(SUCCESSOR);
  await site.skip(DAY_MS);

  expect([await site.openBreakers(), site.alarms().length]).toEqual(hasSuccessor ? [[], 0] : [[STOP], 1]);
});
