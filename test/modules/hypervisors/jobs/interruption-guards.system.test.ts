/** Every way in which a server is shut down or cold-migrated, crossed with every guard against that. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import drainHypervisor from '../../../../jobs/drain-hypervisor.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { followWaits, openProcess, work } from '../../../support/run-job.ts';
import { JOBS, OWNER } from '../support/announced-restart.ts';
import { KIM } from '../support/staged-run.ts';

type Options = Record<string, Json>;

interface Way {
  readonly job: 'reboot-hypervisors' | 'reboot-hypervisor' | 'drain-hypervisor';
  readonly options: Options;
  readonly server?: Partial<Server>;
  /** The site's rules, as the options of the campaign. */
  readonly rules?: Options;
  readonly owners?: Options;
  readonly consentBy?: 'owner' | 'operator';
}

interface Guard {
  readonly rules?: Options;
  readonly server?: Partial<Server>;
  readonly ownServer?: string;
  readonly noticeHours?: number;
  readonly prepare?: (cloud: FakeCloud) => void;
  /** The ways that it does not prevent. */
  readonly except?: readonly (keyof typeof WAYS)[];
}

const GPU = { pinned: 'PCI device of class gpu' };
const CLUSTER = { 'nightshift:cluster': 'db' };
const ALLOWED = { allow: { cold: true, stop: true } };
const ASKING = { ask: true, gatherMinutes: 0 };
const REBOOT = { job: 'reboot-hypervisor', options: { hypervisor: 'hv1', ...ALLOWED } } as const;
const WAIT = {
  job: 'reboot-hypervisor',
  options: { hypervisor: 'hv1', wait: true },
  owners: ASKING,
} as const;
const MAINTENANCE = {
  job: 'drain-hypervisor',
  options: { hypervisor: 'hv1', reason: 'BIOS', until: '2d', stopServers: true },
  rules: ALLOWED,
} as const;

const prefers = (policy: string) => ({ metadata: { 'nightshift:drain': policy } });

const WAYS = {
  'the drain policy stop': { ...REBOOT, server: prefers('stop') },
  'the drain policy cold': { ...REBOOT, server: prefers('cold') },
  'a migration that keeps failing': {
    ...REBOOT,
    options: { ...REBOOT.options, stubborn: ['a'] },
    owners: { otherwise: 'restart' },
  },
  "the owner's consent": { ...WAIT, server: GPU, consentBy: 'owner' },
  "an operator's consent": { ...WAIT, server: GPU, consentBy: 'operator' },
  'the last resort': {
    job: 'reboot-hypervisors',
    options: { by: '2099-01-01', maxWaiting: 0 },
    server: GPU,
    owners: { ...ASKING, otherwise: 'restart' },
  },
  'a shutdown for a maintenance': { ...MAINTENANCE, server: prefers('stop') },
  'a cold migration for a maintenance': { ...MAINTENANCE, server: prefers('cold') },
} as const satisfies Record<string, Way>;

const EVERY_WAY = Object.keys(WAYS) as (keyof typeof WAYS)[];
const VTPM = { pinned: 'vTPM', coldMigration: 'possible' } as const;

const GUARDS: Record<string, Guard> = {
  'nothing speaks against it': { except: EVERY_WAY },
  'it is listed in self': { rules: { self: ['other', 'a'] } },
  'the daemon has found itself running on it': { ownServer: 'a' },
  'it has a vTPM': { server: VTPM },
  'it has a vTPM whose secret Nightshift may read': {
    server: VTPM,
    rules: { movable: ['secret of a vTPM'] },
    // A vTPM is no reason to try a live migration, so none keeps failing.
    except: EVERY_WAY.filter((way) => way !== 'a migration that keeps failing'),
  },
  'it has an encrypted volume': {
    prepare: (cloud) => Object.assign(cloud, { mayHaveEncryptedVolume: async () => true }),
    except: EVERY_WAY.filter((way) => way !== 'the last resort'),
  },
  'it is locked': { server: { locked: true }, except: ["the owner's consent", "an operator's consent"] },
  'another member of its cluster is down': {
    server: { metadata: CLUSTER },
    prepare(cloud) {
      cloud.add(server('b', 'hv2', { metadata: CLUSTER, status: 'SHUTOFF' }));
      // Only a drain that is waiting for the member reads it. A lock then ends that wait, which would take many minutes.
      const read = cloud.server.bind(cloud);
      cloud.server = (id) => {
        if (id === 'b') cloud.servers.get('a')!.locked = true;
        return read(id);
      };
    },
  },
  'its notice period is not over': { noticeHours: 48 },
};

let testBed: TestBed;
let places = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Runs the job, lets its mails go out, gives the consent of the way, and goes on. */
async function tryToInterrupt(way: Way, guard: Guard) {
  const metadata = { ...way.server?.metadata, ...guard.server?.metadata };
  const cloud = new FakeCloud(
    [hypervisor('hv1'), hypervisor('hv2')],
    [server('a', 'hv1', { ...way.server, ...guard.server, metadata })],
  );
  cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
  cloud.users.set('alice', OWNER);
  cloud.faults.set('a', 'rolled back');
  guard.prepare?.(cloud);

  const owners = { ...way.owners, noticeHours: guard.noticeHours ?? 0 };
  const rules = { pollMs: 1, owners, ...way.rules, ...guard.rules };
  const clients = { optionsOf: () => rules, ownServer: guard.ownServer };
  const place = `guards-${places++}`;
  const world = { cloud, clients, handback: new Map(), armed: true };
  const process = await openProcess(testBed, { ...JOBS, 'drain-hypervisor': drainHypervisor }, world, {
    place,
  });
  const { engine } = process;
  // A maintenance has no options for the site's rules, and `self` is left to be inherited.
  const { self: _, ...ownRules }: Options = way.job === 'drain-hypervisor' ? {} : rules;
  const request = { job: way.job, options: { ...ownRules, ...way.options }, acting: true };
  const start = (id: string) => engine.create({ ...request, id, trigger: { kind: 'cli', by: 'kim' } });
  const wasInterrupted = () => cloud.calls.some((call) => /^(stop|migrate cold) a\b/.test(call));

  const { run } = await work(process, await start(`${way.job}~1`));
  await engine.sendMails();
  const mails = testBed.sent.filter(({ messageId }) => messageId.endsWith(`@${place}>`));
  const wasAsked = mails.some(({ to }) => to.includes(OWNER)) && way.consentBy !== undefined;
  if (way.consentBy === 'owner')
    cloud.servers.get('a')!.metadata = { ...metadata, ...prefers('stop').metadata };
  if (way.consentBy !== undefined && cloud.calls.at(-1) === 'cordon hv1') {
    if (way.consentBy === 'operator')
      await engine.control.approve(run.id, { key: 'stop a', answer: 'yes', ...KIM }, { isStillAsking: true });
    await followWaits(process);
  } else if (!wasInterrupted()) await work(process, await start(`${way.job}~2`));
  return { wasInterrupted: wasInterrupted(), wasAsked };
}

describe.each(EVERY_WAY)('an interruption through %s', (name) => {
  const way: Way = WAYS[name];
  const cases = Object.entries(GUARDS).map(([when, guard]) => {
    const isAllowed = guard.except?.includes(name) === true;
    return { verb: isAllowed ? 'takes place' : 'is prevented', when, guard, isAllowed };
  });

  it.each(cases)('$verb if $when', async ({ guard, isAllowed }) => {
    // No owner is asked to agree to a stop that would be refused. A notice period only postpones it.
    const wasAsked = way.consentBy !== undefined && (isAllowed || guard.noticeHours !== undefined);

    expect(await tryToInterrupt(way, guard)).toEqual({ wasInterrupted: isAllowed, wasAsked });
  });
});
