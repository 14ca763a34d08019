/** How often a campaign logs in. Each command on a fake hypervisor first asks a real sshd which connection it uses. */
import { expect, it, onTestFinished } from 'vitest';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';
import { startQuickSshd } from '../../../support/sshd.ts';

it('logs in once to each hypervisor of a fleet check, and sends it three commands', async () => {
  const [testBed, sshd] = await Promise.all([openTestBed(), startQuickSshd()]);
  const hosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts()],
    port: sshd.port,
    addresses: { hv1: '127.0.0.1', hv2: '127.0.0.1' },
  });
  onTestFinished(async () => {
    hosts.close();
    sshd.stop();
    await testBed.close();
  });
  const cloud = new FakeCloud(
    [hypervisor('hv1'), hypervisor('hv2')],
    [server('a', 'hv1'), server('b', 'hv2')],
  );
  const connections: string[] = [];
  const host = (name: string): Host => ({
    async run(argv, options) {
      const { stdout } = await hosts.host(name).run(['printenv', 'SSH_CONNECTION'], { timeoutMs: 60_000 });
      connections.push(stdout);
      return cloud.host(name).run(argv, options);
    },
  });
  const process = await openProcess(testBed, REBOOT_JOBS, {
    cloud,
    handback: new Map(),
    armed: true,
    clients: { host },
  });

  const id = await process.engine.create({
    job: 'reboot-hypervisors',
    options: {},
    trigger: { kind: 'cli', by: 'kim' },
    acting: false,
  });
  await eventually('the end of the dry run', async () => (await work(process, id)).outcome !== 'waiting');

  expect(connections).toHaveLength(6);
  expect(new Set(connections).size).toBe(2);
});
