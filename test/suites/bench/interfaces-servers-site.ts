/** A site with 30 servers on each host and their findings, its visitors, and what a request costs. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import { openSimulator, type Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { ConsoleClient } from '../../core/console/support/client.ts';
import { eventually } from '../../support/engine.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { hostName, nightlyReboots, openDaemonSite, TOKENS } from './interfaces-daemon.ts';

export const FIX = 'CVE-2026-53359';
export const NEW_KERNEL = '6.1.0-50-amd64';
const SERVERS_PER_HOST = 30;
const EVERY_DAY = { at: '00:00', days: ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] };
const SETTINGS = {
  jobsDir: 'jobs',
  site: { name: 'Example Cloud', contact: 'help@example.org' },
  feeds: { scans: { drop: { file: 'feed.ndjson' } } },
  fixes: { [FIX]: { by: '2040-01-01', fixedIn: { 'debian 12': { kernel: '6.1.177-1' } } } },
  jobs: {
    'reboot-hypervisors': nightlyReboots({ armed: false }),
    'drain-hypervisor': { armed: true },
    'read-bounces': { options: { mailbox: '' } },
    'patch-compliance': {
      armed: true,
      options: { feed: 'scans', maxOwnersPerDay: 5000, policy: { preset: 'recommended', digest: EVERY_DAY } },
    },
  },
};

export type Caller = keyof typeof TOKENS;
export type ServerSite = Awaited<ReturnType<typeof openServerSite>>;

export async function openServerSite(hosts: number) {
  const simulator = await openCloud(hosts);
  const site = await openDaemonSite(simulator, SETTINGS);
  const redisPid = Number(readFileSync(join(site.dir, 'state/redis/redis.pid'), 'utf8'));
  site.write('feed.ndjson', feedOf(simulator));
  mkdirSync(join(site.dir, 'jobs'));
  let cookies: Record<Caller, string> | undefined;

  function signIn(caller: Caller): Promise<string> {
    return eventually('a session', async () => {
      const client = await ConsoleClient.signedIn(site.daemon().url, TOKENS[caller]);
      return client.cookies.size > 0 && client.cookie;
    });
  }

  async function restart(): Promise<void> {
    await site.restart();
    cookies = { operator: await signIn('operator'), team: await signIn('team') };
  }

  function request(path: string, parts: RequestParts = {}): Promise<Response> {
    const { method = 'GET', caller = 'operator', body, signal } = parts;
    const headers = /^\/(api|metrics)/.test(path)
      ? { authorization: `Bearer ${TOKENS[caller]}`, ...(body && { 'content-type': 'application/json' }) }
      : { cookie: cookies![caller], accept: 'text/html' };
    return site.send(path, { method, headers, signal, body: body && JSON.stringify(body) });
  }

  /** Of the daemon's main thread and of Redis, in milliseconds. */
  function cpuTimes(): { daemon: number; redis: number } {
    const read = (pid: number) => Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
    return { daemon: read(site.daemon().pid), redis: read(redisPid) };
  }

  return { ...site, hosts, restart, request, cpuTimes };
}

interface RequestParts {
  readonly method?: string;
  readonly caller?: Caller;
  readonly body?: object | undefined;
  readonly signal?: AbortSignal;
}

/** Three zones, racks of 24 hosts, and twice as many projects as hosts. Every mirror has a new kernel. */
async function openCloud(hosts: number): Promise<Simulator> {
  const size = { vcpus: 64, cpuRatio: 4, ramMb: 512 * 1024, diskGb: 8000 };
  const hypervisors = Array.from({ length: hosts }, (_, i) => [
    hostName(i),
    { ...size, az: `az${i % 3}`, aggregates: [`rack${Math.floor(i / 24)}`] },
  ]);
  const servers = Array.from({ length: hosts * SERVERS_PER_HOST }, (_, i) => [
    `vm-${i}`,
    {
      hypervisor: hostName(i % hosts),
      ramMb: 2048 * 2 ** (i % 5),
      diskGb: 40,
      project: `proj${Math.floor(i / 15)}`,
      createdAt: '2025-03-01T00:00:00Z',
    },
  ]);
  const fleet = fleetFile({
    hypervisors: Object.fromEntries(hypervisors),
    servers: Object.fromEntries(servers),
  });
  const simulator = await openSimulator({ seed: 11, hypervisors: 0, servers: 0, fleet, clock: Date });
  for (const host of Object.values(simulator.world.state.hypervisors))
    Object.assign(host, { kernels: [host.boot.kernel], packages: { mirror: { kernel: NEW_KERNEL } } });
  return simulator;
}

/** Every third server has from 1 to 11 findings. */
function feedOf({ world }: Simulator): string {
  const lastReport = toIso(Date.now() - HOUR_MS);
  const lines = Object.values(world.state.servers).map(({ id, name }, i) => {
    const findings = Array.from({ length: i % 3 === 0 ? 1 + (i % 11) : 0 }, (_, n) => ({
      id: `CVE-2026-${1000 + ((i * 7 + n * 13) % 300)}`,
      tags: [n === 0 ? 'Critical' : 'High'],
      package: `lib${(i + n) % 40}`,
      fixed: '2.0',
    }));
    return JSON.stringify({ host: name, serverId: id, lastReport, findings });
  });
  return `${lines.join('\n')}\n`;
}
