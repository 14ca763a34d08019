/** What an owner hears of a server that a failed migration has left running, but in ERROR. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { startServer } from '../../../../../src/simulation/cloud/servers.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';

const jobsWith = (options: { owners?: false }) => ({
  'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options: { ...options, pollMs: 60_000 } },
});

it.for([
  ['is told while the server is in ERROR', false, [expect.stringContaining('shown in ERROR')]],
  ['is not told once it has been repaired', true, []],
] as const)('an owner who has not heard of it yet %s', async ([, isRepaired, subjects]) => {
  const site = await openDaemonSite({ hosts: 2, jobs: jobsWith({ owners: false }) });
  const { world } = site;
  world.state.faults.migrations['web-hv1-0'] = 'left in ERROR';
  await site.skip(2 * HOUR_MS);
  delete world.state.faults.migrations['web-hv1-0'];
  if (isRepaired) startServer(world, world.server('web-hv1-0')!);

  await site.reload({ jobs: jobsWith({}) });
  await site.skip(24 * HOUR_MS);

  expect(site.mailsToOwners().map(({ subject }) => subject)).toEqual(subjects);
});
