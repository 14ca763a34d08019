/** The hand-back files of servers, in a real folder. */
import { mkdirSync, mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { handbackIn } from '../../../../src/core/installation/handback.ts';
import {
  clearServerFile,
  serverSubject,
} from '../../../../src/modules/hypervisors/drain/stop-and-start/steps/server-files.ts';

const createLog = () => ({ debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() });

it.for(['db 1', 'x'.repeat(235)])(
  'also clears the file that release 0.11.0 has named after a server (%#)',
  async (name) => {
    using dir = mkdtempDisposableSync(join(tmpdir(), 'handback-'));
    const handback = handbackIn(dir.path, 'run');
    writeFileSync(
      join(dir.path, `server-${name.replace(' ', '-')}-id-1.txt`),
      'openstack server start id-1\n',
    );
    for (const id of ['id-1', 'id-2']) await handback.write(serverSubject('server', id), ['# stopped']);

    await clearServerFile({ handback }, { log: createLog() }, 'server', { id: 'id-1', name });

    expect(readdirSync(dir.path)).toEqual(['server-id-2.txt']);
  },
);

it('only warns of a file that cannot be deleted', async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'handback-'));
  mkdirSync(join(dir.path, 'server-id-1.txt'));
  const log = createLog();

  await clearServerFile({ handback: handbackIn(dir.path, 'run') }, { log }, 'server', {
    id: 'id-1',
    name: 'db',
  });

  expect(log.warn).toHaveBeenCalledOnce();
});
