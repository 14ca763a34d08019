/** A mail in the default folder has reached nobody. Only a site that writes `mail.folder` reads its folder. */
import { mkdtempDisposable, readdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readConfig } from '../../../src/core/config/read-config.ts';
import { openClients } from '../../../src/core/installation/clients.ts';

it.each([
  ['has no section mail', '', 'no-relay', true],
  ['has chosen a folder', 'mail: { folder: state/mail }', 'folder', false],
])('saves the mails of a site that %s, and tells the outbox so', async (_, mail, outcome, lacksMail) => {
  await using dir = await mkdtempDisposable(join(tmpdir(), 'nightshift-mail-'));
  const path = join(dir.path, 'nightshift.yaml');
  await writeFile(path, `stateDir: state\n${mail}\n`);
  const clients = await openClients(await readConfig({ path, env: {}, cwd: dir.path, jobs: {} }), []);
  const notice = { to: ['alice@example.org'], subject: 'Hi', text: 'Hi', messageId: '<a@b>', headers: {} };

  expect(await clients.deliver(notice, [])).toBe(outcome);
  expect(await readdir(join(dir.path, 'state/mail'))).toEqual(['a@b.eml']);
  expect(clients.forRun({ id: 'run', job: 'job', acting: true })).toMatchObject({ lacksMail });
  clients.close();
});
