/**
 * An upgrade alone enables no host, lifts no stop, and repeats no mail. An earlier release plays each story on two sites.
 * Only one is then upgraded, and the other shows what would have happened anyway.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { startServer } from '../../../src/simulation/cloud/servers.ts';
import { OPERATORS, openDaemonSite, type Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, isLater, loadRelease, releasesFrom } from './upgrade/release.ts';

const CAMPAIGN = 'reboot-hypervisors';
const DRAIN = 'drain-hypervisor';
const KERNEL = '6.1.0-30-amd64';
const STOP = `kernel ${KERNEL}`;
const OPTIONS = { install: 'needed', rings: [{ hypervisors: 2 }, 'all'], pollMs: 60_000 };
const OWNER = 'owner-1@owners.invalid';
/** It includes the weekly reminder. */
const DAYS_AFTER = 8;

type Site = Awaited<ReturnType<typeof openDaemonSite>>;

interface Story {
  readonly state: string;
  readonly options?: Record<string, Json>;
  readonly patchWithin?: string;
  readonly play: (site: Site) => Promise<void>;
  /** What shows that the earlier release has reached the state. */
  readonly reached: {
    readonly disabled?: string[];
    readonly stops?: string[];
    readonly mailsToOwners?: number;
  };
  /** A stop that earlier releases did not open. It comes in the first night, with its alarm, as the upgrade guide says. */
  readonly newStop?: { readonly name: string; readonly since: string };
  /** A stop of `reached` that releases from this one on do not open. */
  readonly droppedStop?: { readonly name: string; readonly since: string };
  /** The last release that reaches the state. */
  readonly upTo?: string;
  /** Its run is retired, so operators get one mail about the host. */
  readonly becomesOrphan?: true;
  /** Since 0.11.0, owners hear of harm by default. After an older release, this one gets her first mail at the upgrade. */
  readonly harmedOwner?: string;
  /** A mail to operators that this version sends on another of the days after the upgrade. */
  readonly movedMail?: { readonly from: number; readonly to: number; readonly since: string };
}

function offer({ world }: Site, kernel: string): void {
  for (const host of Object.values(world.state.hypervisors))
    host.packages = { ...host.packages, mirror: { kernel } };
}

/** From 22:00 to 22:00. The daemon looks around only in the first hours of the night, and at noon. */
async function passDays(site: Site, days: number): Promise<void> {
  for (let day = 0; day < days; day += 1) {
    await site.skip(HOUR_MS);
    await site.pass(HOUR_MS / 2);
    await site.skip(12 * HOUR_MS);
    await site.pass(HOUR_MS / 4);
    await site.skip(DAY_MS - 13.75 * HOUR_MS);
  }
}

const withPolicy = (policy: string, days: number) => (site: Site) => {
  site.world.server('web-hv4-0')!.metadata['nightshift:drain'] = policy;
  return passDays(site, days);
};

const STORIES: Story[] = [
  {
    state: 'a failed host',
    play(site) {
      site.world.state.faults.reboots.hv1 = 'less memory';
      return passDays(site, 2);
    },
    reached: { disabled: ['hv1'], stops: [STOP, CAMPAIGN] },
    droppedStop: { name: CAMPAIGN, since: '0.11.0' },
  },
  {
    state: 'a host that a drain has left disabled for a server that is repaired',
    async play(site) {
      const { world, engine } = site;
      offer(site, world.named('hv1').boot.kernel);
      world.state.faults.migrations['web-hv1-0'] = 'left in ERROR';
      const options = { hypervisor: 'hv1', reason: 'disk swap', until: '1h' };
      await engine.create({ job: DRAIN, options, trigger: { kind: 'cli', by: 'kim' }, acting: true });
      await site.pass(HOUR_MS);
      startServer(world, world.server('web-hv1-0')!);
      await site.pass(HOUR_MS);
      await site.skip(22 * HOUR_MS);
    },
    reached: { disabled: ['hv1'], stops: [CAMPAIGN] },
    upTo: '0.9.0',
    becomesOrphan: true,
  },
  {
    state: 'a kernel that a crash has stopped',
    play(site) {
      site.world.state.faults.kernels = { [KERNEL]: { what: 'host reboots', seconds: 3000 } };
      return passDays(site, 2);
    },
    reached: { stops: [STOP] },
    harmedOwner: OWNER,
    movedMail: { from: 6, to: 5, since: '0.10.0' },
  },
  {
    state: 'a kernel that hung guests have stopped',
    play(site) {
      site.world.state.faults.kernels = { [KERNEL]: { what: 'guests hang' } };
      return passDays(site, 2);
    },
    reached: { stops: [STOP, 'migrations to hv1'] },
    harmedOwner: OWNER,
  },
  {
    state: 'a withdrawn kernel',
    async play(site) {
      const { kernel } = site.world.named('hv4').boot;
      await passDays(site, 1);
      offer(site, kernel);
      await passDays(site, 1);
    },
    reached: { stops: [STOP] },
    newStop: { name: STOP, since: '0.10.0' },
  },
  {
    state: 'a rejected kernel',
    async play(site) {
      await passDays(site, 1);
      const options = { ...OPTIONS, goBack: { kernel: KERNEL, reason: 'hosts crash' } };
      await site.engine.create({ job: CAMPAIGN, options, trigger: { kind: 'cli', by: 'kim' }, acting: true });
      await passDays(site, 2);
    },
    reached: { stops: [STOP] },
  },
  {
    state: 'an owner who has been asked',
    options: { owners: { ask: true }, waitPollSeconds: 3600 },
    play: withPolicy('ask', 3),
    reached: { disabled: ['hv4'], mailsToOwners: 2 },
    // The deadline comes to be at risk when the owner's time ends, and that warning replaces the weekly reminder.
    movedMail: { from: 6, to: 4, since: '0.10.0' },
  },
  {
    state: 'an announced restart',
    // The guide's line for the old pace. Otherwise the second ring, and its mail, come a night sooner.
    options: { owners: { ask: true, otherwise: 'restart' }, ringDays: 1 },
    play: withPolicy('ask', 1),
    reached: { mailsToOwners: 1 },
  },
  { state: 'a standing obstacle', play: withPolicy('never', 3), reached: {} },
  {
    state: 'a warning of a deadline',
    patchWithin: '7d',
    play: withPolicy('never', 6),
    reached: {},
  },
  {
    state: 'a missed deadline',
    patchWithin: '3d',
    play: withPolicy('never', 5),
    reached: {},
  },
];

async function playUntilUpgrade(
  { options, patchWithin = '14d', play }: Pick<Story, 'options' | 'patchWithin' | 'play'>,
  earlierRelease: Product,
  common: Record<string, Json> = OPTIONS,
) {
  const campaign = {
    armed: true,
    window: 'nightly',
    schedule: '30 22 * * *',
    options: { ...common, ...options },
  };
  const site = await openDaemonSite({
    earlierRelease,
    jobs: { [CAMPAIGN]: campaign, [DRAIN]: { armed: true } },
    more: { patchWithin },
  });
  for (const host of Object.values(site.world.state.hypervisors)) host.kernels = [host.boot.kernel];
  offer(site, KERNEL);
  await play(site);
  return site;
}

function listMails(site: Site) {
  return [...site.mailsToOperators(), ...site.mailsToOwners()];
}

/** How things stand after each of the next days, and who has got mail. The words of a mail may differ. */
async function watch(site: Site) {
  const days = [];
  for (let day = 0; day < DAYS_AFTER; day += 1) {
    const start = site.world.now;
    await passDays(site, 1);
    const mailed = listMails(site).flatMap(({ at, to }) => (at > start ? to : []));
    days.push({ disabled: site.disabled(), stops: await site.openBreakers(), mailed });
  }
  return days;
}

/** With one reboot a night, the round is half done at the upgrade. Everything else is left to the defaults. */
const BARE = { limit: 1, pollMs: 60_000 };

function beginRoundWithObstacles(site: Site): Promise<void> {
  const { world } = site;
  world.server('web-hv2-0')!.metadata['nightshift:drain'] = 'stop';
  world.server('web-hv3-0')!.metadata['nightshift:drain'] = 'ask';
  return passDays(site, 1);
}

/** The servers that were shut down, and the hypervisors on which the kernel was installed. */
function listChanges(site: Site) {
  return {
    stopped: site.events('guest stopped').map(({ server }) => server),
    installed: Object.values(site.world.state.hypervisors).flatMap(({ name, kernels }) =>
      kernels.includes(KERNEL) ? [name] : [],
    ),
  };
}

describe.each(releasesFrom('0.9.0'))(
  'after an upgrade from %s (needs its commit in the git history)',
  (release, commit) => {
    let earlierRelease: Product;

    beforeAll(async () => {
      if (hasCommit(commit)) earlierRelease = await loadRelease(commit);
    });

    it.skipIf(!hasCommit(commit)).for(STORIES.filter(({ upTo = release }) => !isLater(release, upTo)))(
      'nothing is undone or told again about $state',
      async (story) => {
        const kept = await playUntilUpgrade(story, earlierRelease);
        const upgraded = await playUntilUpgrade(story, earlierRelease);
        const { disabled = [], stops = [], mailsToOwners = 0 } = story.reached;
        const newStop = story.newStop && isLater(story.newStop.since, release) ? [story.newStop.name] : [];
        const { movedMail, harmedOwner, becomesOrphan, droppedStop } = story;
        const dropped = droppedStop && !isLater(droppedStop.since, release) ? droppedStop.name : undefined;
        const hasHeard = harmedOwner !== undefined && !earlierRelease.lacksDefaultNotices;
        expect(upgraded.disabled()).toEqual(disabled);
        expect(await upgraded.openBreakers()).toEqual(
          stops.filter((stop) => !newStop.includes(stop) && stop !== dropped),
        );
        expect(upgraded.mailsToOwners()).toHaveLength(mailsToOwners + (hasHeard ? 1 : 0));
        expect(upgraded.mailsToOperators()).not.toEqual([]);

        await upgraded.reload({});

        const expected = (await watch(kept)).map((day, i) => ({
          ...day,
          stops: [...day.stops, ...newStop],
          mailed: i === 0 && newStop.length > 0 ? [OPERATORS, ...day.mailed] : day.mailed,
        }));
        if (becomesOrphan) expected[0]!.mailed.push(OPERATORS);
        if (harmedOwner && !hasHeard) expected[0]!.mailed.push(harmedOwner);
        if (movedMail && isLater(movedMail.since, release))
          expected[movedMail.to]!.mailed.unshift(expected[movedMail.from]!.mailed.shift()!);
        const days = await watch(upgraded);
        const subjects = listMails(upgraded).map(
          ({ at, subject }) => `${new Date(at).toISOString()} ${subject}`,
        );
        expect(days, subjects.join('\n')).toEqual(expected);
        expect(listChanges(upgraded)).toEqual(listChanges(kept));
      },
    );

    it.skipIf(!hasCommit(commit)).for<[string, Record<string, Json>, string[], string[]]>([
      ['no permission', {}, [], []],
      ['install', { install: 'needed' }, [], ['hv1', 'hv4']],
      ['allow.stop', { install: 'needed', allow: { stop: true } }, ['web-hv2-0'], ['hv1', 'hv2', 'hv4']],
    ])(
      'the new defaults stop no other server and install on no other host, with %s',
      async ([, options, stopped, installed]) => {
        const story = { options, play: beginRoundWithObstacles };
        const kept = await playUntilUpgrade(story, earlierRelease, BARE);
        const upgraded = await playUntilUpgrade(story, earlierRelease, BARE);
        expect(listChanges(upgraded).installed).toHaveLength(Math.min(installed.length, 1));

        await upgraded.reload({});

        for (const site of [kept, upgraded]) {
          await passDays(site, DAYS_AFTER);
          expect(listChanges(site)).toEqual({ stopped, installed });
        }
      },
    );
  },
);
