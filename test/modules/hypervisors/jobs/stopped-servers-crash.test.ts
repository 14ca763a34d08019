/** No server is left off, whatever fails between the drain and the reboot, and wherever the daemon dies. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { type FakeHost, UPDATE } from '../../../support/fake-host.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

type Scene = readonly [options: Record<string, Json>, fault: Partial<FakeHost>];

const OPTIONS = {
  hypervisor: 'hv1',
  allow: { stop: true },
  owners: false,
  pollMs: 1,
  stopWithinSeconds: 1,
  watchSeconds: 0,
};
const STOP = { metadata: { 'nightshift:drain': 'stop' } };
const AT_ONCE = 8;

let testBed: TestBed;
let places = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** The first daemon dies at the nth point just before or just after the work of a step, counted from the drain. */
async function play([options, fault]: Scene, nth?: number) {
  const cloud = new FakeCloud([hypervisor('hv1')], [server('a', 'hv1', STOP), server('b', 'hv1', STOP)]);
  Object.assign(cloud.hosts.get('hv1')!, fault);
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const points: string[] = [];
  const deathAt = ({ script, when, key }: DeathPoint): boolean => {
    const isAroundWork = ['after begin-step', 'after pass-point', 'before finish-step'].includes(
      `${when} ${script}`,
    );
    if (!isAroundWork || (points.length === 0 && key !== 'guests of hv1, look 1')) return false;
    return points.push(`${when} ${script} ${key}`) - 1 === nth;
  };
  const home = { place: `stopped-${places++}`, takeoverMs: 1500 };
  const first = await openProcess(testBed, REBOOT_JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, REBOOT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const id = await second.engine.create({
    job: 'reboot-hypervisor',
    options: { ...OPTIONS, ...options },
    trigger,
    acting: true,
  });
  await Promise.race([first.died, first.engine.workRunTree(id)]);
  await eventually('the takeover', async () => (await work(second, id)).run.state !== 'running');

  const power = cloud.calls.filter((call) => /^(stop|start) /.test(call));
  const handedBack = [...world.handback.keys()].filter((subject) => subject.startsWith('server'));
  return { points, end: { servers: cloud.state.servers, power, handedBack, violations: cloud.violations } };
}

it.each<[string, Scene]>([
  ['nothing fails', [{ install: 'needed' }, {}]],
  [
    "the site's update fails",
    [{ update: UPDATE }, { onUpdate: () => ({ exit: 1, stdout: '', stderr: '' }) }],
  ],
  ['the host refuses to reboot', [{}, { fault: 'refuses to reboot' }]],
])('stops and starts each server once if %s, wherever the daemon dies', async (_, scene) => {
  const expected = {
    servers: { a: 'ACTIVE on hv1', b: 'ACTIVE on hv1' },
    power: ['stop a', 'stop b', 'start a', 'start b'],
    handedBack: [],
    violations: [],
  };
  const whole = await play(scene);
  expect(whole.end).toEqual(expected);
  expect(whole.points.length).toBeGreaterThan(25);

  await everywhere(whole.points.keys(), AT_ONCE, async (nth) => {
    expect.soft((await play(scene, nth)).end, `a death ${whole.points[nth]}`).toEqual(expected);
    return undefined;
  });
});
