/** The readers of other files of a site name the file that is not UTF-8. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readKeyFile } from '../../../src/core/config/read-key-file.ts';
import { readTemplates } from '../../../src/core/mail/mail-templates.ts';
import { emlFolderSource } from '../../../src/modules/ai-factory/clients/announcements/mail-files.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'nightshift-encoding-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const limits = { most: 10, maxBytes: 1000, signal: new AbortController().signal };

it.each<[string, () => Promise<unknown>]>([
  ['ca.pem', () => readKeyFile(join(folder, 'ca.pem'))],
  ['patch-notice.html.liquid', () => readTemplates(folder)],
  ['release.eml', () => emlFolderSource('saved', { folder, settledMs: 1 }).read(undefined, limits)],
])('refuses %s in UTF-16', async (name, read) => {
  writeFileSync(join(folder, name), Buffer.from('\uFEFFSubject: text\n', 'utf16le'));

  await expect(read()).rejects.toThrow(`${name} is not UTF-8; save it as UTF-8`);
});

it('reads a certificate file with an odd byte in a comment', async () => {
  writeFileSync(join(folder, 'ca.pem'), Buffer.from('# Büro\n-----BEGIN CERTIFICATE-----\n', 'latin1'));

  expect(await readKeyFile(join(folder, 'ca.pem'))).toContain('\n-----BEGIN CERTIFICATE-----\n');
});
