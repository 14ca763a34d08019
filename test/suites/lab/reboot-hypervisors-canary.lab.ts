/** Canary servers on a real Nova decide whether a rebooted hypervisor stays in service. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { hostsBySection, itemsAbout, runCampaign } from './support/campaign.ts';
import { cloud, disabled, session, standing } from './support/cloud.ts';
import { HYPERVISORS, IMAGES, kernelOf, NEW_KERNEL, resetLab, serviceHost, until } from './support/lab.ts';
import { Site } from './support/site.ts';

const [HV01, HV02, , HV04] = HYPERVISORS;
const SETTINGS = {
  checks: { boots: 'cat /proc/sys/kernel/random/boot_id' },
  kernels: NEW_KERNEL,
};

describe('a rebooted hypervisor of a real OpenStack', () => {
  const image = IMAGES.plain;
  beforeAll(() => resetLab());

  describe('on which the test server starts', () => {
    let site: Site;
    beforeAll(() => {
      const canary = { flavor: 'm1.small', image, timeoutSeconds: 120 };
      site = new Site({ options: { ...SETTINGS, hosts: HV01, canary } });
    });
    afterAll(() => site.close());

    it('keeps a rebooted hypervisor in service if the test server starts on it, and deletes the test server', async () => {
      const { exit, out, err, run } = await runCampaign(site, '--go');

      expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
      expect(hostsBySection(run)).toEqual({ rebooted: [HV01] });
      expect(kernelOf(HV01)).toBe(NEW_KERNEL);
      expect(await disabled()).toEqual({});
      expect([await standing(), await cloud.testServers()]).toEqual([{}, []]);
      expect((await cloud.occupancy(HV01)).allocations).toEqual([]);
    });
  });

  describe('on which the test server does not start', () => {
    let site: Site;
    beforeAll(() => {
      const canary = { flavor: 'no-such-flavor', image, timeoutSeconds: 120 };
      site = new Site({ options: { ...SETTINGS, hosts: HV02, canary } });
    });
    afterAll(() => site.close());

    it("disables a rebooted hypervisor again immediately if the test server does not start, and reports Nova's error", async () => {
      const { run } = await runCampaign(site, '--go');

      expect(JSON.stringify(itemsAbout(HV02, run))).toContain('Flavor no-such-flavor could not be found.');
      expect(kernelOf(HV02)).toBe(NEW_KERNEL);
      expect(await disabled()).toEqual({ [serviceHost(HV02)]: expect.stringMatching(/^nightshift /) });
      expect(site.handback()).not.toEqual([]);
      expect([await standing(), await cloud.testServers()]).toEqual([{}, []]);
    });
  });
});

it('creates a test server with a config drive in the second zone, and reads what is left of the quota', async () => {
  resetLab();
  const unlimited = Number.MAX_SAFE_INTEGER;
  const request = {
    name: 'nightshift-canary-reboot-hypervisors~20261124T224100Z~hv04',
    hypervisor: HV04,
    flavor: 'm1.small',
    image: IMAGES.plain,
  };
  const id = await cloud.createServer({ ...request, hasConfigDrive: true });
  onTestFinished(() => cloud.deleteTestServer(id));
  await until(async () =>
    expect(await cloud.server(id)).toMatchObject({ status: 'ACTIVE', hypervisor: HV04 }),
  );
  const quota = {
    service: 'compute',
    path: `/os-quota-sets/${(await cloud.server(id))!.projectId}`,
  } as const;
  onTestFinished(async () => {
    await session({ ...quota, method: 'DELETE' }, z.unknown());
  });
  await session({ ...quota, method: 'PUT', body: { quota_set: { instances: 3, ram: 5120 } } }, z.unknown());

  expect(
    await session({ service: 'compute', method: 'GET', path: `/servers/${id}` }, z.unknown()),
  ).toMatchObject({
    server: { config_drive: 'True', 'OS-EXT-AZ:availability_zone': 'az2' },
  });
  expect((await cloud.testServerParts()).freeQuota).toEqual({ servers: 2, vcpus: unlimited, ramMb: 3072 });
});
