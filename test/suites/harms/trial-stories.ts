/** Stories that the tables are too small or too short for: hangs long after a move, guests that come and go, and the wave. */
import { formatCount } from '../../../src/common/format.ts';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { afflictGuest } from '../../../src/simulation/cloud/guest-life.ts';
import { purgeServer, settleOn } from '../../../src/simulation/cloud/servers.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged, stamp } from '../promises/checker/check.ts';
import type { Site } from '../promises/site/site.ts';
import { FIRST_MORNING, START } from '../promises/site/start.ts';
import type { Outcome } from './cells.ts';
import { setRingDays } from './rings.ts';
import {
  doLater,
  isPatched,
  listen,
  openSmallSite,
  passNight,
  publish,
  readStops,
  type Trace,
} from './small-site.ts';
import { workEveryNight } from './ways-in.ts';

interface TrialStory {
  /** Default: six hosts of one kind, with three guests on each. */
  readonly pools?: Parameters<typeof openSmallSite>[0];
  /** The guests that come to the update from the time `from` on hang after so many hours. */
  readonly hangs?: { readonly afterHours: number; readonly from?: number };
  /** How many hosts have the update after each night. */
  readonly patched: readonly number[];
  prepare?(site: Site, agenda: Agenda): void;
}

const TWO_KINDS = [
  { kind: 'intel', hosts: 6, guestsOnEach: 3 },
  { kind: 'zen', hosts: 4, guestsOnEach: 3 },
] as const;
const AFTER_FIRST_RING = START + 11 * HOUR_MS;
/** At sites of this size, two silent guests in a day stop an update at any stage. */
const ENOUGH_HANGS = 2;
const STOPPED_WITHIN_MS = 3 * HOUR_MS;

const STORIES = {
  'guests hang after the trial': { pools: TWO_KINDS, hangs: { afterHours: 30 }, patched: [2, 8, 8] },
  'the guests of a later ring hang': {
    pools: [{ kind: 'intel', hosts: 10, guestsOnEach: 2 }],
    hangs: { afterHours: 6, from: FIRST_MORNING },
    patched: [2, 5, 5],
    prepare({ options }) {
      options.rings = [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 3 }, 'all'];
    },
  },
  'guests hang after 36 hours of a trial that was made longer': longerTrial(36),
  'guests hang after 40 hours of a trial that was made longer': longerTrial(40),
  'owners delete the guests of the ring after minutes': {
    patched: [2, 3, 6],
    prepare(site, agenda) {
      agenda.add({
        at: AFTER_FIRST_RING,
        take: () => listRingGuests(site).map(({ id }) => purgeServer(site.world, id)),
      });
    },
  },
  'an operator moves the guests within the ring': {
    patched: [2, 6],
    prepare(site, agenda) {
      const { world } = site;
      function moveAll(): void {
        const empty = site
          .hosts()
          .find(({ name, host }) => isPatched(site, name) && !world.aboard(host).length);
        for (const guest of listRingGuests(site)) settleOn(world, guest, empty!.host);
      }
      agenda.add({ at: FIRST_MORNING, take: moveAll });
    },
  },
  'no guest lives on the update for more than eight hours': {
    pools: [{ kind: 'intel', hosts: 8, guestsOnEach: 1 }],
    patched: [2, 3, 4, 8],
    prepare(site, agenda) {
      listen(site, (event) => {
        if (event.what === 'moved' && isPatched(site, event.to))
          agenda.add({
            at: site.world.now + 8 * HOUR_MS - MINUTE_MS,
            take: () => purgeServer(site.world, event.server),
          });
      });
    },
  },
  'a wave goes before the rest': {
    pools: [{ kind: 'intel', hosts: 15, guestsOnEach: 1 }],
    patched: [2, 12, 15],
  },
} satisfies Record<string, TrialStory>;

export const TRIAL_CELLS = (Object.keys(STORIES) as (keyof typeof STORIES)[]).map(
  (story) => ({ trial: 'a story of a trial', story }) as const,
);

function longerTrial(afterHours: number): TrialStory {
  return {
    hangs: { afterHours },
    patched: [2, 2, 2, 2, 2],
    prepare: (site, agenda) => agenda.add({ at: FIRST_MORNING, take: () => setRingDays(site, 3) }),
  };
}

function listRingGuests(site: Site) {
  return site.hosts().flatMap(({ name, host }) => (isPatched(site, name) ? site.world.aboard(host) : []));
}

export async function playTrialStory(cell: (typeof TRIAL_CELLS)[number], trace: Trace): Promise<Outcome> {
  const story: TrialStory = STORIES[cell.story];
  const { pools = [{ kind: 'intel', hosts: 6, guestsOnEach: 3 }], hangs } = story;
  await using site = await openSmallSite(pools, 'OVN', trace);
  const { world } = site;
  const agenda = new Agenda(site);
  workEveryNight(site);
  story.prepare?.(site, agenda);
  await publish(site, 'a kernel');
  await site.reload();
  const hungAt: number[] = [];
  listen(site, (event) => {
    if (hangs === undefined || event.what !== 'moved' || !isPatched(site, event.to)) return;
    if (world.now < (hangs.from ?? 0)) return;
    doLater(site, agenda, hangs.afterHours * HOUR_MS, () => {
      hungAt.push(world.now);
      afflictGuest(world, world.server(event.server)!, { what: 'guests hang' });
    });
  });
  const patched: number[] = [];
  while (patched.length < story.patched.length) {
    await passNight(site, agenda);
    patched.push(site.hosts().filter(({ name }) => isPatched(site, name)).length);
  }
  await site.show(['status']);

  const stops = await readStops(site);
  const stoppedAt = Date.parse(stops.find(({ name }) => name.startsWith('kernel '))?.since ?? '');
  const enoughAt = hungAt[ENOUGH_HANGS - 1] ?? Number.NaN;
  const faults = [
    patched.join() !== story.patched.join() && `the nights ended with ${patched.join(', ')} patched hosts`,
    hangs === undefined && stops.length > 0 && 'it should have stopped nothing',
    hangs !== undefined &&
      !(stoppedAt <= enoughAt + STOPPED_WITHIN_MS) &&
      `the update was not stopped by ${stamp(enoughAt + STOPPED_WITHIN_MS)}`,
  ];
  return {
    cost: hangs
      ? `stopped ${Math.round((stoppedAt - enoughAt) / MINUTE_MS)} minutes after the second hang`
      : `${formatCount(patched.length, 'night')}, ${formatCount(logged(site, 'moved').length, 'migration')}`,
    stops: stops.map(({ name }) => name),
    faults: faults.filter((fault) => fault !== false),
  };
}
