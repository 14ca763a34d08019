/** Reports and mails of the defragmentation job: gain, cost, and why nothing was done. */
import { describe, expect, it } from 'vitest';
import {
  describeEmptied,
  describeMoves,
  type EmptiedNight,
  emptiedMail,
  type PlannedNight,
} from '../../../src/modules/defragment/defragment-report.ts';

const PLAN: PlannedNight['plan'] = {
  waves: [[], []],
  emptyBefore: 0,
  emptyAfter: 9,
  bound: 9,
  moves: 61,
  ramMovedMb: 421_888,
  makespanSeconds: 780,
  warnings: [],
};

function planned(more: Partial<PlannedNight['plan']> = {}, night: Partial<PlannedNight> = {}) {
  const emptying = Array.from({ length: 9 }, (_, i) => ({ name: `hv${i + 1}`, servers: 6, gib: 46 }));
  return describeMoves({
    plan: { ...PLAN, ...more },
    emptying,
    held: [],
    avoided: [],
    stopped: null,
    ...night,
  });
}

function emptied(more: Partial<EmptiedNight> = {}): EmptiedNight {
  return {
    planned: 6,
    moved: 6,
    movedMb: 49_152,
    emptied: ['hv10', 'hv2'],
    kept: ['hv2'],
    until: '2026-11-25T05:00:00.000Z',
    avoided: [],
    failed: [],
    dropped: [],
    back: [],
    needYou: [],
    at: new Date('2026-11-24T23:00:00Z'),
    ...more,
  };
}

describe('the report of a defragmentation plan', () => {
  it.each<{ what: string; more: Partial<PlannedNight['plan']>; headline: string }>([
    {
      what: 'is optimal',
      more: {},
      headline: '61 moves to empty 9 hypervisors (9 is the most possible).',
    },
    {
      what: 'may not be optimal',
      more: { bound: 11 },
      headline: '61 moves to empty 9 hypervisors (at most 11 are possible).',
    },
    {
      what: 'starts with an empty hypervisor',
      more: { emptyBefore: 1, emptyAfter: 10, bound: 10 },
      headline:
        '61 moves to empty 9 hypervisors (9 is the most possible). 1 hypervisor stands empty already.',
    },
  ])('summarises a plan that $what', ({ more, headline }) => {
    expect(planned(more).headline).toBe(headline);
  });

  it.each<{ what: string; more: Partial<PlannedNight['plan']>; headline: string }>([
    {
      what: 'enough hypervisors are already empty',
      more: { emptyBefore: 3, bound: 3 },
      headline: 'No hypervisor needs to be emptied. 3 hypervisors stand empty already.',
    },
    {
      what: 'the planner finds no solution',
      more: { bound: 2 },
      headline: 'No hypervisor can be emptied (at most 2 could be).',
    },
  ])('explains why no hypervisor is emptied when $what', ({ more, headline }) => {
    expect(planned({ moves: 0, ...more }, { emptying: [] })).toEqual({ headline, lines: [] });
  });

  it('shows the cost of the plan, the hypervisors that are not emptied, and why the plan cannot be carried out', () => {
    const held = [{ name: 'hv13', why: 'the budget of 61 moves is used up' }];

    expect(
      planned({ warnings: ['hv4 is over-full'] }, { held, stopped: 'reboots are stopped' }).lines,
    ).toEqual([
      'in 2 waves, 412 GiB, ~13 min',
      'warning  hv4 is over-full',
      'held  hv13  the budget of 61 moves is used up',
      'stopped  reboots are stopped',
    ]);
  });

  it('truncates a long list of hypervisors', () => {
    const held = Array.from({ length: 300 }, (_, i) => ({ name: `hv${i}`, why: 'no room' }));

    const { lines } = planned({ moves: 0 }, { held, emptying: [] });

    expect(lines).toHaveLength(21);
    expect(lines.at(-1)).toBe('… and 280 more like these');
  });
});

describe('the report of a defragmentation run', () => {
  it('names every affected hypervisor and server', () => {
    const night = emptied({
      avoided: [{ name: 'aggregate gpu', why: 'Nova refused 2 migrations into or out of it' }],
      failed: [{ name: 'a 3f2a…', why: 'a 3f2a… did not leave hv3' }],
      dropped: [{ name: 'b 91cc…', why: 'it is gone' }],
      back: [{ name: 'hv3', why: 'a 3f2a… did not leave hv3' }],
      needYou: [{ name: 'hv4', why: 'c is in ERROR' }],
      stopped: '4 migrations failed, more than maxFailed=3',
    });

    expect(describeEmptied(night)).toEqual({
      headline: '2 hypervisors emptied, 6 servers moved (48 GiB), 1 did not move, 1 needs you.',
      lines: [
        'Needs you',
        '  hv4  c is in ERROR. It is disabled (by nightshift).',
        'emptied  2: hv2 and hv10',
        'kept empty for reboot-hypervisors until Wed 25 Nov 2026 05:00 UTC  1: hv2',
        'enabled again  hv3  a 3f2a… did not leave hv3',
        'stays  a 3f2a… did not leave hv3',
        'not moved  b 91cc…  it is gone',
        'avoided  aggregate gpu  Nova refused 2 migrations into or out of it',
        'stopped  4 migrations failed, more than maxFailed=3',
      ],
    });
  });

  it.each<{ what: string; more: Partial<EmptiedNight>; subject: string }>([
    { what: 'that went well', more: {}, subject: '2 hypervisors emptied, 6 servers moved (48 GiB)' },
    {
      what: 'that a health check stopped',
      more: { red: true, moved: 0, movedMb: 0, emptied: [] },
      subject: 'stopped by its gate, no hypervisors emptied, no servers moved (0 GiB)',
    },
    {
      what: 'that was cancelled',
      more: { cancelled: true, emptied: [] },
      subject: 'cancelled, no hypervisors emptied, 6 servers moved (48 GiB)',
    },
  ])('gives the result in the mail subject for a run $what', ({ more, subject }) => {
    expect(emptiedMail(emptied(more))?.subject).toBe(`[nightshift] Tue 24 Nov 2026: ${subject}`);
  });

  it('is not mailed if no server was moved', () => {
    expect(emptiedMail(emptied({ moved: 0, movedMb: 0, emptied: [] }))).toBeUndefined();
  });
});
