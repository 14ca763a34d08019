import { expect, it } from 'vitest';
import { reasonsByName } from '../../../src/common/text/reasons-by-name.ts';

const lead = (names: string) => `the update failed on ${names}`;

it.each([
  {
    what: 'a shared reason is given once, as a sentence of its own',
    whys: ['the disk is full', 'the disk is full'],
    text: 'the update failed on db1 and db2. The disk is full',
  },
  {
    what: 'different reasons are labelled with their hosts',
    whys: ['the disk is full', 'it is not responding', 'the disk is full'],
    text: 'the update failed on db1, db2 and db3. db1 and db3: The disk is full. db2: It is not responding',
  },
])('$what', ({ whys, text }) => {
  expect(
    reasonsByName(
      lead,
      whys.map((why, i) => ({ name: `db${i + 1}`, why })),
    ),
  ).toBe(text);
});

it('names the hosts whose reasons it leaves out', () => {
  const all = [1, 2, 3, 4, 5, 6, 7].map((n) => ({ name: `db${n}`, why: `exit code ${n}` }));

  expect(reasonsByName(lead, all)).toMatch(/db5: Exit code 5\. There are other reasons for db6 and db7$/);
});
