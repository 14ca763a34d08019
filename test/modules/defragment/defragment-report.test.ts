/** Reports and mails of the defragmentation job: gain, cost, and why nothing was done. */

import { describe, expect, it } from 'vitest';
import { renderReport, renderSections } from '../../../src/core/reports/render-text.ts';
import type { StructuredReport } from '../../../src/core/reports/report.ts';
import {
  describeEmptied,
  describeMoves,
  type EmptiedNight,
  emptiedMail,
  type PlannedNight,
} from '../../../src/modules/defragment/defragment-report.ts';
import type { MachineSilence } from '../../../src/modules/hypervisors/harm/crashed-machines/crashes.ts';
import { sectionItems } from '../../support/report-sections.ts';

const SITE = { operators: ['ops@example.org'], zone: 'Asia/Tokyo' };

function linesOf(report: StructuredReport): string[] {
  return renderReport(report, SITE).filter((line) => line !== '');
}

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
    needAttention: [],
    ...more,
  };
}

describe('the report of a defragmentation plan', () => {
  it.each<{ what: string; more: Partial<PlannedNight['plan']>; headline: string }>([
    {
      what: 'is optimal',
      more: {},
      headline:
        'The plan empties 9 hypervisors with 61 migrations. No plan within your limits can empty more.',
    },
    {
      what: 'may not be optimal',
      more: { bound: 11 },
      headline: 'The plan empties 9 hypervisors with 61 migrations. In theory, up to 11 could be emptied.',
    },
    {
      what: 'starts with an empty hypervisor',
      more: { emptyBefore: 1, emptyAfter: 10, bound: 10 },
      headline:
        'The plan empties 9 hypervisors with 61 migrations. No plan within your limits can empty more. 1 hypervisor is already empty.',
    },
  ])('summarises a plan that $what', ({ more, headline }) => {
    expect(planned(more).headline).toBe(headline);
  });

  it.each<{ what: string; more: Partial<PlannedNight['plan']>; headline: string }>([
    {
      what: 'enough hypervisors are already empty',
      more: { emptyBefore: 3, bound: 3 },
      headline: 'No hypervisor needs to be emptied. 3 hypervisors are already empty.',
    },
    {
      what: 'the planner finds no solution',
      more: { bound: 2 },
      headline: 'No way was found to empty a hypervisor, although the theoretical limit is 2.',
    },
  ])('explains why no hypervisor is emptied when $what', ({ more, headline }) => {
    expect(linesOf(planned({ moves: 0, ...more }, { emptying: [] }))).toEqual([headline]);
  });

  it('shows the cost of the plan, the hypervisors that are not emptied, and why the plan cannot be carried out', () => {
    const held = [{ name: 'hv13', why: 'the budget of 61 moves is used up' }];

    const report = planned({ warnings: ['hv4 is over-full'] }, { held, stopped: 'reboots are stopped' });

    expect(renderSections(report.sections, SITE).join('\n')).toMatchInlineSnapshot(`
      "
      The plan moves 412 GiB of memory in 2 waves of migrations, and takes about 13 min.

      This plan cannot be carried out now
        Reboots are stopped.

      Warnings
        hv4 is over-full.

      Not emptied
        hv13  The budget of 61 moves is used up."
    `);
  });

  it('truncates a long list of hypervisors in the defragmentation report', () => {
    const held = Array.from({ length: 300 }, (_, i) => ({ name: `hv${i}`, why: 'no room' }));

    const items = sectionItems(planned({ moves: 0 }, { held, emptying: [] }), 'held');

    expect(items).toHaveLength(21);
    expect(items.at(-1)).toBe('There are 280 more.');
  });
});

describe('the report of a defragmentation run', () => {
  it('the defragmentation report names every affected hypervisor and server', () => {
    const night = emptied({
      avoided: [{ name: 'aggregate gpu', why: 'Nova refused 2 migrations into or out of it' }],
      failed: [{ name: 'web-1', why: 'web-1 did not leave hv3' }],
      dropped: [{ name: 'b 91cc…', why: 'it is gone' }],
      back: [{ name: 'hv3', why: 'web-1 did not leave hv3' }],
      needAttention: [{ name: 'hv4', why: 'c is in ERROR' }],
      stopped: '4 migrations failed, more than maxFailed=3',
    });

    expect(linesOf(describeEmptied(night)).join('\n')).toMatchInlineSnapshot(`
      "2 hypervisors were emptied, and 6 servers with 48 GiB of memory were live-migrated. 1 server could not be moved. 1 hypervisor needs attention.
      Needs attention
        hv4  c is in ERROR. The hypervisor is still disabled.
             See what happened:  nightshift why hv4
      The run stopped early
        4 migrations failed, more than maxFailed=3.
      The run emptied hv2 and hv10.
      hv2 is disabled and reserved for reboot-hypervisors until Wed 25 Nov 2026 14:00 GMT+9.
      No longer reserved
        hv3  web-1 did not leave hv3.
      Could not be moved
        web-1  web-1 did not leave hv3.
      No longer had to be moved
        b 91cc…  It is gone.
      Avoided after refused or failed migrations
        aggregate gpu  Nova refused 2 migrations into or out of it."
    `);
  });

  it.each<{ what: string; more: Partial<EmptiedNight>; subject: string }>([
    { what: 'that went well', more: {}, subject: 'Defragmentation emptied 2 hypervisors, nothing to do' },
    {
      what: 'in which a migration failed',
      more: { failed: [{ name: 'web-1', why: 'it did not leave' }] },
      subject: 'Defragmentation could not move 1 server',
    },
    {
      what: 'with several troubles',
      more: { red: true, needAttention: [{ name: 'hv4', why: 'c is in ERROR' }] },
      subject: 'Defragmentation: 1 hypervisor needs attention',
    },
    {
      what: 'that a health check stopped',
      more: { red: true, moved: 0, movedMb: 0, emptied: [] },
      subject: 'Defragmentation was stopped by a health check',
    },
    {
      what: 'that was cancelled',
      more: { cancelled: true, emptied: [] },
      subject: 'Defragmentation was cancelled',
    },
  ])('gives the result in the mail subject for a run $what', ({ more, subject }) => {
    expect(emptiedMail(SITE, emptied(more))?.subject).toBe(`[nightshift] ${subject}`);
  });

  it.each<{ what: string; more: Partial<EmptiedNight>; headline: string }>([
    { what: 'nothing has changed', more: { moved: 0, emptied: [] }, headline: 'No servers were moved.' },
    {
      what: 'no hypervisor became empty',
      more: { moved: 1, movedMb: 8192, emptied: [] },
      headline: '1 server with 8 GiB of memory was live-migrated, but no hypervisor was emptied.',
    },
    {
      what: 'the servers were deleted before they had to move',
      more: { moved: 0 },
      headline: '2 hypervisors were emptied without a migration.',
    },
  ])('the defragmentation report contains no zero counts if $what', ({ more, headline }) => {
    expect(describeEmptied(emptied(more)).headline).toBe(headline);
  });

  it('replaces the alert only if the mail says why the run fails', () => {
    const needAttention = [{ name: 'hv4', why: 'c is in ERROR' }];

    expect(emptiedMail(SITE, emptied({ needAttention }))).toMatchObject({
      reportsFailure: true,
      html: expect.stringContaining('hv4'),
    });
    expect(emptiedMail(SITE, emptied({}))?.reportsFailure).toBe(false);
  });

  it('leaves a failed migration to the mail of the campaign in a routine night, but reports a disabled hypervisor', () => {
    const stayed = emptied({ failed: [{ name: 'web-1', why: 'web-1 did not leave hv3' }] });
    const disabled = emptied({ needAttention: [{ name: 'hv4', why: 'c is in ERROR' }] });

    expect(emptiedMail(SITE, stayed)).toBeDefined();
    expect(emptiedMail(SITE, stayed, { isRoutine: true })).toBeUndefined();
    expect(emptiedMail(SITE, disabled, { isRoutine: true })).toBeDefined();
  });

  it('says in two sentences that an outage has ended the run, and leaves the rest to the report', () => {
    const silences = [{ name: 'hv7', at: 0, guests: [] } as unknown as MachineSilence];
    const servers = { lost: [], silences, well: 6, responded: 0 };
    const night = emptied({ red: true, servers, back: [{ name: 'hv3', why: 'it still has 1 server' }] });

    expect(emptiedMail(SITE, night)?.text).toBe(
      'Defragmentation stopped early because of a fault, which has its own alarm. 2 hypervisors were emptied, and 6 servers with 48 GiB of memory were live-migrated.\n',
    );
    expect(linesOf(describeEmptied(night)).join()).toMatch(/hv7.*hv3/);
  });

  it('sends no defragmentation report if no server was moved', () => {
    expect(emptiedMail(SITE, emptied({ moved: 0, movedMb: 0, emptied: [] }))).toBeUndefined();
  });
});
