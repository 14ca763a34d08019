/** Plays one cell of the table, and counts the harm in the simulated world. Owners agree, and operators do nothing. */
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { GPU, KERNEL } from '../bench/life-fleet.ts';
import { Agenda } from '../promises/agenda.ts';
import { logged } from '../promises/checker/check.ts';
import { followOwnersMails } from '../promises/people/owners.ts';
import { CONTROLLERS } from '../promises/site/layout.ts';
import { CAMPAIGN } from '../promises/site/settings.ts';
import { openSite, type Site } from '../promises/site/site.ts';
import { FIRST_MORNING } from '../promises/site/start.ts';
import { readBreakers } from '../promises/views.ts';
import { readNews } from '../promises/wording.ts';
import { HARMS, type Harm } from './harms.ts';
import { WAYS_IN, type WayIn } from './ways-in.ts';

export const REACHES = ['every host', 'one kind', 'one case'] as const;

export interface Cell {
  readonly harm: keyof typeof HARMS;
  readonly reach: (typeof REACHES)[number];
  readonly way: keyof typeof WAYS_IN;
}

interface Hit {
  readonly at: number;
  readonly host: string;
  readonly guests: readonly string[];
}

export interface Outcome {
  readonly hosts: readonly string[];
  readonly guests: readonly string[];
  readonly stops: readonly string[];
  /** How the story has differed from the design. */
  readonly faults: readonly string[];
}

const MOST_HOSTS = 2;
const KINDS = {
  intel: { count: 3, gib: 256, cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_VMX'] },
  zen: { count: 5, gib: 512, cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_SVM'] },
  gpu: { count: 4, gib: 768, cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_VMX'] },
};

export async function play(cell: Cell, trace: Parameters<typeof openSite>[1]): Promise<Outcome> {
  const way: WayIn = WAYS_IN[cell.way];
  const fleet = fleetOf(['intel', way.kind]);
  const layout = { seed: 8, hypervisors: fleet.hypervisors.length, gpuNodes: 0, percentFull: 40 };
  await using site = await openSite(
    { ...layout, repairs: 'nothing', hasAttentiveOperators: false },
    trace,
    fleet,
  );
  const agenda = new Agenda(site);
  way.prepare(site, agenda);
  await site.publish({ kernel: site.archive.nextKernel });
  await site.reload();
  const hits = expose(site, agenda, cell);
  let mailsRead = 0;
  for (let day = 0; day < way.days; day += 1) {
    const morning = FIRST_MORNING + day * DAY_MS;
    // The agenda sees a step that a harm has added only when it pauses.
    while (site.world.now < morning)
      await agenda.passUntil(
        Math.max(morning - 8 * HOUR_MS, Math.min(morning, site.world.now + 2 * HOUR_MS)),
      );
    const mails = site.relay.mails.slice(mailsRead, (mailsRead = site.relay.mails.length));
    await followOwnersMails(
      site,
      mails.filter((mail) => readNews(mail).some(({ kind }) => kind === 'question')),
    );
  }
  await site.show(['status']);
  const open = (await readBreakers(site)).filter(({ state }) => state === 'open');
  const counts = {
    hosts: [...new Set(hits.map(({ host }) => host))],
    guests: [...new Set(hits.flatMap(({ guests }) => guests))],
    stops: open.map(({ name }) => (name === CAMPAIGN ? 'site' : name.split(' ')[0]!)).toSorted(),
  };
  if (hits.length === 0) return { ...counts, faults: ['the harm has not occurred'] };
  const faults =
    cell.reach === 'one case' ? judgeBadLuck(site, cell, counts) : judgeBadKernel(site, cell, counts, hits);
  return { ...counts, faults: [...faults] };
}

function fleetOf(kinds: readonly (keyof typeof KINDS)[]) {
  const hosts = kinds.flatMap((kind) =>
    Array.from({ length: KINDS[kind].count }, (_, i) => ({ name: `${kind}${i + 1}`, kind, ...KINDS[kind] })),
  );
  const hypervisors = hosts.map(({ name, kind, gib, cpu }) => [
    name,
    { vcpus: 64, ramMb: gib * 1024, diskGb: 4000, cpu, kernel: KERNEL, aggregates: [kind] },
  ]);
  const servers = hosts.map(({ name, kind, gib }, i) => [
    `vm-${101 + i}`,
    {
      hypervisor: name,
      aggregate: kind,
      project: `p${i}`,
      vcpus: 8,
      ramMb: gib * 400,
      diskGb: 20,
      ...(kind === 'gpu' && GPU),
    },
  ]);
  return fleetFile({
    name: 'kinds',
    hypervisors: Object.fromEntries(hypervisors),
    servers: Object.fromEntries(servers),
  });
}

/** Lets the harm strike within its reach, and returns the growing list of its hits. Bad luck spares the first two hosts of the kind. */
function expose(site: Site, agenda: Agenda, { reach, ...cell }: Cell): readonly Hit[] {
  const { world } = site;
  const harm: Harm = HARMS[cell.harm];
  const { kind } = WAYS_IN[cell.way];
  const hits: Hit[] = [];
  const struck = new Set<string>();

  function isWithinReach(name: string): boolean {
    const rebooted = logged(site, 'reboot asked').map(({ hypervisor }) => hypervisor);
    if (reach === 'every host') return rebooted.includes(name);
    const ofKind = rebooted.filter((other) => other.startsWith(kind));
    return reach === 'one kind' ? ofKind.includes(name) : struck.size === 0 && ofKind.indexOf(name) >= 2;
  }

  const record = world.record.bind(world);
  world.record = (event) => {
    record(event);
    const name = findExposedHost(world.log.at(-1)!, harm);
    if (
      name === undefined ||
      !isWithinReach(name) ||
      (harm.comesWith === 'the first guest' && struck.has(name))
    )
      return;
    struck.add(name);
    const host = world.named(name);
    const server = 'server' in event ? world.server(event.server) : undefined;
    const victims = () => (harm.comesWith.startsWith('each') ? [server!] : world.listedOn(host.host));
    const count = () => void hits.push({ at: world.now, host: name, guests: victims().map(({ id }) => id) });
    harm.strike({ site, agenda, host, server, count });
  };
  return hits;
}

function findExposedHost(event: LoggedEvent, { comesWith }: Harm): string | undefined {
  if (comesWith === 'the reboot') return event.what === 'reboot asked' ? event.hypervisor : undefined;
  if (event.what === 'guest started') return event.hypervisor;
  return event.what === 'moved' && comesWith !== 'each restarted guest' ? event.to : undefined;
}

function* judgeBadKernel(
  site: Site,
  cell: Cell,
  { hosts, stops }: Omit<Outcome, 'faults'>,
  hits: readonly Hit[],
): Generator<string> {
  const { showsOn, showsAfterMs }: Harm = HARMS[cell.harm];
  const { kind, only }: WayIn = WAYS_IN[cell.way];
  if (only === undefined && hosts.length > MOST_HOSTS) yield `${hosts.length} hosts were harmed`;
  if (!stops.includes('kernel')) yield 'the kernel is not stopped';
  const shownAt = hits.find(({ host }) => host === hosts.slice(0, showsOn).at(-1))!.at + showsAfterMs;
  const isAtRisk = (name: string) =>
    cell.reach === 'every host' || name.startsWith(kind) || CONTROLLERS.includes(name);
  for (const event of logged(site, 'reboot asked', 'moved').filter(({ at }) => at > shownAt)) {
    if (event.what === 'reboot asked' && isAtRisk(event.hypervisor))
      yield `${event.hypervisor} was rebooted after the harm had shown`;
    if (event.what === 'moved' && isAtRisk(event.to) && isPatched(site, event.to))
      yield `${event.server} was moved to ${event.to} after the harm had shown`;
  }
}

function* judgeBadLuck(site: Site, cell: Cell, { hosts, stops }: Omit<Outcome, 'faults'>): Generator<string> {
  const { aloneStops: afterMove, afterRestartStops = afterMove }: Harm = HARMS[cell.harm];
  const aloneStops = WAYS_IN[cell.way].kind === 'gpu' ? afterRestartStops : afterMove;
  const { only = site.machines().map(({ name }) => name) }: WayIn = WAYS_IN[cell.way];
  if (stops.join() !== aloneStops.join())
    yield `it should have stopped ${aloneStops.join(' and ') || 'nothing'}`;
  const left = only.filter((name) => !hosts.includes(name) && !isPatched(site, name));
  if (!aloneStops.includes('kernel') && left.length > 0) yield `${left.join(', ')} stayed unpatched`;
}

function isPatched({ world }: Site, name: string): boolean {
  return world.named(name).boot.kernel !== KERNEL.running;
}
