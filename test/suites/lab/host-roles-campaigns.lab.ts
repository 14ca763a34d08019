/** Campaigns over hypervisors that a real Masakari API knows, and that carry the routers of a real Neutron. */

import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { unlessGone } from '../../../src/modules/openstack/api/error.ts';
import { listFailoverHosts } from '../../../src/modules/openstack/api/masakari.ts';
import type { ServiceCall, Session } from '../../../src/modules/openstack/api/session.ts';
import { hostsBySection, itemsAbout, runCampaign } from './support/campaign.ts';
import { cloud, disabled, session } from './support/cloud.ts';
import {
  HYPERVISORS,
  kernelOf,
  NETWORK_AGENTS,
  NEW_KERNEL,
  OLD_KERNEL,
  resetLab,
  serviceHost,
  until,
} from './support/lab.ts';
import { startMasakari } from './support/masakari.ts';
import { runOf, Site } from './support/site.ts';

const [HV01, HV02, HV03] = HYPERVISORS;
const Created = z.record(z.string(), z.object({ id: z.unknown(), uuid: z.unknown().optional() }));

beforeEach(() => resetLab());

/** Returns its id. */
async function create(
  via: Session,
  call: Pick<ServiceCall, 'service' | 'path'>,
  kind: string,
  fields: object,
) {
  const { id, uuid = id } = (await via({ ...call, method: 'POST', body: { [kind]: fields } }, Created))[
    kind
  ]!;
  return String(uuid);
}

function openSite(hostRoles: object): Site {
  const site = new Site({ options: { hosts: [HV01, HV02] }, sections: { hostRoles } });
  onTestFinished(() => site.close());
  return site;
}

it("puts hosts into Masakari's maintenance mode while they reboot, and blocks reboots while Masakari is handling a failure", async () => {
  const masakari = await startMasakari();
  const post = (path: string, kind: string, fields: object) =>
    create(masakari, { service: 'instance_ha', path }, kind, fields);
  const segment = await post('/segments', 'segment', {
    name: 'compute',
    recovery_method: 'auto',
    service_type: 'COMPUTE',
  });
  for (const name of [HV01, HV02, HV03]) {
    const host = {
      name: serviceHost(name),
      type: 'COMPUTE',
      control_attributes: 'SSH',
      on_maintenance: name === HV02,
    };
    await post(`/segments/${segment}/hosts`, 'host', host);
  }
  /** What the host monitor sends. */
  const reportFailure = (name: string) =>
    post('/notifications', 'notification', {
      type: 'COMPUTE_HOST',
      hostname: serviceHost(name),
      generated_time: new Date().toISOString().slice(0, 19),
      payload: { event: 'STOPPED', host_status: 'NORMAL', cluster_status: 'OFFLINE' },
    });
  const site = openSite({ masakari: { monitorSeconds: 5 } });
  await site.daemon();

  const run = await site.start();
  await until(() => expect(site.log(runOf(run, HV01)).map(({ step }) => step)).toContain(`reboot ${HV01}`));
  await expect(reportFailure(HV01)).rejects.toThrow('under maintenance');
  const ended = await site.reached(run, 'succeeded');

  expect(hostsBySection(ended).rebooted).toEqual([HV01, HV02]);
  const inMaintenance = (await listFailoverHosts(masakari)).filter((host) => host.onMaintenance);
  expect(inMaintenance.map(({ hypervisor }) => hypervisor)).toEqual([HV02]);
  expect([await disabled(), site.handback()]).toEqual([{}, []]);

  resetLab();
  await reportFailure(HV03);
  const { id } = await site.ask<RunRecord>('run', 'reboot-hypervisors');
  expect(itemsAbout(HV01, await site.reached(id, 'succeeded'))).toMatchObject([
    { text: expect.stringMatching(/Masakari.*hv03.*compute/) },
  ]);
});

it.skipIf(NETWORK_AGENTS.length === 0)(
  "blocks the reboot of a host that is a router's only host, unless routers may be moved",
  async () => {
    const agents = new Map((await cloud.routingAgents()).map(({ host, id }) => [host, id]));
    const router = await create(session, { service: 'network', path: '/routers' }, 'router', {
      name: 'edge',
    });
    const remove = () =>
      session({ service: 'network', method: 'DELETE', path: `/routers/${router}` }, z.unknown());
    onTestFinished(async () => {
      await unlessGone(remove());
    });
    await cloud.addRouter(router, agents.get(HV01)!);

    const refused = await runCampaign(openSite({}), '--go', '--option', `hosts=${HV01}`);
    expect(itemsAbout(HV01, refused.run)).toMatchObject([{ text: expect.stringMatching(/router.*edge/) }]);
    expect(kernelOf(HV01)).toBe(OLD_KERNEL);

    const site = openSite({ routers: { move: true } });
    await site.daemon();
    const run = await site.start();
    for (const name of [HV01, HV02]) {
      await until(() =>
        expect(site.log(runOf(run, name)).map(({ step }) => step)).toContain(`reboot ${name}`),
      );
      const hosting = await cloud.agentsOfRouter(router);
      expect(hosting).toHaveLength(1);
      expect(hosting).not.toContain(agents.get(name));
    }
    await site.reached(run, 'succeeded');

    expect([HV01, HV02].map(kernelOf)).toEqual([NEW_KERNEL, NEW_KERNEL]);
    expect([await disabled(), site.handback()]).toEqual([{}, []]);
    // A move that is repeated after a crash relies on these answers.
    await cloud.removeRouter(router, agents.get(HV02)!);
    await expect(cloud.addRouter(router, agents.get(HV02)!)).rejects.toMatchObject({ status: 409 });
    await remove();
    expect(await cloud.agentsOfRouter(router)).toBeUndefined();
  },
);
