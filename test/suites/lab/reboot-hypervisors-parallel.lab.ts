/** Two drains at once on a real Nova, each with two servers. */
import { expect, it, onTestFinished } from 'vitest';
import { hostsBySection, runCampaign } from './support/campaign.ts';
import { cloud, complete, createServers, disabled, standing } from './support/cloud.ts';
import { HYPERVISORS, kernelOf, NEW_KERNEL, resetLab, setMigrations, until } from './support/lab.ts';
import { Site } from './support/site.ts';
import { watch } from './support/watch.ts';

const [HV01, , , HV04] = HYPERVISORS;

it('drains hypervisors in two zones at once, while Nova queues the second migration from each hypervisor', async () => {
  resetLab();
  const servers = await createServers({ a: { on: HV01 }, b: { on: HV01 }, c: { on: HV04 }, d: { on: HV04 } });
  const site = new Site({
    options: { hosts: [HV01, HV04], parallel: { hypervisors: 2, servers: 2 }, pollMs: 500 },
  });
  onTestFinished(() => site.close());
  setMigrations(Object.fromEntries(Object.values(servers).map((id) => [id, 'stuck'] as const)));
  const watching = await watch();

  const campaign = runCampaign(site, '--go');
  const migrations = await until(async () => {
    const all = (await Promise.all(Object.values(servers).map((id) => cloud.migrations(id)))).flat();
    expect(all.map(({ from, status }) => `${from} ${status}`).toSorted()).toEqual(
      [HV01, HV04].flatMap((name) => [`${name} queued`, `${name} running`]),
    );
    return all;
  });
  setMigrations({});
  for (const one of migrations.filter(({ status }) => status === 'running'))
    await complete(one.serverId, one);
  const { exit, out, err, run } = await campaign;

  expect(await watching.stop()).toMatchObject({ mostOut: 2, cutOff: [] });
  expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
  expect(hostsBySection(run)).toEqual({ rebooted: [HV01, HV04] });
  expect([HV01, HV04].map(kernelOf)).toEqual([NEW_KERNEL, NEW_KERNEL]);
  expect(await disabled()).toEqual({});
  expect(Object.values(await standing())).toEqual(
    Array(4).fill(expect.stringMatching(/^ACTIVE on hv0[235]/)),
  );
});
