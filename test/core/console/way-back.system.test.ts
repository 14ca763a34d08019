/** Going back in the console, on a simulated cloud with more hosts than a line names. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../src/modules/openstack/api/settings/settings.ts';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { clientsOver } from '../../support/clients.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { CLI, KIM } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

const [JOB, GOOD, BAD] = ['reboot-hypervisors', '6.1.0-18-amd64', '6.1.0-28-amd64'];

let site: TestServer;
let kim: ConsoleClient;

async function preview(options: object): Promise<string> {
  const id = await site.engine.create({ ...CLI, job: JOB, options: { ...options }, acting: false });
  await site.engine.workRunTree(id);
  return id;
}

beforeAll(async () => {
  const { world, inProcess, env } = openInProcessSimulator({
    seed: 7,
    at: Date.now(),
    hypervisors: 14,
    servers: 0,
  });
  for (const host of Object.values(world.state.hypervisors))
    Object.assign(host, { kernels: [GOOD, BAD], boot: { ...host.boot, kernel: BAD } });
  const clients = clientsOver({
    cloud: openStackCloud(readOpenStackSettings({ env, cwd: '/', home: '/' }), (asked) =>
      inProcess.exchange(asked),
    ),
    host: (name) => inProcess.host(name),
    armed: true,
  });
  site = await openTestServer({
    jobs: REBOOT_JOBS,
    engine: { clients },
    settings: `dryRun: false\noperators: { mail: [ops@example.org] }\njobs: { ${JOB}: { armed: true } }`,
  });
  await preview({});
  kim = await ConsoleClient.signedIn(site.url, OPERATE);
});
afterAll(() => site.close());

it('the last confirmation names the reboots that begin, and every host that then counts as unpatched', async () => {
  const id = await preview({ goBack: { kernel: BAD, reason: 'crashes' }, hosts: ['hv03', 'hv04'] });

  const { text } = await kim.open(`/do/start?job=${JOB}&preview=${id}`);

  expect(text).toMatch(/begin to reboot 2 hypervisors right away.*concern hv03\S* and hv04/);
  expect(text).toMatch(/limits only the reboots of this run.*count as unpatched.*hv13.* and hv14/);
});

it('the card that shows the way back offers to undo it', async () => {
  const since = new Date().toISOString();
  const value = {
    state: 'open',
    since,
    why: 'it crashes',
    rejected: { by: 'lee', reason: 'crashes', at: since },
  };
  await site.engine.control.setRow({ table: BREAKERS.name, key: `kernel ${BAD}`, value }, KIM);

  const form = await (await kim.open('/')).follow(`Undo the rejection of ${BAD}…`);

  expect((await form.press('Undo the rejection')).text).toContain('no longer rejected');
});
