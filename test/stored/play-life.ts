/** A night in which hv09 is being retired, until the installation is stored: one host is reinstalled, and the next is draining. */
import { MINUTE_MS } from '../../src/common/time/duration.ts';
import { CAMPAIGN_JOB } from '../../src/modules/hypervisors/names/jobs.ts';
import type { Installation } from './installation.ts';
import { begin } from './play-maintenance.ts';
import { inNovember, tendMaintenances } from './play-outage.ts';
import { openRuleSite, type RuleSite } from './rule-site.ts';

export const OPTIONS = {
  hosts: ['hv02', 'hv06'],
  install: 'needed',
  canary: false,
  reinstall: { from: 'debian 12*', to: 'debian 13*', on: 'hv01', run: ['reinstall', '{{ machine }}'] },
};

/** It has no schedule. */
export async function openLifeSite(kept?: string): Promise<RuleSite> {
  const site = await openRuleSite(kept);
  return {
    ...site,
    schedules: [],
    clients: (job, hold) => ({
      ...site.clients(job, hold),
      optionsOf: (name) => (name === CAMPAIGN_JOB ? OPTIONS : {}),
    }),
  };
}

export function listErased({ cloud }: RuleSite): string[] {
  return cloud.log.flatMap((event) => (event.what === 'erased' ? [event.hypervisor] : []));
}

export async function playLife(installation: Installation, site: RuleSite): Promise<void> {
  const { world } = site;
  // Patches would come before the new system.
  for (const name of OPTIONS.hosts) world.named(name).kernels = [world.named(name).boot.kernel];
  // This server moves in the last nights, after a notice.
  world.aboard(world.named('hv09').host)[0]!.metadata['nightshift:drain'] = 'cold';
  await begin(installation, site, 'drain-hypervisor', {
    hypervisor: 'hv09',
    reason: 'The machine is retired',
    by: '2026-11-28 12:00',
    stopServers: true,
  });
  await tendMaintenances(installation, site, inNovember(23, 22));
  await begin(installation, site, CAMPAIGN_JOB, OPTIONS);
  const isNextDraining = () =>
    listErased(site).length === 1 &&
    OPTIONS.hosts.some((name) => !listErased(site).includes(name) && world.named(name).disabled);
  await installation.play({ upTo: world.now + 120 * MINUTE_MS, when: isNextDraining });
  if (!isNextDraining()) throw new Error('the reinstallation has not reached its second host');
  await installation.engine.sendMails();
}
