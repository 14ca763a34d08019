/** `go-back` from the command line over SSH, and who may use its route. */

import { expect, it, onTestFinished } from 'vitest';
import { readHandback } from '../../../../src/core/installation/handback.ts';
import { nextKernelOf } from '../../../../src/simulation/cloud/hosts/boot-loader.ts';
import { openTestServer, READ, TOKENS } from '../../../core/http/support/server.ts';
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
