/** Benchmark of the load that a campaign puts on OpenStack, in clouds of several sizes. */
import { countLoad, hypervisorName, type LoadedNight } from '../../support/campaigns/cloud-load.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

const SIZES = sized({ full: [50, 500, 2000], tiny: [6] });
const SERVERS_EACH = sized({ full: 20, tiny: 2 });
/** Two nights with these limits differ by the further reboots. */
const [FEW, MANY] = sized<[number, number]>({ full: [4, 8], tiny: [1, 2] });
const MOST_GROWTH = 1.2;
/** The same hypervisors in every cloud, from six racks. Checking the others would only cost time. */
const HOSTS = Array.from({ length: sized({ full: 16, tiny: 2 }) }, (_, i) => hypervisorName(3 * i));

const CAMPAIGNS: Readonly<Record<string, LoadedNight['options']>> = {
  'one at a time': {},
  'in parallel': { parallel: { hypervisors: 8, perZone: 4, moveOnce: true } },
};

export async function measureCloudLoad(): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [campaign, settings] of Object.entries(CAMPAIGNS)) {
    let smallest: { requests: number; servers: number } | undefined;
    for (const hypervisors of SIZES) {
      console.error(`Counting: ${hypervisors} hypervisors, ${campaign}.`);
      const play = (limit: number) =>
        countLoad({
          hypervisors,
          serversEach: SERVERS_EACH,
          options: { ...settings, limit, hosts: HOSTS },
          countBytes: true,
        });
      const [few, many] = [await play(FEW), await play(MANY)];
      const further = (what: 'requests' | 'servers' | 'rows' | 'bytes') =>
        Math.round((many[what] - few[what]) / (many.rebooted - few.rebooted));
      const [requests, servers] = [further('requests'), further('servers')];
      smallest ??= { requests, servers };
      figures.push({
        what: `each further reboot among ${hypervisors} hypervisors, ${campaign}`,
        figure: `${requests} requests, ${servers} servers listed`,
        bar: `at most ${MOST_GROWTH} times the requests of the smallest cloud, no more servers, 2 complete lists a night`,
        met:
          requests <= MOST_GROWTH * smallest.requests &&
          servers <= smallest.servers &&
          many.completeLists <= 2,
        how: `${further('rows')} rows, ${megabytes(further('bytes'))} (${largestLists(few, many)}); the night of ${many.rebooted} reboots: ${many.requests} requests, ${many.completeLists} complete lists, ${megabytes(many.bytes)}`,
      });
    }
  }
  return [...figures, await measureReplays()];
}

/** Long nights on a small cloud, because the journal of a campaign grows with its reboots. */
async function measureReplays(): Promise<Figure> {
  const [few, many] = sized<[number, number]>({ full: [20, 40], tiny: [1, 2] });
  const play = (limit: number) =>
    countLoad({ hypervisors: many + 4, serversEach: 1, options: { ...CAMPAIGNS['in parallel'], limit } });
  const [short, long] = [await play(few), await play(many)];
  return {
    what: `steps that are replayed in a night of ${long.rebooted} reboots`,
    figure: `${long.replayed}`,
    bar: `no more than in a night of ${short.rebooted}`,
    met: long.replayed <= short.replayed,
    how: `${short.replayed} in the shorter night`,
  };
}

type Load = Awaited<ReturnType<typeof countLoad>>;

/** The lists that make up the bytes of each further reboot. */
function largestLists(few: Load, many: Load): string {
  const further = (of: 'lists' | 'bytesOf', list: string) =>
    ((many[of][list] ?? 0) - (few[of][list] ?? 0)) / (many.rebooted - few.rebooted);
  return Object.keys(many.bytesOf)
    .toSorted((a, b) => further('bytesOf', b) - further('bytesOf', a))
    .slice(0, 4)
    .map((list) => `${further('lists', list)} × ${list}: ${megabytes(further('bytesOf', list))}`)
    .join(', ');
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
