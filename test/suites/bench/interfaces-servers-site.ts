/** A real daemon with default leases on a simulated cloud with 30 servers on each host, and the meters for it. */
import type { ChildProcess } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import { openSimulator, type Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { ConsoleClient } from '../../core/console/support/client.ts';
import { eventually } from '../../support/engine.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { openSite } from '../../support/nightshift.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';

export const FIX = 'CVE-2026-53359';
export const NEW_KERNEL = '6.1.0-50-amd64';
const SERVERS_PER_HOST = 30;
const TOKENS = { operator: `ns_${'b'.repeat(43)}`, team: `ns_${'c'.repeat(43)}` };
const PATIENCE_MS = 1_200_000;
const EVERY_DAY = { at: '00:00', days: ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] };

export type Caller = keyof typeof TOKENS;
export type ServerSite = Awaited<ReturnType<typeof openServerSite>>;

export function hostName(i: number): string {
  return `cmp${String(i).padStart(4, '0')}`;
}

export async function openServerSite(hosts: number) {
  const simulator = await openCloud(hosts);
  const stallMeter = `--import=${join(import.meta.dirname, 'report-stalls.ts')}`;
  const site = await openSite({ env: { ...simulator.env, NODE_OPTIONS: stallMeter } });
  const redisPid = Number(readFileSync(join(site.dir, 'state/redis/redis.pid'), 'utf8'));
  site.write('nightshift.yaml', JSON.stringify(settingsFor(simulator)));
  site.write('ssh-key', simulator.ssh.key);
  site.write('known-hosts', simulator.ssh.knownHosts);
  site.write('feed.ndjson', feedOf(simulator));
  mkdirSync(join(site.dir, 'jobs'));
  let daemon: { child: ChildProcess; url: string; cookies: Record<Caller, string> } | undefined;

  async function stop(): Promise<void> {
    if (daemon?.child.kill()) await once(daemon.child, 'close');
  }

  async function restart(): Promise<void> {
    await stop();
    const { child, says } = site.start('daemon');
    let said = '';
    for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (text: string) => (said += text));
    await says(/http:\/\/127\.0\.0\.1:[1-9]/);
    const url = /http:\/\/127\.0\.0\.1:[1-9]\d*/.exec(said)![0];
    await eventually('the daemon', async () => (await fetch(`${url}/readyz`)).ok);
    const signIn = async (caller: Caller) => (await ConsoleClient.signedIn(url, TOKENS[caller])).cookie;
    daemon = { child, url, cookies: { operator: await signIn('operator'), team: await signIn('team') } };
  }

  function request(path: string, parts: RequestParts = {}): Promise<Response> {
    const { method = 'GET', caller = 'operator', body, signal } = parts;
    const { url, cookies } = daemon!;
    const headers = /^\/(api|metrics)/.test(path)
      ? { authorization: `Bearer ${TOKENS[caller]}`, ...(body && { 'content-type': 'application/json' }) }
      : { cookie: cookies[caller], accept: 'text/html' };
    return fetch(url + path, { method, headers, signal, body: body && JSON.stringify(body) });
  }

  /** The longest stall of the daemon since the last call, in milliseconds of CPU time. */
  function takeStall(): Promise<number> {
    const { child } = daemon!;
    return new Promise((resolve) => {
      child.stdout!.on('data', function read(text: string) {
        const ms = /stall \d+: (\d+)/.exec(text)?.[1];
        if (ms === undefined) return;
        child.stdout!.off('data', read);
        resolve(Number(ms));
      });
      child.kill('SIGUSR2');
    });
  }

  /** Of the daemon's main thread and of Redis, in milliseconds. */
  function cpuTimes(): { daemon: number; redis: number } {
    const read = (pid: number | undefined) =>
      Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
    return { daemon: read(daemon!.child.pid), redis: read(redisPid) };
  }

  async function waitForEnd(run: string): Promise<string> {
    const hash = `{nightshift}:run:${run}`;
    await eventually(
      `the end of ${run}`,
      async () => (await site.redis.hexists(hash, 'endedAt')) > 0,
      PATIENCE_MS,
    );
    const [state, error] = await site.redis.hmget(hash, 'state', 'error');
    if (state !== 'succeeded') throw new Error(`${run} has not succeeded: ${error}`);
    return run;
  }

  return {
    ...site,
    hosts,
    simulator,
    restart,
    stop,
    request,
    takeStall,
    cpuTimes,
    waitForEnd,
    async runJob(job: string, body: object = {}): Promise<string> {
      const answer = await (await request(`/api/v1/jobs/${job}/runs`, { method: 'POST', body })).text();
      const { id } = JSON.parse(answer) as { id?: string };
      if (id === undefined) throw new Error(`${job} has not started: ${answer}`);
      return waitForEnd(id);
    },
    async close(): Promise<void> {
      await site.close();
      await simulator.close();
    },
  };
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

function settingsFor({ ssh }: Simulator): object {
  const tokens = [
    { name: 'kim', may: 'operate', sha256: hash('sha256', TOKENS.operator) },
    { name: 'team', may: { operate: ['reboot-hypervisors'] }, sha256: hash('sha256', TOKENS.team) },
  ];
  return {
    dryRun: false,
    patchWithin: '14d',
    timezone: 'UTC',
    stateDir: 'state',
    jobsDir: 'jobs',
    http: { listen: '127.0.0.1:0', publicUrl: 'http://127.0.0.1', tokens },
    ssh: { user: ssh.user, key: 'file:ssh-key', knownHosts: 'known-hosts', addresses: ssh.addresses },
    mail: { folder: 'mail' },
    site: { name: 'Example Cloud', contact: 'help@example.org' },
    operators: { mail: ['ops@example.org'] },
    feeds: { scans: { drop: { file: 'feed.ndjson' } } },
    fixes: { [FIX]: { by: '2040-01-01', fixedIn: { 'debian 12': { kernel: '6.1.177-1' } } } },
    windows: { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00' } },
    jobs: {
      'reboot-hypervisors': {
        armed: false,
        window: 'nightly',
        schedule: '30 22 * * mon-thu',
        options: STARTER_OPTIONS,
      },
      'drain-hypervisor': { armed: true },
      'read-bounces': { options: { mailbox: '' } },
      'patch-compliance': {
        armed: true,
        options: {
          feed: 'scans',
          maxOwnersPerDay: 5000,
          policy: { preset: 'recommended', digest: EVERY_DAY },
        },
      },
    },
  };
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
