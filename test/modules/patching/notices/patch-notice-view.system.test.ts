/** A patch notice about thousands of servers. */
import { expect, it } from 'vitest';
import { openTemplates, readTemplates } from '../../../../src/core/mail/mail-templates.ts';
import { factsAt, siteOf } from '../support/notice-facts.ts';
import { FIRST_POLL, finding, host, poll } from '../support/polls.ts';

const templates = openTemplates(await readTemplates(), 'Europe/London');

it('limits the length of a notice, and counts the items that are left out', () => {
  const names = Array.from({ length: 3000 }, (_, i) => `web-${i}`);
  const many = Array.from({ length: 40 }, (_, i) => finding(`CVE-2026-${i}`));
  const one = poll(
    FIRST_POLL,
    names.map((name) => host(name, many)),
  );
  const [facts] = factsAt({ site: siteOf({}, names), one });

  const { subject, text } = templates.write('patch-notice', facts!);

  expect(subject).toMatch(/^3000 of your servers /);
  expect(new Set(text.match(/CVE-2026-\d+/g)).size).toBe(40);
  expect(text).toContain('  - and 2800 more\n');
  expect(text.length).toBeLessThan(100_000);
});
