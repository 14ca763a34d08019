/** A mail that asks for a decision has the question in its subject and the explanation in its body. */
import { expect, it } from 'vitest';
import { questionMail } from '../../../src/core/mail/decision-mail.ts';

it('the approval mail has the question in its subject and the explanation in its body', () => {
  const question = 'May the cluster be upgraded? It stands still for ~20 min. Read what changes.';
  const asked = { run: 'r', key: 'k', question, withinMs: 3_600_000, otherwise: 'no' } as const;

  const mail = questionMail({ operators: ['ops@example.org'], ...asked });

  expect(mail?.subject).toBe('[nightshift] r asks: May the cluster be upgraded?');
  expect(mail?.text).toContain(question);
});
