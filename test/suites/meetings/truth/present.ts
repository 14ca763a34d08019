/** Present: the place and the state of each server, and the count, the boot and the kernel of each host, are those of the world. */
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { SimulatedHypervisor, SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import { logged } from '../../promises/checker/check.ts';
import { type Look, wordsOf } from './look.ts';

/** The daemon looks at Nova every five minutes. */
const NOTICED_WITHIN_MS = 6 * MINUTE_MS;
const STATES: Readonly<Record<string, string>> = { active: 'Active', stopped: 'Shutoff', error: 'Error' };

export function* present(look: Look): Iterable<string> {
  const { site, now } = look;
  const isLooking =
    site.history.during(['dry runs only', 'all jobs disarmed'], now - NOTICED_WITHIN_MS, now).length === 0;
  const isAtRest = site.servers().every(({ updatedAt }) => updatedAt < now - NOTICED_WITHIN_MS);
  for (const host of site.hosts()) {
    yield* judgeBoot(look, host);
    if (isLooking && isAtRest) yield* judgeList(look, host);
  }
  if (isLooking && isAtRest) for (const server of site.servers()) yield* judgeServer(look, server);
}

function* judgeBoot({ site, hypervisors, pages }: Look, host: SimulatedHypervisor): Iterable<string> {
  const { name, boot, disabled } = host;
  const listed = hypervisors.find((one) => one.name === name);
  if (listed === undefined) return;
  if (
    site.nova.enablings.some(({ hypervisor, at }) => hypervisor === name && at > boot.at) &&
    host.power === 'on'
  ) {
    if (!(Math.abs(Date.parse(listed.bootedAt ?? '') - boot.at) < 15 * MINUTE_MS))
      yield `${name} was checked and enabled after its boot, but its last boot is given as ${listed.bootedAt}`;
    if (listed.kernel !== boot.kernel)
      yield `${name} runs ${boot.kernel}, but is said to run ${listed.kernel}`;
  }
  const inNova = /In Nova \| (\w+)/.exec(wordsOf(pages.get(`/hypervisors/${name}`)))?.[1];
  const wasEnabledByHand = site.history.all.some(({ what }) => what === 'host enabled');
  if (inNova !== undefined && (inNova === 'Disabled') !== disabled && !wasEnabledByHand)
    yield `${name} is shown as ${inNova}`;
}

function* judgeList(look: Look, host: SimulatedHypervisor): Iterable<string> {
  const { site, hypervisors, pages } = look;
  const { name } = host;
  const aboard = site.world.aboard(host.host);
  const counted = hypervisors.find((one) => one.name === name);
  if (counted !== undefined && counted.servers !== aboard.length)
    yield counted.servers === undefined
      ? `the number of servers on ${name} is unknown`
      : `the API counts ${counted.servers} servers on ${name}, which has ${aboard.length}`;
  const tile = new RegExp(`href="/hypervisors/${name}".*?</a>`, 's').exec(
    pages.get('/hypervisors') ?? '',
  )?.[0];
  const running = /(\d+) servers? (?:is|are) still running/.exec(tile ?? '')?.[1];
  if (
    running !== undefined &&
    Number(running) !== aboard.filter(({ vmState }) => vmState === 'active').length
  )
    yield `the map says that ${running} servers are still running on ${name}`;

  const html = pages.get(`/hypervisors/${name}`);
  if (html === undefined) return;
  const rows = [
    ...html
      .split('Recently migrated away')[0]!
      .matchAll(/<th scope="row"><a href="\/servers\/(vm-\d+)".*?<\/tr>/g),
  ];
  const [said, real] = [rows.map((row) => row[1]!), aboard.map(({ id }) => id)].map((ids) =>
    ids.toSorted().join(),
  );
  if (said !== real) yield `the page of ${name} lists ${said || 'no server'}, but it has ${real || 'none'}`;
  if (!/as of /i.test(wordsOf(html))) yield `the page of ${name} does not say how old its list is`;
  for (const [row, id = ''] of rows)
    yield* judgeState(
      look,
      site.world.server(id)!,
      `the page of ${name}`,
      /"Status"[^>]*>(\w+)/.exec(row)?.[1],
    );
}

function* judgeServer(look: Look, server: SimulatedServer): Iterable<string> {
  const { site, pages, status, now } = look;
  const html = pages.get(`/servers/${server.id}`);
  if (html === undefined) return;
  const [words, name] = [wordsOf(html), site.world.nameOf(server.host!)];
  const place = /Hypervisor \| (hv\d+)/.exec(words)?.[1];
  if (place !== name) yield `the page of ${server.id} has it on ${place}, and not on ${name}`;
  yield* judgeState(look, server, 'its own page', /Status \| (\w+)/.exec(words)?.[1]);
  // A host has an hour to return from its outage.
  const isExcused = [now, now - HOUR_MS].some((at) => site.history.outageOf(name, at));
  if (isOnDeadHost(look, server) && !isExcused && status.needs.length === 0)
    yield `status needs no attention, but ${server.id} is down on ${name}`;
}

function* judgeState(
  look: Look,
  server: SimulatedServer,
  where: string,
  shown = 'nothing',
): Iterable<string> {
  const { id, vmState, task, host } = server;
  const isHostOff = look.site.world.hypervisor(host!).power !== 'on';
  if (task !== null || (shown === 'Unknown' && isHostOff)) return;
  if (isOnDeadHost(look, server)) yield `${where} shows ${id} as ${shown}, although its host has died`;
  else if (shown !== STATES[vmState]) yield `${where} shows ${id} as ${shown}, but Nova has it as ${vmState}`;
}

/** Nova still takes it to be running. Whoever has claimed a host, or has it in maintenance, may switch it off without an alarm. */
function isOnDeadHost({ site, now }: Look, { host, vmState }: SimulatedServer): boolean {
  const { name, power } = site.world.hypervisor(host!);
  const crash = logged(site, 'crashed').findLast(({ hypervisor }) => hypervisor === name);
  const isClaimed = site.history.during(['claim'], now).some(({ subject }) => subject === name);
  return (
    vmState === 'active' && power !== 'on' && crash !== undefined && crash.at < now - HOUR_MS && !isClaimed
  );
}
