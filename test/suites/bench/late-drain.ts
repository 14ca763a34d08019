/** Benchmark: the bytes that Redis sends for one hypervisor at the start of a round, and with the rows of a whole round. */
import type { Redis } from 'ioredis';
import { sum } from '../../../src/common/totals.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { countLoad } from '../../support/campaigns/cloud-load.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

const SIZE = sized({ full: { hypervisors: 700, serversEach: 6 }, tiny: { hypervisors: 7, serversEach: 1 } });
const MOST_RATIO = 2;
/** The second drain is the early one. The third has to read the added rows once, and the fourth is the late one. */
const DRAINS = 5;

export async function measureLateDrain(): Promise<Figure[]> {
  const bytesBeforeDrain: number[] = [];
  await countLoad({
    ...SIZE,
    options: { limit: DRAINS, rings: [] },
    async useRedis(world, connections) {
      if (world.log.filter(({ what }) => what === 'cordoned').length === bytesBeforeDrain.length) return;
      bytesBeforeDrain.push(sum(connections.map(({ stream }) => stream.bytesRead)));
      if (bytesBeforeDrain.length === 3) await addRowsOfRound(world, connections[0]!);
    },
  });
  if (bytesBeforeDrain.length < DRAINS)
    throw new Error(`The night has ended after ${bytesBeforeDrain.length} drains.`);
  const megabytesOf = (drain: number) => (bytesBeforeDrain[drain]! - bytesBeforeDrain[drain - 1]!) / 1e6;
  const [early, first, late] = [megabytesOf(2), megabytesOf(3), megabytesOf(4)];
  return [
    {
      what: `Redis output for a drain and reboot late in a round of ${SIZE.hypervisors} hypervisors, against an early one`,
      figure: `${(late / early).toFixed(1)} ×`,
      bar: `≤ ${MOST_RATIO} ×`,
      met: late <= MOST_RATIO * early,
      how: `${late.toFixed(2)} MB against ${early.toFixed(2)} MB; ${first.toFixed(2)} MB if the daemon has to read the round's rows first`,
    },
  ];
}

/** Copies the rows that the first drains have left to the last six sevenths of the hypervisors, and to their servers. */
async function addRowsOfRound({ state }: World, redis: Redis): Promise<void> {
  const hosts = Object.values(state.hypervisors).slice(Math.max(DRAINS + 1, SIZE.hypervisors / 7));
  const names = new Set(hosts.map(({ name }) => name));
  const servers = Object.values(state.servers).filter(({ host }) => names.has(host ?? ''));
  const copyRow = async (table: string, copy: (row: Record<string, object>) => [string, object][]) => {
    const hash = `{load}:table:${table}`;
    const sample = (await redis.hvals(hash)).find((text) => !text.includes('"awaited"'))!;
    await redis.hset(hash, new Map(copy(JSON.parse(sample)).map(([key, row]) => [key, JSON.stringify(row)])));
  };
  await copyRow('watched-servers', (row) =>
    servers.map(({ id, name, host }) => [id, { ...row, id, name, hypervisor: host }]),
  );
  await copyRow('server-moves', (row) => servers.map(({ id }) => [id, row]));
  await copyRow('reboots', (row) => hosts.map(({ name }) => [name, row]));
  await copyRow('untried-hosts', (row) =>
    hosts.map(({ name, boot }) => [name, { ...row, boot: { ...row.boot, bootId: boot.id } }]),
  );
}
