/** What operators do of their own accord. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { nextKernelOf } from '../../../../src/simulation/cloud/hosts/boot-loader.ts';
import { answers, beginShutdown, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { drawInt, pick } from '../../../../src/simulation/cloud/random.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { isRequested, rebootsIntoBadFirmware } from '../checker/updates.ts';
import { PROJECTS, RINGS } from '../site/layout.ts';
import { CAMPAIGN, type JobSettings } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import {
  type Begun,
  chooseFrom,
  chooseHost,
  type EventKind,
  type Turn,
  typedDay,
  typedTime,
} from './event-kind.ts';

export const MISSPELT_PROJECT = 'genomcis';

const OWN_JOB = 'reboot-a-host';
const why = 'a reason of the operators';

export const OPERATOR_EVENTS = {
  freeze: { hours: [24, 650], needsDaemon: true, begin: freeze },
  'freeze during the work': { isAtNight: true, hours: [0.2, 60], needsDaemon: true, begin: freeze },
  pause: {
    hours: [48, 650],
    needsDaemon: true,
    async begin(site, { until }) {
      await site.ask('POST', `/jobs/${CAMPAIGN}/pause`, { until: typedTime(until), why });
      return {};
    },
  },
  disarm: {
    hours: [24, 300],
    begin: (site) =>
      disarm(
        site,
        Object.values(site.settings.jobs).filter((job) => job.armed && job.schedule !== undefined),
      ),
  },
  "reboot by the site's own job": rebootTonight(({ folder, settings, options }, hypervisor) => {
    const targets = { from: 'hypervisors', where: { name: [hypervisor] } };
    const jobsDir = folder.at('jobs');
    mkdirSync(jobsDir, { recursive: true });
    writeFileSync(
      join(jobsDir, `${OWN_JOB}.yaml`),
      JSON.stringify({
        summary: 'Reboot a host',
        targets,
        steps: [{ reboot: { install: options.install } }],
      }),
    );
    settings.jobsDir = jobsDir;
    return { name: OWN_JOB, options: {} };
  }),
  'scheduled reboot of one host': rebootTonight(({ options }, hypervisor) => ({
    name: 'reboot-hypervisor',
    options: { hypervisor, install: options.install },
  })),
  'reboots requested': {
    beginsRound: true,
    needsDaemon: true,
    async begin(site, { dice }) {
      await requestReboots(site, site.hosts(), { firmware: drawInt(dice, 2) === 1 });
      return {};
    },
  },
  'firmware does not boot': {
    beginsRound: true,
    needsDaemon: true,
    hours: [96, 200],
    async begin(site) {
      const { world } = site;
      const hosts = site.hosts();
      // A host with an open request would stay in the batch of that request.
      if (hosts.some(({ name }) => isRequested(site, name, world.now))) return undefined;
      await requestReboots(site, hosts, { firmware: true });
      for (const { name } of hosts) world.state.faults.reboots[name] = 'never back';
      return {
        end() {
          for (const { name } of hosts) delete world.state.faults.reboots[name];
          const rebooted = new Set(rebootsIntoBadFirmware(site).map(({ hypervisor }) => hypervisor));
          for (const host of site.hosts()) if (rebooted.has(host.name)) powerOn(world, host);
        },
      };
    },
  },
  'reboot by hand': { hours: [1.5, 3], begin: rebootByHand },
  claim: {
    hours: [24, 450],
    needsDaemon: true,
    async begin(site, turn) {
      const { name } = chooseHost(turn, site.machines());
      const isClaimed = await site.ask('PUT', `/claims/${name}`, {
        until: typedTime(turn.until),
        reason: why,
      });
      return isClaimed ? { subject: name } : undefined;
    },
  },
  drain: {
    hours: [4, 72],
    needsDaemon: true,
    async begin(site, turn) {
      const { name } = chooseHost(turn, site.hosts());
      site.settings.jobs['drain-hypervisor'] = { armed: true };
      await site.reload();
      const request = { until: typedTime(turn.until), reason: why, outsideWindow: true, go: true };
      return (await site.ask('POST', `/drains/${name}`, { ...request, attended: true }))
        ? { subject: name }
        : undefined;
    },
  },
  cancel: {
    isAtNight: true,
    needsDaemon: true,
    async begin(site) {
      const { running, waiting } =
        await site.readJson<Record<string, { run: string; job: string }[]>>('/status');
      const campaign = [...running!, ...waiting!].find(({ job }) => job === CAMPAIGN);
      return campaign && (await site.ask('POST', `/runs/${campaign.run}/cancel`, { why })) ? {} : undefined;
    },
  },
  'dry run with trial options': {
    needsDaemon: true,
    async begin(site, { dice }) {
      const options = pick<object>(dice, [{ limit: 1 }, { makeRoom: 0 }, { allow: { locked: true } }]);
      await site.ask('POST', `/jobs/${CAMPAIGN}/runs`, { options });
      return {};
    },
  },
  'campaign by day': {
    hours: [3, 3],
    needsDaemon: true,
    async begin(site, { dice }) {
      const { name: subject } = chooseFrom(dice, site.hosts())!;
      // Without the switch, the closed window lets the run do nothing.
      const options = { hosts: [subject], outsideWindow: drawInt(dice, 2) === 1 };
      const isStarted = await site.ask('POST', `/jobs/${CAMPAIGN}/runs`, { options, go: true });
      return isStarted ? { subject: options.outsideWindow ? subject : undefined } : undefined;
    },
  },
  'holiday in the window': {
    async begin({ settings, world, reload }, { dice }) {
      const { nightly } = settings.windows;
      const last = world.now + (3 + drawInt(dice, 16)) * DAY_MS;
      const days = `${typedDay(world.now + DAY_MS)}..${typedDay(last)}`;
      nightly.except = [...(nightly.except ?? []), days];
      await reload();
      return { subject: days };
    },
  },
  'rings edited': {
    async begin({ options, reload }, { dice }) {
      if (options.rings?.length === 0) return undefined;
      Object.assign(options, { rings: pick(dice, RINGS), ringDays: pick(dice, [0.9, 2, 3]) });
      await reload();
      return {};
    },
  },
  'project protected': {
    hours: [100, 500],
    begin(site, { dice, hosts }) {
      const { world } = site;
      const [server] = hosts ? world.listedOn(hosts[0]!.host) : [];
      const project = world.state.projects.find(({ id }) => id === server?.projectId);
      return protect(site, project?.name ?? pick(dice, PROJECTS));
    },
  },
  'project misspelt': {
    hours: [200, 400],
    begin: (site) => protect(site, MISSPELT_PROJECT),
  },
} satisfies Record<string, EventKind>;

/** A job other than the campaign is scheduled to reboot one host tonight, before the campaign begins. */
function rebootTonight(
  defineJob: (site: Site, hypervisor: string) => { name: string; options: JobSettings['options'] },
): EventKind {
  return {
    hours: [18, 18],
    async begin(site, { dice }) {
      const { settings, reload } = site;
      const { name: subject } = chooseFrom(dice, site.hosts())!;
      const { name, options } = defineJob(site, subject);
      const job: Partial<JobSettings> = { armed: true, window: 'nightly', schedule: '5 22 * * *', options };
      settings.jobs[name] = job;
      await reload();
      return {
        subject,
        end() {
          delete job.schedule;
          return reload();
        },
      };
    },
  };
}

/**
 * She stops the servers of a host that Nightshift has rebooted, reboots it hours later without a claim, and starts them
 * again. Masakari would take that for a failure of the host.
 */
function rebootByHand({ world, hosts, options }: Site, { dice }: Turn): Begun | undefined {
  const isSound = (one: SimulatedHypervisor): boolean =>
    one.power === 'on' && !one.disabled && nextKernelOf(one) === one.boot.kernel;
  const rebooted = hosts().filter(
    (one) => one.boots > 0 && isSound(one) && world.aboard(one.host).every(({ id }) => id !== options.self),
  );
  const host = world.state.masakari === undefined ? chooseFrom(dice, rebooted) : undefined;
  if (host === undefined) return undefined;
  const stopped = world.aboard(host.host).filter(({ id }) => actAsOwner(world, id, 'stop'));
  return {
    subject: host.name,
    end() {
      if (isSound(host) && !world.aboard(host.host).some(({ domain }) => domain?.running))
        beginShutdown(world, host);
      world.watch(() => {
        if (host.power === 'on' && answers(host))
          for (const { id } of stopped.splice(0)) actAsOwner(world, id, 'start');
      });
    },
  };
}

export async function disarm({ reload }: Site, jobs: readonly Partial<JobSettings>[]): Promise<Begun> {
  const arm = (isArmed: boolean): Promise<void> => {
    for (const job of jobs) job.armed = isArmed;
    return reload();
  };
  await arm(false);
  return { end: () => arm(true) };
}

async function freeze(site: Site): Promise<Begun | undefined> {
  const { mode } = await site.readJson<{ mode: { mode: string } }>('/status');
  if (mode.mode !== '') return undefined;
  await site.ask('POST', '/freeze', { why });
  return { end: () => (site.daemon ? site.ask('POST', '/thaw') : site.type(['thaw'])) };
}

async function protect({ options, reload }: Site, project: string): Promise<Begun> {
  options.projects = { ...options.projects, [project]: 'never' };
  await reload();
  return {
    subject: project,
    async end() {
      delete options.projects?.[project];
      await reload();
    },
  };
}

/** Each request has another reason. */
export async function requestReboots(
  site: Site,
  hosts: readonly { readonly name: string }[],
  { firmware }: { readonly firmware: boolean },
): Promise<void> {
  for (const { name } of hosts)
    await site.ask('PUT', `/reboot-requests/${name}`, { reason: `a ticket for ${name}`, firmware });
}
