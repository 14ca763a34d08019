/**
 * Campaigns and `roll-services` over simulated hosts whose OSDs are those of a real Ceph, while a client writes. Each OSD
 * stops with its hypervisor, and starts only some time after Nova has seen the hypervisor return.
 */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import rollServices from '../../../jobs/roll-services.ts';
import type { Clients } from '../../../src/context.ts';
import { isOver, type RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { RoleSettingsSchema } from '../../../src/modules/hypervisors/machine/roles/host-roles.ts';
import { clientsOver } from '../../support/clients.ts';
import { asMember, proxyCluster } from '../../support/cluster-members.ts';
import { eventually, openTestBed } from '../../support/engine.ts';
import { FakeCloud } from '../../support/fake-cloud.ts';
import { whyNoLab } from '../../support/machine.js';
import { openSite, type Running, type Site } from '../../support/nightshift.ts';
import { sectionItems } from '../../support/report-sections.ts';
import { fastClock, openTestSimulator, type TestSimulator } from '../../support/simulator.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';
import { thisMachine } from '../../support/this-machine.ts';
import { type Ceph, startCeph } from './support/ceph.ts';
import { PLATFORM_MS } from './support/job-daemon.ts';

const HOSTS = ['hv01', 'hv02', 'hv03'];
const [OLD, NEW] = ['6.1.0-18-amd64', '6.1.0-28-amd64'];
const PARALLEL = ['--option', 'parallelEmpty={"atOnce":3,"perZone":3,"perRack":3}'];
/** Longer than the checks after a reboot take, so that a campaign which ignored Ceph would go on too early. */
const OSD_DELAY_MS = 10_000;

/** The manual's example for Icinga, which must not count as a protection of Ceph. `echo` stands in for its program. */
const DOWNTIME = {
  name: 'downtime',
  on: 'ceph1',
  before: ['echo', 'downtime', 'add', '{{ shortname }}'],
  after: ['echo', 'downtime', 'remove', '{{ shortname }}'],
};
const WITH_DOWNTIME = ['--option', `holdOff=${JSON.stringify([DOWNTIME])}`];

/** Gives the SSH user of the simulated hypervisors an account that only this server sees. */
function withAccount(user: string): string[] {
  const script = `accounts=$(mktemp); { cat /etc/passwd; echo '${user}:*:0:0::/:/bin/sh'; } >"$accounts"
mount --bind "$accounts" /etc/passwd; rm "$accounts"; exec "$@"`;
  return ['unshare', '--mount', 'sh', '-ec', script, 'account'];
}

describe.skipIf(whyNoLab())('hypervisors with the OSDs of a real Ceph', { timeout: PLATFORM_MS }, () => {
  let ceph: Ceph;
  let cloud: TestSimulator;
  let sshd: Sshd;
  let site: Site;
  let daemon: Running;
  let writes: number[];
  /** For each reboot: the host, the other hosts without a running OSD, and the buckets with `noout`. */
  let reboots: { host: string; without: string[]; noout: string[] }[];
  const stopped = new Set<string>();
  const machines = () => Object.values(cloud.simulator.world.state.hypervisors);

  beforeAll(async () => {
    ceph = await startCeph(HOSTS);
    writes = ceph.write();
    cloud = await openTestSimulator({ hypervisors: 3, clock: fastClock(30) });
    const { env, ssh, world } = cloud.simulator;
    sshd = await startSshd({ wrapper: withAccount(ssh.user) });
    site = await openSite({
      env,
      settings: `  reboot-hypervisors: { armed: true, options: { pollMs: 600, stopWithinSeconds: 20 } }
ssh: ${JSON.stringify({ user: ssh.user, key: 'file:key', knownHosts: 'known_hosts', addresses: { ...ssh.addresses, ceph1: `127.0.0.1:${sshd.port}` } })}
hostRoles: { ceph: { on: [ceph1], command: [ceph, -c, ${ceph.conf}] } }
engine: { leaseMs: 10000, renewMs: 1000, reconcileMs: 1000 }`,
    });
    site.write('known_hosts', `${ssh.knownHosts}\n${readFileSync(sshd.knownHosts(), 'utf8')}`);
    writeFileSync(join(site.dir, 'key'), ssh.key, { mode: 0o600 });
    writeFileSync(`${sshd.userKeyFile}.pub`, execFileSync('ssh-keygen', ['-y', '-f', join(site.dir, 'key')]));
    daemon = site.start('daemon');
    await daemon.says('http://');

    let seen = 0;
    world.watch(() => {
      for (const event of world.log.slice(seen))
        if (event.what === 'went down') void restartOsd(event.hypervisor.split('.')[0]!);
      seen = world.log.length;
    });
  }, PLATFORM_MS);
  afterAll(async () => {
    await site?.close();
    sshd?.stop();
    await Promise.all([cloud?.close(), ceph?.close()]);
  });
  beforeEach(() => {
    reboots = [];
    writes.length = 0;
    for (const machine of machines())
      Object.assign(machine, {
        disabled: false,
        disabledReason: null,
        boot: { ...machine.boot, kernel: OLD },
        kernels: [OLD, NEW],
        setup: { services: ['ceph-osd'] },
      });
    cloud.simulator.world.changed();
  });

  async function restartOsd(host: string): Promise<void> {
    const without = [...stopped];
    stopped.add(host);
    const [noout] = await Promise.all([flaggedBuckets(), ceph.stopOsd(host)]);
    reboots.push({ host, without, noout });
    const machine = machines().find(({ name }) => name.startsWith(host))!;
    await eventually(`the return of ${host}`, async () => machine.agent.since !== null, PLATFORM_MS);
    await pause(OSD_DELAY_MS);
    ceph.startOsd(host);
    await eventually(
      `the OSD of ${host}`,
      async () => (await ceph.ceph('osd', 'stat')).includes('3 up') || pause(1000),
      PLATFORM_MS,
    );
    stopped.delete(host);
  }

  async function flaggedBuckets(): Promise<string[]> {
    const dump = JSON.parse(await ceph.ceph('osd', 'dump', '--format', 'json')) as {
      crush_node_flags: object;
    };
    return Object.keys(dump.crush_node_flags);
  }

  /** `meanwhile` is called between two looks at the run. */
  async function campaign(
    args: readonly string[],
    meanwhile = async (_id: string) => {},
  ): Promise<RunRecord> {
    const { id } = await site.json<RunRecord>('run', 'reboot-hypervisors', '--go', ...args);
    for (;;) {
      const run = await site.json<RunRecord>('show', id);
      if (isOver(run.state)) return run;
      await pause(2000);
      await meanwhile(id);
    }
  }

  /** Treats the hosts as controllers. It runs in this process, because their clustered service is a fake. */
  async function roll(): Promise<RunRecord> {
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    const clients = clientsOver({
      cloud: new FakeCloud([]),
      host: (name) => (name === 'ceph1' ? thisMachine() : asMember(name, cloud.hosts.host(name))),
      hostRoles: RoleSettingsSchema.parse({ ceph: { on: ['ceph1'], command: ['ceph', '-c', ceph.conf] } }),
      optionsOf: (job) => (job === 'reboot-hypervisors' ? { holdOff: [DOWNTIME], ringDays: 0 } : {}),
    });
    const { engine } = await testBed.engine<Clients>({ 'roll-services': rollServices }, { clients });
    const options = { ...proxyCluster(machines().map(({ name }) => name)), pollSeconds: 1 };
    const id = await engine.create({
      job: 'roll-services',
      options,
      trigger: { kind: 'cli', by: 'kim' },
      acting: true,
    });
    for (;;) {
      await engine.work(id);
      const run = (await engine.runs.get(id))!;
      if (isOver(run.state)) return run;
      await pause(1000);
    }
  }

  async function expectAllBlocked(why: string): Promise<void> {
    const [{ report }, rolled] = await Promise.all([campaign(WITH_DOWNTIME), roll()]);

    expect(reboots).toEqual([]);
    const items = report?.sections?.flatMap((section) => section.items ?? []) ?? [];
    const blamed = items.filter(({ text }) => JSON.stringify(text).includes(why));
    expect(blamed.flatMap(({ facts }) => facts?.['hypervisors'])).toHaveLength(3);
    expect(sectionItems(rolled.report, 'skipped')).toEqual(
      HOSTS.map((_, index) => expect.stringContaining(index === 0 ? why : `the same reason as ${HOSTS[0]}`)),
    );
  }

  /** Measures progress, so that a slow machine gets as far between two kills as a fast one. */
  function loggedLines(): number {
    const files = globSync(join(site.dir, 'state/logs/*.ndjson'));
    return files.reduce((sum, file) => sum + readFileSync(file, 'utf8').split('\n').length, 0);
  }

  /** After a kill in the step that reboots, but before its request, an operator is asked whether it happened. */
  async function answerQuestions(id: string): Promise<void> {
    for (const { name } of machines()) {
      const run = `${id}~${name}`;
      if (!existsSync(join(site.dir, `state/logs/${run}.ndjson`))) continue;
      const step = (await site.json<RunRecord>('show', run)).steps.find(({ state }) => state === 'unknown');
      if (step !== undefined)
        await site.nightshift(
          'decide',
          run,
          '--step',
          step.key,
          '--happened',
          'no',
          '--reason',
          'it is still up',
        );
    }
  }

  async function expectHarmless(
    run: RunRecord,
    headline = /^3 hypervisors needed a reboot\. 3 were rebooted\.$/,
  ): Promise<void> {
    console.log(`${writes.length} writes; the slowest took ${Math.max(...writes).toFixed(1)} s`);
    expect(run.report?.headline).toMatch(headline);
    expect(reboots.toSorted((a, b) => a.host.localeCompare(b.host))).toEqual(
      HOSTS.map((host) => ({ host, without: [], noout: [host] })),
    );
    expect(await flaggedBuckets()).toEqual([]);
    expect(readdirSync(join(site.dir, 'state/handback'))).toEqual([]);
    const written = writes.length;
    await eventually('the client to write to every object again', async () => writes.length > written + 64);
  }

  it('reboots Ceph hosts one at a time, and keeps a cluster-wide flag that an operator had set', async () => {
    await ceph.ceph('osd', 'set', 'noout');

    await expectHarmless(await campaign(WITH_DOWNTIME));

    expect(await ceph.ceph('osd', 'stat')).toContain('flags noout');
    await ceph.ceph('osd', 'unset', 'noout');
  });

  it('a parallel campaign never takes two Ceph hosts down together, even if its daemon is killed at random', async () => {
    const kills: number[] = [];
    let killAt = loggedLines() + randomInt(10, 40);
    const run = await campaign(PARALLEL, async (id) => {
      await answerQuestions(id);
      if (loggedLines() < killAt) return;
      kills.push(killAt);
      daemon.child.kill('SIGKILL');
      await daemon.ended;
      daemon = site.start('daemon');
      await daemon.says('http://');
      killAt = loggedLines() + randomInt(10, 40);
    });

    console.log(`The daemon was killed after the log lines ${kills.join(', ')}`);
    expect(kills.length).toBeGreaterThan(1);
    await expectHarmless(run);
  });

  it('roll-services reboots Ceph hosts one at a time', async () => {
    await expectHarmless(await roll(), /^3 actions were completed/);
  });

  it('does not reboot a Ceph host while the ceph command hangs', async () => {
    ceph.signalMonitor('SIGSTOP');
    onTestFinished(() => ceph.signalMonitor('SIGCONT'));

    await expectAllBlocked('Ceph cannot be queried');
  });

  it('does not reboot a Ceph host while an OSD is down, and says why in the report', async () => {
    await ceph.stopOsd('hv02');

    await expectAllBlocked('Ceph is not fully redundant. osd.1 is down');
  });
});
