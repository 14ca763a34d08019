/** A console whose jobs really work: on a fake cloud, and on hosts behind a real OpenSSH server. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import drainHypervisor from '../../../../jobs/drain-hypervisor.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { jobSchedule } from '../../../../src/core/installation/scheduled-starts.ts';
import { alertMail } from '../../../../src/core/mail/alert-mail.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import { zoneWithHour } from '../../../../src/simulation/demo/scenario.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { clientsOver } from '../../../support/clients.ts';
import { eventually } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { startQuickSshd } from '../../../support/sshd.ts';
import { openTestServer, type TestServer } from '../../http/support/server.ts';

export interface DaySite extends TestServer {
  readonly cloud: FakeCloud;
  /** Each drain of a hypervisor and each restart on a host so far, by the name of the machine. */
  readonly worked: () => string[];
  /** Starts a job through the API, and waits until it has ended or waits for something else than a child. */
  run(job: string, request: { readonly options?: Json; readonly go?: boolean }): Promise<RunRecord>;
  settled(id: string): Promise<RunRecord>;
}

const WEB_HOSTS = ['web1', 'web2'];
const RESTART_WEB = `
summary: Restart the web servers
options:
  note: { type: string, default: none }
targets: { from: hosts, maxFailed: 1 }
steps:
  - name: restart
    ssh: [sh, -c, 'test "$1 $2" != "web2 fail once" || test -e "$0.failed" || { touch "$0.failed"; exit 1; }; echo "$1" >> "$0"', FILE, "{{ target.name }}", "{{ options.note }}"]
    effect: idempotent
`;

/** hv1 to hv3 need a reboot, and hv4 is up to date. `restart-web` has failed on web2, outside its window if need be. */
export async function openDaySite({ isWindowOpen }: { readonly isWindowOpen: boolean }): Promise<DaySite> {
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3', 'hv4'].map((name) => hypervisor(name)),
    [server('a', 'hv1', { name: 'web-298' })],
  );
  cloud.hosts.get('hv4')!.kernel = '6.1.0-28';
  const folder = mkdtempSync(join(tmpdir(), 'ns-day-'));
  const restarts = join(folder, 'restarts');
  writeFileSync(restarts, '');
  const yaml = readYamlJob('restart-web', RESTART_WEB.replace('FILE', restarts));
  if ('faults' in yaml) throw new Error(JSON.stringify(yaml.faults));
  const sshd = await startQuickSshd();
  const hosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts()],
    port: sshd.port,
    addresses: Object.fromEntries(WEB_HOSTS.map((name) => [name, `127.0.0.1:${sshd.port}`])),
  });
  const timezone = zoneWithHour(isWindowOpen ? 23 : 14, Date.now());
  const options = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20, maxFailed: 1, limit: 1 };
  const site: TestServer = await openTestServer({
    jobs: { ...REBOOT_JOBS, 'drain-hypervisor': drainHypervisor, 'restart-web': yaml.job },
    limits: { pollMs: 10, recheckMs: 50_000 },
    settings: stringify({
      dryRun: false,
      timezone,
      operators: { mail: ['ops@example.org'] },
      mail: { folder: 'mail', from: 'nightshift@example.org' },
      windows: { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00' } },
      jobs: {
        'reboot-hypervisors': { armed: true, window: 'nightly', options },
        'drain-hypervisor': { armed: true },
        'restart-web': { armed: true, window: 'nightly' },
      },
    }),
    engine: {
      alertMail: (alert) => alertMail(alert, { operators: ['ops@example.org'] }),
      clientsFor: async ({ job }) => {
        const { armed, window } = jobSchedule(site.config, job);
        return clientsOver({
          cloud,
          host: (name) => (WEB_HOSTS.includes(name) ? hosts.host(name) : cloud.host(name)),
          inventory: async () =>
            WEB_HOSTS.map((name) => ({ name, inventories: [], groups: [], tags: [], vars: {}, access: {} })),
          armed,
          ...(window && { window }),
          zone: timezone,
          scheduleOf: (name) => jobSchedule(site.config, name),
          optionsOf: (name) => site.config.jobs[name]?.options ?? {},
        });
      },
    },
  });
  await site.engine.start();
  const settled = (id: string) =>
    eventually(
      `${id} to end or wait`,
      async () => {
        const run = (await site.engine.runs.get(id))!;
        const isBusy = ({ state }: { state: string }) => state === 'queued' || state === 'running';
        const awaitsChild =
          run.waiting?.code === 'child' && run.children.every(({ state }) => state !== 'waiting');
        return !isBusy(run) && !awaitsChild && run;
      },
      100_000,
    );
  const self: DaySite = {
    ...site,
    cloud,
    settled,
    worked: () => [
      ...cloud.calls.flatMap((call) => /^cordon (\S+)/.exec(call)?.[1] ?? []),
      ...readFileSync(restarts, 'utf8').split('\n').filter(Boolean),
    ],
    async run(job, request) {
      const { json, text } = await site.post(`/api/v1/jobs/${job}/runs`, request);
      if (typeof json.id !== 'string') throw new Error(text);
      return settled(json.id);
    },
    async close() {
      await site.close();
      hosts.close();
      sshd.stop();
      rmSync(folder, { recursive: true });
    },
  };
  await self.run('restart-web', { options: { note: 'fail once', outsideWindow: true }, go: true });
  await self.run('reboot-hypervisors', {});
  return self;
}
