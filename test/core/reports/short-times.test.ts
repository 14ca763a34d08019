/** Times in the terminal leave out what the reader knows. */
import { expect, it } from 'vitest';
import { renderReport } from '../../../src/core/reports/render-text.ts';
import { withShortTimes } from '../../../src/core/reports/short-times.ts';
import { reportText } from '../../../src/core/reports/text.ts';

const view = { zone: 'Europe/Berlin', now: new Date('2026-12-27T10:00:00Z') };

it('leaves out the year of days that are near, and names the zone again only when the clocks have changed', () => {
  const times = [
    { day: '2027-01-01T12:00:00Z' },
    { at: '2026-12-27T21:00:00Z' },
    { at: '2026-12-28T05:00:00Z' },
    { at: '2027-07-01T05:00:00Z' },
  ];
  const items = times.map((time) => ({ text: reportText`${time}` }));

  const report = withShortTimes({ headline: '', sections: [{ key: 'times', items }] }, view);

  expect(renderReport(report, view)).toEqual([
    'Fri 1 Jan',
    'Sun 27 Dec 22:00 CET',
    'Mon 28 Dec 06:00',
    'Thu 1 Jul 2027 07:00 CEST',
  ]);
});
