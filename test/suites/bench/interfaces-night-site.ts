/** A site with a full cloud and hashed host keys, and what a run costs its daemon. */
import { createHmac, randomBytes } from 'node:crypto';
import { draw } from '../../../src/common/random.ts';
import type { FleetFile, FleetServer } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import { openSimulator, type Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { drawGroups } from './full-fleet.ts';
import { hostName, nightlyReboots, openDaemonSite } from './interfaces-daemon.ts';
import { cpuTimesOf } from './metered-daemon.ts';

/** A host usually has three keys. Here they are the same. */
const KEYS_PER_HOST = 3;
/** Only the time that the daemon would spend waiting is shortened. */
const QUICK_CLOUD = {
  mbPerSecond: 200_000,
  stepMs: 20,
  awayMs: 3000,
  agentMs: 500,
  heartbeatMs: 2000,
  reportMs: 2000,
};

export interface Cost {
  /** Of all threads of the daemon. */
  readonly cpuSeconds: number;
  readonly stallMs: number;
}

export async function openNightSite(hosts: number, { isPatched = false } = {}) {
  const simulator = await openCloud(hosts, isPatched);
  const site = await openDaemonSite(simulator, {
    jobs: {
      'reboot-hypervisors': nightlyReboots({ armed: true }),
      'drain-hypervisor': { armed: true },
      'defragment-hypervisors': { armed: true, window: 'nightly' },
    },
  });
  const lines = simulator.ssh.knownHosts.trim().split('\n');
  const keys = lines.flatMap((line) => Array.from({ length: KEYS_PER_HOST }, () => hashName(line)));
  site.write('known-hosts', `${keys.join('\n')}\n`);
  await site.restart();

  /** `work` can ask for the CPU time so far. */
  async function measure(work: (cpuSeconds: () => number) => Promise<unknown>): Promise<Cost> {
    const daemon = site.daemon();
    await daemon.takeStall();
    const before = cpuTimesOf(daemon.pid).own;
    const cpuSeconds = () => cpuTimesOf(daemon.pid).own - before;
    await work(cpuSeconds);
    return { cpuSeconds: cpuSeconds(), stallMs: await daemon.takeStall() };
  }

  const listServers = () => Object.values(simulator.world.state.servers);
  const countRunning = (): number => listServers().filter(({ domain }) => domain?.running).length;
  return { ...site, servers: listServers().length, countRunning, measure };
}

/** Every mirror has a new kernel, unless the cloud is patched. Every second server boots from a volume. */
async function openCloud(hosts: number, isPatched: boolean): Promise<Simulator> {
  const fleet = drawFleet(hosts);
  const simulator = await openSimulator({ seed: 11, hypervisors: 0, servers: 0, fleet, clock: Date });
  const { pace, hypervisors, servers } = simulator.world.state;
  Object.assign(pace, QUICK_CLOUD);
  for (const host of Object.values(hypervisors)) {
    const kernel = isPatched ? host.boot.kernel : '6.1.0-50-amd64';
    Object.assign(host, { kernels: [host.boot.kernel], packages: { mirror: { kernel } } });
  }
  for (const [i, server] of Object.values(servers).entries())
    if (i % 2 === 0) server.source = { kind: 'volume', id: `root-${server.id}`, properties: {} };
  return simulator;
}

/** Three zones, two CPU generations, about 30 small servers on each host, and memory that is about 70 % full. */
function drawFleet(hosts: number): FleetFile {
  const dice = { chance: 3001 };
  const servers: Record<string, Partial<FleetServer>> = {};
  let count = 0;
  const hypervisors = Array.from({ length: hosts }, (_, i) => {
    const isNew = i >= hosts / 2;
    const gib = isNew ? 512 : 384;
    for (let left = 24 + drawInt(dice, 13), free = gib - 40; left > 0 && free > 0; left -= 1) {
      const size = pick(dice, [2, 4, 4, 8, 8, 8, 16, 32]);
      const project = `proj${Math.floor(2 * hosts * draw(dice))}`;
      servers[`vm-${count++}`] = {
        hypervisor: hostName(i),
        vcpus: Math.max(1, size / 4),
        ramMb: size * 1024,
        diskGb: 40,
        project,
      };
      free -= size;
    }
    const cpu = ['HW_CPU_X86_AVX2', ...(isNew ? ['HW_CPU_X86_AVX512F'] : [])];
    const place = { az: `az${(i % 3) + 1}`, rack: `r${Math.floor(i / 24)}-${i % 3}` };
    return [hostName(i), { vcpus: 64, cpuRatio: 4, ramMb: gib * 1024, diskGb: 8000, cpu, ...place }];
  });
  return fleetFile({
    hypervisors: Object.fromEntries(hypervisors),
    servers,
    groups: drawGroups(dice, servers),
  });
}

/** As `ssh-keygen -H` does. */
function hashName(line: string): string {
  const salt = randomBytes(20);
  const hashed = (name: string) => createHmac('sha1', salt).update(name).digest('base64');
  return line.replace(/^\S+/, (name) => `|1|${salt.toString('base64')}|${hashed(name)}`);
}
