/** `go-back` from the command line over SSH, and who may use its route. */

import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { readHandback } from '../../../../src/core/installation/handback.ts';
import { GoBackOption } from '../../../../src/modules/hypervisors/options/campaign-options.ts';
import { nextKernelOf } from '../../../../src/simulation/cloud/hosts/boot-loader.ts';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { CLI, jobOf } from '../../../core/engine/support/jobs.ts';
import { OPERATE, openTestServer, READ, TOKENS } from '../../../core/http/support/server.ts';
import { eventually } from '../../../support/engine.ts';
import { openSite } from '../../../support/nightshift.ts';
import { fastClock, openTestSimulator } from '../../../support/simulator.ts';
import { BAD, GOOD } from '../support/bad-kernel-site.ts';

it('previews the way back, refuses it while the campaign is not armed, and then takes it', async () => {
  const cloud = await openTestSimulator({ hypervisors: 1, servers: 0, clock: fastClock(1000) });
  onTestFinished(() => cloud.close());
  const { env, ssh, world } = cloud.simulator;
  const host = world.hypervisor('hv01');
  Object.assign(host, { disabled: false, kernels: [GOOD, BAD], boot: { ...host.boot, kernel: BAD } });
  const site = await openSite({ env: { ...env, KEY: ssh.key } });
  onTestFinished(() => site.close());
  const login = {
    user: ssh.user,
    key: 'env:KEY',
    knownHosts: cloud.ssh.knownHosts[0],
    addresses: ssh.addresses,
  };
  const configure = (armed: boolean) =>
    site.write(
      'nightshift.yaml',
      JSON.stringify({
        dryRun: false,
        stateDir: 'state',
        ssh: login,
        jobs: { 'reboot-hypervisors': { armed, options: { pollMs: 20 } } },
      }),
    );
  configure(false);
  await site.nightshift('run', 'reboot-hypervisors');

  expect(await site.nightshift('go-back', BAD, '--go')).toMatchObject({
    exit: 78,
    out: expect.stringMatching(/^This is a dry run.*would be rejected/s),
  });
  expect(nextKernelOf(host)).toBe(BAD);

  configure(true);
  const { exit, out } = await site.nightshift(
    'go-back',
    BAD,
    '--reason',
    'hosts crash',
    '--outside-window',
    '--go',
  );
  expect([exit, host.boot.kernel], out).toEqual([0, GOOD]);
  expect(out).toMatch(/boots kernel .* next.*Rebooting/s);
  expect(await readHandback(`${site.dir}/state/handback`)).toMatchObject([
    { lines: expect.arrayContaining([expect.stringMatching(/^ssh -t hv01.*update-grub/)]) },
  ]);
  expect(await site.json('orphan', 'list')).toEqual([]);
});

it('needs the permission for the campaign', async () => {
  const api = await openTestServer({ http: TOKENS });
  onTestFinished(() => api.close());
  const path = `/api/v1/kernels/${BAD}/go-back`;

  expect((await api.ask(path, { method: 'POST', body: {}, token: READ })).status).toBe(403);
  expect((await api.post(path, {})).json.detail).toContain('is known to run');
});

it("names the way back in the console's last confirmation", async () => {
  const job = 'reboot-hypervisors';
  const api = await openTestServer({
    jobs: { [job]: { ...jobOf(async () => {}), options: z.object({ goBack: GoBackOption.optional() }) } },
    settings: `dryRun: false\noperators: { mail: [ops@example.org] }\njobs: { ${job}: { armed: true } }`,
  });
  onTestFinished(() => api.close());
  await api.engine.start();
  const id = await api.engine.create({
    ...CLI,
    job,
    acting: false,
    options: { goBack: { kernel: BAD, reason: 'crashes' } },
  });
  await eventually('the preview', async () => (await api.engine.runs.state(id)) === 'succeeded');
  const kim = await ConsoleClient.signedIn(api.url, OPERATE);

  const form = await kim.open(`/do/start?job=${job}&preview=${id}`);

  expect(form.text).toContain(`Go back from kernel ${BAD}?`);
  expect((await form.press('Go back')).path).toContain('/runs/');
});
