/** A real daemon with default leases and hashed host keys, and what a run costs it. The simulated cloud runs in this process. */
import { createHmac, hash, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { draw } from '../../../src/common/random.ts';
import type { Report } from '../../../src/core/reports/report.ts';
import type { FleetFile, FleetServer } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { drawInt, pick } from '../../../src/simulation/cloud/random.ts';
import { openSimulator, type Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { eventually } from '../../support/engine.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { openSite } from '../../support/nightshift.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';
import { drawGroups } from './full-fleet.ts';
import { cpuTimesOf } from './metered-daemon.ts';

/** A host usually has three keys. Here they are the same. */
const KEYS_PER_HOST = 3;
const PATIENCE_MS = 3_600_000;
const TOKEN = `ns_${'n'.repeat(43)}`;
/** Only the time that the daemon would spend waiting is shortened. */
const QUICK_CLOUD = {
  mbPerSecond: 200_000,
  stepMs: 20,
  awayMs: 3000,
  agentMs: 500,
  heartbeatMs: 2000,
  reportMs: 2000,
};

export interface RunRequest {
  readonly job: string;
  readonly options?: object;
  readonly go?: boolean;
}

export interface Cost {
  /** Of all threads of the daemon. */
  readonly cpuSeconds: number;
  readonly stallMs: number;
}

export function hostName(i: number): string {
  return `cmp${String(i).padStart(4, '0')}`;
}

export async function openNightSite(hosts: number) {
  const simulator = await openCloud(hosts);
  const NODE_OPTIONS = `--import=${join(import.meta.dirname, 'report-stalls.ts')}`;
  const site = await openSite({ env: { ...simulator.env, NODE_OPTIONS } });
  const lines = simulator.ssh.knownHosts.trim().split('\n');
  const keys = lines.flatMap((line) => Array.from({ length: KEYS_PER_HOST }, () => hashName(line)));
  site.write('nightshift.yaml', JSON.stringify(settingsFor(simulator)));
  site.write('ssh-key', simulator.ssh.key);
  site.write('known-hosts', `${keys.join('\n')}\n`);

  async function startDaemon() {
    const running = site.start('daemon');
    const { child, ended } = running;
    let said = '';
    for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (text: string) => (said += text));
    const find = (pattern: RegExp) => running.says(pattern).then(() => pattern.exec(said)![1]!);
    const url = await find(/(http:\/\/127\.0\.0\.1:[1-9]\d*)/);
    let signals = 0;
    return {
      url,
      /** The longest stall since the last call. */
      async takeStallMs(): Promise<number> {
        child.kill('SIGUSR2');
        return Number(await find(new RegExp(`stall ${++signals}: (\\d+) ms`)));
      },
      cpuSeconds: (): number => cpuTimesOf(child.pid!).own,
      async stop(): Promise<void> {
        child.kill();
        await ended;
      },
    };
  }
  let daemon = await startDaemon();

  /** `work` can ask for the CPU time so far. */
  async function measure(work: (cpuSeconds: () => number) => Promise<unknown>): Promise<Cost> {
    await daemon.takeStallMs();
    const before = daemon.cpuSeconds();
    await work(() => daemon.cpuSeconds() - before);
    return { cpuSeconds: daemon.cpuSeconds() - before, stallMs: await daemon.takeStallMs() };
  }

  /** Runs a job to its successful end, and returns its report. `onReport` also sees the earlier ones. */
  async function run({ job, ...body }: RunRequest, onReport?: (report: Report) => void): Promise<Report> {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    const answer = await (await fetch(`${daemon.url}/api/v1/jobs/${job}/runs`, request)).text();
    const { id } = JSON.parse(answer) as { id?: string };
    if (id === undefined) throw new Error(`${job} has not started: ${answer}`);
    let latest: string | null | undefined;
    const [state, error] = await eventually(
      `the end of ${id}`,
      async () => {
        const [endedAt, report, ...outcome] = await site.redis.hmget(
          `{nightshift}:run:${id}`,
          'endedAt',
          'report',
          'state',
          'error',
        );
        if (report && report !== latest) onReport?.(JSON.parse(report));
        latest = report;
        return endedAt !== null && outcome;
      },
      PATIENCE_MS,
    );
    if (state !== 'succeeded') throw new Error(`${id} has not succeeded: ${error}`);
    return JSON.parse(latest ?? '{}');
  }

  return {
    servers: Object.keys(simulator.world.state.servers).length,
    measure,
    run,
    async restart(): Promise<void> {
      await daemon.stop();
      daemon = await startDaemon();
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await daemon.stop();
      await site.close();
      await simulator.close();
    },
  };
}

/** Every mirror has a new kernel, and every second server boots from a volume. */
async function openCloud(hosts: number): Promise<Simulator> {
  const fleet = drawFleet(hosts);
  const simulator = await openSimulator({ seed: 11, hypervisors: 0, servers: 0, fleet, clock: Date });
  const { pace, hypervisors, servers } = simulator.world.state;
  Object.assign(pace, QUICK_CLOUD);
  for (const host of Object.values(hypervisors))
    Object.assign(host, { kernels: [host.boot.kernel], packages: { mirror: { kernel: '6.1.0-50-amd64' } } });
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

function settingsFor({ ssh }: Simulator): object {
  const token = { name: 'kim', may: 'operate', sha256: hash('sha256', TOKEN) };
  return {
    dryRun: false,
    patchWithin: '14d',
    timezone: 'UTC',
    stateDir: 'state',
    http: { listen: '127.0.0.1:0', tokens: [token] },
    ssh: { user: ssh.user, key: 'file:ssh-key', knownHosts: 'known-hosts', addresses: ssh.addresses },
    mail: { folder: 'mail' },
    operators: { mail: ['ops@example.org'] },
    windows: { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00' } },
    jobs: {
      'reboot-hypervisors': {
        armed: true,
        window: 'nightly',
        schedule: scheduleFromTomorrow(),
        options: STARTER_OPTIONS,
      },
      'drain-hypervisor': { armed: true },
      'defragment-hypervisors': { armed: true, window: 'nightly' },
    },
  };
}

/** Four nights a week, as in the tutorial, of which none begins during the measurement. */
function scheduleFromTomorrow(): string {
  const today = new Date().getUTCDay();
  return `30 22 * * ${[1, 2, 3, 4].map((days) => (today + days) % 7).join()}`;
}

/** As `ssh-keygen -H` does. */
function hashName(line: string): string {
  const salt = randomBytes(20);
  const hashed = (name: string) => createHmac('sha1', salt).update(name).digest('base64');
  return line.replace(/^\S+/, (name) => `|1|${salt.toString('base64')}|${hashed(name)}`);
}
