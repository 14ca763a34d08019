/**
 * What can happen after a story, once hosts and servers have become overdue. These events change the deadlines that the other checks
 * rely on, so only the reports of the past are checked after them.
 */
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { cordon } from '../../../../src/simulation/cloud/cordon.ts';
import { reboot } from '../../../../src/simulation/cloud/power.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { kernelAbi } from '../site/layout.ts';
import { CAMPAIGN } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import { SERVER_AFTERMATH, scanServers, setGracePeriod } from './late-servers.ts';

export const AFTERMATH = {
  'overdue host retired'(site) {
    site.world.retireHypervisor(emptyHost(site, -1));
  },
  'overdue host disabled'(site) {
    cordon(site.world, emptyHost(site, 1), 'waits for a disk');
  },
  'old kernel booted'({ world, hosts }) {
    const host = hosts()[0]!;
    host.pinnedKernel = host.kernels.findLast((kernel) => kernelAbi(kernel) < kernelAbi(host.boot.kernel));
    reboot(world, host);
  },
  'overdue kernel withdrawn': (site) => site.publish({ kernel: site.archive.offers.at(-2)!.kernel }),
  'patchWithin raised': (site) => setRule(site, '30d'),
  'patchWithin removed': (site) => setRule(site, undefined),
  ...SERVER_AFTERMATH,
} satisfies Record<string, (site: Site) => unknown>;

export type AftermathEvent = keyof typeof AFTERMATH;

/** Brings a kernel and a finding that nobody fixes, and returns after the day on which they were due. */
export async function makeOverdue(site: Site): Promise<void> {
  site.settings.jobs[CAMPAIGN].armed = false;
  await setRule(site, '1d');
  await setGracePeriod(site, '1d');
  await site.publish({ kernel: site.archive.nextKernel });
  await checkFleet(site);
  await site.passUntil(site.world.now + 3 * DAY_MS);
  await checkFleet(site);
}

export async function playAftermathEvent(site: Site, what: AftermathEvent): Promise<void> {
  site.note(what);
  await AFTERMATH[what](site);
  await checkFleet(site);
}

/** Leaves a host the time to boot first. */
async function checkFleet(site: Site): Promise<void> {
  await site.passUntil(site.world.now + HOUR_MS / 2);
  await site.ask('POST', `/jobs/${CAMPAIGN}/runs`);
  await scanServers(site);
}

async function setRule({ settings, reload }: Site, patchWithin: string | undefined): Promise<void> {
  Object.assign(settings, { patchWithin });
  await reload();
}

function emptyHost({ world, hosts }: Site, index: number): SimulatedHypervisor {
  const host = hosts().at(index)!;
  for (const { id } of world.listedOn(host.host)) purgeServer(world, id);
  return host;
}
