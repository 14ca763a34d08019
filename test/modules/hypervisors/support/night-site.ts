/** The console after a real campaign on a fake cloud, and after a YAML job on hosts behind a real OpenSSH server. */

import type { Json } from '../../../../src/core/engine/job.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import { nightOf } from '../../../../src/modules/hypervisors/tables/nights.ts';
import { zoneWithHour } from '../../../../src/simulation/demo/scenario.ts';
import { openTestServer, type TestServer } from '../../../core/http/support/server.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { clientsOver } from '../../../support/clients.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { startQuickSshd } from '../../../support/sshd.ts';

export interface NightSite extends TestServer {
  readonly campaign: string;
  readonly nightPath: string;
  /** The run of the YAML job, which failed on web2. */
  readonly hostsRun: string;
}

const OPTIONS = {
  rings: [],
  waitDays: 7,
  pollMs: 1,
  migrateAtLeastSeconds: 20,
  stopWithinSeconds: 20,
  maxFailed: 1,
};
const WEB_HOSTS = ['web1', 'web2', 'web3'];
const YAML_JOB = `
summary: Check the certificates
targets: { from: hosts, batch: 3, maxFailed: 1 }
steps:
  - name: read
    ssh: [sh, -c, 'echo "reading on $1"; test "$1" != web2 || { echo "No such file" >&2; exit 1; }', sh, "{{ target.name }}"]
    effect: read
  - name: validate
    ssh: [echo, valid]
    effect: read
`;

/** hv1 is drained and rebooted, hv2 fails a check, hv3 is up to date, and hv4 has a server that cannot be moved. */
function fakeCloud(): FakeCloud {
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3', 'hv4'].map((name) => hypervisor(name)),
    [
      server('a', 'hv1', { name: 'web-298' }),
      server('b', 'hv1', { name: '=<img src="x">' }),
      server('c', 'hv4', { name: 'gpu-308', pinned: 'PCI passthrough' }),
      server('d', 'hv3', { name: 'twin' }),
      server('e', 'hv3', { name: 'twin' }),
    ],
  );
  cloud.hosts.get('hv2')!.fault = 'comes back with its old kernel';
  cloud.hosts.get('hv3')!.kernel = '6.1.0-28';
  return cloud;
}

/** A dry run follows the campaign, because it must not make the night disappear. */
export async function openNightSite(): Promise<NightSite> {
  // A campaign that ran across noon would be recorded in two nights.
  const zone = zoneWithHour(22, Date.now());
  const cloud = fakeCloud();
  const sshd = await startQuickSshd();
  const hosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts()],
    port: sshd.port,
    addresses: Object.fromEntries(WEB_HOSTS.map((name) => [name, `127.0.0.1:${sshd.port}`])),
  });
  try {
    const clients = clientsOver({
      cloud,
      host: (name) => (WEB_HOSTS.includes(name) ? hosts.host(name) : cloud.host(name)),
      inventory: async () =>
        WEB_HOSTS.map((name) => ({ name, inventories: [], groups: [], tags: [], vars: {}, access: {} })),
      armed: true,
      zone,
      consoleUrl: 'https://console.example',
    });
    const yaml = readYamlJob('check-certificates', YAML_JOB);
    if ('faults' in yaml) throw new Error(JSON.stringify(yaml.faults));
    const site = await openTestServer({
      jobs: { ...REBOOT_JOBS, 'check-certificates': yaml.job },
      engine: { clients },
      settings: `dryRun: false\ntimezone: ${zone}\njobs: { check-certificates: { armed: true } }`,
    });
    const run = async (job: string, options: Json, acting = true): Promise<string> => {
      const id = await site.engine.create({ job, options, trigger: { kind: 'cli', by: 'kim' }, acting });
      await site.engine.workRunTree(id);
      return id;
    };
    const hostsRun = await run('check-certificates', {});
    const campaign = await run('reboot-hypervisors', OPTIONS);
    await run('reboot-hypervisors', OPTIONS, false);
    const planned = (await site.engine.runs.journal(campaign)).find(({ key }) => key === 'plan');
    return { ...site, campaign, hostsRun, nightPath: `/nights/${nightOf(planned!.startedAt, zone)}` };
  } finally {
    hosts.close();
    sshd.stop();
  }
}
