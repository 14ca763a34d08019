/** Benchmark: what a dry run costs a real daemon whose host keys are hashed. The simulated cloud runs in this process. */
import { createHmac, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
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

/** `against` is a checkout of 0.6.0, which gets the same cloud with plain host keys. */
export async function measureDryRun(against: string | undefined): Promise<Figure[]> {
  const fleet = withSmallerServers(fullFleet({ seed: 3001, size: HYPERVISORS }));
  const simulator = await openSimulator({ seed: 3001, hypervisors: 0, servers: 0, fleet, clock: Date });
  try {
    for (const host of Object.values(simulator.world.state.hypervisors))
      Object.assign(host, {
        kernels: [host.boot.kernel],
        packages: { mirror: { kernel: '6.1.0-50-amd64' } },
      });
    const lines = simulator.ssh.knownHosts.trim().split('\n');
    const plain = lines.flatMap((line) => Array<string>(KEYS_PER_HOST).fill(line));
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

async function dryRun({ env, ssh }: Simulator, binary: string, knownHosts: readonly string[]) {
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
    const started = await site.start('--json', 'run', 'reboot-hypervisors').ended;
    const { id } = JSON.parse(started.out) as { id: string };
    const hasEnded = async () => (await site.redis.hget(`{nightshift}:run:${id}`, 'endedAt')) !== null;
    await eventually('the end of the dry run', hasEnded, PATIENCE_MS);
    const cpuSeconds = (await readCpuSeconds(2)) - before;

    const { out: report } = await site.start('show', id).ended;
    if (!report.includes(`${HYPERVISORS} hypervisors need a reboot`))
      throw new Error(`the dry run has not found every update:\n${report.slice(0, 2000)}`);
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
