/** Benchmark: what a dry run costs a real daemon whose host keys are hashed. The simulated cloud runs in this process. */
import { createHmac, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import type { FleetFile } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { openSimulator, type Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { eventually } from '../../support/engine.ts';
import { BINARY, openSite } from '../../support/nightshift.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';
import type { Figure } from './figures.ts';
import { fullFleet } from './full-fleet.ts';
import { sized } from './size.ts';

const HYPERVISORS = sized({ full: 700, tiny: 4 });
/** A host usually has three keys. Here they are the same. */
const KEYS_PER_HOST = 3;
const MOST_RATIO = 0.75;
const MOST_STALL_MS = 1000;
const PATIENCE_MS = 3_600_000;
const TICKS_PER_SECOND = 100;
/** 0.6.0 does not know `removeOldKernels`. */
const OPTIONS = { ...STARTER_OPTIONS, removeOldKernels: undefined, isolatedAggregates: ['gpu'] };
const CAMPAIGN = { words: ['reboot-hypervisors'], reports: `${HYPERVISORS} hypervisors need a reboot` };
/** The number of hypervisors, and the seconds that their preview may take. */
const OUTAGES = [
  [sized({ full: 40, tiny: 2 }), 15],
  [HYPERVISORS, 60],
] as const;

/** `against` is a checkout of 0.6.0, which gets the same cloud with plain host keys. */
export async function measureDryRun(against: string | undefined): Promise<Figure[]> {
  const { fleet, simulator, plain } = await openCloud();
  try {
    const { cpuSeconds, stallMs, words } = await dryRun(simulator, BINARY, plain.map(hashName));
    const what = `a dry run for ${HYPERVISORS} hypervisors with ${fleet.servers.length} servers`;
    const figures: Figure[] = [
      {
        what: `CPU time of ${what}`,
        figure: `${cpuSeconds.toFixed(0)} s`,
        how: 'n=1, all threads of the daemon',
      },
      {
        what: 'its longest stall',
        figure: `${stallMs} ms`,
        bar: `< ${MOST_STALL_MS} ms`,
        met: stallMs < MOST_STALL_MS,
        how: 'CPU time of the main thread',
      },
      { what: 'words in its report', figure: String(words), how: 'the output of show' },
    ];
    if (against === undefined) return figures;
    const earlier = await dryRun(simulator, resolve(against, 'src/nightshift.js'), plain);
    const ratio = cpuSeconds / earlier.cpuSeconds;
    const how = `that took ${earlier.cpuSeconds.toFixed(0)} s, with a stall of ${earlier.stallMs} ms and ${earlier.words} words`;
    const bar = `≤ ${MOST_RATIO} ×`;
    return [
      ...figures,
      {
        what: 'its CPU time against 0.6.0',
        figure: `${ratio.toFixed(2)} ×`,
        bar,
        met: ratio <= MOST_RATIO,
        how,
      },
    ];
  } finally {
    await simulator.close();
  }
}

/** The preview of an outage, for a rack and for the whole cloud. Every second server boots from a volume. */
export async function* measureOutagePreviews(): AsyncIterable<Figure> {
  const { fleet, simulator, plain } = await openCloud();
  for (const [i, server] of Object.values(simulator.world.state.servers).entries())
    if (i % 2 === 0) server.source = { kind: 'volume', id: `root-${server.id}`, properties: {} };
  try {
    for (const [count, mostSeconds] of OUTAGES) {
      // The first ones have GPUs, which would leave nothing to move.
      const hosts = fleet.hypervisors.slice(-count).map(({ name }) => name);
      const [from, until] = [30, 31].map((days) => toIso(Date.now() + days * DAY_MS).slice(0, 10));
      const options = [`hypervisor=${hosts.join()}`, `from=${from}T05:00`, `until=${until}T18:00`];
      const given = [...options, 'reason=The power is cut', 'stopServers=true'];
      const { cpuSeconds, stallMs } = await dryRun(simulator, BINARY, plain.map(hashName), {
        words: ['drain-hypervisor', ...given.flatMap((option) => ['--option', option])],
        reports: `(${count} hypervisors) are out`,
      });
      yield {
        what: `CPU time of the preview of an outage of ${count} of ${HYPERVISORS} hypervisors`,
        figure: `${cpuSeconds.toFixed(1)} s, with a stall of ${stallMs} ms`,
        bar: `< ${mostSeconds} s and < ${MOST_STALL_MS} ms`,
        met: cpuSeconds < mostSeconds && stallMs < MOST_STALL_MS,
        how: `n=1, all threads of the daemon; ${fleet.servers.length} servers`,
      };
    }
  } finally {
    await simulator.close();
  }
}

async function openCloud() {
  const fleet = withSmallerServers(fullFleet({ seed: 3001, size: HYPERVISORS }));
  const simulator = await openSimulator({ seed: 3001, hypervisors: 0, servers: 0, fleet, clock: Date });
  for (const host of Object.values(simulator.world.state.hypervisors))
    Object.assign(host, {
      kernels: [host.boot.kernel],
      packages: { mirror: { kernel: '6.1.0-50-amd64' } },
    });
  const lines = simulator.ssh.knownHosts.trim().split('\n');
  return { fleet, simulator, plain: lines.flatMap((line) => Array<string>(KEYS_PER_HOST).fill(line)) };
}

async function dryRun(
  { env, ssh }: Simulator,
  binary: string,
  knownHosts: readonly string[],
  { words, reports } = CAMPAIGN,
) {
  const NODE_OPTIONS = `--import=${join(import.meta.dirname, 'report-stalls.ts')}`;
  const site = await openSite({ binary, env: { ...env, NODE_OPTIONS } });
  const settings = {
    dryRun: false,
    patchWithin: '14d',
    timezone: 'UTC',
    stateDir: 'state',
    http: { listen: '127.0.0.1:0' },
    ssh: { user: ssh.user, key: 'file:ssh-key', knownHosts: 'known-hosts', addresses: ssh.addresses },
    mail: { folder: 'mail' },
    operators: { mail: ['ops@example.org'] },
    // A busy machine must not make the daemon repeat a step.
    engine: { leaseMs: 120_000 },
    windows: { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00' } },
    jobs: {
      'reboot-hypervisors': {
        armed: false,
        window: 'nightly',
        schedule: '30 22 * * mon-thu',
        options: OPTIONS,
      },
    },
  };
  try {
    site.write('nightshift.yaml', JSON.stringify(settings));
    site.write('ssh-key', ssh.key);
    site.write('known-hosts', `${knownHosts.join('\n')}\n`);
    const daemon = site.start('daemon');
    await daemon.says(/ready|listen/i);
    const readCpuSeconds = async (signalCount: number): Promise<number> => {
      daemon.child.kill('SIGUSR2');
      await daemon.says(`stall ${signalCount}: `);
      const [user, system] = readFileSync(`/proc/${daemon.child.pid}/stat`, 'utf8')
        .split(') ')[1]!
        .split(' ')
        .slice(11);
      return (Number(user) + Number(system)) / TICKS_PER_SECOND;
    };

    const before = await readCpuSeconds(1);
    const started = await site.start('--json', 'run', ...words).ended;
    const { id } = JSON.parse(started.out) as { id: string };
    const hasEnded = async () => (await site.redis.hget(`{nightshift}:run:${id}`, 'endedAt')) !== null;
    await eventually('the end of the dry run', hasEnded, PATIENCE_MS);
    const cpuSeconds = (await readCpuSeconds(2)) - before;

    const { out: report } = await site.start('show', id).ended;
    if (!report.replaceAll(/\s+/g, ' ').includes(reports))
      throw new Error(`the dry run does not say "${reports}":\n${report.slice(0, 2000)}`);
    daemon.child.kill('SIGKILL');
    const stallMs = Number(/stall 2: (\d+)/.exec((await daemon.ended).out)?.[1]);
    return { cpuSeconds, stallMs, words: report.trim().split(/\s+/).length };
  } finally {
    await site.close();
  }
}

/** Splits the largest servers that can move, which gives about 15 servers to each hypervisor. */
function withSmallerServers(fleet: FleetFile): FleetFile {
  const parts = [
    { suffix: '', vcpus: 8, ramMb: 32_768 },
    { suffix: 'b', vcpus: 4, ramMb: 16_384 },
    { suffix: 'c', vcpus: 4, ramMb: 16_384 },
  ];
  const servers = fleet.servers.flatMap((server) =>
    server.ramMb < 65_536 || server.pinned
      ? [server]
      : parts.map(({ suffix, ...size }) => ({ ...server, ...size, id: `${server.id}${suffix}` })),
  );
  return { ...fleet, servers };
}

/** As `ssh-keygen -H` does. */
function hashName(line: string): string {
  const salt = randomBytes(20);
  const hash = (name: string) => createHmac('sha1', salt).update(name).digest('base64');
  return line.replace(/^\S+/, (name) => `|1|${salt.toString('base64')}|${hash(name)}`);
}
