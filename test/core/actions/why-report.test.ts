/** What `nightshift why` shows for the note of a run, and for the report of a module. */
import { expect, it } from 'vitest';
import { withReport } from '../../../src/core/actions/explain.ts';
import { whyReport } from '../../../src/core/actions/why-report.ts';
import type { SubjectNote } from '../../../src/core/engine/runs/runs.ts';
import { renderReport } from '../../../src/core/reports/render-text.ts';

const show = (known: SubjectNote) => renderReport(whyReport(known), { zone: 'Europe/Berlin' });

const note = { subject: 'link 3', verdict: 'waits', why: 'the switch is down' };
const known = { run: 'send-ping~20261124T225800Z', at: '2026-11-24T22:58:00Z', note, queue: [] };
const turn = (run: string) => ({ run, why: 'tests it', since: '2026-11-24T22:57:00Z' });

it('shows a note with its details and its source, in the time zone of the site', () => {
  const details = { evidence: 'port 1\nport 2', until: '2026-12-04T17:00:00Z', lines: ['Call Kim.'] };

  expect(show({ ...known, note: { ...note, ...details } })).toEqual([
    'Link 3: Waiting. The switch is down.',
    '',
    'Call Kim.',
    'It lasts until Fri 4 Dec 2026 18:00 CET at the latest.',
    '',
    'Evidence',
    '  port 1',
    '  port 2',
    '',
    'send-ping reported this on Tue 24 Nov 2026 23:58 CET.',
  ]);
});

it('shows the report of a module in place of the note, followed by the history', () => {
  const report = {
    headline: 'Link 3 is down.',
    sections: [{ key: 'cause', text: 'Its switch has no power.' }],
  };
  const explained = withReport({ ...known, history: [{ at: known.at, text: 'It failed.' }] }, report, 'UTC');

  expect(explained.present).toEqual(['Link 3 is down.', 'Its switch has no power.']);
  expect(show(explained).filter(Boolean)).toEqual([
    ...explained.present!,
    'History',
    '  Tue 24 Nov 2026 23:58 CET  It failed.',
  ]);
});

it.each([
  ['no run if the run of the note holds the subject alone', { held: turn(known.run) }, 0],
  ['another run that holds the subject', { held: turn('r1') }, 1],
  ['the holder and the runs that wait', { held: turn(known.run), queue: [turn('r2'), turn('r3')] }, 3],
])('names %s', (_, turns, count) => {
  const { sections } = whyReport({ ...known, ...turns });

  expect(sections.find(({ key }) => key === 'runs')?.items).toHaveLength(count);
});
