/** The roles for routers and Masakari, against a real Neutron and a real Masakari API. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { REAL_TIMERS } from '../../../src/core/engine/clock.ts';
import { RoleSettingsSchema } from '../../../src/modules/hypervisors/machine/roles/host-roles.ts';
import type { RoleContext } from '../../../src/modules/hypervisors/machine/roles/steps/host-role.ts';
import { masakari } from '../../../src/modules/hypervisors/machine/roles/steps/kinds/masakari.ts';
import { routers } from '../../../src/modules/hypervisors/machine/roles/steps/kinds/routers.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { unlessGone } from '../../../src/modules/openstack/api/error.ts';
import { cloud, session, settings } from './support/cloud.ts';
import { HYPERVISORS, NETWORK_AGENTS, serviceHost } from './support/lab.ts';
import { startMasakari } from './support/masakari.ts';

const [name] = HYPERVISORS;
const Router = z.object({ router: z.object({ id: z.string() }) });
const Segment = z.object({ segment: z.object({ uuid: z.string() }) });

/** Has a client of its own, which reads the catalog as it is now. */
function callWith(hostRoles: object): RoleContext {
  const { signal } = new AbortController();
  const [ctx, scope] = [
    { cloud: openStackCloud(settings) },
    { signal, revoked: signal, timers: REAL_TIMERS },
  ];
  return {
    ctx,
    scope,
    settings: RoleSettingsSchema.parse(hostRoles),
    name,
    othersDown: [],
  } as unknown as RoleContext;
}

it.skipIf(NETWORK_AGENTS.length === 0)(
  "blocks the reboot of the host with a router's only network agent until the router has been moved",
  async () => {
    const own = (await cloud.routingAgents()).find(({ host }) => host === name)!.id;
    const body = { router: { name: 'lonely' } };
    const { router } = await session({ service: 'network', method: 'POST', path: '/routers', body }, Router);
    const remove = async () => {
      await unlessGone(
        session({ service: 'network', method: 'DELETE', path: `/routers/${router.id}` }, z.unknown()),
      );
    };
    onTestFinished(remove);
    await cloud.addRouter(router.id, own);
    expect((await routers.whyNot(callWith({})))?.why).toContain(
      'the only working instance of 1 router (lonely)',
    );

    const call = callWith({ routers: { move: true } });
    const moves = await routers.preparation!.observe(call);
    await routers.preparation!.apply(call, moves);
    // As after a crash.
    await routers.preparation!.apply(call, moves);

    expect(await cloud.agentsOfRouter(router.id)).toEqual(moves.map(({ to }) => to));
    expect(await routers.whyNot(call, moves)).toBeUndefined();
    await cloud.removeRouter(router.id, own);
    await expect(cloud.addRouter(router.id, own)).rejects.toMatchObject({ status: 409 });
    await remove();
    expect(await cloud.agentsOfRouter(router.id)).toBeUndefined();
  },
);

it('makes Masakari ignore a host during its reboot, and blocks the reboot while Masakari is handling a failure', async () => {
  const api = await startMasakari();
  const post = <T>(path: string, body: object, answer: z.ZodType<T>) =>
    api({ service: 'instance_ha', method: 'POST', path, body }, answer);
  const fields = { name: 'compute', recovery_method: 'auto', service_type: 'COMPUTE' };
  const { segment } = await post('/segments', { segment: fields }, Segment);
  const host = { name: serviceHost(name), type: 'COMPUTE', control_attributes: 'SSH' };
  await post(`/segments/${segment.uuid}/hosts`, { host }, z.unknown());
  const notification = {
    type: 'COMPUTE_HOST',
    hostname: host.name,
    generated_time: new Date().toISOString().slice(0, 19),
    payload: { event: 'STOPPED', host_status: 'NORMAL', cluster_status: 'OFFLINE' },
  };
  const reportFailure = () => post('/notifications', { notification }, z.unknown());
  const call = callWith({});
  expect((await masakari.detect(call.ctx, [{ name, services: [] }])).get(name)).toBe(
    'Masakari segment compute',
  );

  const before = await masakari.preparation!.observe(call);
  await masakari.preparation!.apply(call, before);
  await expect(reportFailure()).rejects.toThrow('already under maintenance');

  await masakari.preparation!.undo(call, before);
  await reportFailure();
  expect(await masakari.whyNot(call)).toEqual({
    why: 'Masakari is handling a failure of hv01 in segment compute',
  });
});
