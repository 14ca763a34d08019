/** Draining a hypervisor if guests cannot simply be live-migrated. */
// @module-tag slow
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisor~20261124T224100Z';
/** The fake copies so fast that Nova's pause would always do, so `mostRewrites` must be the site's own limit. */
const QUICK = {
  mostRewrites: 2.9,
  hypervisor: 'hv1',
  pollMs: 1,
  migrateAtLeastSeconds: 20,
  stopWithinSeconds: 20,
};
const wish = (value: string) => ({ metadata: { 'nightshift:drain': value } });

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());
beforeEach(() => {
  place += 1;
  cloud = new FakeCloud(['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)));
  world = { cloud, handback: new Map(), armed: true };
});

async function reboot(options: Record<string, Json> = {}, run = ID): Promise<Worked> {
  const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `drain-${place}` });
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const id = await process.engine.create({
    job: 'reboot-hypervisor',
    id: run,
    options: { ...QUICK, ...options },
    trigger,
    acting: true,
  });
  return work(process, id);
}

function said({ run }: Worked, subject = 'hypervisor hv1'): string | undefined {
  const note = run.notes.find((each) => each.subject === subject);
  return note && `${note.verdict}: ${note.why}`;
}

it('sends a server to a last resort if the better target is needed for a larger server', async () => {
  cloud.add(server('stuck', 'hv3', { size: size(96) }));
  cloud.faults.set('stuck', 'rolled back');
  await reboot({ hypervisor: 'hv3' }, 'reboot-hypervisor~20261124T220000Z');
  cloud.add(server('a', 'hv1', { size: size(32) }));
  for (const [name, host] of [
    ['b', 'hv1'],
    ['c', 'hv2'],
  ] as const)
    cloud.add(server(name, host, { size: size(64) }));
  const before = cloud.calls.length;

  await reboot({ avoid: ['hv3'] });

  expect(cloud.calls.slice(before)).toEqual([
    'cordon hv1',
    'migrate a to hv3',
    'migrate b to hv2',
    'reboot hv1',
    'uncordon hv1',
  ]);
});

describe('a stuck live migration', () => {
  const PATIENT = { stalledAfterSeconds: 0.2 };

  it('aborts a stuck migration and retries it with another target', async () => {
    cloud.add(server('a', 'hv1'));
    cloud.faults.set('a', 'stuck at first');

    const worked = await reboot(PATIENT);

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls).toEqual([
      'cordon hv1',
      'migrate a',
      'abort a',
      'migrate a to hv3',
      'reboot hv1',
      'uncordon hv1',
    ]);
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv3' });
    expect(cloud.violations).toEqual([]);
  });

  it('aborts a stuck migration again if the first abort request was lost', async () => {
    cloud.add(server('a', 'hv1'));
    cloud.faults.set('a', 'stuck at first');
    cloud.lostAborts = 2;

    const worked = await reboot(PATIENT);

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls.filter((call) => call.startsWith('abort'))).toEqual(['abort a', 'abort a', 'abort a']);
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv3' });
  });

  it('gives up on a stuck migration after two targets, without affecting other hypervisors', async () => {
    cloud.add(server('a', 'hv1'));
    cloud.faults.set('a', 'stuck');

    const worked = await reboot(PATIENT);

    expect(worked.outcome).toBe('succeeded');
    expect(said(worked)).toMatch(
      /^given back: a did not leave hv1\. No progress for \d+ ms, with 8\.0 GiB of its memory left to copy\. Its migration to hv3 was aborted, after an earlier attempt to move it to hv2$/,
    );
    expect(cloud.calls).toEqual([
      'cordon hv1',
      'migrate a',
      'abort a',
      'migrate a to hv3',
      'abort a',
      'uncordon hv1',
    ]);
    expect(cloud.state.allocations).toEqual({ a: 'hv1' });
  });

  it('forces a stuck migration to complete as a last resort if that is allowed', async () => {
    cloud.add(server('a', 'hv1'));
    cloud.faults.set('a', 'rewritten');

    const worked = await reboot({ allow: { forceComplete: true } });

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls).toEqual([
      'cordon hv1',
      'migrate a',
      'abort a',
      'migrate a to hv3',
      'force a',
      'reboot hv1',
      'uncordon hv1',
    ]);
  });

  it('never forces a migration to complete if a device is migrated with the server', async () => {
    cloud.add(server('a', 'hv1', { pinned: 'PCI device of class gpu-vf' }));
    cloud.migratableDevices.add('PCI device of class gpu-vf');
    cloud.faults.set('a', 'rewritten');

    const worked = await reboot({ allow: { forceComplete: true }, movable: ['*gpu-vf'] });

    expect(said(worked)).toMatch(/^given back: /);
    expect(cloud.calls).toEqual([
      'cordon hv1',
      'migrate a',
      'abort a',
      'migrate a to hv3',
      'abort a',
      'uncordon hv1',
    ]);
  });

  it('does not retry a stuck migration if there is no other target', async () => {
    cloud = new FakeCloud(
      ['hv1', 'hv2'].map((name) => hypervisor(name)),
      [server('a', 'hv1')],
    );
    world = { ...world, cloud };
    cloud.faults.set('a', 'rewritten');

    const worked = await reboot();

    expect(said(worked)).toMatch(
      /times, and .* still remain to be copied\. .*\. Its migration to hv2 was aborted$/,
    );
    expect(cloud.calls).toEqual(['cordon hv1', 'migrate a', 'abort a', 'uncordon hv1']);
  });
});

describe('a guest with a device and a preference for cold migration', () => {
  const options = { allow: { cold: true }, owners: false, wait: true, waitPollSeconds: 0.01 };
  const gpu = { ...wish('cold'), pinned: 'PCI device of class gpu' };
  const WHY =
    'the server a has a GPU, so it cannot be live-migrated. No device of class CUSTOM_GPU is free elsewhere (0 of 2)';

  beforeEach(() => {
    cloud.add(server('a', 'hv1', gpu));
    for (const name of ['hv1', 'hv3']) cloud.gpus.set(name, 2);
  });

  it('cold-migrates a server with a device to a hypervisor that has a free device', async () => {
    const worked = await reboot(options);

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls).toEqual([
      'cordon hv1',
      'migrate cold a to hv3',
      'confirm a',
      'reboot hv1',
      'uncordon hv1',
    ]);
    expect(cloud.violations).toEqual([]);
  });

  it('does not drain a hypervisor if one of its servers needs a passthrough device, none is free, and waiting is turned off', async () => {
    for (const id of ['b', 'c']) cloud.add(server(id, 'hv3', { pinned: gpu.pinned }));

    const worked = await reboot({ ...options, wait: false });

    expect(said(worked)).toBe(`held: ${WHY}`);
    expect(cloud.calls).toEqual([]);
  });

  it('delays the cold migration of a server with a passthrough device until a device is free', async () => {
    for (const id of ['b', 'c']) cloud.add(server(id, 'hv3', { pinned: gpu.pinned }));
    cloud.onCall = (call) => {
      if (call !== 'cordon hv1') return;
      cloud.servers.delete('c');
      cloud.allocations.delete('c');
    };

    const worked = await reboot(options);

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls).toContain('migrate cold a to hv3');
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv3', b: 'ACTIVE on hv3' });
  });

  it('does not cold-migrate a server with a device if Placement does not track devices', async () => {
    cloud.gpus.clear();

    const worked = await reboot({ ...options, wait: false });

    expect(said(worked)).toContain(
      'Placement does not track the device of this server, so Nightshift cannot find a free one elsewhere',
    );
    expect(cloud.calls).toEqual([]);
  });
});

describe('a guest with a preference for cold migration', () => {
  beforeEach(() => cloud.add(server('a', 'hv1', wish('cold'))));

  it('cold-migrates a server whose drain preference is cold migration, and confirms the migration', async () => {
    const worked = await reboot({ allow: { cold: true }, owners: false });

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls).toEqual(['cordon hv1', 'migrate cold a', 'confirm a', 'reboot hv1', 'uncordon hv1']);
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv2' });
    expect(cloud.state.allocations).toEqual({ a: 'hv2' });
    expect(cloud.violations).toEqual([]);
  });

  it('does not drain the hypervisor if a server prefers cold migration and that is not allowed', async () => {
    const worked = await reboot();

    expect(said(worked)).toBe(
      'held: the server a is only to be migrated cold (nightshift:drain = cold), which this site does not allow (allow.cold)',
    );
    expect(cloud.calls).toEqual([]);
  });

  it('does not confirm a cold migration that somebody else started', async () => {
    cloud.onCall = (call) => {
      if (call !== 'cordon hv1') return;
      void cloud.coldMigrate('a');
      cloud.asked.set('a', [{ id: 'req-1', action: 'migrate', ours: false }]);
    };

    const worked = await reboot({ allow: { cold: true }, owners: false, migrateAtLeastSeconds: 1 });

    expect(said(worked)).not.toMatch(/^done/);
    expect(cloud.calls).not.toContain('confirm a');
    expect(cloud.calls).not.toContain('reboot hv1');
  });

  it('leaves a server on its hypervisor if Nova finds no target for its cold migration', async () => {
    cloud.faults.set('a', 'refused');

    const worked = await reboot({ allow: { cold: true }, owners: false });

    expect(said(worked)).toBe(
      'given back: a did not leave hv1. Its migration 1 ended as error. Nova says "No valid host was found. There are not enough hosts available"',
    );
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv1' });
  });

  it('completes a cold migration even if the run is cancelled, because Nova cannot abort it', async () => {
    const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `drain-${place}` });
    const options = { ...QUICK, allow: { cold: true }, owners: false };
    const trigger = { kind: 'cli', by: 'kim' } as const;
    const id = await process.engine.create({
      job: 'reboot-hypervisor',
      id: ID,
      options,
      trigger,
      acting: true,
    });
    cloud.onCall = (call) => {
      if (call === 'migrate cold a') void process.engine.control.cancel(id, { by: 'kim', why: 'no' });
    };

    const { outcome } = await work(process, id);

    expect(outcome).toBe('cancelled');
    expect(cloud.calls).toEqual(['cordon hv1', 'migrate cold a', 'confirm a', 'uncordon hv1']);
    expect(cloud.state.allocations).toEqual({ a: 'hv2' });
  });
});

describe('a guest that prefers to be stopped', () => {
  const ALLOWED = { allow: { stop: true }, owners: false };
  beforeEach(() => cloud.add(server('a', 'hv1', wish('stop'))));

  it('stops a server whose drain preference is to be stopped, and starts it again before the hypervisor is enabled', async () => {
    const waysBack: string[][] = [];
    cloud.onCall = (call) => {
      if (call === 'stop a') waysBack.push([...(world.handback.get('server a') ?? [])]);
    };

    const worked = await reboot(ALLOWED);

    expect(said(worked)).toMatch(/^done: /);
    expect(said(worked, 'server a')).toBe('started again: it was stopped for work on hv1');
    expect(cloud.calls).toEqual(['cordon hv1', 'stop a', 'reboot hv1', 'start a', 'uncordon hv1']);
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv1' });
    expect(waysBack).toEqual([['# a on hv1 was stopped for a reboot', 'openstack server start a']]);
    expect(world.handback).toEqual(new Map());
  });

  it('does not start a stopped server if somebody else has started and stopped it in the meantime', async () => {
    cloud.onCall = (call) => {
      if (call !== 'reboot hv1') return;
      cloud.note('a', 'start', { ours: false });
      cloud.note('a', 'stop', { ours: false });
    };

    const worked = await reboot(ALLOWED);

    expect(said(worked)).toMatch(/^done: /);
    expect(said(worked, 'server a')).toBe(
      'left: somebody has acted on it since (stop), so Nightshift did not start it',
    );
    expect(cloud.state.servers).toEqual({ a: 'SHUTOFF on hv1' });
    expect(cloud.calls).not.toContain('start a');
    expect(world.handback).toEqual(new Map());
  });

  it('does not start a server that its owner had stopped before the drain', async () => {
    cloud.onCall = (call) => {
      if (call === 'cordon hv1') cloud.power('a', 'SHUTOFF', { ours: false });
    };

    const worked = await reboot(ALLOWED);

    expect(said(worked)).toMatch(/^done: /);
    expect(cloud.calls).toEqual(['cordon hv1', 'reboot hv1', 'uncordon hv1']);
    expect(cloud.state.servers).toEqual({ a: 'SHUTOFF on hv1' });
  });

  it('starts a stopped server again if a server that arrives later cannot be migrated', async () => {
    cloud.onCall = (call) => {
      if (call === 'stop a') cloud.add(server('b', 'hv1'));
    };
    cloud.faults.set('b', 'refused');

    const worked = await reboot(ALLOWED);

    expect(said(worked)).toMatch(/^given back: b did not leave hv1/);
    expect(cloud.calls).toEqual(['cordon hv1', 'stop a', 'migrate b', 'start a', 'uncordon hv1']);
    expect(cloud.state.servers).toMatchObject({ a: 'ACTIVE on hv1' });
  });

  it('keeps the hypervisor disabled if a stopped server fails to start, and names the server in the report', async () => {
    cloud.faults.set('a', 'does not start');

    const worked = await reboot(ALLOWED);

    expect(worked.outcome).toBe('failed');
    expect(said(worked)).toMatch(/^needs you: it rebooted into kernel .*\. The server a is in ERROR$/i);
    expect(cloud.calls).not.toContain('uncordon hv1');
    expect([...world.handback.keys()].toSorted()).toEqual(['hypervisor hv1', 'server a']);
  });

  it('names the stopped server if the reboot fails, and starts it when an operator resumes the run', async () => {
    cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';
    const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `drain-${place}` });
    const trigger = { kind: 'cli', by: 'kim' } as const;
    const options = { ...QUICK, ...ALLOWED };
    const id = await process.engine.create({
      job: 'reboot-hypervisor',
      id: ID,
      options,
      trigger,
      acting: true,
    });
    const failed = await work(process, id);
    cloud.hosts.get('hv1')!.kernel = '6.1.0-28';

    await process.engine.control.resume(id, { by: 'kim', why: 'repaired' });
    const repaired = await work(process, id);

    expect(said(failed)).toMatch(/^needs you: 1 server is stopped because of the drain: a\. /);
    expect(said(repaired)).toMatch(/^done: /);
    expect(cloud.calls).toEqual(['cordon hv1', 'stop a', 'reboot hv1', 'start a', 'uncordon hv1']);
  });

  it('neither moves, stops nor starts a server twice when a run that has handled several at once is resumed', async () => {
    for (const name of ['b', 'c']) cloud.add(server(name, 'hv1', wish('stop')));
    for (const name of ['d', 'e']) cloud.add(server(name, 'hv1'));
    cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';
    const failed = await reboot({ ...ALLOWED, parallel: { migrations: 2 } });
    const before = cloud.calls.length;
    cloud.hosts.get('hv1')!.kernel = '6.1.0-28';
    const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `drain-${place}` });

    await process.engine.control.resume(ID, { by: 'kim', why: 'repaired' });

    expect([failed.outcome, (await work(process, ID)).outcome]).toEqual(['failed', 'succeeded']);
    expect(cloud.calls.slice(before).toSorted()).toEqual(['start a', 'start b', 'start c', 'uncordon hv1']);
  });

  it('starts a server again if the run is cancelled while the server is stopping', async () => {
    const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `drain-${place}` });
    const options = { ...QUICK, ...ALLOWED };
    const trigger = { kind: 'cli', by: 'kim' } as const;
    const id = await process.engine.create({
      job: 'reboot-hypervisor',
      id: ID,
      options,
      trigger,
      acting: true,
    });
    cloud.onCall = (call) => {
      if (call === 'stop a') void process.engine.control.cancel(id, { by: 'kim', why: 'no' });
    };

    const { outcome } = await work(process, id);

    expect(outcome).toBe('cancelled');
    expect(cloud.calls).toEqual(['cordon hv1', 'stop a', 'start a', 'uncordon hv1']);
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv1' });
  });
});

describe('a member of a cluster', () => {
  const node = (name: string, on: string) =>
    server(name, on, { metadata: { 'nightshift:cluster': 'quorum' } });

  it('waits to migrate a cluster member until the other members are healthy', async () => {
    cloud.add(node('a', 'hv1'));
    cloud.add(node('b', 'hv2'));
    cloud.onCall = (call) => {
      if (call === 'cordon hv1') cloud.servers.get('b')!.status = 'REBOOT';
    };
    const tick = cloud.tick.bind(cloud);
    cloud.tick = () => {
      tick();
      const b = cloud.servers.get('b');
      if (cloud.now > 120 && b?.status === 'REBOOT') b.status = 'ACTIVE';
    };
    const migrated: number[] = [];
    const liveMigrate = cloud.liveMigrate.bind(cloud);
    cloud.liveMigrate = async (...args) => {
      migrated.push(cloud.now);
      await liveMigrate(...args);
    };

    const worked = await reboot();

    expect(said(worked)).toMatch(/^done: /);
    expect(migrated).toHaveLength(1);
    expect(migrated[0]).toBeGreaterThan(120);
  });

  it('does not migrate a cluster member while another member is stuck in a reboot', async () => {
    cloud.add(node('a', 'hv1'));
    cloud.add(node('b', 'hv2'));
    cloud.servers.get('b')!.status = 'REBOOT';

    const worked = await reboot({ migrateAtLeastSeconds: 1, mbPerSecond: 1e6 });

    expect(said(worked)).toBe(
      'given back: a did not leave hv1. Not moved within 1 s. It must wait for the other members of cluster quorum of project alpha: b is REBOOT',
    );
    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
  });
});

describe('hypervisors about to be drained', () => {
  beforeEach(() => cloud.add(server('a', 'hv1')));

  it('does not migrate servers to hypervisors that will be drained soon if there is capacity elsewhere', async () => {
    await reboot({ avoid: ['hv2'] });

    expect(cloud.calls).toContain('migrate a to hv3');
  });

  it('migrates servers to hypervisors that will be drained soon if there is no other capacity', async () => {
    await reboot({ avoid: ['hv2', 'hv3'] });

    expect(cloud.calls).toContain('migrate a');
    expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv2' });
  });

  it('migrates servers to hypervisors that will be drained soon if the scheduler rejects all others', async () => {
    const migrations: (string | undefined)[] = [];
    const liveMigrate = cloud.liveMigrate.bind(cloud);
    cloud.liveMigrate = async (id, target) => {
      migrations.push(target);
      if (target === undefined) cloud.faults.delete(id);
      else cloud.faults.set(id, 'refused');
      await liveMigrate(id, target);
    };

    const worked = await reboot({ avoid: ['hv2'] });

    expect(said(worked)).toMatch(/^done: /);
    expect(migrations).toEqual(['hv3', undefined]);
  });
});

describe.each([
  ['live', 'liveMigrate'],
  ['cold', 'coldMigrate'],
] as const)("a %s migration for which Nova's scheduler could exceed physical memory", (way, call) => {
  /** hv2 is the scheduler's choice, but has no physical memory left. Returns the targets of the requests. */
  async function drainWithRefusalsBy(refusing: readonly string[]) {
    const physicalRamMb = size(64).ramMb;
    cloud = new FakeCloud([1, 2, 3, 4, 5, 6].map((i) => hypervisor(`hv${i}`, { physicalRamMb })));
    world = { ...world, cloud };
    cloud.add(server('a', 'hv1', wish(way)));
    cloud.add(server('large', 'hv2', { size: size(60) }));
    const targets: (string | undefined)[] = [];
    const migrate = cloud[call].bind(cloud);
    cloud[call] = async (id: string, target?: string) => {
      targets.push(target);
      if (refusing.includes(target ?? 'scheduler')) cloud.faults.set(id, 'refused');
      else cloud.faults.delete(id);
      await migrate(id, target);
    };
    return { outcome: said(await reboot({ allow: { cold: true }, owners: false })), targets };
  }

  it.each([
    ['names a target', [], ['hv3']],
    ['names the next target after a refusal', ['hv3', 'hv4'], ['hv3', 'hv4', 'hv5']],
    [
      'is left to the scheduler after three refusals',
      ['hv3', 'hv4', 'hv5'],
      ['hv3', 'hv4', 'hv5', undefined],
    ],
  ])('%s', { tags: 'quick' }, async (_, refusing, targets) => {
    expect(await drainWithRefusalsBy(refusing)).toEqual({
      outcome: expect.stringMatching(/^done: /),
      targets,
    });
  });

  it('fails once the scheduler has refused too', async () => {
    expect(await drainWithRefusalsBy(['hv3', 'hv4', 'hv5', 'scheduler'])).toEqual({
      outcome: expect.stringContaining('a did not leave hv1'),
      targets: ['hv3', 'hv4', 'hv5', undefined],
    });
  });
});

describe('the order of a drain', () => {
  const allow = { cold: true, stop: true };
  beforeEach(() => {
    cloud.add(server('stopped', 'hv1', wish('stop')));
    cloud.add(server('cold', 'hv1', wish('cold')));
    cloud.add(server('live', 'hv1'));
  });
  const touched = () =>
    new Set(cloud.calls.flatMap((call) => /\b(stopped|cold|live)$/.exec(call)?.[1] ?? []));

  it.each([1, 3])('migrates live, then cold, and shuts down last, with %i at once', async (servers) => {
    await reboot({ allow, owners: false, parallel: { servers } });

    expect([...touched()]).toEqual(['live', 'cold', 'stopped']);
    expect(cloud.calls).toContain('reboot hv1');
  });

  it('interrupts no server if another one cannot be live-migrated', async () => {
    cloud.faults.set('live', 'refused');

    await reboot({ allow, owners: false });

    expect([...touched()]).toEqual(['live']);
    expect(cloud.calls).not.toContain('reboot hv1');
  });
});

describe('stale records in Nova and Placement', () => {
  const lose = (consumer: string) =>
    cloud.allocations.set(consumer, { on: 'hv1', size: server('x', 'hv1').size });

  it('reboots a hypervisor despite stale Nova and Placement records, and reports them', async () => {
    lose('gone');

    const worked = await reboot();

    expect(said(worked)).toMatch(/^done: /);
    expect(said(worked, 'books of hv1')).toBe(
      'known: it has 1 stale record. Placement has allocated 2 VCPU, 8192 MEMORY_MB, 10 DISK_GB for gone, which is neither a server nor an open migration (openstack resource provider allocation delete gone)',
    );
  });

  it('reboots an empty hypervisor although Nova leaks an allocation during the drain, and gives the repair command', async () => {
    cloud.onCall = (call) => {
      if (call === 'cordon hv1') lose('gone');
    };

    const worked = await reboot();

    expect(cloud.calls).toEqual(['cordon hv1', 'reboot hv1', 'uncordon hv1']);
    expect(said(worked, 'books of hv1')).toContain('openstack resource provider allocation delete gone');
  });

  it('does not take the allocation of a server that is being built for a leak', async () => {
    cloud.onCall = (call) => {
      if (call !== 'cordon hv1') return;
      cloud.servers.set('new', server('new', '', { status: 'BUILD', task: 'scheduling' }));
      lose('new');
    };

    await reboot();

    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
  });

  it('does not dismiss an old unconfirmed resize as a stale record, and starts no migration', async () => {
    cloud.add(server('a', 'hv1'));
    cloud.leaveResize(server('resized', 'hv3'), 'hv1');

    const worked = await reboot();

    expect(said(worked)).toBe(
      'given back: resize 1 of server resized from hv1 to hv3 is still open (status finished)',
    );
    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
  });
});

it('does not migrate guests to hypervisors that the campaign has not rebooted yet', async () => {
  cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [server('a', 'hv1'), server('b', 'hv2'), server('c', 'hv2')],
  );
  cloud.hosts.get('hv3')!.kernel = '6.1.0-28';
  world = { ...world, cloud };
  const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `drain-${place}` });
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const { hypervisor: _, ...options } = QUICK;
  const id = await process.engine.create({
    job: 'reboot-hypervisors',
    id: `reboot-hypervisors~${place}`,
    options,
    trigger,
    acting: true,
  });

  const { outcome } = await work(process, id);

  expect(outcome).toBe('succeeded');
  expect(cloud.calls.filter((call) => call.startsWith('migrate'))).toEqual([
    'migrate a to hv3',
    'migrate b',
    'migrate c',
  ]);
});
