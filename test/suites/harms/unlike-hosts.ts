/** A good update takes no further night because the hosts of one kind differ in their microcode, their drivers and their lag. */
import type { SimulatedHypervisor } from '../../../src/simulation/cloud/state.ts';
import { Agenda } from '../promises/agenda.ts';
import { QEMU, qemuVersion } from '../promises/site/archive.ts';
import { CAMPAIGN } from '../promises/site/settings.ts';
import type { Outcome } from './cells.ts';
import {
  BOOTED_UPDATES,
  isPatched,
  openSmallSite,
  passNight,
  publish,
  readStops,
  type Trace,
} from './small-site.ts';

export const UNLIKE_HOSTS_CELLS = BOOTED_UPDATES.map(
  (update) => ({ story: 'unlike hosts', update }) as const,
);

/** One for the first ring, and one for the rest. */
const NIGHTS = 2;
const ON_OFFER = { 'intel-microcode': '3.20250101.1', 'zfs-dkms': '2.1.12-1' };
const OLD_QEMU = { version: qemuVersion(16), at: 1000 };
const HOSTS: readonly NonNullable<SimulatedHypervisor['packages']>[] = [
  {},
  { extras: { 'intel-microcode': '3.20241101.1' } },
  { extras: { 'intel-microcode': ON_OFFER['intel-microcode'] } },
  { updated: { [QEMU]: OLD_QEMU, 'qemu-system-data': OLD_QEMU } },
  { extras: { 'intel-microcode': '3.20240301.1', 'zfs-dkms': '2.1.11-1' } },
  { extras: { 'zfs-dkms': '2.1.11-1' } },
];

export async function playUnlikeHosts(
  { update }: (typeof UNLIKE_HOSTS_CELLS)[number],
  trace: Trace,
): Promise<Outcome> {
  await using site = await openSmallSite(
    [{ kind: 'intel', hosts: HOSTS.length, guestsOnEach: 2 }],
    'OVN',
    trace,
  );
  const agenda = new Agenda(site);
  site.settings.jobs[CAMPAIGN].schedule = '30 22 * * *';
  site.options.limit = HOSTS.length;
  await publish(site, update);
  for (const [i, host] of site.hosts().entries())
    host.packages = { ...host.packages, ...HOSTS[i], mirror: { ...host.packages?.mirror, ...ON_OFFER } };
  await site.reload();
  for (let night = 0; night < NIGHTS; night += 1) await passNight(site, agenda);

  const left = site.hosts().filter((host) => !isPatched(site, host.name) || lacksOffer(host));
  return {
    cost: `${NIGHTS} nights`,
    stops: (await readStops(site)).map(({ name }) => name),
    faults: left.map(({ name }) => `${name} stayed unpatched`),
  };
}

function lacksOffer({ packages: { extras = {}, updated = {} } = {} }: SimulatedHypervisor): boolean {
  return Object.entries(ON_OFFER).some(
    ([name, version]) => name in extras && (updated[name]?.version ?? extras[name]) !== version,
  );
}
