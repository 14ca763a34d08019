/** What the demo says about a night: its events, what is left, and whether anything went wrong that was not meant to. */
import { describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { rebootEntry, rebootStory } from '../../../src/modules/hypervisors/reboot/reboot-story.ts';
import type { AskedOwner, NightFacts } from '../../../src/simulation/demo/night-facts.ts';
import { chooseOwner } from '../../../src/simulation/demo/owner.ts';
import { statusLines } from '../../../src/simulation/demo/status-lines.ts';
import { formatEvent, tellNight, tellRun } from '../../../src/simulation/demo/story.ts';
import { type DemoOutcome, formatOutcome, unexpectedErrors } from '../../../src/simulation/demo/summary.ts';

const ID = 'reboot-hypervisors~20261124T223000Z';
const AT = '2026-11-24T22:30:00.000Z';

function run(about: Partial<RunRecord> = {}): RunRecord {
  return {
    id: ID,
    job: 'reboot-hypervisors',
    state: 'succeeded',
    trigger: { kind: 'cron' },
    options: {},
    acting: true,
    createdAt: AT,
    definition: '',
    children: [],
    notes: [],
    steps: [],
    claims: 1,
    resumes: 0,
    ...about,
  };
}

function asked(server: string, hasReplied = false): AskedOwner {
  return { server, hypervisor: 'hv23', to: `${server}@example.org`, subject: '', at: AT, hasReplied };
}

const FACTS: NightFacts = {
  reboots: [],
  summary: {
    rebooted: ['hv01'],
    inProgress: [],
    notRebooted: [
      { names: ['hv09'], state: 'failed', why: '' },
      { names: ['hv23'], state: 'blocked', why: '' },
    ],
    moves: { migrated: 10, retried: 1, failed: 1, stopped: 1 },
  },
  fix: undefined,
  asked: [asked('gpu-1'), asked('gpu-2', true)],
  replies: [],
};
const NIGHT: DemoOutcome = { runs: [run()], facts: FACTS, leftOut: [], madeToFail: ['hv09'] };

describe('the story', () => {
  const staging = { beganAt: AT, vulnerable: 3, madeToFail: ['hv09'], zone: 'UTC' };

  it.each([
    [
      'hv09',
      'failed',
      ['kernel'],
      'The demo made hv09 boot its old kernel, so Nightshift keeps it disabled.',
    ],
    ['hv09', 'failed', ['answers'], 'hv09 has failed. The disk is gone.'],
    ['hv10', 'failed', ['kernel'], 'hv10 has failed. The disk is gone.'],
    ['hv10', 'given back', [], 'hv10 was not rebooted. The disk is gone.'],
    ['hv10', 'done', [], 'hv10 was rebooted, but is not known to be patched.'],
  ] as const)('claims only what was recorded: %s, %s, %j', (name, verdict, failedChecks, text) => {
    const entry = rebootEntry(
      { run: ID, name, verdict, why: 'the disk is gone' },
      rebootStory([], { hasRunEnded: true }),
    );

    const events = tellNight({ ...FACTS, reboots: [{ ...entry, failedChecks }] }, staging);

    expect(events.map((event) => event.text)).toContain(text);
  });

  it("tells the result of a visitor's run in local time, wrapped and without control characters", () => {
    const ended = run({
      job: 'hello',
      acting: false,
      report: { headline: 'It said\u001b\nhello to 24 hosts.' },
    });

    const lines = tellRun(ended).flatMap((event) => formatEvent(event, 'Asia/Tokyo', 40));

    expect(lines).toEqual([
      expect.stringMatching(/^07:30 {2}hello \(dry run\)/),
      expect.stringMatching(/^ {7}\S/),
    ]);
    expect(lines.join('')).not.toContain('\u001b');
    expect(tellRun(run({ state: 'running' }))).toEqual([]);
  });

  it('shows the labels of the current steps of child runs, and nothing for a run that only waits', () => {
    const step = {
      key: 'migrate 3f2a off hv3',
      state: 'begun',
      effect: 'read',
      tries: 1,
      startedAt: AT,
    } as const;
    const runs = [
      run({ state: 'waiting' }),
      run({ id: `${ID}~hv3`, parent: ID, state: 'running', steps: [step] }),
      run({ id: 'other', job: 'other', state: 'waiting' }),
    ];

    expect(statusLines(runs, new Map([[`${ID}~hv3`, () => 'Live-migrate web-1']]), 80)).toEqual([
      'reboot-hypervisors',
      'Live-migrate web-1',
    ]);
  });

  it.each([
    { owners: [asked('a')], chosen: undefined },
    { owners: [asked('a'), asked('b')], chosen: 'b' },
    { owners: [asked('a'), asked('b'), asked('c', true)], chosen: undefined },
  ])('lets at most one owner answer, and leaves one to the visitor: %#', ({ owners, chosen }) => {
    expect(chooseOwner(owners)?.server).toBe(chosen);
  });
});

describe('the outcome of a night', () => {
  const failedChild = (name: string) => run({ id: `${ID}~${name}`, parent: ID, state: 'failed' });

  it.each<{ what: string; about: Partial<DemoOutcome>; errors: number }>([
    {
      what: 'the staged failure',
      about: { runs: [run({ state: 'failed' }), failedChild('hv09')] },
      errors: 0,
    },
    { what: 'another failure', about: { runs: [run({ state: 'failed' }), failedChild('hv10')] }, errors: 2 },
    { what: 'a missed run', about: { leftOut: ['patch-compliance: missed'] }, errors: 1 },
    { what: 'a pending decision', about: { runs: [run({ state: 'needs-decision' })] }, errors: 0 },
  ])('counts $errors unexpected errors in a night with $what', ({ about, errors }) => {
    expect(unexpectedErrors({ ...NIGHT, ...about })).toBe(errors);
  });

  it('suggests only commands that work without a daemon if the demo ends with its night', () => {
    const view = { now: new Date(AT), zone: 'UTC', width: 80, nightshift: 'ns' };

    const lines = formatOutcome(NIGHT, { ...view, staysOpen: false, replyLink: undefined });

    expect(lines[0]).toBe('1 hypervisor was rebooted, with 11 live migrations and 1 stopped server.');
    expect(lines.flatMap((line) => / ns (.*)/.exec(line)?.[1] ?? [])).toEqual([
      'why hv23',
      'why hv09',
      'status',
      'why CVE-2026-1234',
    ]);
  });
});
