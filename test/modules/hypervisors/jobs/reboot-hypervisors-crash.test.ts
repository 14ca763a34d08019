/** A reboot campaign gives the same result after a crash at any step, and never reboots a host with a running guest. */
// @module-tag slow
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisors~20261124T224100Z';
const OPTIONS = {
  pollMs: 1,
  migrateAtLeastSeconds: 20,
  stopWithinSeconds: 5,
  allow: { cold: true, stop: true },
  owners: false,
};
const wish = (value: string) => ({ metadata: { 'nightshift:drain': value } });
const AT_ONCE = 8;
/** All scripts that write to the journal, except for renewals, which depend on the clock. */
const BOUNDARIES = new Set([
  'create-run',
  'acquire-run',
  'begin-step',
  'pass-point',
  'finish-step',
  'acquire-lease',
  'acquire-slot',
  'update-run-status',
  'park-run',
  'end-run',
]);

type Process = Awaited<ReturnType<typeof openProcess>>;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

interface Death {
  /** Adds a guest that prefers cold migration, and one that prefers to be stopped. */
  readonly wishes?: true;
  /** Unique name of this crash. */
  readonly place: string;
  /** At a boundary of the journal: the nth, or by name. */
  readonly boundary?: number | string;
  /** During a step: just after this call. */
  readonly call?: string;
  /** The person who is asked about a step cancels the run instead of answering. */
  readonly cancelled?: true;
  /** What happens before another owner takes over. */
  readonly meanwhile?: (cloud: FakeCloud) => void;
}

/** A campaign on a separate cloud whose first owner dies. */
async function night({ place, boundary, call, meanwhile, wishes, cancelled }: Death) {
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [server('a', 'hv1'), server('stopped', 'hv1', { status: 'SHUTOFF' })],
  );
  cloud.hosts.get('hv3')!.kernel = '6.1.0-28';
  if (wishes) for (const kind of ['cold', 'stop']) cloud.add(server(kind, 'hv1', wish(kind)));
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const home = { place, takeoverMs: 1500 };
  const boundaries: string[] = [];
  let begun = false;
  const deathAt = (point: DeathPoint): boolean => {
    if (!BOUNDARIES.has(point.script)) return false;
    boundaries.push(`${point.when} ${point.script} ${point.key ?? ''}`.trim());
    const here = boundaries.length - 1 === boundary || boundaries.at(-1) === boundary;
    if (here) meanwhile?.(cloud);
    return here;
  };
  const first = await openProcess(testBed, REBOOT_JOBS, world, {
    ...home,
    deathAt: (point) => begun && deathAt(point),
  });
  const second = await openProcess(testBed, REBOOT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await first.engine.create({ job: 'reboot-hypervisors', id: ID, options: OPTIONS, trigger, acting: true });

  begun = true;

  cloud.onCall = (made) => {
    if (made !== call) return;
    cloud.onCall = () => {};
    meanwhile?.(cloud);
    first.die();
  };
  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const asked: string[] = [];
  const run = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    for (const { id } of await second.engine.runs.list({ state: 'needs-decision' }))
      if (cancelled) await second.engine.control.cancel(id, { by: 'kim', why: 'enough' });
      else asked.push(await decide(second, id, cloud));
    return isOver(run.state) && run;
  });
  await second.engine.sendMails();
  const mails = testBed.sent.filter(({ messageId }) => messageId.endsWith(`@${place}>`));
  return {
    boundaries,
    asked,
    violations: cloud.violations,
    end: {
      state: run.state,
      calls: cloud.calls,
      world: cloud.state,
      handback: [...world.handback.keys()],
      report: timeless(run.report),
      notes: timeless(run.notes.toSorted((a, b) => (a.subject < b.subject ? -1 : 1))),
      mails: mails.length,
    },
  };
}

/** A person checks whether the host has rebooted, and answers; returns the step in question. */
async function decide({ engine }: Process, id: string, { calls }: FakeCloud): Promise<string> {
  const run = await engine.runs.get(id);
  const step = run?.steps.find(({ state }) => state === 'unknown')?.key ?? '';
  const happened = calls.includes(step) ? 'yes' : 'no';
  await engine.control.decide(id, { step, happened, by: 'kim', why: 'looked at it' });
  return step;
}

/** Only a person can tell whether a reboot without visible effects has started. */
function doubtAfter(boundary: string | undefined): string[] {
  const [, step] = /^after pass-point (reboot .+)/.exec(boundary ?? '') ?? [];
  return step === undefined ? [] : [step];
}

function timeless(value: unknown): string {
  return JSON.stringify(value).replaceAll(/\d+ m?s\b/g, 'a while');
}

// It plays over eighty nights, which takes more than the usual ten minutes on a busy machine.
const ALL_NIGHTS = { timeout: 25 * 60_000 };

it('a reboot campaign has the same result if the daemon crashes at any step', ALL_NIGHTS, async () => {
  const whole = await night({ place: 'whole', wishes: true });
  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const place = `boundary-${boundary}`;
    const { boundaries, asked, violations, end } = await night({ place, boundary, wishes: true });
    const same = isDeepStrictEqual(end, whole.end) && violations.length === 0;
    const rightlyAsked = isDeepStrictEqual(asked, doubtAfter(boundaries[boundary]));
    if (!same || !rightlyAsked) return { boundary: boundaries[boundary], asked, violations, end };
    return undefined;
  });

  // No server stays off while a person is asked, so the stopped one is started without a reboot.
  const calls = whole.end.calls.filter((call) => call !== 'reboot hv1' && call !== 'uncordon hv1');
  expect(others).toMatchObject([
    { boundary: 'after pass-point reboot hv1', asked: [], violations: [], end: { calls } },
  ]);
  expect(whole.boundaries.length).toBeGreaterThan(80);
  expect(whole.end.mails).toBe(1);
  expect(whole.end.calls).toEqual([
    'cordon hv2',
    'reboot hv2',
    'uncordon hv2',
    'cordon hv1',
    'migrate a',
    'migrate cold cold',
    'confirm cold',
    'stop stop',
    'reboot hv1',
    'start stop',
    'uncordon hv1',
  ]);
});

it(
  'a reboot campaign ends like an uninterrupted run if the daemon crashes during a migration',
  { tags: 'quick' },
  () => expectSameEnd('migrate a'),
);

it.concurrent.each([
  'cordon hv1',
  'migrate cold cold',
  'confirm cold',
  'stop stop',
  'reboot hv1',
  'start stop',
  'uncordon hv1',
])(
  'a reboot campaign ends like an uninterrupted run if the daemon crashes in the middle of the step "%s"',
  expectSameEnd,
);

async function expectSameEnd(call: string) {
  const whole = await night({ place: `beside ${call}`, wishes: true });

  const { violations, end } = await night({ place: `amid ${call}`, call, wishes: true });

  expect(end).toEqual(whole.end);
  expect(violations).toEqual([]);
}

it('tries only one other target if a migration failed while no daemon was running', async () => {
  const { end } = await night({ place: 'unwatched', call: 'migrate a', meanwhile: rollBackMigration });

  // The campaign's second try follows.
  const firstTry = end.calls.slice(end.calls.indexOf('cordon hv1'), end.calls.indexOf('uncordon hv1') + 1);
  expect(firstTry).toEqual(['cordon hv1', 'migrate a', 'migrate a to hv3', 'uncordon hv1']);
  expect(end.notes).toContain('ended as failed, after an earlier attempt to move it to hv');
});

it('moves a guest that was started while no daemon was running', async () => {
  const { end, violations } = await night({ place: 'boarded', call: 'cordon hv1', meanwhile: startStopped });

  expect(end.calls).toContain('migrate stopped');
  expect(violations).toEqual([]);
});

it('does not reboot a hypervisor on which a guest was started after the drain', async () => {
  const { end } = await night({
    place: 'late',
    boundary: 'before begin-step reboot hv1',
    meanwhile: startStopped,
  });

  expect(end.calls.slice(-3)).toEqual(['cordon hv1', 'migrate a', 'uncordon hv1']);
  expect(end.notes).toContain('1 domain active on the host: stopped');
});

it('when a run is cancelled, does not enable a hypervisor that may be about to reboot', async () => {
  const { end } = await night({
    place: 'in doubt',
    boundary: 'after pass-point reboot hv1',
    cancelled: true,
  });

  expect(end.calls.slice(-2)).toEqual(['cordon hv1', 'migrate a']);
  expect(end.notes).toContain(
    '"verdict":"needs you","code":"failed","why":"cancelled by kim: enough. The outcome of',
  );
  expect(end.handback).toEqual(['hypervisor hv1']);
});

function rollBackMigration(cloud: FakeCloud): void {
  cloud.faults.set('a', 'rolled back');
  for (let second = 0; second < 20; second += 1) cloud.tick();
}

function startStopped(cloud: FakeCloud): void {
  cloud.servers.get('stopped')!.status = 'ACTIVE';
}
