/** The first night under the standing rule, until the installation is stored: servers were moved, and restarts announced. */
import { DAY_MS, MINUTE_MS } from '../../src/common/time/duration.ts';
import { FIXED_KERNEL } from '../support/campaigns/fix-site.ts';
import type { Installation } from './installation.ts';
import type { Unfinished } from './mortal-engine.ts';
import { begin } from './play-maintenance.ts';
import { OPTIONS, type RuleSite } from './rule-site.ts';

/** The daemon is killed while this run checks the servers that were moved in the night. */
export const CHECK: Unfinished = {
  run: 'check-moved-servers~20261124T120000Z',
  step: 'check the moved servers',
};

export async function playRule({ engine, play }: Installation, { world }: RuleSite): Promise<void> {
  for (const name of ['hv06', 'hv12']) world.named(name).packages = { mirror: { kernel: FIXED_KERNEL } };
  await play({ upTo: Date.UTC(2026, 10, 24, 6) });
  await engine.sendMails();
  await play({ upTo: Date.UTC(2026, 10, 24, 12) });
}

/** Goes on to the night that was announced, until both servers of hv12 have been shut down for its reboot. */
export async function playUntilShutdown(installation: Installation, site: RuleSite): Promise<void> {
  await playRule(installation, site);
  const areBothOff = () => site.cloud.log.filter(({ what }) => what === 'guest stopped').length === 2;
  await installation.play({ upTo: Date.UTC(2026, 10, 26, 6), when: areBothOff });
}

/** Goes on until the reboot of hv12 has failed, because the host does not come back. Its servers are still off. */
export async function playSlowBoot(installation: Installation, site: RuleSite): Promise<void> {
  await playUntilShutdown(installation, site);
  site.world.state.faults.reboots.hv12 = 'never back';
  await installation.play({ upTo: site.world.now + 45 * MINUTE_MS });
  await installation.engine.sendMails();
}

/** The first night, in which a guest loses its port when it arrives. The port comes back after a day. */
export async function playLostPort(installation: Installation, site: RuleSite): Promise<void> {
  const { faults, servers } = site.world.state;
  const fault = { what: 'guests lose port', forSeconds: DAY_MS / 1000 } as const;
  faults.guests = Object.fromEntries(Object.keys(servers).map((id) => [id, fault]));
  await playRule(installation, site);
  faults.guests = {};
}

/** After the first night, an operator rejects its kernel. hv06 is pinned, and still runs that kernel. */
export async function playRejection(installation: Installation, site: RuleSite): Promise<void> {
  await playRule(installation, site);
  const goBack = { kernel: FIXED_KERNEL, reason: 'hosts crash' };
  await begin(installation, site, 'reboot-hypervisors', { ...OPTIONS, goBack });
  await installation.play({ upTo: site.world.now + 30 * MINUTE_MS });
  await installation.engine.sendMails();
}

export async function beginCheck(installation: Pick<Installation, 'engine'>, site: RuleSite): Promise<void> {
  await begin(installation, site, 'check-moved-servers', {});
}
