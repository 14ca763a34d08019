/** Terminal tables stay aligned with wide characters and fit the terminal without truncating numbers. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { renderRows, renderTable } from '../../../src/core/reports/text-table.ts';
import { truncate, widthOf } from '../../../src/core/reports/text-width.ts';

const sheet = {
  columns: ['#', 'hypervisor', 'guests', 'why', 'drain', 'GiB'],
  rows: [
    [1, 'hv03', 0, '6.1.0-18 runs, 6.1.0-28 boots next', null, 0],
    [2, 'hv07', 11, '6.1.0-18 runs, 6.1.0-28 boots next', '~6 min', 104],
  ],
};

describe('a table', () => {
  it('aligns the columns of a table, and right-aligns numbers', () => {
    expect(renderTable(sheet)).toEqual([
      '#  hypervisor  guests  why                                 drain   GiB',
      '1  hv03             0  6.1.0-18 runs, 6.1.0-28 boots next  –         0',
      '2  hv07            11  6.1.0-18 runs, 6.1.0-28 boots next  ~6 min  104',
    ]);
  });

  it('wraps the widest column of a table on a narrow terminal, and writes the header in capitals', () => {
    expect(renderTable(sheet, 66)).toEqual([
      '#  HYPERVISOR  GUESTS  WHY                             DRAIN   GiB',
      '1  hv03             0  6.1.0-18 runs, 6.1.0-28 boots   –         0',
      '                       next',
      '2  hv07            11  6.1.0-18 runs, 6.1.0-28 boots   ~6 min  104',
      '                       next',
    ]);
  });

  it('prints only the header of a table that has no rows', () => {
    expect(renderTable({ columns: ['run', 'state'], rows: [] })).toEqual(['run  state']);
  });

  it('treats a table column as text if it contains both numbers and text', () => {
    expect(renderTable({ columns: ['n'], rows: [[1], ['many'], [10]] })).toEqual(['n', '1', 'many', '10']);
  });

  it('aligns table columns that contain accents, East Asian characters and emoji', () => {
    const rows = [
      ['é́', 'x'],
      ['日本', 'x'],
      ['👩‍👩‍👧', 'x'],
      ['abcd', 'x'],
    ];

    const lines = renderTable({ columns: ['name', 'c'], rows });

    expect(lines.map((line) => widthOf(line))).toEqual([7, 7, 7, 7, 7]);
  });

  it('removes control characters and line breaks from the names in a table', () => {
    const [, row] = renderTable({ columns: ['name'], rows: [['\u001b[2Jgpu\r\n-a\u202e\u0007']] });

    expect(row).toBe('�[2Jgpu -a��');
  });
});

describe('a table that is too wide', () => {
  const steps = {
    columns: ['step', 'state', 'why'],
    rows: [
      ['plan', 'done', ''],
      [
        'migrate vm01 off hv02.example.org',
        'failed',
        'its migration 7 ended as error,\nand nobody knows why',
      ],
    ],
  };

  it('moves a long column to the next line if there is no room to wrap it', () => {
    expect(renderRows(steps, 50)).toEqual([
      'STEP                               STATE',
      'plan                               done',
      'migrate vm01 off hv02.example.org  failed',
      '    its migration 7 ended as error, and nobody',
      '    knows why',
    ]);
  });

  it('moves several columns that do not fit to the next line, together with their labels', () => {
    expect(renderRows(steps, 34)).toEqual([
      'STEP',
      'plan',
      '    state: done',
      'migrate vm01 off hv02.example.org',
      '    state: failed · why: its',
      '    migration 7 ended as error,',
      '    and nobody knows why',
    ]);
  });

  it('a table keeps every word at any width, and is wider than the terminal only if a single word is too long', async () => {
    const word = fc.stringMatching(/^[a-z0-9~-]{1,12}$/);
    const text = fc.array(word, { minLength: 1, maxLength: 12 }).map((words) => words.join(' '));

    await fc.assert(
      fc.property(
        fc.array(fc.tuple(word, word, text), { minLength: 1 }),
        fc.integer({ min: 30, max: 90 }),
        (rows, width) => {
          const lines = renderRows({ columns: ['run', 'by', 'what'], rows }, width);

          const said = lines.join(' ').split(/\s+/);
          for (const each of rows.flat().join(' ').split(' ')) expect(said).toContain(each);
          for (const line of lines) expect(widthOf(line)).toBeLessThanOrEqual(width);
        },
      ),
    );
  });
});

describe('truncate', () => {
  it.each([
    ['short', 5, 'short'],
    ['shorter', 5, 'shor…'],
    ['two words', 5, 'two…'],
    ['日本語', 5, '日本…'],
    ['日本語', 4, '日…'],
    ['x', 0, '…'],
  ])('truncating %s to %d columns gives %s', (text, width, cut) => {
    expect(truncate(text, width)).toBe(cut);
  });
});
