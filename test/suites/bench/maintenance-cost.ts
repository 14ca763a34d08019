/** What a retirement and an outage cost for each of their hosts, in a small set and in a large one. */
import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { openSite } from '../promises/site/site.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

const [SMALL, LARGE] = sized({ full: [12, 200], tiny: [1, 2] });
const SERVERS_PER_HOST = sized({ full: 27, tiny: 1 });
const MOST_GROWTH = 2;

/** A retirement counts until its hosts are disabled, and an outage until its servers are off. */
const WORK = {
  'a retirement': { dates: { by: '2027-04-30' }, minutes: 10, stops: false },
  'an outage': {
    dates: { from: '2027-01-11T15:00', until: '2027-01-11T20:00', ignoreLimits: true },
    minutes: 180,
    stops: true,
  },
};

export async function* measureMaintenances(): AsyncIterable<Figure> {
  for (const [name, work] of Object.entries(WORK)) {
    // Loads and compiles the code.
    for (const hosts of sized({ full: [2], tiny: [] })) await play(work, hosts);
    const [small, large] = [await play(work, SMALL), await play(work, LARGE)];
    for (const unit of ['kB to Redis', 'kB from Redis', 'commands', 'ms of CPU time'] as const) {
      const growth = large[unit] / small[unit];
      yield {
        what: `${name} of ${LARGE} hosts against ${SMALL}: ${unit} for each host`,
        figure: growth.toFixed(2),
        bar: `≤ ${MOST_GROWTH}`,
        met: growth <= MOST_GROWTH,
        how: `n=1, ${large[unit].toFixed(0)} against ${small[unit].toFixed(0)}`,
      };
    }
  }
}

async function play({ dates, minutes, stops }: (typeof WORK)[keyof typeof WORK], hosts: number) {
  const layout = {
    seed: 41,
    hypervisors: 3,
    gpuNodes: 0,
    percentFull: 20,
    repairs: 'nothing',
    hasAttentiveOperators: false,
  } as const;
  await using site = await openSite(layout, () => {}, fleetWith(hosts));
  Object.assign(site.options, { self: [], canary: false });
  Object.assign(site.settings.jobs, { 'drain-hypervisor': { armed: true } });
  await site.reload();
  const redis = new Redis(site.folder.at('state/redis/redis.sock'));
  await redis.config('RESETSTAT');
  const before = process.cpuUsage();

  const options = { hypervisor: 'old', reason: 'A benchmark', stopServers: true, ...dates };
  await site.ask('POST', '/jobs/drain-hypervisor/runs', { go: true, options });
  await site.passUntil(site.world.now + minutes * MINUTE_MS);

  const { user, system } = process.cpuUsage(before);
  const stats = await redis.info('stats');
  redis.disconnect();
  const disabled = site.hosts().filter((host) => host.disabled).length;
  const off = site.servers().filter(({ domain }) => !domain?.running).length;
  if (disabled < hosts || (stops && off < hosts * SERVERS_PER_HOST))
    throw new Error(`Only ${disabled} of ${hosts} hosts are disabled, and ${off} servers are off.`);
  const perHost = (field: string): number => Number(new RegExp(`${field}:(\\d+)`).exec(stats)![1]) / hosts;
  return {
    'kB to Redis': perHost('total_net_input_bytes') / 1000,
    'kB from Redis': perHost('total_net_output_bytes') / 1000,
    commands: perHost('total_commands_processed'),
    'ms of CPU time': (user + system) / 1000 / hosts,
  };
}

/** As many empty hosts stand beside those of the aggregate `old`. */
function fleetWith(count: number) {
  const names = Array.from({ length: 2 * count }, (_, i) => `hv${i + 1}`);
  const kernel = { running: '6.1.0-50-amd64', next: '6.1.0-50-amd64' };
  const hypervisors = names.map((name, i) => ({
    name,
    vcpus: 256,
    ramMb: 1_048_576,
    diskGb: 8000,
    kernel,
    aggregates: [i < count ? 'old' : 'new'],
  }));
  const servers = Array.from({ length: count * SERVERS_PER_HOST }, (_, i) => ({
    id: randomUUID(),
    hypervisor: names[i % count],
    vcpus: 2,
    ramMb: 8192,
    diskGb: 20,
    project: `p${i % 40}`,
    drain: 'stop',
  }));
  return parseFleet(JSON.stringify({ format: 'fleet/1', name: 'site', hypervisors, servers }), 'site');
}
