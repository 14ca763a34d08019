/** Notices new mail in a file or a folder. */
import { once } from 'node:events';
import { unwatchFile, watchFile } from 'node:fs';
import type { MailboxWatcher } from '../../../../core/mail/mailbox.ts';

const INTERVAL_MS = 2000;

/** It polls the path, because events do not follow a rotated file, and do not cross NFS. */
export async function watchPath(path: string, watcher: MailboxWatcher): Promise<void> {
  if (watcher.signal.aborted) return;
  const tell = (): void => watcher.tell();
  watchFile(path, { interval: INTERVAL_MS, persistent: false }, tell);
  // Mail may have arrived while no daemon was watching.
  tell();
  await once(watcher.signal, 'abort');
  unwatchFile(path, tell);
}
