/** Tests of the renderers of a report. The wording and the layout are asserted here, and not in the tests of jobs. */

import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { html } from '../../../src/core/console/parts/html.ts';
import { reportDetails } from '../../../src/core/console/parts/report.ts';
import type { Visit } from '../../../src/core/console/visit.ts';
import { fitCommand } from '../../../src/core/reports/fit-text.ts';
import { renderMail } from '../../../src/core/reports/render-mail.ts';
import { renderReport, withLines } from '../../../src/core/reports/render-text.ts';
import { ReportSchema, type StructuredReport } from '../../../src/core/reports/report.ts';
import { createSheet, readColumn } from '../../../src/core/reports/sheet.ts';
import { reportText } from '../../../src/core/reports/text.ts';
import { widthOf } from '../../../src/core/reports/text-width.ts';

const SITE = { zone: 'Europe/Berlin', consoleUrl: 'https://nightshift.example.org/ops' };

const REPORT: StructuredReport = {
  headline: '2 hypervisors need attention, and 1 is blocked.',
  sections: [
    {
      key: 'attention',
      state: 'needs you',
      items: [
        {
          subject: 'hv07',
          path: '/hypervisors/hv07',
          text: 'It came back with kernel 6.1.0-18 instead of 6.1.0-28, and is still disabled.',
          actions: [
            { label: 'After fixing it, run', command: 'nightshift resume hv07' },
            { label: 'View the run', path: '/runs/7' },
          ],
        },
        { subject: 'gpu-112', state: 'failed', text: 'It did not come back.' },
      ],
    },
    { key: 'skipped', state: 'skipped', items: [] },
    {
      key: 'blocked',
      state: 'blocked',
      items: [{ subject: 'hv19', text: reportText`It has waited since ${{ at: '2026-11-24T21:58:00Z' }}.` }],
    },
  ],
};

const page = (report: StructuredReport, query = {}): string =>
  html`${reportDetails({ path: '/runs/1', query, zone: SITE.zone } as Visit, report)}`.markup;

const many = (count: number): StructuredReport => ({
  headline: 'Many hypervisors are blocked.',
  sections: [
    {
      key: 'blocked',
      state: 'blocked',
      items: Array.from({ length: count }, (_, i) => ({ subject: `hv${i + 1}`, text: 'It is full.' })),
    },
    { key: 'end', text: 'That is all.' },
  ],
});

describe('a report on the terminal', () => {
  it('is wrapped between words, keeps its indentation and shows times in the time zone of the site', () => {
    expect(renderReport(REPORT, { zone: SITE.zone, width: 54 })).toEqual([
      '2 hypervisors need attention, and 1 is blocked.',
      '',
      'Needs attention',
      '  hv07     It came back with kernel 6.1.0-18 instead',
      '           of 6.1.0-28, and is still disabled.',
      '           After fixing it, run:',
      '             nightshift resume hv07',
      '  gpu-112  Failed. It did not come back.',
      '',
      'Blocked',
      '  hv19  It has waited since Tue 24 Nov 2026 22:58 CET.',
    ]);
  });

  it('continues a command after a backslash if it does not fit on a line of its own', () => {
    const text = "The breaker is open. To reset it: nightshift reset-breaker reboots --reason '…'";

    expect(renderReport({ headline: text, sections: [] }, { zone: 'UTC', width: 40 })).toEqual([
      'The breaker is open. To reset it:',
      '  nightshift reset-breaker reboots \\',
      "    --reason '…'",
    ]);
  });

  it('continues a long command substitution so that a shell still reads the same command', () => {
    const command = 'openstack server show "$(echo one two three four five six seven eight)" nova-compute';

    const lines = fitCommand('', command, 30);

    expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(30);
    const said = execFileSync('sh', ['-c', `openstack() { printf '%s|' "$@"; }; ${lines.join('\n')}`]);
    expect(String(said)).toBe('server|show|one two three four five six seven eight|nova-compute|');
  });

  it('loses no word and fits any width', async () => {
    const word = fc.oneof(fc.stringMatching(/^[a-z0-9.-]{1,12}$/), fc.constantFrom('計算機', 'é'));
    const words = (maxLength: number) =>
      fc.array(word, { minLength: 1, maxLength }).map((all) => all.join(' '));
    const items = fc.array(fc.record({ subject: words(4), text: words(30) }), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(words(20), items, fc.integer({ min: 30, max: 120 }), (headline, all, width) => {
        const sections = [{ key: 'a', title: 'Title', items: all }];

        const lines = renderReport({ headline, sections }, { zone: 'UTC', width });

        const said = [headline, 'Title', ...all.flatMap(({ subject, text }) => [subject, text])];
        expect(lines.join(' ').split(/ +/)).toEqual(said.join(' ').split(' '));
        expect(Math.max(...lines.map((line) => widthOf(line)))).toBeLessThanOrEqual(width);
      }),
    );
  });
});

describe('the stored form of a report', () => {
  it('has no empty sections, and repeats the others as lines with one item on each', () => {
    const stored = withLines(REPORT, 'UTC');

    expect(ReportSchema.parse(stored)).toEqual(stored);
    expect(stored.sections?.map(({ key }) => key)).toEqual(['attention', 'blocked']);
    expect(stored.lines).toEqual([
      '',
      'Needs attention',
      '  hv07     It came back with kernel 6.1.0-18 instead of 6.1.0-28, and is still disabled.',
      '           After fixing it, run:  nightshift resume hv07',
      '  gpu-112  Failed. It did not come back.',
      '',
      'Blocked',
      '  hv19  It has waited since Tue 24 Nov 2026 21:58 UTC.',
    ]);
  });

  it('keeps the lines of a job that has no sections', () => {
    const report = { headline: 'Done.', lines: ['  as  written'] };

    expect(withLines(report, 'UTC')).toEqual(report);
  });
});

describe('a report as a mail', () => {
  it('links to the console in the text part and in the HTML part', () => {
    const mail = renderMail('Subject', REPORT, SITE);

    expect(mail.text).toMatch(/View the run: +https:\/\/nightshift.example.org\/ops\/runs\/7\n/);
    expect(mail.html).toContain('href="https://nightshift.example.org/ops/hypervisors/hv07"');
    expect(mail.html).toContain('>nightshift resume hv07</code>');
    expect(mail.html).toContain('22:58 CET');
  });

  it('has no links if the console has no public address', () => {
    const { text, html: markup } = renderMail('Subject', REPORT, {});

    expect(text + markup).not.toMatch(/View the run|href/);
  });

  it('is complete in the text part, and says how much the HTML part and the chat message leave out', () => {
    const mail = renderMail('Subject', many(60), SITE);

    expect(mail.text).toContain('hv60');
    expect(mail.html).toMatch(/hv50.*has 10 more.*That is all/s);
    expect(mail.chat).toMatch(/hv5 [^\n]*\n {2}The full report has 55 more.\n\nThat is all.$/);
  });
});

describe('a report in the console', () => {
  it('takes its colours from the states, whatever the titles say', () => {
    const sections = [{ key: 'a', title: 'Failed', state: 'rebooted', text: 'All is well.' }] as const;

    expect(page({ headline: '', sections })).toContain('#i-done');
  });

  it('does not offer a form to somebody who may only read', () => {
    const actions = [
      { label: 'Resume', path: '/do/resume?run=a~1' },
      { label: 'View', path: '/runs/a~1' },
    ];
    const sections = [{ key: 'a', items: [{ text: 'It failed.', actions }] }];
    const linksFor = (may: string) =>
      html`${reportDetails({ query: {}, visitor: { session: {}, may } } as Visit, { sections })}`.markup.match(
        /href/g,
      );

    expect([linksFor('read')?.length, linksFor('operate')?.length]).toEqual([1, 2]);
  });

  it('pages each section by itself', () => {
    const markup = page(many(60), { 'items-blocked': '50' });

    expect(markup).toMatch(/hv51.*hv60.*That is all/s);
    expect(markup).not.toContain('hv50');
  });
});

it('shows names and texts from outside as text in every rendering', () => {
  const odd = '<img src=x>\u001b[2J';
  const report: StructuredReport = {
    headline: odd,
    sections: [
      {
        key: 'a',
        title: odd,
        text: [odd, { label: odd, path: '//example.com/' }],
        sheet: { ...createSheet({ name: odd }, [[odd]]), paths: ['javascript:alert(1)'] },
        items: [{ subject: odd, path: '.example.com', text: odd, actions: [{ label: odd, command: odd }] }],
      },
    ],
  };

  const mail = renderMail(odd, report, SITE);

  expect(mail.html + page(report)).not.toMatch(/<img|href="(?!https:\/\/nightshift.example.org\/ops\/)/);
  expect(mail.text + mail.chat).not.toContain('\u001b');
});

it('finds the column of a sheet by its key, or by its heading if the sheet has no keys', () => {
  expect(readColumn(createSheet({ rank: '#', hypervisor: 'Host' }, [[1, 'hv1']]), 'hypervisor')).toEqual([
    'hv1',
  ]);
  expect(readColumn({ columns: ['hypervisor'], rows: [['hv1']] }, 'hypervisor')).toEqual(['hv1']);
  expect(readColumn({ columns: ['server'], rows: [['a']] }, 'hypervisor')).toEqual([]);
});

it('shows a quotation with its line breaks, and never as markup or as advice of its own', () => {
  const report = { headline: 'Read this.', sections: [{ key: 'mail', quote: 'Run:\n\n\t<b>rm</b>\u001b' }] };

  const { text, html } = renderMail('Subject', report, {});

  expect(text).toBe('Read this.\n\n> Run:\n>\n> \t<b>rm</b>�\n');
  expect(html).toMatch(/<pre [^>]*monospace[^>]*>Run:\n\n\t&#60;b&#62;rm&#60;\/b&#62;�</);
});
