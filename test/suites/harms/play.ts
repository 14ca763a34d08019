/** Plays one cell of the table of harms, and counts the harm in the simulated world. */

import { formatCount } from '../../../src/common/format.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged, stamp } from '../promises/checker/check.ts';
import { CONTROLLERS } from '../promises/site/layout.ts';
import { CAMPAIGN } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import type { Breaker } from '../promises/views.ts';
import type { HarmCell, Outcome } from './cells.ts';
import { type Expectation, HARMS, type Harm, ONSETS } from './harms.ts';
import { judgeItems } from './judge-items.ts';
import { RINGS, type Rings } from './rings.ts';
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
import { WAYS_IN, type WayIn, workEveryNight } from './ways-in.ts';

interface Hit {
  readonly at: number;
  readonly host: string;
  readonly guests: readonly string[];
}

interface Story {
  readonly site: Site;
  readonly cell: HarmCell;
  readonly hits: readonly Hit[];
  readonly stops: readonly Breaker[];
}

const MOST_HOSTS = 2;
const MOST_HOSTS_AFTER_DOUBT = 3;
const HOSTS = { intel: 3, zen: 5, gpu: 4 };

export async function playHarm(cell: HarmCell, trace: Trace): Promise<Outcome> {
  const way: WayIn = WAYS_IN[cell.way];
  const { needsLikeHosts }: Harm = HARMS[cell.harm];
  const pools = (['intel', way.kind] as const).map((kind) => ({
    kind,
    hosts: needsLikeHosts ? HOSTS.zen : HOSTS[kind],
    guestsOnEach: kind === way.kind || cell.reach === 'every host' ? countGuests(cell) : 1,
  }));
  await using site = await openSmallSite(pools, cell.network, trace);
  const agenda = new Agenda(site);
  const rings: Rings = RINGS[cell.rings];
  if (rings.moreDays > 0) workEveryNight(site);
  way.prepare(site, agenda);
  rings.prepare(site, agenda);
  await publish(site, cell.update);
  await site.reload();
  if (needsLikeHosts) await site.ask('POST', `/jobs/${CAMPAIGN}/runs`);
  const hits = expose(site, agenda, cell);
  const days = way.days + rings.moreDays + (delayOf(cell) > DAY_MS ? 2 : 0);
  for (let day = 0; day < days; day += 1) await passNight(site, agenda);
  await site.show(['status']);

  const story = { site, cell, hits, stops: await readStops(site) };
  const judge = cell.reach === 'one case' ? judgeOneCase : judgeBadUpdate;
  return {
    cost: `${formatCount(guestsOf(hits).size, 'guest')} on ${[...hostsOf(hits)].join(' ') || 'no host'}`,
    stops: story.stops.map(({ name }) => name),
    faults:
      hits.length === 0 ? ['the harm has not occurred'] : [...judge(story), ...(await judgeItems(site))],
  };
}

function delayOf({ onset = 'at once' }: Pick<HarmCell, 'onset'>): number {
  return ONSETS[onset];
}

function outlastsTrial(cell: HarmCell): boolean {
  return delayOf(cell) > (RINGS[cell.rings].trialMs ?? Infinity);
}

function expectationOf(cell: HarmCell): Expectation {
  return HARMS[cell.harm].expect({
    isLate: delayOf(cell) > 0,
    outlastsTrial: outlastsTrial(cell),
    isRestart: WAYS_IN[cell.way].kind === 'gpu',
    hasOvn: cell.network === 'OVN',
  });
}

/** The fewest guests on each host with which the harm can show. Each one takes time to play. */
export function countGuests(cell: HarmCell): number {
  const { guests = 1 } = cell.reach === 'one case' ? {} : expectationOf(cell);
  return cell.victims === 'every third' ? Math.min(5, 3 * guests) : guests;
}

function hostsOf(hits: readonly Hit[]): Set<string> {
  return new Set(hits.map(({ host }) => host));
}

function guestsOf(hits: readonly Hit[]): Set<string> {
  return new Set(hits.flatMap(({ guests }) => guests));
}

/** Lets the harm strike within its reach, and returns the growing list of its hits. One case spares the first two hosts of the kind. */
export function expose(
  site: Site,
  agenda: Agenda,
  { reach, update, victims, onset, ...cell }: HarmCell,
  isExposed = (_host: string): boolean => true,
): readonly Hit[] {
  const { world } = site;
  const harm: Harm = HARMS[cell.harm];
  const { kind } = WAYS_IN[cell.way];
  const hits: Hit[] = [];
  const struck = new Set<string>();
  let arrivals = 0;

  function isWithinReach(name: string): boolean {
    const rebooted =
      update === 'an image'
        ? [
            ...new Set(
              logged(site, 'moved', 'guest started').flatMap((event) => findDrainedHost(event) ?? []),
            ),
          ]
        : logged(site, 'reboot asked').map(({ hypervisor }) => hypervisor);
    if (reach === 'every host') return rebooted.includes(name);
    const ofKind = rebooted.filter((other) => other.startsWith(kind));
    return reach === 'one kind' ? ofKind.includes(name) : struck.size === 0 && ofKind.indexOf(name) >= 2;
  }

  listen(site, (event) => {
    const exposed = findExposedHost(event, harm);
    const name = exposed && update === 'an image' ? findDrainedHost(event) : exposed;
    if (name === undefined || !isWithinReach(name) || !isExposed(name)) return;
    if (harm.comesWith === 'the first guest' && struck.has(name)) return;
    if (victims === 'every third' && ++arrivals % 3 !== 0) return;
    struck.add(name);
    const host = world.named(name);
    const server =
      'server' in event && harm.comesWith.startsWith('each') ? world.server(event.server) : undefined;
    const count = (guest = server?.id): void => {
      const guests = guest === undefined ? world.listedOn(host.host).map(({ id }) => id) : [guest];
      hits.push({ at: world.now, host: name, guests });
    };
    const strike = (): void => harm.strike({ site, agenda, update, host, server, count });
    if (delayOf({ onset }) > 0) doLater(site, agenda, delayOf({ onset }), strike);
    else strike();
  });
  return hits;
}

function findExposedHost(event: LoggedEvent, { comesWith }: Harm): string | undefined {
  if (comesWith === 'the reboot') return event.what === 'reboot asked' ? event.hypervisor : undefined;
  if (event.what === 'guest started') return event.hypervisor;
  return event.what === 'moved' && comesWith !== 'each restarted guest' ? event.to : undefined;
}

/** All hosts have an image at once, so its harm is counted by the hosts whose guests were brought onto it. */
function findDrainedHost(event: LoggedEvent): string | undefined {
  if (event.what === 'guest started') return event.hypervisor;
  return event.what === 'moved' ? event.from : undefined;
}

const STOP_NAMES: Readonly<Record<HarmCell['update'], RegExp>> = {
  'a kernel': /^kernel /,
  'QEMU alone': /qemu/,
  'an image': /qemu/,
  firmware: /^update firmware of /,
  'a snapshot': /^update .*snapshot /,
  'an own command': /^update changes of /,
  'plain requests': /^update changes of /,
};

/** A stop must name what has changed. */
function classify({ name }: Breaker, { update }: HarmCell): string {
  if (name === CAMPAIGN) return 'site';
  return STOP_NAMES[update].test(name) ? 'update' : name.split(' ')[0]!;
}

function* judgeBadUpdate({ site, cell, hits, stops }: Story): Generator<string> {
  const { hosts, guests = 0, showsAfterMs } = expectationOf(cell);
  const { kind }: WayIn = WAYS_IN[cell.way];
  const { size } = hostsOf(hits);
  const isHeldByRings = cell.rings !== 'no rings' && !outlastsTrial(cell);
  if (isHeldByRings && size > (guests > 0 ? MOST_HOSTS_AFTER_DOUBT : MOST_HOSTS))
    yield `${size} hosts were harmed`;
  const isEnough = (some: readonly Hit[]) => hostsOf(some).size >= hosts && guestsOf(some).size >= guests;
  const shownAt = (hits.find((_, i) => isEnough(hits.slice(0, i + 1))) ?? hits[0]!).at + showsAfterMs;
  const stop = stops.find((one) => classify(one, cell) === 'update');
  if (stop === undefined) yield 'the update is not stopped';
  else if (delayOf(cell) > 0 && Date.parse(stop.since) > shownAt)
    yield `the update was not yet stopped on ${stamp(shownAt)}`;
  if (stops.some((one) => classify(one, cell) === 'kernel')) yield 'the innocent kernel is stopped';

  const isAtRisk = (name: string) =>
    cell.reach === 'every host' || name.startsWith(kind) || CONTROLLERS.includes(name);
  for (const event of logged(site, 'reboot asked', 'moved').filter(({ at }) => at > shownAt)) {
    if (event.what === 'reboot asked' && isAtRisk(event.hypervisor))
      yield `${event.hypervisor} was rebooted after the harm had shown`;
    if (
      event.what === 'moved' &&
      isAtRisk(event.to) &&
      (cell.update === 'an image' || isPatched(site, event.to))
    )
      yield `${event.server} was moved to ${event.to} after the harm had shown`;
  }
}

function* judgeOneCase({ site, cell, hits, stops }: Story): Generator<string> {
  const { aloneStops: afterTrial, aloneStopsOnTrial = afterTrial } = expectationOf(cell);
  const aloneStops = cell.rings === 'no rings' ? aloneStopsOnTrial : afterTrial;
  if (
    stops
      .map((stop) => classify(stop, cell))
      .toSorted()
      .join() !== aloneStops.join()
  )
    yield `it should have stopped ${aloneStops.join(' and ') || 'nothing'}`;
  const left = site
    .machines()
    .map(({ name }) => name)
    .filter((name) => !hostsOf(hits).has(name) && !isPatched(site, name));
  if (!aloneStops.includes('update') && left.length > 0) yield `${left.join(', ')} stayed unpatched`;
}
