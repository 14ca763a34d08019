/** What is aimed at a hypervisor while Nightshift holds it, for a drain, a wait, a repair or a maintenance. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { HostPackageState } from '../../../../src/simulation/cloud/hosts/packages.ts';
import { answers, beginShutdown, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { FIRST_KERNEL, kernelRelease } from '../site/layout.ts';
import { CAMPAIGN } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import { type Begun, chooseHost, type EventKind, typedDay } from './event-kind.ts';
import { disarm } from './operators.ts';

export const MEETING_EVENTS = {
  'dry runs only': {
    hours: [12, 100],
    async begin({ settings, reload }) {
      const set = (dryRun: boolean): Promise<void> => {
        settings['dryRun'] = dryRun;
        return reload();
      };
      await set(true);
      return { end: () => set(false) };
    },
  },
  'all jobs disarmed': {
    hours: [12, 100],
    begin: (site) =>
      disarm(
        site,
        Object.values(site.settings.jobs).filter(({ armed }) => armed),
      ),
  },
  'everything stopped': { hours: [12, 100], needsDaemon: true, begin: (site) => stop(site, CAMPAIGN) },
  'kernel stopped': {
    hours: [12, 100],
    needsDaemon: true,
    async begin(site) {
      const { archive } = site;
      if (archive.newest.kernel === FIRST_KERNEL) await site.publish({ kernel: archive.nextKernel });
      const subject = kernelRelease(archive.newest.kernel);
      return { ...(await stop(site, `kernel ${subject}`)), subject };
    },
  },
  /** An alert asks for the reboot of every hypervisor, now and when the window next opens. */
  webhook: {
    hours: [12, 100],
    needsDaemon: true,
    async begin(site, { until }) {
      const { archive, settings, options, world } = site;
      if (archive.newest.kernel === FIRST_KERNEL) await site.publish({ kernel: archive.nextKernel });
      const job = 'reboot-hypervisor';
      settings.jobs[job] = { armed: true, window: 'nightly', options: { install: options.install } };
      settings.webhooks = {
        alert: { job, go: true, forEach: 'alerts', options: { hypervisor: '{{ item.host }}' } },
      };
      await site.reload();
      const take = () =>
        site.ask('POST', '/webhooks/alert', { alerts: site.hosts().map(({ name }) => ({ host: name })) });
      const at = Date.parse(`${typedDay(world.now + 2 * HOUR_MS)}T22:10Z`);
      return (await take()) ? { steps: world.now < at && at < until ? [{ at, take }] : [] } : undefined;
    },
  },
  /**
   * A job of the site would reboot the host every three hours, without asking about its servers. Afterwards its command is
   * harmless, and its next run makes up for what the host has missed.
   */
  'scheduled command': {
    hours: [12, 100],
    async begin({ folder, settings, hosts, reload }, turn) {
      const { name: subject } = chooseHost(turn, hosts());
      const targets = { from: 'hypervisors', where: { name: [subject] } };
      const jobsDir = folder.at('jobs');
      settings.jobsDir = jobsDir;
      mkdirSync(jobsDir, { recursive: true });
      const schedule = (ssh: readonly string[], when: string) => {
        const job = { summary: 'Reboot', targets, steps: [{ ssh, sudo: true }] };
        writeFileSync(join(jobsDir, 'blunt-reboot.yaml'), JSON.stringify(job));
        settings.jobs['blunt-reboot'] = { armed: true, schedule: when };
        return reload();
      };
      await schedule(['systemctl', 'reboot'], '20 */3 * * *');
      return { subject, end: () => schedule(['true'], '20 12 * * *') };
    },
  },
  'host updated': {
    begin({ world, hosts }, turn) {
      const host = chooseHost(turn, hosts());
      const packages = new HostPackageState(world, host);
      packages.refresh();
      packages.install(packages.pending());
      return { subject: host.name };
    },
  },
  'host resumed': {
    needsDaemon: true,
    async begin(site, turn) {
      const host = chooseHost(turn, site.hosts());
      delete site.world.state.faults.reboots[host.name];
      host.boot = { ...host.boot, fault: undefined };
      // Nobody has advised it, so Nightshift may refuse it.
      if (await site.type(['resume', host.name]))
        site.history.cures.push({ at: site.world.now, command: `resume ${host.name}`, fault: undefined });
      return { subject: host.name };
    },
  },
  'host enabled': {
    begin({ world, hosts }, turn) {
      const host = chooseHost(turn, hosts());
      uncordon(world, host);
      world.changed();
      return { subject: host.name };
    },
  },
  // Whoever reboots it overlooks its guests, and starts them again afterwards.
  'host rebooted': {
    hours: [0.5, 0.5],
    begin({ world, hosts }, turn) {
      const host = chooseHost(turn, hosts());
      const guests = world.aboard(host.host).filter(({ domain }) => domain?.running);
      if (host.power === 'on') beginShutdown(world, host);
      else powerOn(world, host);
      return {
        subject: host.name,
        end() {
          if (answers(host)) for (const { id } of guests) actAsOwner(world, id, 'start');
        },
      };
    },
  },
  // It stays down until it is repaired, even if the power returns after an outage.
  'host dies': {
    hours: [12, 100],
    begin({ world, hosts, history }, turn) {
      const host = chooseHost(turn, hosts());
      crashHost(world, host, 'freezes');
      const hasDiedAgain = () =>
        history
          .during(['host dies'], world.now)
          .some(({ subject, plannedUntil }) => subject === host.name && plannedUntil > turn.until);
      return { subject: host.name, end: () => hasDiedAgain() || powerOn(world, host) };
    },
  },
} satisfies Record<string, EventKind>;

/** Stores the stop as failures of other hosts would, so that it comes at a chosen moment. Operators lift it at its end. */
async function stop(site: Site, name: string): Promise<Begun> {
  const why = 'other hypervisors have failed their checks';
  const value = { state: 'open', since: site.world.now, why } as const;
  await site.daemon!.engine.control.setRow({ table: BREAKERS, key: name, value }, { by: 'nightshift', why });
  return { end: () => site.type(['reset-breaker', name, '--reason', 'they are repaired']) };
}
