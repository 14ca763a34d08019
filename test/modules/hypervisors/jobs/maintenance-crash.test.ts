/** A maintenance, a reset and the return of an orphaned hypervisor give the same result if the daemon crashes at any step. */

import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import returnOrphan from '../../../../jobs/return-orphan.ts';
import { defineJob } from '../../../../src/context.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { recordEmptyReboot } from '../../../../src/modules/hypervisors/reboot/steps/recovery/check-reset.ts';
import { rebootReason } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { undoInstructionsFor } from '../../../../src/modules/hypervisors/tables/hand-back.ts';
import { MAINTENANCES } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { UPDATE } from '../../../support/fake-host.ts';
import { ON_DEMAND_JOBS } from '../../../support/on-demand.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const JOBS = {
  ...ON_DEMAND_JOBS,
  'return-orphan': returnOrphan,
  earlier: defineJob({
    summary: 'Reboot',
    options: z.object({}),
    run: (ctx) => recordEmptyReboot(ctx, 'hv2'),
  }),
};
const OPTIONS = {
  'drain-hypervisor': {
    hypervisor: 'hv1',
    reason: 'BIOS',
    commands: [{ run: ['sh', '-c', UPDATE] }],
  },
  'reset-hypervisor': { hypervisor: 'hv2', pollMs: 1, backWithinMinutes: 0.02 },
  'return-orphan': { hypervisor: 'hv2' },
};
const KIM = { by: 'kim', why: 'checked' };

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

function openWorld() {
  const cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2')], [server('a', 'hv1')]);
  const hv2 = cloud.hosts.get('hv2')!;
  const bmc = { status: async () => ({ power: 'on' }) as const, reset: async () => hv2.reset() };
  const clients = { bmc: () => bmc, optionsOf: () => ({ pollMs: 1 }) };
  return { cloud, hv2, clients, armed: true, handback: new Map<string, readonly string[]>() };
}

/** The first owner dies at the nth point just before or just after the work of a step. */
async function play(job: keyof typeof OPTIONS, nth?: number) {
  const world = openWorld();
  const { cloud, hv2 } = world;
  let points = 0;
  const deathAt = ({ script, when }: DeathPoint) =>
    ['after begin-step', 'before finish-step'].includes(`${when} ${script}`) && points++ === nth;
  const home = { place: `${job}-${nth}`, takeoverMs: 300 };
  const first = await openProcess(testBed, JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, JOBS, world, home);
  const { engine } = second;
  const { control } = engine;
  const start = { trigger: { kind: 'cli', by: 'kim' }, acting: true } as const;
  if (job === 'reset-hypervisor') {
    const { run } = await work(
      second,
      await engine.create({ job: 'earlier', id: 'earlier~1', options: {}, ...start }),
    );
    hv2.disabled = rebootReason(run.id);
    hv2.hang();
  }
  if (job === 'return-orphan') {
    const reason = rebootReason('lost~1');
    hv2.disabled = reason;
    const { command, undo } = undoInstructionsFor('hv2', { kind: 'disabled', reason });
    const file = {
      id: 'hv2',
      subject: 'hypervisor hv2',
      since: '',
      machine: '',
      file: '',
      lines: ['# disabled'],
    };
    await control.recordOrphans([{ ...file, run: 'lost~1', command, undo: JSON.stringify(undo) }]);
  }
  const id = await engine.create({ job, options: OPTIONS[job], ...start });
  let owner = first;
  const died = first.died.then(() => void (owner = second));
  const { state } = await eventually('the end of the run', async () => {
    const { run } = (await Promise.race([work(owner, id), ...(owner === first ? [died] : [])])) ?? {};
    if (run?.state === 'needs-decision')
      await control.decide(id, {
        step: 'reset hv2',
        happened: cloud.calls.length > 0 ? 'yes' : 'no',
        ...KIM,
      });
    return run !== undefined && isOver(run.state) && run;
  });
  const left = [...cloud.violations, ...world.handback.keys(), ...(await control.rows(MAINTENANCES)).keys()];
  return { points, end: { state, calls: cloud.calls, world: cloud.state, left } };
}

it.each([
  ['drain-hypervisor', ['cordon hv1', 'migrate a', 'update hv1', 'uncordon hv1']],
  ['reset-hypervisor', ['reset hv2']],
  ['return-orphan', ['uncordon hv2']],
] as const)('the job %s makes each change only once if the daemon crashes', async (job, calls) => {
  const whole = await play(job);
  expect(whole.end).toMatchObject({ state: 'succeeded', calls, left: [] });

  const different = await everywhere(Array.from({ length: whole.points }).keys(), 8, async (nth) => {
    const { end } = await play(job, nth);
    return isDeepStrictEqual(end, whole.end) ? undefined : { nth, end };
  });

  expect(different).toEqual([]);
  expect(whole.points).toBeGreaterThanOrEqual(6);
});

it.each([
  ['its owner', {}, 'succeeded'],
  ['Nova after the server crashed', { byNova: true }, 'failed'],
] as const)(
  'after a daemon crash, distinguishes a crashed server from one that was stopped on purpose (stopped by %s)',
  async (place, by, state) => {
    const world = openWorld();
    const a = Object.assign(world.cloud.servers.get('a')!, { addresses: ['192.0.2.1'] });
    const net = { run: async () => ({ exit: Number(a.status === 'SHUTOFF'), stdout: '', stderr: '' }) };
    const rules = { pollMs: 1, monitor: { on: 'net', lostAfterSeconds: 0.01 } };
    const site = { ...world, site: new Map([['net', net]]), clients: { optionsOf: () => rules } };
    const home = { place, takeoverMs: 300 };
    const first = await openProcess(testBed, JOBS, site, {
      ...home,
      deathAt: ({ key }) => key?.startsWith('check after') === true,
    });
    const second = await openProcess(testBed, JOBS, site, home);
    const job = 'drain-hypervisor';
    const id = await first.engine.create({
      job,
      options: OPTIONS[job],
      trigger: { kind: 'cli' },
      acting: true,
    });
    await Promise.race([first.died, work(first, id)]);

    a.status = 'SHUTOFF';
    world.cloud.asked.get('a')!.push({ id: 'req-stop', action: 'stop', ours: false, ...by });

    const { run } = await eventually('the takeover', async () => {
      const worked = await work(second, id);
      return ['succeeded', 'failed'].includes(worked.run.state) && worked;
    });
    expect(run.state).toBe(state);
  },
);

it('a drain without an end or a command fails outside its steps, so that no resume is offered', async () => {
  const process = await openProcess(testBed, JOBS, openWorld(), { place: 'endless' });
  const id = await process.engine.create({
    job: 'drain-hypervisor',
    id: 'drain-hypervisor~1',
    options: { hypervisor: 'hv1', reason: 'BIOS' },
    trigger: { kind: 'http', by: 'monitoring' },
    acting: true,
  });

  const { run } = await work(process, id);

  expect([run.state, run.failedStep, run.error]).toEqual([
    'failed',
    undefined,
    expect.stringContaining('`until`'),
  ]);
});
