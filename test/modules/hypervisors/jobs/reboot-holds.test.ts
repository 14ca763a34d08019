/** Restrictions on a campaign by people and earlier campaigns: claims, breakers, rings, budgets. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import { listBreakers, resetBreaker } from '../../../../src/core/actions/breakers.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { describeVerdict } from '../../../../src/core/reports/verdicts.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { HAND_OVER_REASONS } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { hostEventTable } from '../../../../src/modules/hypervisors/tables/host-events.ts';
import type { Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';

const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20 };
const TRIGGER = { kind: 'cli', by: 'kim' } as const;
/** One failure stops all reboots. */
const STRICT = { maxFailed: 0, rings: [] };
const DAY_MS = 86_400_000;

let testBed: TestBed;
let place = 0;
let nights = 0;
let cloud: FakeCloud;
let world: World;
let process: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

function fleetOf(...names: string[]): FakeCloud {
  return new FakeCloud(names.map((name) => hypervisor(name)));
}

/** The campaigns of a test share an installation. */
async function begin(fleet: FakeCloud): Promise<void> {
  place += 1;
  nights = 0;
  cloud = fleet;
  world = { cloud, handback: new Map(), armed: true };
  process = await openProcess(testBed, REBOOT_JOBS, world, { place: `holds-${place}` });
}

async function night(options: Record<string, Json> = {}, acting = true): Promise<Worked> {
  nights += 1;
  const id = `reboot-hypervisors~2026112${nights}T224100Z`;
  await process.engine.create({
    job: 'reboot-hypervisors',
    id,
    options: { ...QUICK, ...options },
    trigger: TRIGGER,
    acting,
  });
  return work(process, id);
}

function whyOf({ run }: Worked, subject: string): string | undefined {
  const note = run.notes.find((one) => one.subject === subject);
  return note && `${note.verdict}: ${note.why}`;
}

function rebooted(): string[] {
  return cloud.calls.filter((call) => call.startsWith('reboot ')).map((call) => call.slice(7));
}

describe('a claim', () => {
  const until = new Date(Date.now() + 3 * DAY_MS);
  const KIM = { hypervisor: 'hv1', by: 'kim', reason: 'disk swap', until };

  beforeEach(() => begin(fleetOf('hv1', 'hv2')));

  it('skips a claimed hypervisor, and reports who claimed it, until when and why', {
    tags: 'quick',
  }, async () => {
    await claim(process.engine.control, KIM, new Date());

    const worked = await night();

    expect(whyOf(worked, 'hypervisor hv1')).toMatch(
      /^held: claimed by kim until \w{3} \d+ \w{3} \d{4} .*: "disk swap"$/,
    );
    expect(rebooted()).toEqual(['hv2']);
  });

  it('skips a hypervisor that is claimed after the plan was made', async () => {
    cloud.onCall = (call) => {
      if (call === 'cordon hv1')
        void claim(process.engine.control, { ...KIM, hypervisor: 'hv2' }, new Date());
    };

    const worked = await night();

    expect(whyOf(worked, 'hypervisor hv2')).toMatch(/^held: claimed by kim/);
    expect(rebooted()).toEqual(['hv1']);
  });

  it('gets a hypervisor whose reboot has begun, which then stays disabled', { tags: 'quick' }, async () => {
    cloud.onCall = (call) => {
      if (call === 'reboot hv1') void claim(process.engine.control, KIM, new Date());
    };

    const worked = await night({ rings: [] });

    expect([worked.run.state, rebooted()]).toEqual(['succeeded', ['hv1', 'hv2']]);
    expect((await cloud.service('hv1')).disabled).toBe(HAND_OVER_REASONS.claim);
    expect((await cloud.service('hv2')).disabled).toBeUndefined();
  });

  it('reports that a claim on an unknown hypervisor has no effect', async () => {
    await claim(process.engine.control, { ...KIM, hypervisor: 'hv11' }, new Date());

    const worked = await night();

    expect(whyOf(worked, 'claim hv11')).toBe('holds nothing: there is no hypervisor named hv11');
    expect(rebooted()).toEqual(['hv1', 'hv2']);
  });
});

it('keeps in the history of a hypervisor whether it was blocked or skipped', { tags: 'quick' }, async () => {
  const hypervisors = [hypervisor('hv1'), hypervisor('hv2', { disabled: 'disk swap' })];
  await begin(new FakeCloud(hypervisors, [server('db', 'hv1', { locked: true })]));
  const { runs, control } = process.engine;
  const until = new Date(Date.now() + DAY_MS);

  await night();
  await claim(control, { hypervisor: 'hv1', by: 'kim', reason: 'repair', until }, new Date());
  await night();

  const [earlier] = await runs.earlierNotes('hypervisor hv1');
  expect(describeVerdict(earlier!)).toMatch(/^Blocked\./);
  expect(describeVerdict((await runs.why('hypervisor hv1'))!.note)).toMatch(/^Skipped\./);
  expect([...(await control.rows(hostEventTable('hv1'))).values()]).toContainEqual(
    expect.objectContaining({ code: 'left-out' }),
  );
});

describe('the circuit breaker', () => {
  beforeEach(() => begin(fleetOf('hv1', 'hv2', 'hv3', 'hv4')));
  const open = async () =>
    (await listBreakers(process.engine.control)).filter(({ state }) => state === 'open');

  it('opens the circuit breaker if too many hypervisors fail, so that campaigns reboot nothing until an operator resets it', async () => {
    cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';

    const first = await night(STRICT);
    const second = await night(STRICT);

    expect(first.outcome).toBe('failed');
    expect(first.run.report?.lines?.join('\n')).toMatch(
      /^ {2}"reboot-hypervisors" has been stopped since .*reset-breaker reboot-hypervisors --reason '…'$/m,
    );
    expect(rebooted()).toEqual(['hv1']);
    expect(second.outcome).toBe('succeeded');
    expect(second.run.children).toEqual([]);
    expect(whyOf(second, 'breaker reboot-hypervisors')).toMatch(
      /^open: "reboot-hypervisors" has been stopped since .*\. hv1 was left disabled, and the option maxFailed allows 0\. The stop ends by itself once hv1 is back in service\. To lift the stop, run: nightshift reset-breaker reboot-hypervisors --reason '…'$/,
    );
    expect(second.run.report?.sections).toContainEqual(
      expect.objectContaining({ key: 'skipped', items: [expect.objectContaining({ code: 'breaker-open' })] }),
    );

    await resetBreaker(
      process.engine.control,
      { name: 'reboot-hypervisors', by: 'kim', why: 'a DIMM' },
      new Date(),
    );
    const third = await night(STRICT);

    expect(third.outcome).toBe('succeeded');
    expect(rebooted()).toEqual(['hv1', 'hv2', 'hv3', 'hv4']);
    expect(await open()).toEqual([]);
  });

  it('opens the circuit breaker if too many hypervisors fail within several days, even if few fail each night', {
    tags: 'quick',
  }, async () => {
    const options = { maxFailed: 9, breaker: { failures: 2 } };
    for (const name of ['hv1', 'hv2']) cloud.hosts.get(name)!.fault = 'comes back with its old kernel';

    await night({ ...options, limit: 1 });
    expect(await open()).toEqual([]);
    await night(options);

    expect(rebooted()).toEqual(['hv1', 'hv2']);
    expect(await open()).toMatchObject([
      { name: 'reboot-hypervisors', why: '2 hypervisors left disabled within 7 days: hv1 and hv2' },
    ]);
  });

  it('does not count a hypervisor towards the circuit breaker once it is repaired and its run is resumed', async () => {
    const [hv1, hv2] = [cloud.hosts.get('hv1')!, cloud.hosts.get('hv2')!];
    const options = { maxFailed: 9, breaker: { failures: 2 } };
    hv1.fault = hv2.fault = 'comes back with its old kernel';
    const { run } = await night({ ...options, limit: 1 });
    hv1.fault = undefined;
    hv1.kernel = '6.1.0-28';

    await process.engine.control.resume(`${run.id}~hv1`, { by: 'kim', why: 'a new kernel is in' });
    await work(process, `${run.id}~hv1`);
    await night(options);

    const records = await process.engine.control.rows<{ verdict: string }>('reboots');
    expect([records.get('hv1')?.verdict, records.get('hv2')?.verdict]).toEqual(['done', 'failed']);
    expect(await open()).toEqual([]);
  });

  it('lets an operator reboot a single hypervisor while the circuit breaker is open', async () => {
    cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';
    await night(STRICT);
    expect(await open()).toMatchObject([{ name: 'reboot-hypervisors' }]);
    const id = 'reboot-hypervisor~20261125T090000Z';
    const options = { ...QUICK, hypervisor: 'hv2' };

    await process.engine.create({ job: 'reboot-hypervisor', id, options, trigger: TRIGGER, acting: true });
    const worked = await work(process, id);

    expect(whyOf(worked, 'hypervisor hv2')).toMatch(/^done: /);
  });
});

describe('rollout rings', () => {
  const options = { rings: [{ hypervisors: 1 }, 'all'] };
  beforeEach(() => begin(fleetOf('hv1', 'hv2', 'hv3')));

  it('runs a new kernel on one hypervisor for a day before rebooting the remaining hypervisors', {
    tags: 'quick',
  }, async () => {
    const first = await night(options);
    const second = await night(options);
    const third = await night({ ...options, ringDays: 0 });

    expect(whyOf(first, 'hypervisor hv1')).toMatch(/^done: /);
    expect(whyOf(first, 'hypervisor hv2')).toBe('held: kernel 6.1.0-28 goes to 1 other hypervisor first');
    expect(whyOf(second, 'hypervisor hv2')).toMatch(
      /^held: kernel 6\.1\.0-28 is on trial on other hypervisors until \w{3} \d+ \w{3} \d{4}$/,
    );
    expect(third.run.report?.headline).toBe('2 hypervisors needed a reboot. 2 were rebooted.');
    expect(rebooted()).toEqual(['hv1', 'hv2', 'hv3']);
  });

  it('keeps a bad kernel from reaching the second stage of a rollout until an operator resets the circuit breaker', async () => {
    cloud.hosts.get('hv1')!.fault = 'registers a second service';
    const lax = { ...options, ringDays: 0, maxFailed: 9, backWithinMinutes: 1 / 60 };

    await night(lax);
    const second = await night(lax);

    expect(rebooted()).toEqual(['hv1']);
    expect(whyOf(second, 'hypervisor hv2')).toMatch(
      /^held: "kernel 6\.1\.0-28" has been stopped since .*\. hv1 failed during its update to this kernel\. To lift the stop, run: nightshift reset-breaker 'kernel 6\.1\.0-28'/,
    );
    const name = 'kernel 6.1.0-28';
    await resetBreaker(process.engine.control, { name, by: 'kim', why: 'a DIMM' }, new Date());
    await night(lax);
    expect(rebooted()).toEqual(['hv1', 'hv2']);
  });
});

describe('budgets', () => {
  it('counts all earlier reboot attempts in the same maintenance window against the reboot budget, even failed ones', {
    tags: 'quick',
  }, async () => {
    await begin(
      new FakeCloud([
        ...['a1', 'a2', 'a3'].map((name) => hypervisor(name, { zone: 'a' })),
        hypervisor('b1', { zone: 'b' }),
      ]),
    );
    cloud.hosts.get('a1')!.fault = 'comes back with its old kernel';
    const options = { budgets: [{ per: 'zone', atMost: 2 }], maxFailed: 9 };

    await night({ ...options, limit: 1 });
    const second = await night(options);

    expect(rebooted()).toEqual(['a1', 'a2', 'b1']);
    expect(whyOf(second, 'hypervisor a3')).toBe(
      'held: the budget of 2 per window in zone a is used up: 1 already attempted, 1 already planned',
    );
  });
});

describe('empty hypervisors', () => {
  const parallelEmpty = { atOnce: 2, perZone: 9, perRack: 1 };

  /** Empty hypervisors of a kind try a kernel one at a time until two have passed, so two pass in an earlier night. */
  async function beginAfterTrial(hypervisors: Hypervisor[], servers: Server[] = []): Promise<void> {
    const hosts = ['trial1', 'trial2'];
    await begin(
      new FakeCloud([...hypervisors, ...hosts.map((name) => hypervisor(name, { zone: 'trial' }))], servers),
    );
    await night({ hosts });
    cloud.calls.length = 0;
  }

  it('reboots empty hypervisors in parallel within the limits, and starts drains only when all are back', async () => {
    await beginAfterTrial(
      [
        hypervisor('hv1', { aggregates: ['rack-a'] }),
        hypervisor('hv2', { aggregates: ['rack-a'] }),
        hypervisor('hv3', { traits: ['CUSTOM_RACK_B'] }),
        hypervisor('full'),
        hypervisor('room'),
      ],
      [server('a', 'full')],
    );
    cloud.hosts.get('room')!.kernel = '6.1.0-28';
    cloud.mayBeOut = 2;

    const worked = await night({ parallelEmpty, rings: [] });

    expect(worked.run.report?.headline).toBe('4 hypervisors needed a reboot. 4 were rebooted.');
    expect(cloud.violations).toEqual([]);
    const calls = cloud.calls.map((call) => call.replace(/ hv[13]$/, ' hv1 or hv3'));
    expect(calls.slice(0, 6)).toEqual([
      ...Array(2).fill('cordon hv1 or hv3'),
      ...Array(2).fill('reboot hv1 or hv3'),
      ...Array(2).fill('uncordon hv1 or hv3'),
    ]);
    expect(calls.slice(6)).toEqual([
      'cordon hv2',
      'reboot hv2',
      'uncordon hv2',
      'cordon full',
      'migrate a to hv1 or hv3',
      'reboot full',
      'uncordon full',
    ]);
  });

  it('drains hypervisors one at a time if they were empty in the plan but have since received a server', async () => {
    await begin(fleetOf('hv1', 'hv2', 'room'));
    cloud.hosts.get('room')!.kernel = '6.1.0-28';
    let looks = 0;
    const fleet = cloud.fleet.bind(cloud);
    cloud.fleet = async () => {
      looks += 1;
      // After the fleet check and the plan, but before each is checked again.
      if (looks === 3) for (const hv of ['hv1', 'hv2']) cloud.add(server(`late-${hv}`, hv));
      return fleet();
    };

    await night({ parallelEmpty });

    expect(rebooted().toSorted()).toEqual(['hv1', 'hv2']);
    expect(cloud.violations).toEqual([]);
  });

  it('names the hypervisor of a batch whose failure stopped the campaign', async () => {
    // Only hv3 has room for `big`, so the wait for its GPU server is planned after the reboots.
    const large = { capacity: { ramMb: 512 * 1024, vcpus: 128, diskGb: 1000 } };
    const hypervisors = [
      hypervisor('hv1'),
      hypervisor('hv2'),
      hypervisor('hv3', large),
      hypervisor('hv4', large),
    ];
    const servers = [
      server('gpu-a', 'hv3', { pinned: 'PCI device of class gpu' }),
      server('big', 'hv4', { size: size(136) }),
    ];
    await beginAfterTrial(hypervisors, servers);
    cloud.mayBeOut = 2;
    cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';

    const worked = await night({ ...STRICT, parallelEmpty, owners: { ask: true } });

    expect(rebooted().toSorted()).toEqual(['hv1', 'hv2']);
    expect(whyOf(worked, 'hypervisor hv3')).toContain('stopped after hv1');
  });

  it('counts every failure in a batch of empty hypervisors, and stops the campaign after that batch', async () => {
    await beginAfterTrial(['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)));
    cloud.mayBeOut = 2;
    for (const name of ['hv1', 'hv2']) cloud.hosts.get(name)!.fault = 'comes back with its old kernel';

    const { outcome, run } = await night({ ...STRICT, parallelEmpty });

    expect(outcome).toBe('failed');
    expect(run.error).toBe('hv1 and hv2 failed and were left disabled');
    expect(run.report?.headline).toBe('3 hypervisors needed a reboot. 2 need attention and 1 is held back.');
    expect(rebooted().toSorted()).toEqual(['hv1', 'hv2']);
  });
});

describe('the hypervisor that Nightshift itself runs on', () => {
  it("reboots Nightshift's own hypervisor last, regardless of its drain time", async () => {
    const servers = [
      server('nightshift', 'hv1', { size: size(1) }),
      server('big', 'hv2', { size: size(64) }),
    ];
    await begin(
      new FakeCloud(
        ['hv1', 'hv2', 'room'].map((name) => hypervisor(name)),
        servers,
      ),
    );
    cloud.hosts.get('room')!.kernel = '6.1.0-28';

    await night({ self: 'nightshift' });

    expect(rebooted()).toEqual(['hv2', 'hv1']);
  });
});

describe('headroom', () => {
  it('blocks a reboot that would leave too little spare capacity to survive a host failure', {
    tags: 'quick',
  }, async () => {
    const servers = ['hv2', 'hv3'].map((hv) => server(`on-${hv}`, hv, { size: size(100) }));
    await begin(
      new FakeCloud(
        ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
        servers,
      ),
    );
    for (const name of ['hv2', 'hv3']) cloud.hosts.get(name)!.kernel = '6.1.0-28';

    const strict = await night({ headroom: { hypervisors: 1 } });

    expect(rebooted()).toEqual([]);
    expect(whyOf(strict, 'hypervisor hv1')).toBe(
      'held: no headroom for a failure of hv2. No other hypervisor has 100 GiB of memory, 25 vCPU, 10 GiB of disk free for on-hv2',
    );
    await night();
    expect(rebooted()).toEqual(['hv1']);
  });
});
