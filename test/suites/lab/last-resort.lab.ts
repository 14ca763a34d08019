/** A full cloud with a GPU server and a silent owner is rebooted completely, although the daemon dies on the way. */
import { expect, it, onTestFinished } from 'vitest';
import { newsKey, OWNER_NEWS } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { cloud, createServers, disabled, openstack, standing } from './support/cloud.ts';
import { HYPERVISORS, kernelOf, NEW_KERNEL, resetLab, until } from './support/lab.ts';
import { runOf, Site } from './support/site.ts';
import { watch } from './support/watch.ts';

const HV05 = HYPERVISORS[4];
const OWNER = 'silent@example.org';

/** Each hypervisor gets a server that takes all of its free memory. */
async function fillCloud(): Promise<string[]> {
  const ids: string[] = [];
  for (const [index, { name, capacity, used }] of (await cloud.fleet()).hypervisors.entries()) {
    const flavor = `filler-${index}`;
    openstack(
      `openstack flavor create --id ${flavor} --vcpus 1 --disk 1 --ram ${capacity.ramMb - used.ramMb} ${flavor}`,
    );
    ids.push(...Object.values(await createServers({ [flavor]: { on: name, flavor, owner: OWNER } })));
  }
  return ids;
}

it('announces the restarts, and starts every server again after a crash between its shutdown and its start', async () => {
  resetLab();
  const { gpu } = await createServers({ gpu: { on: HV05, flavor: 'g1.gpu', owner: OWNER } });
  const fillers = await fillCloud();
  const before = await standing();
  const site = new Site({
    options: { by: '7d', owners: { ask: true, otherwise: 'restart', noticeHours: 0 } },
  });
  onTestFinished(() => site.close());
  const daemon = await site.daemon();
  const ownerMails = () => site.mailsTo(OWNER);

  await site.reached(await site.start(), 'succeeded');
  await until(() => expect(ownerMails()).toHaveLength(1));
  for (const id of [gpu, ...fillers]) expect(ownerMails()[0]?.text).toContain(id);
  expect(await standing()).toEqual(before);

  const watching = await watch();
  const campaign = await site.start();
  await site.logged(runOf(campaign, HV05), /^stop /, 'Shutting down gpu.');
  await daemon.kill();
  await until(async () => expect((await standing()).gpu).toBe(`SHUTOFF on ${HV05}`));
  await site.daemon();
  for (const name of HYPERVISORS) await until(() => expect(kernelOf(name)).toBe(NEW_KERNEL));
  await site.reached(campaign, 'succeeded');

  expect(await watching.stop()).toMatchObject({ cutOff: [] });
  expect(await standing()).toEqual(before);
  expect(await disabled()).toEqual({});
  expect(site.handback()).toEqual([]);
  await until(() => expect(ownerMails()).toHaveLength(2));
  for (const { text } of ownerMails()) expect(text).toContain(gpu);
  expect(await site.row(OWNER_NEWS, newsKey('outcome', gpu))).toMatchObject({
    entry: { kind: 'running-again' },
  });
});
