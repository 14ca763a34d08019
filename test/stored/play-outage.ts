/**
 * A week with a missed deadline, a firmware update and two outages, until the installation is stored: the power of hv12 is
 * cut, and the outage of hv03 has just got a later end.
 */
import { MINUTE_MS } from '../../src/common/time/duration.ts';
import { undrain } from '../../src/modules/hypervisors/actions/maintenance.ts';
import { CAMPAIGN_JOB } from '../../src/modules/hypervisors/names/jobs.ts';
import { keepWatch } from '../../src/modules/hypervisors/watch/watch-loop.ts';
import { maintenanceWatch } from '../../src/modules/hypervisors/watch/watch-maintenances.ts';
import { exempt } from '../../src/modules/patching/actions/exemptions.ts';
import { cutPower } from '../../src/simulation/cloud/power.ts';
import { clientsOver } from '../support/clients.ts';
import type { Installation } from './installation.ts';
import { KIM } from './next-release.ts';
import { begin } from './play-maintenance.ts';
import { openRuleSite, type RuleSite } from './rule-site.ts';

/** hv02 is rebooted a day late. hv04 keeps waiting for its firmware. */
export const OPTIONS = {
  hosts: ['hv02', 'hv04'],
  install: 'needed',
  firmwareProbe: '[ "$(uname -r)" != 6.1.0-18-amd64 ]',
  limit: 1,
};

export function inNovember(day: number, hours: number, minutes = 0): number {
  return Date.UTC(2026, 10, day, hours, minutes);
}

/** It has no schedule. A later release may get a longer `patchWithin` than the sample was written with. */
export async function openOutageSite(kept?: string, patchWithin = '1d'): Promise<RuleSite> {
  const site = await openRuleSite(kept);
  return {
    ...site,
    schedules: [],
    clients: (job, hold) => ({
      ...site.clients(job, hold),
      patchWithin,
      optionsOf: (name) => (name === CAMPAIGN_JOB ? OPTIONS : {}),
    }),
  };
}

/** Goes on until `end`, and starts what is due for the maintenances as the daemon does. */
export async function tendMaintenances({ engine, play }: Installation, site: RuleSite, end: number) {
  const daemon = {
    clientsOf: (job: string) => clientsOver(site.clients(job, (work) => work)),
    engine: () => engine,
    log: { warn: (what: string) => Promise.reject(new Error(what)) },
  };
  const watch = keepWatch(daemon as never, maintenanceWatch);
  while (site.world.now < end) {
    await watch.work();
    await play({ upTo: Math.min(end, site.world.now + 10 * MINUTE_MS) });
    await engine.sendMails();
  }
}

export async function playOutage(installation: Installation, site: RuleSite): Promise<void> {
  const { engine } = installation;
  const { world } = site;
  const until = (...time: Parameters<typeof inNovember>) =>
    tendMaintenances(installation, site, inNovember(...time));
  const now = () => new Date(world.now);
  const planOutage = (hypervisor: string, day: number) =>
    begin(installation, site, 'drain-hypervisor', {
      hypervisor,
      reason: 'The power is cut',
      from: `2026-11-${day} 05:00`,
      until: `2026-11-${day} 18:00`,
      stopServers: true,
    });
  const exemptUntil = (day: number, reason: string) =>
    exempt(
      engine.control,
      { subject: { cve: 'CVE-2026-1003' }, until: new Date(inNovember(day, 12)), reason, by: 'kim' },
      now(),
    );

  // Monday: the updates are seen, and the outages are planned.
  await engine.create({ job: CAMPAIGN_JOB, options: OPTIONS, trigger: { kind: 'cron' }, acting: false });
  await begin(installation, site, 'tell-owners', {});
  await planOutage('hv12', 28);
  await exemptUntil(30, 'not reachable from outside');
  await until(23, 13);
  await planOutage('hv03', 30);
  await exemptUntil(29, 'the vendor has no fix');

  await until(25, 22, 30);
  await begin(installation, site, CAMPAIGN_JOB, OPTIONS);

  await until(28, 5, 10);
  cutPower(world, world.named('hv12'));
  await until(28, 12);
  const operator = { engine, control: engine.control, by: 'kim', now: now(), zone: 'UTC' };
  await undrain('hv03', { at: '2026-11-30 20:00', why: KIM.why }, operator);
}
