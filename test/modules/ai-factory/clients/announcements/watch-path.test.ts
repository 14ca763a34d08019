/** Sources on the local disk tell the daemon of new mail, as a mailbox does. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  emlFolderSource,
  maildirSource,
} from '../../../../../src/modules/ai-factory/clients/announcements/mail-files.ts';
import { mboxSource } from '../../../../../src/modules/ai-factory/clients/announcements/mbox.ts';
import { eventually } from '../../../../support/engine.ts';

it('an mbox, a maildir and a folder each report at once, and after a new mail', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-watch-'));
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    rmSync(dir, { recursive: true });
  });
  for (const folder of ['new', 'cur', 'saved']) mkdirSync(join(dir, folder));
  writeFileSync(join(dir, 'list'), '');
  const told = new Set<string>();
  const watches = [
    mboxSource('mbox', { mbox: join(dir, 'list') }),
    maildirSource('maildir', { maildir: dir }),
    emlFolderSource('folder', { folder: join(dir, 'saved') }),
  ].map(({ name, watch }) => watch!({ signal: stop.signal, tell: () => void told.add(name), troubled() {} }));

  // Mail may have arrived before the watch began.
  expect(told).toEqual(new Set(['mbox', 'maildir', 'folder']));
  told.clear();
  let count = 0;
  await eventually('all three to report', async () => {
    count += 1;
    for (const file of ['list', `new/${count}`, `saved/${count}.eml`])
      writeFileSync(join(dir, file), String(count));
    return told.size === 3;
  });
  stop.abort();

  expect(await Promise.all(watches)).toHaveLength(3);
});
