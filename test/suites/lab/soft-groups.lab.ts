/** A whole round on a real Nova, which does not weigh a soft group when the target is named. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { runCampaign } from './support/campaign.ts';
import { cloud, createGroup, createServers, session } from './support/cloud.ts';
import { HYPERVISORS, kernelOf, NEW_KERNEL, resetLab, serviceHost } from './support/lab.ts';
import { Site } from './support/site.ts';

const [HV01, HV02, HV03, HV04] = HYPERVISORS;
const Aggregates = z.object({ aggregates: z.array(z.object({ id: z.number(), name: z.string() })) });

async function moveToRack(hypervisor: string, from: string, to: string): Promise<void> {
  const { aggregates } = await session(
    { service: 'compute', method: 'GET', path: '/os-aggregates' },
    Aggregates,
  );
  for (const [action, rack] of Object.entries({ remove_host: from, add_host: to })) {
    const path = `/os-aggregates/${aggregates.find(({ name }) => name === rack)?.id}/action`;
    const body = { [action]: { host: serviceHost(hypervisor) } };
    await session({ service: 'compute', method: 'POST', path, body }, z.unknown());
  }
}

// A round ends with an empty hypervisor, so three members need a zone of four.
beforeAll(async () => {
  resetLab();
  await moveToRack(HV04, 'rack-b', 'rack-a');
});

afterAll(async () => {
  resetLab();
  await moveToRack(HV04, 'rack-a', 'rack-b');
});

it('leaves three members of a soft anti-affinity group on three hypervisors after a whole round', async () => {
  const group = await createGroup('control-plane', 'soft-anti-affinity');
  // Each large server takes the hypervisor that was rebooted last, so that the emptiest patched one has a member.
  const { one, two, three } = await createServers({
    one: { on: HV01, group },
    two: { on: HV02, group },
    three: { on: HV03, group },
    'large-2': { on: HV02, flavor: 'm1.large' },
    'large-3': { on: HV03, flavor: 'm1.large' },
  });
  const site = new Site();
  onTestFinished(() => site.close());

  const { exit, out, err, run } = await runCampaign(site, '--go');

  expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
  expect(HYPERVISORS.map(kernelOf)).toEqual(HYPERVISORS.map(() => NEW_KERNEL));
  const members = await Promise.all([one, two, three].map((id) => cloud.server(id)));
  expect(members.map((member) => member?.status)).toEqual(['ACTIVE', 'ACTIVE', 'ACTIVE']);
  expect(new Set(members.map((member) => member?.hypervisor)).size, out).toBe(3);
  expect(JSON.stringify(run.report)).not.toContain('control-plane');
});
