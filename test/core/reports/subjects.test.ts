/** Subjects to operators stay within their limit by saying less, and are never cut off. */
import { expect, it } from 'vitest';
import { decisionMail, questionMail } from '../../../src/core/mail/decision-mail.ts';
import { MAX_SUBJECT_LENGTH, operatorMail } from '../../../src/core/reports/operator-mail.ts';

const SITE = { operators: ['ops@example.org'] };
const FITS = 'x'.repeat(MAX_SUBJECT_LENGTH - '[nightshift] '.length);

it.each([
  ['the longest version that fits', [`${FITS}x`, FITS, 'x'], FITS],
  ['the last version, if none fits', [`${FITS}xx`, `${FITS}x`], `${FITS}x`],
] as const)('takes %s', (_, versions, subject) => {
  expect(operatorMail(SITE, versions, { headline: '', sections: [] }).subject).toBe(
    `[nightshift] ${subject}`,
  );
});

it('moves a long question or step from the subject to the first line', () => {
  const [run, long] = [
    'upgrade~20261124T220000Z',
    'Continue with the controllers of the second and the third availability zone',
  ];
  const question = `${long}?`;

  expect([
    questionMail({ ...SITE, run, key: 'go', question, withinMs: 60_000, otherwise: 'no' }),
    decisionMail({ ...SITE, run, step: long, evidence: '' }),
  ]).toMatchObject([
    { subject: '[nightshift] upgrade needs your answer', text: expect.stringContaining(long) },
    { subject: '[nightshift] upgrade needs your decision', text: expect.stringContaining(long) },
  ]);
});
