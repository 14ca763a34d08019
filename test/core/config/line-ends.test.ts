/** Files of a site give the same result, whichever line ends their editor wrote. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readKeyFile } from '../../../src/core/config/read-key-file.ts';
import { readSecret } from '../../../src/core/config/secret.ts';
import { readTemplates, templateFaults } from '../../../src/core/mail/mail-templates.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'nightshift-line-ends-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

it.each(['\r\n', '\r'])('reads a mail template whose lines end in %j', async (lineEnd) => {
  const template = 'Subject: Updates\n\nHello,\n';
  writeFileSync(join(folder, 'patch-notice.txt.liquid'), template.replaceAll('\n', lineEnd));

  const texts = await readTemplates(folder);

  expect(texts.own).toEqual({ 'patch-notice.txt': template });
  expect(templateFaults(texts)).toEqual([]);
});

it('keeps the lines of known_hosts apart if they end in a lone CR', async () => {
  writeFileSync(join(folder, 'known_hosts'), '# hosts\r@revoked * key\r');

  expect(await readKeyFile(join(folder, 'known_hosts'))).toBe('# hosts\n@revoked * key\n');
});

it.each([
  ['hunter2\n\n', 'hunter2'],
  ['hunter2\r\n  \r\n', 'hunter2'],
  ['hunter2\r', 'hunter2'],
  ['hunter2 \n', 'hunter2 '],
  ['one\n\ntwo\n', 'one\n\ntwo'],
])('reads the secret file %j as %j', async (content, value) => {
  writeFileSync(join(folder, 'secret'), content);

  expect((await readSecret('file:secret', { cwd: folder, env: {} })).reveal()).toBe(value);
});
