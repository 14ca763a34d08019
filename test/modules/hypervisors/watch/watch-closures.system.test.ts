/** A GPU node takes no new servers before its announced restart, and returns to service if that is called off. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { GO_BACK_FROM_KERNEL } from '../../../../src/modules/hypervisors/actions/go-back.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { deleteServer } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

type Site = Awaited<ReturnType<typeof openDaemonSite>>;

/** Returns on the morning after hv1 and hv2 were closed. */
async function openClosedSite(): Promise<Site> {
  const options = { rings: [], pollMs: 30_000, maxWaiting: 2, owners: { ask: true, otherwise: 'restart' } };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * *', options };
  const site = await openDaemonSite({
    hosts: 3,
    gpuNodes: ['hv1', 'hv2'],
    jobs: { 'reboot-hypervisors': campaign },
    more: { patchWithin: '14d' },
  });
  for (const id of ['web-hv1-0', 'web-hv2-0'])
    site.world.server(id)!.metadata['nightshift:owner'] = 'ann@alpha.example';
  await site.pass(HOUR_MS);
  await site.skip(8 * HOUR_MS);
  await site.pass(HOUR_MS / 3);
  expect(site.disabled()).toEqual(['hv1', 'hv2']);
  return site;
}

it.each<[string, (site: Site) => Promise<unknown>, string[]]>([
  ['its server is deleted', async ({ world }) => deleteServer(world, world.server('web-hv1-0')!), ['hv2']],
  [
    'an operator goes back from the kernel',
    (site) =>
      GO_BACK_FROM_KERNEL.run({ kernel: NEW_KERNEL, reason: 'it hangs', go: true }, site.asOperator()),
    [],
  ],
  [
    'the kernel is stopped',
    ({ engine, world }) => {
      const value = { state: 'open', since: world.now, why: 'a guest has died' } as const;
      return engine.control.setRow(
        { table: BREAKERS, key: `kernel ${NEW_KERNEL}`, value },
        { by: '', why: '' },
      );
    },
    [],
  ],
  [
    'a campaign finds that the kernel was removed',
    (site) => {
      for (const host of Object.values(site.world.state.hypervisors)) host.kernels = [host.boot.kernel];
      return site.skip(16 * HOUR_MS);
    },
    [],
  ],
  [
    'its server is deleted, unless somebody has claimed it',
    async ({ engine, world }) => {
      const value = { by: 'kim', reason: 'new fan', since: world.now, until: world.now + 9 * HOUR_MS };
      await engine.control.setRow({ table: CLAIMS, key: 'hv2', value }, { by: 'kim', why: '' });
      for (const id of ['web-hv1-0', 'web-hv2-0']) deleteServer(world, world.server(id)!);
    },
    ['hv2'],
  ],
])('returns a closed hypervisor to service once %s', async (_, callOff, stillClosed) => {
  const site = await openClosedSite();

  await callOff(site);
  await site.pass(HOUR_MS / 2);

  expect(site.disabled()).toEqual(stillClosed);
  expect(site.events('guest stopped').filter(({ hypervisor }) => hypervisor === 'hv2')).toEqual([]);
});
