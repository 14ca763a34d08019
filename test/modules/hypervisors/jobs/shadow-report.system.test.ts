/** The shadow report job compares an unarmed campaign's nights with the reboots that operators did later. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import shadowReport from '../../../../jobs/shadow-report.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { rebootRequest } from '../../../../src/modules/hypervisors/reboot/steps/reboot.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type World, work } from '../../../support/run-job.ts';

const JOBS = { ...REBOOT_JOBS, 'shadow-report': shadowReport };

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;
let process: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** All need a reboot; hv3 was disabled by somebody else. */
beforeEach(async () => {
  place += 1;
  cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3', 'hv4'].map((name) => hypervisor(name)),
    [server('a', 'hv1')],
  );
  cloud.hosts.get('hv3')!.disabled = 'disk swap';
  world = { cloud, handback: new Map(), armed: false };
  process = await openProcess(testBed, JOBS, world, { place: `shadow-${place}` });
});

async function run(
  job: string,
  id: string,
  asked: { options?: Record<string, Json>; kind?: 'cron' | 'cli'; acting?: boolean } = {},
) {
  const { options = {}, kind = 'cli', acting = false } = asked;
  const made = await process.engine.create({ job, id, options, trigger: { kind }, acting });
  const { outcome, run } = await work(process, made);
  expect(outcome).toBe('succeeded');
  return run;
}

const night = (n: number, options: Record<string, Json> = {}) =>
  run('reboot-hypervisors', `reboot-hypervisors~2026112${n}T223000Z`, {
    options: { limit: 1, ...options },
    kind: 'cron',
  });
const report = async (n: number, options: Record<string, Json> = {}) => {
  const { report, result } = await run('shadow-report', `shadow-report~${n}`, { options });
  return { headline: report?.headline, sections: report?.sections ?? [], result };
};

async function operatorsReboot(name: string): Promise<void> {
  const host = cloud.hosts.get(name)!;
  const before = host.reboots;
  await expect(host.run(rebootRequest(`${name}-boot-1`, 'reboot'), { timeoutMs: 1000 })).rejects.toThrow(
    'connection closed',
  );
  expect(host.reboots).toBe(before + 1);
  while (host.kernel !== host.next) cloud.tick();
}

it('the shadow report compares the reboots that dry runs planned with the reboots that operators later did by hand', async () => {
  await night(4);
  await operatorsReboot('hv2');
  await operatorsReboot('hv3');
  await night(5);

  const { headline, sections, result } = await report(1);

  expect(headline).toMatch(
    /^2 nights since .*: Nightshift and the operators agreed in 1 of 3 cases \(33 %\); 1 cannot be compared yet\.$/,
  );
  expect(sections.map(({ key, items = [] }) => [key, ...items.map(({ subject }) => subject)])).toEqual([
    ['only-they', 'hv3'],
    ['only-we', 'hv4'],
    ['both', 'hv2'],
    ['open', 'hv1'],
    ['delays'],
  ]);
  expect(result).toMatchObject({ nights: 2, agreed: 1, judged: 3 });
  expect(cloud.calls).toEqual(['reboot hv2', 'reboot hv3']);
});

it('the comparison of planned and manual reboots (shadow report) can be limited to nights on or after a given date', async () => {
  await night(4);

  expect((await report(1, { since: '2000-01-01' })).headline).toMatch(/^1 night since /);
  expect((await report(2, { since: '2100-01-01' })).headline).toMatch(/^No nights have been recorded/);
});

it('the comparison of planned and manual reboots (shadow report) leaves out real campaigns and manually started ones', async () => {
  await run('reboot-hypervisors', 'reboot-hypervisors~asked');
  world = { ...world, armed: true };
  process = await openProcess(testBed, JOBS, world, { place: `shadow-${place}` });
  await run('reboot-hypervisors', 'reboot-hypervisors~acted', {
    kind: 'cron',
    acting: true,
    options: { pollMs: 1, limit: 1 },
  });

  expect((await report(1)).headline).toMatch(/^No nights have been recorded/);
});

it("records a night's dry-run plan only once for the shadow report, even if the process crashes afterwards", async () => {
  const options = { place: `shadow-${place}`, takeoverMs: 300 };
  let begun = false;
  const first = await openProcess(testBed, JOBS, world, {
    ...options,
    deathAt: ({ when, script, key }) =>
      begun && when === 'after' && script === 'finish-step' && key === 'record the night',
  });
  const id = await first.engine.create({
    job: 'reboot-hypervisors',
    id: 'reboot-hypervisors~20261124T223000Z',
    options: {},
    trigger: { kind: 'cron' },
    acting: false,
  });
  begun = true;
  await Promise.race([first.died, first.engine.workRunTree(id)]);

  const second = await openProcess(testBed, JOBS, world, options);
  await expect.poll(async () => (await work(second, id)).run.state).toBe('succeeded');

  expect((await report(1)).result).toMatchObject({ nights: 1 });
});

it('if the hosts are not responding, the comparison of planned and manual reboots (shadow report) ends at the last recorded night', async () => {
  await night(4);
  await night(5);
  cloud.fleet = () => Promise.reject(Object.assign(new Error('Nova is away'), { retryable: false }));

  const { headline, sections } = await report(1);

  expect(headline).toMatch(/operators agreed in/);
  expect(sections.at(-1)).toEqual({ key: 'blind', text: expect.stringContaining('Nova is away') });
});
