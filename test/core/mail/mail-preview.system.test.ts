/** Previews of mails to owners. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { previewMail, previewPageOf } from '../../../src/core/mail/mail-preview.ts';
import { MAIL_TEMPLATES, TEMPLATES } from '../../../src/core/mail/template-list.ts';
import { runCommand } from '../../support/command-hosts.ts';

const SITE = { mailTemplates: undefined, site: {}, http: {}, timezone: 'Europe/London' };
const dir = mkdtempSync(join(tmpdir(), 'ns-mail-'));
afterAll(() => rmSync(dir, { recursive: true }));

const asFile = (facts: unknown) => ({ text: JSON.stringify(facts), place: 'facts.json' });

it.each(MAIL_TEMPLATES)(
  'every example of the mail %s can be saved as a valid data file that renders the same mail',
  async (template) => {
    for (const [example, facts] of Object.entries(TEMPLATES[template].examples)) {
      const shown = await previewMail({ template, example }, SITE);

      expect(await previewMail({ template, facts: asFile(facts) }, SITE)).toEqual(shown);
      expect(shown.subject).not.toBe('');
    }
  },
);

it('reports all errors in the data file of a mail preview', async () => {
  const { kind: _, ...facts } = TEMPLATES['patch-notice'].examples.first!;
  const wrong = { ...facts, cuont: 1, askedBy: 'tomorrow', late: 'no' };

  await expect(previewMail({ template: 'patch-notice', facts: asFile(wrong) }, SITE)).rejects.toMatchObject({
    name: 'DataFileError',
    faults: [
      { path: ['kind'] },
      { path: ['askedBy'] },
      { path: ['late'], message: '"no" must be true or false' },
      { path: ['cuont'], message: 'unknown key, did you mean `count`?' },
    ],
  });
  await expect(
    previewMail({ template: 'patch-notice', facts: { text: '{', place: 'facts.json' } }, SITE),
  ).rejects.toThrow('is not valid JSON');
});

it('escapes HTML in the subject of a mail preview', () => {
  const page = previewPageOf({ subject: '</title><script>&', text: '', html: '<p>x</p>' });

  expect(page).toContain('<title>&lt;/title>&lt;script>&amp;</title>');
});

it('`nightshift mail preview` shows a mail with the custom template, without a daemon', async () => {
  writeFileSync(
    join(dir, 'patch-notice.txt.liquid'),
    'Subject: {{ count }} to patch\n\nDear {{ reader.name }}',
  );
  writeFileSync(join(dir, 'nightshift.yaml'), `mailTemplates: ${dir}\ntimezone: Europe/Berlin\n`);
  writeFileSync(
    join(dir, 'facts.json'),
    JSON.stringify({ ...TEMPLATES['patch-notice'].examples.first, count: 7 }),
  );

  const shown = await nightshift('patch-notice', '--facts', 'facts.json');
  const html = await nightshift('patch-notice', '--html');
  const unknown = await nightshift('patch-notise');

  expect(shown).toMatchObject({ exit: 0, out: 'Subject: 7 to patch\n\nDear Alice\n' });
  expect(html.out).toContain('Fri 4 Dec 2026 18:00 CET.</b>');
  expect(unknown).toMatchObject({ exit: 2, out: '' });
  expect(unknown.err).toContain('Did you mean patch-notice');
});

async function nightshift(...args: readonly string[]) {
  const env = { PATH: process.env.PATH, HOME: dir };
  return await runCommand({ args: ['-c', 'nightshift.yaml', 'mail', 'preview', ...args], cwd: dir, env });
}
