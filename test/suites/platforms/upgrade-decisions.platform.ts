/**
 * An earlier release and this version plan the same clouds and feeds with the same configuration. A different decision is a
 * fault, unless the changelog announces it.
 */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import {
  leakAllocation,
  leaveResizeUnconfirmed,
  putInError,
  putInRescue,
} from '../../../src/simulation/cloud/untidy.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { planWithBoth } from './upgrade/plan-with-both.ts';
import { hasCommit, isLater, releasesFrom } from './upgrade/release.ts';

const CHANGELOG = readFileSync(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8');

/** The earlier decision, the present one, and the words with which the changelog announces that. */
type Change = [before: string | undefined, now: string, announcement: string];

interface Case {
  readonly job: string;
  readonly cloud: string;
  /** The first release to compare. Default: all. */
  readonly from?: string;
  readonly prepare?: (world: World) => void;
  readonly options?: Record<string, unknown>;
  readonly settings?: Record<string, unknown>;
  /** By the release that has made them, and then by subject. */
  readonly changesIn?: Record<string, Record<string, Change>>;
}

/** One running server of each hypervisor that has any, by the name of its hypervisor. */
function oneGuestEach(world: World) {
  const running = Object.values(world.state.servers).filter(
    ({ vmState, group }) => vmState === 'active' && group === undefined,
  );
  const byHost = Map.groupBy(running, ({ host }) => host ?? '');
  return [...byHost.keys()].toSorted().map((host) => byHost.get(host)![0]!);
}

function makeUntidy(world: World): void {
  const [locked, running, missing, rescued, beside, resized, source] = oneGuestEach(world);
  locked!.locked = true;
  putInError(world, running!, 'running');
  putInError(world, missing!, 'missing');
  putInRescue(world, rescued!);
  leakAllocation(world, beside!.host!, { vcpus: 1, ramMb: 512, diskGb: 1 });
  leaveResizeUnconfirmed(world, resized!, source!.host!);
}

function addRoles(world: World): void {
  for (const [i, service] of ['ceph-osd', 'cinder-volume', 'mysqld'].entries())
    world.named(`hv0${i + 1}`).setup = { services: [service] };
}

function statePolicies(world: World): void {
  for (const [i, policy] of ['cold', 'stop', 'ask', 'never', 'nonsense'].entries())
    oneGuestEach(world)[i]!.metadata['nightshift:drain'] = policy;
}

/** A group with one member on each hypervisor that has guests. */
function addSoftGroup(world: World): void {
  const members = oneGuestEach(world);
  const { projectId, userId } = members[0]!;
  const group = {
    id: randomUUID(),
    name: 'workers',
    policy: 'soft-anti-affinity',
    projectId,
    userId,
  } as const;
  for (const member of members) world.join(member, group);
}

const CAMPAIGN = 'reboot-hypervisors';
const ALL = { limit: 100, maxWaiting: 100, rings: [] };

/** hv12 has GPU servers, and used to be disabled until they ended. */
const STAYS_IN_SERVICE: Record<string, Change> = {
  'hypervisor hv12': ['waits', 'held', 'a host whose servers cannot move stays in service'],
};
const WITHOUT_ASKING = { '0.11.0': STAYS_IN_SERVICE };
const AFTER_NOTICE: Change = ['rebooted', 'held', 'A shutdown or cold migration waits 48 hours'];
const MAIL_FOLDER = { mail: { folder: 'mails', from: 'nightshift@example.org' } };
const WITHOUT_RELAY: Change = ['waits', 'held', 'Without a mail relay, `owners.ask` disables no hypervisor'];

const CASES: Case[] = [
  { job: CAMPAIGN, cloud: 'a tidy cloud, without rings', options: { rings: [] }, changesIn: WITHOUT_ASKING },
  {
    job: CAMPAIGN,
    cloud: 'a tidy cloud, with rings and budgets',
    options: { ...ALL, rings: [{ hypervisors: 2 }, 'all'], budgets: [{ per: 'zone', atMost: 1 }] },
    changesIn: { '0.6.0': { 'hypervisor hv08': ['rebooted', 'held', 'must now run a kernel with guests'] } },
  },
  {
    job: CAMPAIGN,
    cloud: 'hypervisors with other roles',
    prepare: addRoles,
    options: ALL,
    changesIn: WITHOUT_ASKING,
  },
  {
    job: CAMPAIGN,
    cloud: 'servers with drain policies',
    prepare: statePolicies,
    options: ALL,
    changesIn: WITHOUT_ASKING,
  },
  {
    job: CAMPAIGN,
    cloud: 'servers with drain policies that the site allows',
    prepare: statePolicies,
    options: { ...ALL, allow: { cold: true, stop: true } },
    changesIn: {
      '0.11.0': { ...STAYS_IN_SERVICE, 'hypervisor hv01': AFTER_NOTICE, 'hypervisor hv02': AFTER_NOTICE },
    },
  },
  {
    job: CAMPAIGN,
    cloud: 'servers with drain policies, where owners are asked',
    prepare: statePolicies,
    options: { ...ALL, owners: { ask: true } },
    settings: MAIL_FOLDER,
  },
  {
    job: CAMPAIGN,
    cloud: 'an untidy cloud',
    prepare: makeUntidy,
    options: ALL,
    changesIn: WITHOUT_ASKING,
  },
  {
    job: CAMPAIGN,
    cloud: 'an untidy cloud, where owners are asked',
    prepare: makeUntidy,
    options: { ...ALL, owners: { ask: true } },
    settings: MAIL_FOLDER,
  },
  {
    job: CAMPAIGN,
    cloud: 'a site without a relay, where owners are asked',
    from: '0.11.0',
    prepare: makeUntidy,
    options: { ...ALL, owners: { ask: true } },
    changesIn: {
      '0.12.0': Object.fromEntries(
        ['hv01', 'hv02', 'hv07', 'hv12'].map((name) => [`hypervisor ${name}`, WITHOUT_RELAY]),
      ),
    },
  },
  {
    job: 'defragment-hypervisors',
    cloud: 'an untidy cloud',
    prepare: makeUntidy,
    changesIn: {
      '0.11.0': { 'hypervisor hv08': [undefined, 'held', 'defragmentation may empty fewer hosts'] },
    },
  },
  {
    job: CAMPAIGN,
    cloud: 'a soft group',
    from: '0.9.0',
    prepare: addSoftGroup,
    options: ALL,
    changesIn: WITHOUT_ASKING,
  },
  {
    job: 'defragment-hypervisors',
    cloud: 'a soft group',
    from: '0.9.0',
    prepare: addSoftGroup,
    changesIn: {
      '0.10.0': Object.fromEntries(
        ['hv01', 'hv02', 'hv06', 'hv08'].map((name): [string, Change] => [
          `hypervisor ${name}`,
          [undefined, 'held', 'defragmentation may empty fewer hosts'],
        ]),
      ),
    },
  },
  {
    job: CAMPAIGN,
    cloud: 'rings for each kind, and restarts of GPU servers',
    from: '0.9.0',
    options: {
      ...ALL,
      rings: [{ hypervisors: 2 }, { perKind: 2 }, 'all'],
      owners: { ask: true, otherwise: 'restart' },
    },
  },
  { job: 'patch-compliance', cloud: 'a feed with findings', options: { feed: 'list' } },
];

/** What the run would do about each subject, without its wording. */
function decisionsOf({ job, state, notes, report, result }: RunRecord): Record<string, string> {
  const rows = job === CAMPAIGN ? (report?.sheet?.rows ?? []) : [];
  return Object.fromEntries([
    ['the run', state],
    ...(job === 'patch-compliance' ? [['the result', JSON.stringify(result)]] : []),
    ...notes.map(({ subject, verdict }) => [subject, verdict]),
    ...rows.map(([, name]) => [`hypervisor ${name as string}`, 'rebooted']),
  ]);
}

describe.each(releasesFrom('0.4.0'))(
  'after an upgrade from %s (needs its commit in the git history)',
  (release, commit) => {
    it.skipIf(!hasCommit(commit)).each(CASES.filter(({ from = release }) => !isLater(from, release)))(
      '$job decides as before, or as the guide announces, for $cloud',
      async ({ changesIn = {}, ...given }) => {
        const later = Object.entries(changesIn).filter(([since]) => isLater(since, release));
        const changes = Object.fromEntries(later.flatMap(([, bySubject]) => Object.entries(bySubject)));
        const { before, now } = await planWithBoth(commit, given);

        const [earlier, present] = [decisionsOf(before), decisionsOf(now)];
        const different = Object.keys({ ...earlier, ...present }).filter(
          (key) => earlier[key] !== present[key],
        );
        expect(earlier['the run']).toBe('succeeded');
        expect(Object.keys(earlier).length).toBeGreaterThan(1);
        expect(Object.fromEntries(different.map((key) => [key, [earlier[key], present[key]]]))).toEqual(
          Object.fromEntries(Object.entries(changes).map(([key, [from, to]]) => [key, [from, to]])),
        );
        for (const [, , announcement] of Object.values(changes)) expect(CHANGELOG).toContain(announcement);
      },
    );
  },
);
