/** Plays one pair: the row comes about, the column meets it, and people then follow all advice until the work is done. */
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { type FleetFile, parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import type { SimulatedHypervisor } from '../../../src/simulation/cloud/state.ts';
import { Agenda } from '../promises/agenda.ts';
import { operatorMails, stamp } from '../promises/checker/check.ts';
import { Checker } from '../promises/checker/index.ts';
import { listUnfinished } from '../promises/checker/it-finishes.ts';
import { EVENTS, type EventName } from '../promises/events/index.ts';
import { followStatus } from '../promises/people/operators.ts';
import { followOwnersMails } from '../promises/people/owners.ts';
import { FIRST_KERNEL, GPU_SERVER, kernelRelease, type Layout } from '../promises/site/layout.ts';
import { openSite, type Site } from '../promises/site/site.ts';
import { FIRST_MORNING, START } from '../promises/site/start.ts';
import { flatText, mentions } from '../promises/wording.ts';
import { COLUMNS, type Column } from './columns.ts';
import type { Pair } from './pairs.ts';
import { ROWS, type Row } from './rows.ts';
import { watchTruth } from './truth/index.ts';

/** A ring, a weekend and two notices fit into this. */
const MOST_DAYS_TO_FINISH = 21;

/** Returns what was wrong. */
export async function playPair(pair: Pair, trace: (text: string, at?: number) => void): Promise<string[]> {
  const row: Row = ROWS[pair.row];
  await using site = await openSiteFor(row, trace);
  const [agenda, checker] = [new Agenda(site), new Checker(site)];
  const judgeTruth = watchTruth(site, agenda);
  for (const { what, hosts, at = START, until = at } of row.events) {
    const turn = { dice: { chance: 1 }, until, hosts: hosts?.map((name) => site.world.named(name)) };
    agenda.add({ at, take: () => agenda.begin(what, turn) });
  }
  let faults: string[] | undefined;
  agenda.add({
    at: row.at ?? row.decidedAt,
    isUrgent: true,
    isDue: () => row.at === undefined && row.findHost(site) !== undefined,
    take: async () => (faults = await meet(site, agenda, pair)),
  });

  const read = { operators: 0, owners: 0 };
  const unread = (reader: keyof typeof read) =>
    site.relay.mails.slice(read[reader], (read[reader] = site.relay.mails.length));
  const lastMorning = row.decidedAt + MOST_DAYS_TO_FINISH * DAY_MS;
  for (let morning = FIRST_MORNING; morning < lastMorning; morning += DAY_MS) {
    await agenda.passUntil(morning);
    const views = (await checker.look())!;
    if (faults === undefined) continue;
    if (faults.length + checker.breaches.length > 0) break;
    const lasting = site.history.during(Object.keys(EVENTS), morning);
    if (lasting.length === 0 && listUnfinished(site, views).length === 0) break;
    if (lasting.every(({ what }) => what === 'planned outage')) await followStatus(site, unread('operators'));
    await followOwnersMails(site, unread('owners'));
  }
  if (faults?.length === 0 && checker.breaches.length === 0) await checker.look({ isEnd: true });
  const found = [...faults!, ...checker.breaches.map(({ fault }) => fault)];
  if (found.length > 0) return found;
  return [...(row.isKnownToBeOut ? [] : listUnreported(site, COLUMNS[pair.column])), ...(await judgeTruth())];
}

export async function openSiteFor(
  row: Pick<Row, 'fleet' | 'configure'>,
  trace: (text: string, at?: number) => void,
): Promise<Site> {
  const layout: Layout = {
    seed: 1,
    hypervisors: row.fleet.length,
    gpuNodes: 0,
    percentFull: 0,
    repairs: 'nothing',
    hasAttentiveOperators: false,
  };
  const site = await openSite(layout, trace, fleetOf(row.fleet));
  if (row.configure) {
    row.configure(site);
    await site.reload();
  }
  return site;
}

function listUnreported(site: Site, { events, mustBeReported }: Column): string[] {
  return (mustBeReported ? site.history.during(events, 0, Infinity).slice(0, 1) : []).flatMap(
    ({ what, subject = '', from, until }) =>
      operatorMails(site, from, until).some((mail) => mentions(flatText(mail), subject))
        ? []
        : `no mail has named ${subject} to operators after "${what}" on ${stamp(from)}`,
  );
}

/** Returns why the meeting has not happened, if it has not. */
async function meet(site: Site, agenda: Agenda, pair: Pair): Promise<string[]> {
  const [row, column]: [Row, Column] = [ROWS[pair.row], COLUMNS[pair.column]];
  const host = row.findHost(site);
  if (host === undefined)
    return [`there was no meeting, because ${pair.row} had not come about by ${stamp(site.world.now)}`];
  const stage = row.stage && (await readStage(site, host));
  if (stage !== row.stage)
    return [`there was no meeting, because ${host.name} was ${stage}, and not ${row.stage}`];
  site.trace(`MEETING: ${pair.column} on ${host.name}`);
  const aim = column.isAimedAtTarget ? findLikelyTarget(site, host) : host;
  const earlier = site.history.all.length;
  const endOf = (what: EventName): number => {
    if (column.hours !== undefined && what === column.events.at(-1))
      return site.world.now + column.hours * HOUR_MS;
    return EVENTS[what].hours ? row.decidedAt : site.world.now;
  };
  for (const what of column.events)
    await agenda.begin(what, { dice: { chance: 1 }, until: endOf(what), hosts: [aim] });
  const hasBegun = site.history.all.length - earlier === column.events.length;
  const mayBeRefused = column.mayBeRefused && !row.accepts?.includes(pair.column);
  return hasBegun || mayBeRefused ? [] : [`${pair.column} of ${host.name} was refused`];
}

function findLikelyTarget({ hosts, world }: Site, source: SimulatedHypervisor): SimulatedHypervisor {
  const rate = ({ disabled, host }: SimulatedHypervisor) => (disabled ? 1000 : world.aboard(host).length);
  return hosts()
    .filter((one) => one !== source)
    .toSorted((a, b) => rate(a) - rate(b))[0]!;
}

async function readStage({ readJson }: Site, { name }: SimulatedHypervisor): Promise<string | undefined> {
  const { drains } = await readJson<{ drains: { hypervisor: string; stage: string }[] }>('/drains');
  return drains.find(({ hypervisor }) => hypervisor === name)?.stage;
}

/** All servers belong to one project, so that a rule for it concerns each of them. */
function fleetOf(fleet: Row['fleet']): FleetFile {
  const kernel = { running: kernelRelease(FIRST_KERNEL), next: kernelRelease(FIRST_KERNEL) };
  const hypervisors = fleet.map((_, i) => ({
    name: `hv0${i + 1}`,
    vcpus: 128,
    ramMb: 262_144,
    diskGb: 4000,
    kernel,
  }));
  const { movable, pinned } = GPU_SERVER;
  const servers = fleet
    .flatMap(([plain, withGpu], i) =>
      Array.from({ length: plain + withGpu }, (_, n) => ({
        hypervisor: hypervisors[i]!.name,
        ...(n >= plain && { movable, pinned }),
      })),
    )
    .map((server, i) => ({
      id: `vm-${101 + i}`,
      vcpus: 4,
      ramMb: 16_384,
      diskGb: 20,
      project: 'genomics',
      ...server,
    }));
  return parseFleet(
    JSON.stringify({ format: 'fleet/1', name: 'site', hypervisors, servers }),
    'the fleet of the row',
  );
}
