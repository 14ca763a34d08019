/** The defragmentation job on a fake cloud empties and reserves hypervisors, and yields to operators. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { Json, Trigger } from '../../../../src/core/engine/job.ts';
import { PAUSED_SCHEDULES } from '../../../../src/core/engine/schedule-pauses.ts';
import { group, hypervisor, server, size } from '../../../support/builders.ts';
import { DEFRAGMENT_JOBS } from '../../../support/defragment-jobs.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { sectionCodes, sectionItems, sectionText } from '../../../support/report-sections.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';
import { readLabels } from '../../../support/step-labels.ts';

const ID = 'defragment-hypervisors~20261124T220000Z';
const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, iterations: 20, maxFailed: 3 };
/** Rings would let the next campaign reboot only two hypervisors, so no more would be emptied. */
const WITHOUT_RINGS = { optionsOf: (job: string) => (job === 'reboot-hypervisors' ? { rings: [] } : {}) };

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Four hypervisors with one, two, three and four guests; room for all of them on two. */
beforeEach(() => {
  place += 1;
  const guests = [1, 2, 3, 4].flatMap((count, i) =>
    Array.from({ length: count }, (_, n) => server(`${'abcd'[i]}${n + 1}`, `hv${i + 1}`)),
  );
  cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3', 'hv4'].map((name) => hypervisor(name)),
    guests,
  );
  cloud.mayBeOut = 4;
  world = { cloud, handback: new Map(), armed: true, clients: WITHOUT_RINGS };
});

async function open(): Promise<TestEngine<Clients>> {
  return openProcess(testBed, DEFRAGMENT_JOBS, world, { place: `defragment-${place}` });
}

async function start(
  process: TestEngine<Clients>,
  options: Record<string, Json> = {},
  {
    id = ID,
    acting = true,
    trigger = { kind: 'cli', by: 'kim' },
  }: { id?: string; acting?: boolean; trigger?: Trigger } = {},
) {
  return process.engine.create({
    job: 'defragment-hypervisors',
    id,
    options: { ...QUICK, ...options },
    trigger,
    acting,
  });
}

async function night(options: Record<string, Json> = {}): Promise<Worked> {
  const process = await open();
  return work(process, await start(process, options));
}

function whyOf({ run }: Worked, subject: string): string | undefined {
  const note = run.notes.find((each) => each.subject === subject);
  return note && `${note.verdict}: ${note.why}`;
}

function emptyOnes(): string[] {
  return [...cloud.hosts.keys()].filter((name) => cloud.running(name).length === 0);
}

function names({ run }: Worked, verdict: string): string[] {
  return run.notes.flatMap((note) => (note.verdict === verdict ? [note.subject] : [])).toSorted();
}

describe('defragment-hypervisors', () => {
  it('empties only as many hypervisors as the first of the default rings admits', async () => {
    world = { ...world, clients: {} };

    await night();

    expect(emptyOnes()).toEqual(['hv1', 'hv2']);
  });

  it.each([
    ['14d', 0],
    [undefined, 1],
  ])(
    'with patchWithin %s, sends %i mails about a scheduled run that went well',
    async (patchWithin, mails) => {
      world = { ...world, clients: { ...WITHOUT_RINGS, patchWithin } };
      const process = await open();
      const job = 'defragment-hypervisors';
      await process.engine.create({ job, id: ID, options: QUICK, trigger: { kind: 'cron' }, acting: true });
      await work(process, ID);

      expect(emptyOnes()).toHaveLength(3);
      expect(await process.engine.sendMails()).toBe(mails);
    },
  );

  it.for<[string, string[], string]>([
    ['leaves a paused server, which can move only once', [], 'hv2'],
    ['moves a paused server at a site that vouches for its QEMU', ['paused since its last migration'], 'hv1'],
  ])('%s', { tags: 'quick' }, async ([, movable, emptied]) => {
    cloud = new FakeCloud(
      [hypervisor('hv1'), hypervisor('hv2')],
      [server('a', 'hv1', { status: 'PAUSED' }), server('b', 'hv2'), server('c', 'hv2')],
    );
    world = { ...world, cloud };

    await night({ keepEmpty: 0, movable });

    const { servers } = await cloud.fleet();
    expect(servers.filter(({ hypervisor }) => hypervisor === emptied)).toEqual([]);
  });

  it('empties no hypervisor by putting members of a soft anti-affinity group together', async () => {
    cloud = new FakeCloud(
      ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
      [server('a', 'hv1'), server('b', 'hv2'), server('c', 'hv3')],
    );
    cloud.groups.push(group('databases', ['a', 'b'], { policy: 'soft-anti-affinity' }));
    world = { ...world, cloud };

    await night({ keepEmpty: 0 });

    expect(emptyOnes()).toHaveLength(1);
    expect(cloud.servers.get('a')?.hypervisor).not.toBe(cloud.servers.get('b')?.hypervisor);
  });

  it('moves no server to a newer CPU, from which it could not return', async () => {
    const older = { traits: ['HW_CPU_X86_AVX2'] };
    const newer = { traits: [...older.traits, 'HW_CPU_X86_AVX512F'] };
    cloud = new FakeCloud(
      [hypervisor('old', older), hypervisor('new1', newer), hypervisor('new2', newer)],
      [server('a', 'old'), server('b', 'new1'), server('c', 'new2'), server('d', 'new2')],
    );
    world = { ...world, cloud };

    await night({ keepEmpty: 0 });

    expect(emptyOnes()).toEqual(['new1']);
  });

  it('empties hypervisors, and reserves as many of them for the reboot campaign as the spare capacity allows', async () => {
    const process = await open();
    const worked = await work(process, await start(process, {}));

    expect(await readLabels(process.engine, worked.run.id)).toMatchObject({
      plan: 'Plan the migrations',
      'check turn 1.1': 'Check that the next migrations are still valid',
      'gate before turn 1.1': expect.stringMatching(/^Check the health of the cloud before hv\d$/),
    });
    expect(worked.outcome).toBe('succeeded');
    expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
    expect(cloud.violations).toEqual([]);
    expect(worked.run.report?.headline).toBe(
      '3 hypervisors were emptied, and 6 servers with 48 GiB of memory were live-migrated.',
    );
    expect(worked.run.progress).toEqual({ done: 6, total: 6, unit: 'moves' });
    expect(names(worked, 'kept')).toEqual(['hypervisor hv1', 'hypervisor hv2']);
    expect(whyOf(worked, 'hypervisor hv3')).toBe(
      'emptied: it was emptied, but is not reserved for a reboot. No headroom: only 1 hypervisor would be left in nova, and the option keepEmpty requires spare capacity for 1 failure',
    );
    expect([...world.handback.keys()]).toEqual(['hypervisor hv1', 'hypervisor hv2']);
  });

  it('disables a hypervisor before its first server leaves, and gives Nova a target for each migration', async () => {
    await night({ keepEmpty: 0 });

    const closed = cloud.calls.filter((call) => call.startsWith('cordon'));
    expect(closed.toSorted()).toEqual(['cordon hv1', 'cordon hv2', 'cordon hv3']);
    const moves = cloud.calls.filter((call) => call.startsWith('migrate'));
    expect(moves).toHaveLength(6);
    for (const move of moves) expect(move).toMatch(/^migrate \w+ to hv4$/);
    expect(cloud.calls.indexOf('cordon hv1')).toBeLessThan(cloud.calls.indexOf('migrate a1 to hv4'));
  });

  it('a dry run explains the defragmentation plan, and changes nothing', async () => {
    const process = await open();

    const { outcome, run } = await work(process, await start(process, {}, { acting: false }));

    expect(outcome).toBe('succeeded');
    expect(cloud.calls).toEqual([]);
    expect(run.report).toMatchObject({
      headline:
        'The plan empties 3 hypervisors with 6 migrations. No plan within your limits can empty more.',
      sheet: {
        columns: ['#', 'hypervisor', 'servers', 'GiB'],
        keys: ['rank', 'hypervisor', 'servers', 'gib'],
        rows: [
          [1, 'hv1', 1, 8],
          [2, 'hv2', 2, 16],
          [3, 'hv3', 3, 24],
        ],
      },
    });
    expect(sectionText(run.report, 'effort')).toMatch(/48 GiB of memory in \d waves/);
    expect(sectionItems(run.report, 'held')).toEqual([
      expect.stringMatching(/^hv4: .* any of its 10 servers/),
    ]);
  });

  it('fills a large empty hypervisor to empty two others, and leaves the large hypervisor enabled', async () => {
    const large = hypervisor('hv3', { capacity: { ...size(256), diskGb: 1000 } });
    const guests = ['hv1', 'hv2'].map((on) => server(`on-${on}`, on, { size: size(100) }));
    cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2'), large], guests);
    cloud.mayBeOut = 2;
    world = { ...world, cloud };

    const worked = await night({ keepEmpty: 0 });

    expect(emptyOnes()).toEqual(['hv1', 'hv2']);
    expect(names(worked, 'kept')).toEqual(['hypervisor hv1', 'hypervisor hv2']);
    expect(cloud.calls).not.toContain('cordon hv3');
    expect(cloud.violations).toEqual([]);
  });

  it('a second defragmentation moves no servers', async () => {
    const process = await open();
    await work(process, await start(process, { keepEmpty: 0 }));
    const calls = cloud.calls.length;

    const { run } = await work(process, await start(process, { keepEmpty: 0 }, { id: `${ID}-again` }));

    expect(run.report?.headline).toMatch(/^No hypervisor needs|^No way was found/);
    expect(cloud.calls.slice(calls)).toEqual([]);
  });

  it('a defragmentation leaves empty hypervisors that the reboot campaign can reboot without a migration', async () => {
    const process = await open();
    await work(process, await start(process));
    const calls = cloud.calls.length;

    const options = { pollMs: 1, stopWithinSeconds: 20, limit: 3, rings: [] };
    const trigger = { kind: 'cli', by: 'kim' } as const;
    const id = 'reboot-hypervisors~1';
    await process.engine.create({ job: 'reboot-hypervisors', id, options, trigger, acting: true });
    const { run } = await work(process, id);

    expect(run.report?.headline).toBe('4 hypervisors needed a reboot. 3 were rebooted and 1 was postponed.');
    expect(cloud.calls.slice(calls).filter((call) => call.startsWith('migrate'))).toEqual([]);
    expect(cloud.calls.slice(calls).filter((call) => call.startsWith('reboot'))).toEqual([
      'reboot hv1',
      'reboot hv2',
      'reboot hv3',
    ]);
    expect(cloud.violations).toEqual([]);
    expect(world.handback).toEqual(new Map());
  });

  it('empties only hypervisors that need a reboot when preparing a reboot campaign', async () => {
    for (const name of ['hv1', 'hv2', 'hv4']) cloud.hosts.get(name)!.kernel = '6.1.0-28';

    const { run } = await night();

    expect(emptyOnes()).toEqual(['hv3']);
    expect(run.report?.headline).toBe(
      '1 hypervisor was emptied, and 3 servers with 24 GiB of memory were live-migrated.',
    );
  });

  it.each([
    ['has no end', undefined, false],
    ['outlasts the night', '2100-01-01T00:00:00Z', false],
    ['is over', '2020-01-01T00:00:00Z', true],
  ])(
    'moves servers on schedule only if a campaign follows, when its pause %s',
    async (_, until, doesMove) => {
      const process = await open();
      const job = 'reboot-hypervisors';
      const value = {
        job,
        by: 'kim',
        why: 'holiday',
        since: '2019-01-01T00:00:00Z',
        ...(until && { until }),
      };
      await process.engine.control.setRow({ table: PAUSED_SCHEDULES, key: job, value }, value);

      await work(
        process,
        await start(process, {}, { trigger: { kind: 'cron', instant: '2026-11-24T22:00:00Z' } }),
      );

      expect(emptyOnes().length > 0).toBe(doesMove);
    },
  );

  it('empties nothing if no hypervisor needs a reboot', async () => {
    for (const { name } of cloud.hosts.values()) cloud.hosts.get(name)!.kernel = '6.1.0-28';

    const { run } = await night();

    expect(run.report?.headline).toBe('No hypervisor needs to be emptied.');
    expect(cloud.calls).toEqual([]);
  });

  it.each<{ wanted: number | 'max'; empty: string[] }>([
    { wanted: 1, empty: ['hv1'] },
    { wanted: 2, empty: ['hv1', 'hv2'] },
    { wanted: 'max', empty: ['hv1', 'hv2', 'hv3'] },
  ])('empties the requested number of hypervisors with wanted=$wanted', async ({ wanted, empty }) => {
    await night({ wanted, keepEmpty: 0 });

    expect(emptyOnes()).toEqual(empty);
  });

  it('does not check the kernels of hypervisors if `wanted` is a number', async () => {
    const { run } = await night({ wanted: 1 });

    expect(run.steps.map(({ key }) => key)).not.toContain('needs');
  });

  it('a defragmentation does not exceed the configured number of migrations', async () => {
    const { run } = await night({ maxMoves: 3, keepEmpty: 0 });

    expect(cloud.calls.filter((call) => call.startsWith('migrate'))).toHaveLength(3);
    expect(emptyOnes()).toEqual(['hv1', 'hv2']);
    expect(run.report?.headline).toBe(
      '2 hypervisors were emptied, and 3 servers with 24 GiB of memory were live-migrated.',
    );
  });

  it('if a server fails to migrate, returns its hypervisor to service and makes a new plan', async () => {
    cloud.faults.set('c1', 'rolled back');

    const worked = await night({ keepEmpty: 0 });

    expect(worked.outcome).toBe('succeeded');
    expect(emptyOnes()).toEqual(['hv1', 'hv2']);
    expect(whyOf(worked, 'server c1')).toMatch(
      /^stays: c1 did not leave hv3\. Its migration \d+ to hv\d ended as failed/,
    );
    expect(cloud.hosts.get('hv3')?.disabled).toBeUndefined();
    expect(cloud.calls.filter((call) => call.startsWith('migrate c1'))).toHaveLength(1);
    expect(sectionCodes(worked.run.report, 'back')).toContain('hv3');
    expect(worked.run.report?.lines?.filter((line) => line.includes('ended as failed'))).toHaveLength(1);
  });

  it('does not fail if Nova finds no valid host, and does not retry that migration on the same day', async () => {
    cloud.faults.set('a1', 'refused');
    const process = await open();
    const options = { keepEmpty: 0, maxFailed: 0 };

    const worked = await work(process, await start(process, options));

    expect(worked.outcome).toBe('succeeded');
    expect(cloud.servers.get('a1')?.hypervisor).toBe('hv1');
    expect(worked.run.report?.headline).toMatch(
      /^2 hypervisors were emptied, .*\. 1 server could not be moved\.$/,
    );
    expect(whyOf(worked, 'server a1')).toBe(
      'stays: Nova refused to move it to hv4. Nova says "No valid host was found. There are not enough hosts available"',
    );

    const again = await work(process, await start(process, options, { id: `${ID}-again` }));

    expect(whyOf(again, 'hypervisor hv1')).toMatch(
      /^held: 1 of its servers cannot move \(Nova refused to move it to hv4\. /,
    );
    expect(cloud.calls.filter((call) => call.startsWith('migrate a1'))).toEqual(['migrate a1 to hv4']);

    const later = { ...options, coolDownHours: 0 };
    await work(process, await start(process, later, { id: `${ID}-later` }));

    expect(cloud.calls.filter((call) => call.startsWith('migrate a1'))).toHaveLength(2);
  });

  it('a defragmentation keeps making new plans as long as servers are being moved', async () => {
    const alone = Array.from({ length: 14 }, (_, i) => `s${i + 1}`);
    const guests = [...alone, 'l1', 'l2'].map((id) => server(id, id.startsWith('l') ? 'large' : `of-${id}`));
    const names = new Set(guests.map((one) => one.hypervisor));
    cloud = new FakeCloud(
      [...names].map((name) => hypervisor(name)),
      guests,
    );
    cloud.mayBeOut = names.size;
    for (const id of alone.filter((_, i) => i % 2 === 1)) cloud.faults.set(id, 'rolled back');
    world = { ...world, cloud };

    await night({ wanted: 'max', keepEmpty: 0, parallel: 1, maxFailed: 7 });

    expect(emptyOnes()).toHaveLength(7);
  });

  it('does not move servers that an affinity group ties to one hypervisor', async () => {
    cloud.groups.push(group('db', ['b1', 'b2'], { policy: 'affinity' }));

    const worked = await night({ keepEmpty: 0 });

    expect(emptyOnes()).toEqual(['hv1', 'hv3', 'hv4']);
    expect(whyOf(worked, 'hypervisor hv2')).toBe(
      'held: 2 of its servers cannot move (server group db (affinity) ties it to its hypervisor)',
    );
  });

  it('stops if too many migrations fail, and reserves the hypervisors that are already empty', async () => {
    for (const id of ['a1', 'b1', 'c1']) cloud.faults.set(id, 'rolled back');

    const { outcome, run } = await night({ maxFailed: 0, keepEmpty: 0 });

    expect(outcome).toBe('succeeded');
    expect(sectionText(run.report, 'stopped')).toMatch(/^\d+ migrations? failed, .*maxFailed=0/);
    expect(run.progress?.done).toBe(cloud.calls.filter((call) => call.startsWith('migrate ')).length);
    expect([...cloud.hosts.values()].filter(({ disabled }) => disabled !== undefined)).toEqual([]);
  });

  it('leaves a hypervisor disabled if a migration broke a server, and reports that it needs attention', async () => {
    cloud.faults.set('a1', 'left in ERROR');

    const worked = await night({ keepEmpty: 0, gate: { errorServers: false } });

    expect(worked.outcome).toBe('failed');
    expect(worked.run.error).toBe('these hypervisors are still disabled and need attention: hv1');
    expect(whyOf(worked, 'hypervisor hv1')).toMatch(/^needs you: .*a1 is in ERROR/);
    expect(cloud.hosts.get('hv1')?.disabled).toContain('kept empty for reboot-hypervisors');
    expect([...world.handback.keys()]).toContain('hypervisor hv1');
  });

  describe('with migrations of different durations', () => {
    /** In the order of their migration requests. */
    function onMove(act: (id: string, nth: number) => void): readonly string[] {
      const asked: string[] = [];
      cloud.onCall = (call) => {
        const [, id] = /^migrate (\w+)/.exec(call) ?? [];
        if (id === undefined) return;
        asked.push(id);
        act(id, asked.length);
      };
      return asked;
    }

    it('continues with the remaining migrations while one migration is slow', async () => {
      cloud.faults.set('a1', 'stuck');
      const asked = onMove((_, nth) => {
        if (nth === 6) cloud.faults.delete('a1');
      });

      const { run } = await night({ keepEmpty: 0 });

      expect(run.report?.headline).toBe(
        '3 hypervisors were emptied, and 6 servers with 48 GiB of memory were live-migrated.',
      );
      expect(asked).toHaveLength(6);
      expect(asked.at(-1)).not.toBe('a1');
      expect(cloud.violations).toEqual([]);
    });

    it('starts no new migrations after a failure, and lets running migrations finish', async () => {
      const asked = onMove((id, nth) => cloud.faults.set(id, nth === 1 ? 'rolled back' : 'stuck'));
      const process = await open();
      const id = await start(process, { keepEmpty: 0, maxFailed: 0 });
      const working = work(process, id);

      await eventually('the failure', async () =>
        (await process.engine.runs.get(id))?.notes.some(({ verdict }) => verdict === 'stays'),
      );
      cloud.faults.delete(asked[1]!);
      const { run } = await working;

      expect(asked).toHaveLength(2);
      expect(cloud.servers.get(asked[1]!)?.hypervisor).toBe('hv4');
      expect(sectionText(run.report, 'stopped')).toMatch(/^1 migration failed, .*maxFailed=0/);
    });
  });

  describe('when something changes during a run', () => {
    /** Changes the cloud as soon as the first hypervisor is disabled. */
    function meanwhile(act: () => void): void {
      cloud.onCall = () => {
        cloud.onCall = () => {};
        act();
      };
    }

    it('skips a server that is deleted during a defragmentation, and continues with the remaining servers', async () => {
      meanwhile(() => {
        cloud.servers.delete('b2');
        cloud.allocations.delete('b2');
      });

      const worked = await night({ keepEmpty: 0 });

      expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
      expect(whyOf(worked, 'server b2')).toBe('not moved: the server no longer exists');
      expect(worked.run.progress).toEqual({ done: 6, total: 6, unit: 'moves' });
    });

    it('makes a new defragmentation plan when an owner locks a server', async () => {
      meanwhile(() => (cloud.servers.get('c2')!.locked = true));

      await night({ keepEmpty: 0 });

      expect(emptyOnes()).toEqual(['hv1', 'hv2']);
      expect(cloud.hosts.get('hv3')?.disabled).toBeUndefined();
      expect(cloud.calls).not.toContain('migrate c2 to hv4');
    });

    it('stops emptying a hypervisor that an operator has disabled', async () => {
      meanwhile(() => (cloud.hosts.get('hv4')!.disabled = 'disk swap, ask Kim'));

      const { outcome } = await night({ keepEmpty: 0 });

      expect(outcome).toBe('succeeded');
      expect(cloud.hosts.get('hv4')?.disabled).toBe('disk swap, ask Kim');
      expect(cloud.violations).toEqual([]);
    });

    it('also migrates a server that was placed on a hypervisor just before the hypervisor was disabled', async () => {
      cloud.onCall = (call) => {
        if (!call.startsWith('migrate')) return;
        cloud.onCall = () => {};
        const free = ['hv1', 'hv2', 'hv3'].find((name) => cloud.hosts.get(name)?.disabled === undefined);
        cloud.add(server('late', free ?? 'hv1'));
      };

      await night({ keepEmpty: 0 });

      expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
      expect(cloud.calls).toContain('migrate late to hv4');
    });

    it('a defragmentation pauses during a freeze, and continues when the freeze is lifted', async () => {
      const process = await open();
      cloud.onCall = (call) => {
        if (!call.startsWith('migrate')) return;
        cloud.onCall = () => {};
        void process.engine.control.setMode('freeze', { by: 'kim', why: 'a switch is down' });
      };
      const id = await start(process, { keepEmpty: 0 });
      const frozen = await work(process, id);
      const asked = cloud.calls.filter((call) => call.startsWith('migrate')).length;
      expect(frozen.outcome).toBe('waiting');
      expect(asked).toBeLessThan(6);

      await process.engine.control.setMode('', { by: 'kim', why: 'repaired' });
      const { outcome } = await work(process, id);

      expect(outcome).toBe('succeeded');
      expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
    });

    it.each(['frozen', 'killed'])(
      'returns reserved hypervisors to service when their reservation ends, even if the defragmentation run is still %s',
      async (how) => {
        const process = await open();
        cloud.onCall = (call) => {
          if (!call.startsWith('migrate')) return;
          cloud.onCall = () => {};
          const kim = { by: 'kim', why: 'a switch is down' };
          if (how === 'killed') void process.engine.control.kill(ID, kim);
          else void process.engine.control.setMode('freeze', kim);
        };
        await work(process, await start(process, { keepEmpty: 0 }));
        expect([...cloud.hosts.values()].filter(({ disabled }) => disabled !== undefined)).not.toEqual([]);

        // As the daemon does in the morning.
        const id = 'return-reserved~1';
        const options = { run: ID, until: '2020-11-24T05:00:00.000Z' };
        const trigger = { kind: 'cli', by: 'kim' } as const;
        await process.engine.create({ job: 'return-reserved', id, options, trigger, acting: true });
        const { outcome } = await work(process, id);

        expect(outcome).toBe('succeeded');
        expect([...cloud.hosts.values()].filter(({ disabled }) => disabled !== undefined)).toEqual([]);
        expect(world.handback).toEqual(new Map());
      },
    );

    it('does not disable a hypervisor again after an operator has enabled it', async () => {
      cloud.onCall = (call) => {
        if (!call.startsWith('migrate a1')) return;
        cloud.onCall = () => {};
        cloud.hosts.get('hv1')!.disabled = undefined;
      };

      const worked = await night({ keepEmpty: 0 });

      expect(cloud.hosts.get('hv1')?.disabled).toBeUndefined();
      expect(whyOf(worked, 'hypervisor hv1')).toBe('given back: someone else enabled it during the run');
      expect(cloud.calls.filter((call) => call.endsWith('cordon hv1'))).toEqual(['cordon hv1']);
    });

    it('immediately returns all hypervisors to service when the run is cancelled', async () => {
      const process = await open();
      let asked = 0;
      cloud.onCall = (call) => {
        if (!call.startsWith('migrate')) return;
        asked += 1;
        if (asked === 3) void process.engine.control.cancel(ID, { by: 'kim', why: 'not tonight' });
      };

      const { outcome, run } = await work(process, await start(process, { keepEmpty: 0 }));

      expect(outcome).toBe('cancelled');
      expect([...cloud.hosts.values()].filter(({ disabled }) => disabled !== undefined)).toEqual([]);
      expect(world.handback).toEqual(new Map());
      expect(sectionText(run.report, 'stopped')).toMatch(/cancelled by kim/i);
    });
  });

  it('asks for approval before the first migration if approval is required', async () => {
    const process = await open();
    const id = await start(process, { approval: { hours: 1 }, keepEmpty: 0 });
    const { run } = await work(process, id);
    expect(run.waiting?.for).toContain('Do you approve 6 live migrations to empty hv1, hv2 and hv3?');
    expect(cloud.calls).toEqual([]);

    await process.engine.control.approve(id, { key: 'moves', answer: 'yes', by: 'kim', why: 'go on' });
    await work(process, id);

    expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
  });

  it('moves no servers if an operator rejects the plan', async () => {
    const process = await open();
    const id = await start(process, { approval: { hours: 1 } });
    await work(process, id);

    await process.engine.control.approve(id, { key: 'moves', answer: 'no', by: 'kim', why: 'exam week' });
    const { run } = await work(process, id);

    expect(sectionText(run.report, 'refused')).toMatch(/kim.*exam week/);
    expect(run.outcome).toBe('not-approved');
    expect(cloud.calls).toEqual([]);
  });

  it('migrates only one member of a cluster at a time', async () => {
    const member = { metadata: { 'nightshift:cluster': 'db' } };
    const members = ['a1', 'b1', 'b2', 'c1', 'c2', 'c3'];
    for (const id of members) Object.assign(cloud.servers.get(id)!, member);
    const together: number[] = [];
    cloud.onCall = (call) => {
      if (!members.some((id) => call.startsWith(`migrate ${id} `))) return;
      const moving = members.filter((id) => cloud.servers.get(id)?.task !== undefined);
      together.push(moving.length);
    };

    await night({ keepEmpty: 0 });

    expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
    // Each is requested before the previous one is seen to move.
    expect(together).toEqual([0, 0, 0, 0, 0, 0]);
  });

  it('skips hypervisors that an operator has claimed or that the job may not change, and servers that must not be moved', async () => {
    world = { ...world, armed: { aggregates: ['canary'] } };

    const { run } = await night({ keepEmpty: 0 });

    expect(run.report?.headline).toBe('No hypervisor needs to be emptied.');
    expect(cloud.calls).toEqual([]);
  });

  it('moves no servers while Nova cannot report the state of some servers', async () => {
    cloud.cellDown.set('hv3', 'unknown');

    const { outcome, run } = await night();

    expect(outcome).toBe('failed');
    expect(run.error).toContain('the state of 3 servers is unknown, because a Nova cell is down');
    expect(cloud.calls).toEqual([]);
  });

  it('counts a hypervisor with only stopped servers as empty, and does not move them', async () => {
    cloud.add(server('off', 'hv1', { status: 'SHUTOFF', size: size(8) }));

    await night({ keepEmpty: 0 });

    expect(emptyOnes()).toEqual(['hv1', 'hv2', 'hv3']);
    expect(cloud.servers.get('off')).toMatchObject({ status: 'SHUTOFF', hypervisor: 'hv1' });
  });

  it('sends operators exactly one mail with the result of a defragmentation', async () => {
    const process = await open();
    const before = testBed.sent.length;

    await work(process, await start(process));
    await process.engine.sendMails();

    const mails = testBed.sent.slice(before);
    expect(mails).toHaveLength(1);
    expect(mails[0]?.subject).toMatch(
      /^\[nightshift\] Defragmentation emptied 3 hypervisors, nothing to do$/,
    );
    expect(mails[0]?.text).toContain('hv1 and hv2 are disabled and reserved for reboot-hypervisors until');
  });

  it('notifies the contacts of affected projects if migration announcements are enabled', async () => {
    cloud.contacts.set('alpha', { email: 'pi@alpha.example', by: 'project' });
    const process = await open();
    const before = testBed.sent.length;

    await work(process, await start(process, { owners: { announceMoves: true } }));
    await process.engine.sendMails();

    const told = testBed.sent.slice(before).filter(({ to }) => to.includes('pi@alpha.example'));
    expect(told).toHaveLength(1);
    expect(told[0]?.subject).toContain('6 of your servers');
  });
});
