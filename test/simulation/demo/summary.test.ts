/** What the demo says about its days: its events, how things stand, and whether anything went wrong. */
import { describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { rebootEntry, rebootStory } from '../../../src/modules/hypervisors/reboot/reboot-story.ts';
import type { NightEntry, RebootEntry } from '../../../src/modules/hypervisors/tables/nights.ts';
import type { DemoFacts } from '../../../src/simulation/demo/facts.ts';
import { openNarrator } from '../../../src/simulation/demo/narrator.ts';
import { statusLines } from '../../../src/simulation/demo/status-lines.ts';
import { tellRun, tellStory } from '../../../src/simulation/demo/story.ts';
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

/** A reboot that has ended at this minute after 23:00. */
function reboot(
  name: string,
  minute: number,
  migrations: number,
  verdict: RebootEntry['verdict'] = 'done',
): RebootEntry {
  const entry = rebootEntry(
    { run: `${ID}~${name}`, name, verdict, why: 'the disk is gone' },
    rebootStory([], { hasRunEnded: true }),
  );
  const enable = { state: 'done', to: Date.UTC(2026, 10, 24, 23, minute) } as const;
  const moves = Array.from({ length: migrations }, () => [0, 1, 'migrated'] as const);
  return { ...entry, phases: { ...entry.phases, enable }, moves };
}

const CAMPAIGN = {
  kind: 'campaign',
  run: ID,
  endedAt: Date.UTC(2026, 10, 24, 23, 30),
  notRebooted: [],
} as const;
const NOTHING: DemoFacts = {
  nights: [],
  unpatchedServers: 0,
  notices: [],
  releases: [],
  questions: [],
  crash: undefined,
};
const night = (...entries: NightEntry[]) => ({ nights: [{ date: '2026-11-24', entries }] });
const CRASH = { at: Date.parse(AT), server: 'web-1', hypervisor: 'hv02', repeated: 0 };
const KILLED = 'The demo kills the daemon (kill -9) while web-1 leaves hv02.';
const RELEASE = { product: 'AI Factory', version: '2.4.0', since: AT, why: 'its checksum is wrong' };

describe('the story', () => {
  it.each<[string, Partial<DemoFacts>, string[]]>([
    ['a campaign that is under way', night(reboot('hv01', 1, 0)), []],
    [
      'empty hypervisors that came first',
      night(CAMPAIGN, reboot('hv03', 3, 4), reboot('hv01', 1, 0), reboot('hv02', 2, 0)),
      ['3 hypervisors are updated and rebooted, the 2 empty ones first.'],
    ],
    [
      'an empty hypervisor that came last',
      night(CAMPAIGN, reboot('hv01', 1, 0), reboot('hv02', 2, 4), reboot('hv03', 3, 0)),
      ['3 hypervisors are updated and rebooted.'],
    ],
    ['a failure', night(CAMPAIGN, reboot('hv01', 1, 0, 'failed')), ['hv01 has failed. The disk is gone.']],
    ['a crash without a recovery', { ...night(reboot('hv02', 1, 4, 'running')), crash: CRASH }, [KILLED]],
    [
      'a recovery that has repeated work',
      { ...night(reboot('hv02', 1, 4)), crash: { ...CRASH, repeated: 1 } },
      [KILLED, 'A new daemon has finished hv02, and has repeated 1 migration.'],
    ],
    ['findings whose mails were not delivered', { unpatchedServers: 3 }, []],
    [
      'a bundle that was refused',
      { releases: [{ ...RELEASE, state: 'refused' }] },
      ['AI Factory 2.4.0 is announced. Its checksum is wrong.'],
    ],
  ])('claims only what was recorded about %s', (_, facts, texts) => {
    expect(tellStory({ ...NOTHING, ...facts }).map(({ text }) => text)).toEqual(texts);
  });

  it("tells the result of a visitor's run once, in local time, wrapped and without control characters", () => {
    const lines: string[] = [];
    const screen = {
      width: 40,
      interactive: false,
      print: (more: readonly string[]) => void lines.push(...more),
      show() {},
    };
    const narrator = openNarrator(screen, 'Asia/Tokyo');
    const events = tellRun(
      run({ job: 'hello', acting: false, report: { headline: 'It said\u001b\nhello to 24 hosts.' } }),
    );

    narrator.tell(events);
    narrator.tell(events);

    expect(lines).toEqual([
      expect.stringMatching(/^Wed 07:30 {2}hello \(dry run\)/),
      expect.stringMatching(/^ {11}\S/),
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
});

describe('the outcome of the demo', () => {
  const GOOD: DemoOutcome = {
    facts: { ...night(), releases: [{ ...RELEASE, state: 'verified' }] },
    rule: 'All is patched.',
    needs: [],
    isAllClear: true,
    runs: [run()],
    leftOut: [],
  };
  const VIEW = {
    width: 80,
    nightshift: 'ns',
    mailFolder: 'mail',
    configFile: 'nightshift.yaml',
    input: undefined,
    consoleUrl: 'http://demo',
    staysOpen: false,
    reply: undefined,
  };

  it.each<{ what: string; about: Partial<DemoOutcome>; errors: number }>([
    { what: 'a failure', about: { runs: [run(), run({ state: 'failed' })] }, errors: 1 },
    { what: 'a missed run', about: { leftOut: ['patch-compliance: missed'] }, errors: 1 },
    { what: 'a pending decision', about: { runs: [run({ state: 'needs-decision' })] }, errors: 0 },
  ])('counts $errors unexpected errors in days with $what', ({ about, errors }) => {
    expect(unexpectedErrors({ ...GOOD, ...about })).toBe(errors);
  });

  it.each([
    [[], true, 'All is patched. Nothing needs attention.'],
    [[], false, 'All is patched. The status shows what is still open.'],
    [['hv01 failed'], false, 'All is patched. Needs attention: hv01 failed.'],
  ])('begins with the rule and with what needs attention: %j, all clear: %s', (needs, isAllClear, line) => {
    expect(formatOutcome({ ...GOOD, needs, isAllClear }, VIEW)[0]).toBe(line);
  });

  it('suggests commands instead of pages if the demo ends with its days', () => {
    expect(formatOutcome(GOOD, VIEW).flatMap((line) => / ns (.*)/.exec(line)?.[1] ?? [])).toEqual([
      'show reboot-hypervisors',
      'show defragment-hypervisors',
      'findings',
      'why release 2.4.0',
      'status',
    ]);
  });
});
