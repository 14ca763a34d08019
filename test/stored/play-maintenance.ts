/** Two days of work on single hypervisors, until the moment at which the installation is stored: during a reset. */

import { timestampForId } from '../../src/common/run-names.ts';
import type { Json } from '../../src/core/engine/job.ts';
import type { Installation, Site } from './installation.ts';
import type { MaintenanceSite } from './maintenance-site.ts';
import type { Unfinished } from './mortal-engine.ts';
import { lockAfterPlay } from './play-updates.ts';

/** The daemon is killed after the BMC has accepted the reset, and before that is journalled. */
export const RESET: Unfinished = { run: 'reset-hypervisor~20261124T120000Z', step: 'reset hv02' };

export async function playMaintenance(installation: Installation, site: MaintenanceSite): Promise<void> {
  const until = (day: number, hours: number, minutes = 0) =>
    installation.play({ upTo: Date.UTC(2026, 10, day, hours, minutes) });

  // Monday: somebody locks OSISM while a node is added. At night a hypervisor hangs in its reboot.
  await lockAfterPlay(site.manager, 'bootstrap', async () => {
    await begin(installation, site, 'scale-osism', { add: 'hv1', roles: ['nova'], pollSeconds: 600 });
    await until(23, 14);
  });
  await until(23, 22);
  site.world.state.faults.reboots.hv02 = 'never back';
  await begin(installation, site, 'reboot-hypervisors', { hosts: ['hv02'] });

  // Tuesday: another one gets a deadline, and a third is emptied for a day.
  await until(24, 7);
  delete site.world.state.faults.reboots.hv02;
  await begin(installation, site, 'watch-deadline', { by: '4d', hosts: ['hv03'] });
  await until(24, 10);
  const maintenance = { hypervisor: 'hv06', reason: 'disk swap', until: '1d', ignoreLimits: true };
  await begin(installation, site, 'drain-hypervisor', maintenance);
  await until(24, 12);
}

export async function beginReset(
  installation: Pick<Installation, 'engine'>,
  site: MaintenanceSite,
): Promise<void> {
  await begin(installation, site, 'reset-hypervisor', { hypervisor: 'hv02' });
}

export function begin(
  { engine }: Pick<Installation, 'engine'>,
  { world }: Site,
  job: string,
  options: Json,
): Promise<string> {
  const id = `${job}~${timestampForId(new Date(world.now))}`;
  return engine.create({ job, id, options, trigger: { kind: 'cli', by: 'kim' }, acting: true });
}
