/**
 * Operators plan a power cut for one or two hypervisors. The power then goes at its date, whatever still runs.
 * Or they retire a hypervisor.
 */
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { drawInt, pick } from '../../../../src/simulation/cloud/random.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import type { Site } from '../site/site.ts';
import { type Begun, chooseHost, type EventKind, type Turn, typedTime } from './event-kind.ts';

/** The manual says that servers are shut down half an hour before the start. */
export const STOP_LEAD_MS = 30 * MINUTE_MS;
/** While nothing happens, the simulated daemon looks around only at even hours. */
const CALM_TURN_MS = 2 * HOUR_MS;

export const OUTAGE_EVENTS = {
  'planned outage': { hours: [100, 200], needsDaemon: true, begin: planOutage },
  retirement: { hours: [100, 200], needsDaemon: true, begin: retire },
} satisfies Record<string, EventKind>;

async function planOutage(site: Site, turn: Turn): Promise<Begun | undefined> {
  const { dice, until: eventEnd } = turn;
  const { world, history, options } = site;
  const course = turn.hosts
    ? 'as planned'
    : pick(dice, ['as planned', 'as planned', 'late', 'called off'] as const);
  const until = Math.floor(eventEnd / CALM_TURN_MS) * CALM_TURN_MS - 6 * HOUR_MS;
  const from = until - 12 * HOUR_MS + STOP_LEAD_MS;
  // The last hosts have the GPUs, whose servers cannot move.
  const first = drawInt(dice, 2) === 0 ? site.hosts().length - 2 : drawInt(dice, site.hosts().length);
  const hosts = (turn.hosts ?? site.hosts().slice(first, first + 2)).filter(({ host }) =>
    world.aboard(host).every(({ id }) => id !== options.self),
  );
  const names = hosts.map(({ name }) => name);
  const plannedAt = world.now;
  if (names.length === 0 || from < plannedAt + 60 * HOUR_MS) return undefined;
  if (!(await isAccepted(site, names, { from, until }))) return undefined;

  const endsAt = { 'as planned': until, late: until + 4 * HOUR_MS, 'called off': from - 10 * HOUR_MS }[
    course
  ];
  history.outages.push({ hosts: names, plannedAt, from, until, endsAt });
  if (course === 'called off') {
    const callOff = async (): Promise<void> => {
      for (const name of names) await site.type(['undrain', name]);
    };
    return { subject: course, steps: [{ at: endsAt, take: callOff }] };
  }
  const switchPower = (act: typeof powerOn) => (): void => {
    const dead = history.during(['host dies'], world.now).map(({ subject }) => subject);
    const isThere = (one: SimulatedHypervisor) => site.hosts().includes(one) && !dead.includes(one.name);
    for (const host of hosts.filter(isThere)) act(world, host);
  };
  return {
    subject: course,
    steps: [
      { at: from, take: () => {} },
      { at: from + 10 * MINUTE_MS, take: switchPower(cutPower) },
      { at: endsAt - 10 * MINUTE_MS, take: switchPower(powerOn) },
      { at: until + HOUR_MS, take: () => {} },
    ],
  };
}

/** At the end, the operators remove the host if it is ready and can be spared. Otherwise they change their mind. */
async function retire(site: Site, turn: Turn): Promise<Begun | undefined> {
  const { world } = site;
  const host = chooseHost(turn, site.hosts());
  const from = Math.floor(turn.until / CALM_TURN_MS) * CALM_TURN_MS - 6 * HOUR_MS;
  if (from < world.now + 60 * HOUR_MS || !(await isAccepted(site, [host.name], { from }))) return undefined;
  async function end(): Promise<void> {
    // Repeating the command gives the same retirement another date, so only the last of its events ends it.
    const goesOn = site.history.all.some(
      ({ what, subject, until }) =>
        what === 'retirement' && subject === host.name && until > Math.max(turn.until, world.now),
    );
    if (goesOn || !site.hosts().includes(host)) return;
    const isEmpty = world.bookings(host.host).length === 0;
    if (isEmpty && site.hosts().length > 4) world.retireHypervisor(host);
    else await site.type(['undrain', host.name]);
  }
  return { subject: host.name, end };
}

/** Without `until`, it is a retirement. */
async function isAccepted(
  site: Site,
  names: readonly string[],
  { from, until }: { readonly from: number; readonly until?: number },
): Promise<boolean> {
  site.settings.jobs['drain-hypervisor'] = { armed: true };
  await site.reload();
  const dates =
    until === undefined ? { by: typedTime(from) } : { from: typedTime(from), until: typedTime(until) };
  const reason = until === undefined ? 'The machine is too old' : 'The power is cut';
  const options = { hypervisor: names.join(), ...dates, reason, stopServers: true };
  const isListed = async (): Promise<boolean> => {
    const { drains } = await site.readJson<{ drains: { hypervisor: string; from: string | null }[] }>(
      '/drains',
    );
    return drains.some((one) => one.hypervisor === names[0] && Date.parse(one.from ?? '') === from);
  };
  // An earlier outage may begin at the same time.
  const wasListed = await isListed();
  if (!(await site.ask('POST', '/jobs/drain-hypervisor/runs', { options, go: true, attended: true })))
    return false;
  await site.passUntil(site.world.now + 5 * MINUTE_MS);
  return !wasListed && (await isListed());
}
