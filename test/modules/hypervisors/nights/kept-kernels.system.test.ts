/** A site with dnf, whose repository drops each kernel for the next. The daemon plays the nights, from a Monday. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { logged } from '../../../suites/promises/checker/check.ts';
import { fleetOf } from '../../../suites/promises/site/layout.ts';
import { openSite } from '../../../suites/promises/site/site.ts';
import { START } from '../../../suites/promises/site/start.ts';

const GPU_NODES = ['hv03', 'hv04'];
const release = (build: number): string => `5.14.0-687.${build}.1.el9_8.x86_64`;

it('downloads the kernel to hosts with a date, installs it from there once it is dropped, and removes the files', async () => {
  const layout = {
    seed: 5,
    hypervisors: 4,
    gpuNodes: GPU_NODES.length,
    percentFull: 7,
    repairs: 'nothing',
    hasAttentiveOperators: false,
  } as const;
  const fleet = fleetOf(layout);
  const kernel = { running: release(1), next: release(1) };
  const hypervisors = fleet.hypervisors.map((host) => ({ ...host, kernel }));
  await using site = await openSite(layout, () => {}, {
    ...fleet,
    hypervisors,
  });
  Object.assign(site.options, { pollMs: 120_000, monitor: false, canary: false });
  site.settings.jobs['reboot-hypervisors'].schedule = '30 22 * * *';
  await site.reload();
  const offerOnly = (build: number): void => {
    for (const host of site.hosts()) host.packages = { ...host.packages, mirror: { kernel: release(build) } };
    site.world.changed();
  };
  const listKeepers = (build: number): string[] =>
    site
      .hosts()
      .filter(({ temporaryFiles = {} }) =>
        Object.keys(temporaryFiles).some((path) => path.endsWith(`/kernel-core-${release(build)}.rpm`)),
      )
      .map(({ name }) => name);

  offerOnly(2);
  await site.passUntil(START + 2 * DAY_MS);
  expect(listKeepers(2)).toEqual(GPU_NODES);

  offerOnly(3);
  await site.passUntil(START + 3 * DAY_MS);
  const boots = logged(site, 'booted').filter(({ hypervisor }) => GPU_NODES.includes(hypervisor));
  expect(boots.map((boot) => boot.kernel)).toEqual([release(2), release(2)]);
  expect(site.relay.mails.filter(({ subject }) => /postponed/i.test(subject))).toEqual([]);

  await site.passUntil(START + 4 * DAY_MS);
  expect(listKeepers(2)).toEqual([]);
});
