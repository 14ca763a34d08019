/** Canary servers on a real Nova decide whether a rebooted hypervisor stays in service. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostsBySection, itemsAbout, runCampaign } from './support/campaign.ts';
import { cloud, disabled, standing } from './support/cloud.ts';
import { HYPERVISORS, IMAGES, kernelOf, NEW_KERNEL, resetLab, serviceHost } from './support/lab.ts';
import { Site } from './support/site.ts';

const [HV01, HV02] = HYPERVISORS;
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
