/** Compares the history of every hypervisor and server with the simulated world: no act of ours is missing, and none is invented. */
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { readView } from '../../../src/modules/hypervisors/actions/read-view.ts';
import {
  readHostHistory,
  readServerHistories,
} from '../../../src/modules/hypervisors/outlook/history/clients/read-history.ts';
import type { HostEvent } from '../../../src/modules/hypervisors/outlook/history/host-events.ts';
import type { ServerEvent } from '../../../src/modules/hypervisors/outlook/history/server-events.ts';
import { logged, stamp } from '../promises/checker/check.ts';
import type { Site } from '../promises/site/site.ts';

/** An event is dated to the end of its step, and an act to its request. */
const SAME_TIME_MS = 15 * MINUTE_MS;

interface Act {
  readonly what: string;
  /** Absent if Redis dates it, whose clock is not simulated. */
  readonly at?: number | undefined;
}

/** Returns what is wrong. */
export async function compareHistories(site: Site): Promise<string[]> {
  const { engine } = site.daemon!;
  const context = { config: { timezone: 'UTC', jobs: {} }, raw: { config: site.settings } };
  const view = await readView(engine, { ...context, now: new Date(site.world.now) });
  const faults: string[] = [];
  for (const { name } of site.hosts()) {
    const events = await readHostHistory(engine, name, view);
    const wrong = [
      ...judgeHost(site, name, events),
      ...(await compareWithApi(site, `hypervisor/${name}`, events)),
    ];
    faults.push(...wrong.map((fault) => `the history of ${name} ${fault}`));
  }
  const servers = site.servers();
  for (const [i, events] of (await readServerHistories(engine, servers)).entries()) {
    const { id } = servers[i]!;
    const wrong = [...judgeServer(site, id, events), ...(await compareWithApi(site, `server/${id}`, events))];
    faults.push(...wrong.map((fault) => `the history of ${id} ${fault}`));
  }
  return faults;
}

async function compareWithApi(
  site: Site,
  subject: string,
  events: readonly { code: string }[],
): Promise<string[]> {
  if (events.length === 0) return [];
  const { history = [] } = await site.readJson<{ history?: { code?: string; at: string; text: string }[] }>(
    `/why/${subject}`,
  );
  site.trace([`history of ${subject}:`, ...history.map(({ at, text }) => `  ${at}  ${text}`)].join('\n'));
  const shown = history.flatMap(({ code }) => code ?? []).join();
  return shown === events.map(({ code }) => code).join() ? [] : [`is different in the API: ${shown}`];
}

function judgeHost(site: Site, name: string, events: readonly HostEvent[]): string[] {
  const { history, nova } = site;
  const ofPeople = history.all.filter(({ subject }) => subject === name);
  const enablings = nova.enablings.filter(({ hypervisor }) => hypervisor === name);
  const happened: Act[] = [
    ...logged(site, 'reboot asked').flatMap(({ at, hypervisor }) =>
      hypervisor === name ? { what: 'a reboot', at } : [],
    ),
    ...ofPeople.filter(({ what }) => what === 'claim').map(() => ({ what: 'a claim' })),
    ...ofPeople
      .filter(({ what }) => what === 'retirement')
      .map(({ from }) => ({ what: 'a retirement', at: from })),
    ...history.outages.flatMap(({ hosts, plannedAt: at }) =>
      hosts.includes(name) ? { what: 'an outage', at } : [],
    ),
  ];
  const told = events.flatMap((event): Act | [] => {
    const { at, code, facts } = event;
    if (code === 'reboot-began') return { what: 'a reboot', at };
    if (code === 'rebooted' && facts.requestedAt !== undefined)
      return { what: 'a reboot', at: facts.requestedAt };
    if (code === 'outage-planned' || code === 'redated')
      return { what: facts.isRetirement ? 'a retirement' : 'an outage', at };
    return code === 'claimed' ? { what: 'a claim' } : [];
  });
  const hasEvent = (at: number, ...codes: HostEvent['code'][]): boolean =>
    events.some((event) => codes.includes(event.code) && isSameTime(event.at, at));
  const unexplained = enablings.filter(({ at, reason }) =>
    reason.includes(': maintenance: ')
      ? !hasEvent(at, 'maintenance-ended', 'called-off', 'put-off', 'maintenance-given-up')
      : !hasEvent(at, 'rebooted', 'returned', 'maintenance-ended', 'noted'),
  );
  const boots = logged(site, 'booted').filter(({ hypervisor }) => hypervisor === name);
  const invented = events.filter(
    ({ at, code }) =>
      (code === 'booted' && !boots.some((boot) => boot.at <= at)) ||
      (code === 'rebooted' && !happened.some((act) => act.what === 'a reboot' && act.at! <= at)) ||
      (code === 'drained' && !ofPeople.some(({ what, from }) => what === 'drain' && from <= at)),
  );
  return [
    ...compare(happened, told),
    ...unexplained.map(({ at, reason }) => `lacks the end of "${reason}" on ${stamp(at)}`),
    ...invented.map(({ at, code }) => `invents "${code}" on ${stamp(at)}`),
  ];
}

const REQUESTS: Readonly<Record<string, string>> = { 'os-stop': 'a shutdown', 'os-start': 'a start' };

function judgeServer(site: Site, id: string, events: readonly ServerEvent[]): string[] {
  const actions = site.nova.actions.filter(({ server }) => server === id);
  const moves = logged(site, 'moved').flatMap(({ at, server, from, to }) => {
    const request = actions.findLast((one) => one.at <= at && /migrate/i.test(one.action));
    const how = request?.action === 'migrate' ? 'cold-migrated' : 'live-migrated';
    if (server !== id || request?.hypervisor !== from) return [];
    // Nova may finish a migration that could not be aborted, long after Nightshift has recorded its attempt.
    const wasGivenUp = events.some(
      (one) => one.code === 'migration-failed' && request.at <= one.at && one.at + SAME_TIME_MS < at,
    );
    return wasGivenUp ? [] : { what: `${how} from ${from} to ${to}`, at };
  });
  const requests = actions.flatMap(({ at, action }) =>
    action in REQUESTS ? { what: REQUESTS[action]!, at } : [],
  );
  const told = events.flatMap((event): Act | [] => {
    const { at, code, facts } = event;
    if (code === 'live-migrated' || code === 'cold-migrated')
      return { what: `${code} from ${facts.from} to ${facts.to}`, at };
    if (code === 'shut-down') return { what: 'a shutdown', at };
    const wasRequested = requests.some((one) => one.what === 'a start' && isSameTime(one.at, at));
    if (code === 'not-started') return facts.kind === 'failed' && wasRequested ? { what: 'a start', at } : [];
    // A host that has died during our request starts the guest at its next boot.
    const hasStarted = logged(site, 'guest started').some(
      (one) => one.server === id && isSameTime(one.at, at),
    );
    return code === 'running-again' && (wasRequested || !hasStarted) ? { what: 'a start', at } : [];
  });
  const cuts = logged(site, 'went down').filter(({ guests }) => guests.includes(id));
  const invented = events.filter(
    ({ at, code }) => code === 'lost-power' && !cuts.some((cut) => cut.at <= at),
  );
  return [
    ...compare([...moves, ...requests], told),
    ...invented.map(({ at }) => `invents a loss of power on ${stamp(at)}`),
    ...events.flatMap((event) => judgeCause(site, id, event)),
  ];
}

/** The reason under which Nova had disabled the host at the time of the request says what the work was for. */
function judgeCause({ nova, history }: Site, id: string, { at, code, facts }: ServerEvent): string[] {
  if (code !== 'live-migrated' && code !== 'cold-migrated' && code !== 'shut-down') return [];
  const { from, cause } = facts;
  const { disabledReason = '' } =
    nova.actions.findLast((one) => one.server === id && one.hypervisor === from && one.at <= at) ?? {};
  const wasAskedFor =
    cause.kind === 'maintenance' &&
    (cause.isOutage
      ? history.outageOf(from, at) !== undefined
      : history
          .during([cause.isRetirement ? 'retirement' : 'drain'], at)
          .some(({ subject }) => subject === from));
  const isTrue = cause.kind === 'maintenance' ? wasAskedFor : !disabledReason.includes(': maintenance: ');
  return isTrue ? [] : [`has the wrong cause for "${code}" on ${stamp(at)}: ${JSON.stringify(cause)}`];
}

function compare(happened: readonly Act[], told: readonly Act[]): string[] {
  const left = new Set(told.toReversed());
  const missing = happened.filter((act) => {
    const match = left.values().find(({ what, at }) => what === act.what && isSameTime(at, act.at));
    return match === undefined || !left.delete(match);
  });
  const describe = ({ what, at }: Act): string => (at === undefined ? what : `${what} on ${stamp(at)}`);
  return [
    ...missing.map((act) => `lacks ${describe(act)}`),
    ...Array.from(left, (act) => `invents ${describe(act)}`),
  ];
}

function isSameTime(a = 0, b = 0): boolean {
  return Math.abs(a - b) <= SAME_TIME_MS;
}
