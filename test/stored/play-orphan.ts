/** A maintenance is killed, and the installation is stored while its hypervisor is being returned to service. */
import { syncOrphans } from '../../src/core/orphans/find-orphans.ts';
import type { Installation } from './installation.ts';
import type { MaintenanceSite } from './maintenance-site.ts';
import { KIM } from './next-release.ts';
import { begin } from './play-maintenance.ts';

export const KILLED = 'drain-hypervisor~20261124T100000Z';

export async function playOrphan(installation: Installation, stateDir: string): Promise<void> {
  await installation.play({ upTo: Date.UTC(2026, 10, 24, 10) });
  const maintenance = { hypervisor: 'hv06', reason: 'disk swap', until: '1d', ignoreLimits: true };
  // The drain of another job stays open until the end, so it can be killed.
  const trigger = { kind: 'run', by: 'firmware~1' } as const;
  await installation.engine.create({
    job: 'drain-hypervisor',
    id: KILLED,
    options: maintenance,
    trigger,
    acting: true,
  });
  await installation.play({ upTo: Date.UTC(2026, 10, 24, 12) });
  await installation.engine.control.kill(KILLED, KIM);
  await syncOrphans(installation.engine, stateDir);
}

/** The daemon is killed while this run checks the hypervisor. */
export async function beginReturn(
  installation: Pick<Installation, 'engine'>,
  site: MaintenanceSite,
): Promise<void> {
  await begin(installation, site, 'return-orphan', { hypervisor: 'hv06' });
}
