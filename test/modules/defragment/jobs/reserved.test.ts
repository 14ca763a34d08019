/** A reserved hypervisor stays disabled until the campaign reboots it or the reservation ends. */

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import returnReserved from '../../../../jobs/return-reserved.ts';
import { type Context, defineJob } from '../../../../src/context.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { reserve } from '../../../../src/modules/hypervisors/machine/compute-service/steps/reserve.ts';
import { HAND_OVER_REASONS } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { HYPERVISOR_LOADS } from '../../../../src/modules/hypervisors/tables/servers.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { reservationWatch } from '../../../../src/modules/hypervisors/watch/watch-reservations.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type World, work } from '../../../support/run-job.ts';

const QUICK = { pollMs: 1, stopWithinSeconds: 20 };
const LATER = '2099-11-25T05:00:00.000Z';
const PAST = '2020-11-24T05:00:00.000Z';

const Options = z.strictObject({ names: z.array(z.string()), until: z.string() });

/** Keeps hypervisors empty, and ends. */
const keep = defineJob({
  summary: 'Keep hypervisors empty',
  options: Options,
  async run(ctx: Context<z.output<typeof Options>>) {
    for (const name of ctx.options.names) await reserve(ctx, name, Date.parse(ctx.options.until));
  },
});
const JOBS = { ...REBOOT_JOBS, 'return-reserved': returnReserved, keep };

let testBed: TestBed;
let places = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

let cloud: FakeCloud;
let world: World;
beforeEach(() => {
  places += 1;
  cloud = new FakeCloud(['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)));
  cloud.mayBeOut = 3;
  world = { cloud, handback: new Map(), armed: true };
});

const trigger = { kind: 'cli', by: 'kim' } as const;

async function open() {
  return openProcess(testBed, JOBS, world, { place: `reserved-${places}` });
}

async function kept(process: Awaited<ReturnType<typeof open>>, names: string[], until = LATER) {
  const options = { names, until };
  const id = await process.engine.create({ job: 'keep', id: 'keep~1', options, trigger, acting: true });
  const { run } = await work(process, id);
  expect(run.state).toBe('succeeded');
}

/** Lets the daemon look once, and returns the runs that are unfinished then. */
async function watch({ engine }: Awaited<ReturnType<typeof open>>) {
  await keepWatch({ engine: () => engine } as never, reservationWatch).work();
  return engine.runs.open();
}

describe('a hypervisor reserved for a campaign', () => {
  it('records the campaign and the expiry time in the disable reason of a reserved hypervisor, and writes a recovery file', async () => {
    await kept(await open(), ['hv1']);

    const { disabled } = await cloud.service('hv1');
    expect(disabled).toBe('nightshift keep~1: kept empty for reboot-hypervisors until 05:00 UTC');
    expect([...world.handback.keys()]).toEqual(['hypervisor hv1']);
  });

  it('does not reserve a hypervisor that someone else has already disabled', async () => {
    cloud.hosts.get('hv1')!.disabled = 'disk swap, ask Kim';

    await kept(await open(), ['hv1']);

    expect(cloud.calls).toEqual([]);
    expect(cloud.hosts.get('hv1')?.disabled).toBe('disk swap, ask Kim');
  });

  it('reboots a reserved hypervisor first, and enables it afterwards', async () => {
    const process = await open();
    await kept(process, ['hv2', 'hv3']);
    expect(await watch(process)).toEqual([]);

    const id = await process.engine.create({
      job: 'reboot-hypervisors',
      id: 'reboot-hypervisors~1',
      options: { ...QUICK, limit: 2, rings: [] },
      trigger,
      acting: true,
    });
    const { run } = await work(process, id);

    expect(run.report?.headline).toBe('3 hypervisors needed a reboot. 2 were rebooted and 1 was postponed.');
    expect(cloud.calls.slice(2)).toEqual([
      'cordon hv2',
      'reboot hv2',
      'uncordon hv2',
      'cordon hv3',
      'reboot hv3',
      'uncordon hv3',
    ]);
    expect(cloud.violations).toEqual([]);
    expect(world.handback).toEqual(new Map());
  });

  it('a reserved hypervisor returns to service when its reservation ends, unless an operator has changed its state', async () => {
    const process = await open();
    cloud.onCall = (call) => {
      if (call === 'cordon hv2') cloud.hosts.get('hv2')!.disabled = 'disk swap, ask Kim';
    };

    await kept(process, ['hv1', 'hv2'], PAST);
    await watch(process);
    const started = await watch(process);
    expect(started).toHaveLength(1);
    const { run } = await work(process, started[0]!.id);

    expect(cloud.hosts.get('hv1')?.disabled).toBeUndefined();
    expect(cloud.hosts.get('hv2')?.disabled).toBe('disk swap, ask Kim');
    expect(world.handback).toEqual(new Map());
    expect(run.notes.toSorted((a, b) => (a.subject < b.subject ? -1 : 1))).toEqual([
      {
        subject: 'hypervisor hv1',
        verdict: 'given back',
        why: 'no campaign rebooted it before the reservation ended',
      },
      { subject: 'hypervisor hv2', verdict: 'left', why: 'disabled by somebody else: "disk swap, ask Kim"' },
    ]);
  });

  it('does not enable a hypervisor that is claimed, or has been rebooted, when its reservation ends', async () => {
    const process = await open();
    await kept(process, ['hv1', 'hv2'], PAST);
    const { control } = process.engine;
    await claim(
      control,
      { hypervisor: 'hv1', by: 'kim', reason: 'Bad memory', until: new Date(LATER) },
      new Date(),
    );
    cloud.hosts.get('hv2')!.reboots = 1;

    await work(process, (await watch(process))[0]!.id);

    const reasons = ['hv1', 'hv2'].map((name) => cloud.hosts.get(name)?.disabled);
    expect(reasons).toEqual([HAND_OVER_REASONS.claim, HAND_OVER_REASONS.checks]);
  });

  it('shows a hypervisor as disabled as soon as it is reserved', async () => {
    const process = await open();
    const { engine } = process;
    await work(
      process,
      await engine.create({ job: 'reboot-hypervisors', options: QUICK, trigger, acting: false }),
    );

    await kept(process, ['hv1']);

    expect((await engine.control.row(LAST_SEEN, 'hv1'))?.disabled).toContain('keep~1');
  });

  it('shows the new loads of both hypervisors as soon as a server has moved', async () => {
    cloud.add(server('web', 'hv1'));
    const process = await open();
    const { engine } = process;
    await work(
      process,
      await engine.create({ job: 'reboot-hypervisors', options: QUICK, trigger, acting: false }),
    );
    const options = { ...QUICK, hypervisor: 'hv1' };

    await work(process, await engine.create({ job: 'reboot-hypervisor', options, trigger, acting: true }));

    const loads = await engine.control.rows(HYPERVISOR_LOADS);
    const { hypervisor: target, size } = cloud.servers.get('web')!;
    expect(loads.get('hv1')).toMatchObject({ servers: 0, used: { ramMb: 0, vcpus: 0 } });
    expect(loads.get(target)).toMatchObject({ servers: 1, used: { ramMb: size.ramMb } });
  });

  it('no longer shows a hypervisor as disabled once its reservation has ended', async () => {
    const process = await open();
    const { engine } = process;
    await kept(process, ['hv1']);
    await work(
      process,
      await engine.create({ job: 'reboot-hypervisors', options: QUICK, trigger, acting: false }),
    );
    const readReason = async () => (await engine.control.row(LAST_SEEN, 'hv1'))?.disabled;
    expect(await readReason()).toContain('keep~1');

    const options = { run: 'keep~1', until: PAST };
    await work(process, await engine.create({ job: 'return-reserved', options, trigger, acting: true }));

    expect(await readReason()).toBeUndefined();
  });

  it('neither waits nor enables a hypervisor if its return is started too early', async () => {
    const process = await open();
    await kept(process, ['hv1']);

    const request = {
      job: 'return-reserved',
      options: { run: 'keep~1', until: LATER },
      trigger,
      acting: true,
    };
    const { run } = await work(process, await process.engine.create(request));

    expect(run.state).toBe('succeeded');
    expect(cloud.calls).toEqual(['cordon hv1']);
  });

  it('starts no run for a reserved hypervisor that a reboot has taken over', async () => {
    const process = await open();
    await kept(process, ['hv1'], PAST);
    const options = { ...QUICK, hypervisor: 'hv1' };
    await process.engine.create({ job: 'reboot-hypervisor', id: 'reboot~1', options, trigger, acting: true });
    await work(process, 'reboot~1');

    expect(await watch(process)).toEqual([]);
    expect(cloud.calls).toEqual(['cordon hv1', 'cordon hv1', 'reboot hv1', 'uncordon hv1']);
  });
});
