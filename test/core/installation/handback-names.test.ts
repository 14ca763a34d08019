/** A site's own job may put the name of a server, which its tenant chooses, into a subject or a comment. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { handbackIn, readHandback } from '../../../src/core/installation/handback.ts';

it('keeps a file for each of two servers that share a name of 255 characters', async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'handback-'));
  const handback = handbackIn(dir.path, 'run');
  const [first, second] = [`server ${'x'.repeat(255)} id-1`, `server ${'x'.repeat(255)} id-2`];

  await handback.write(first, ['openstack server start id-1']);
  await handback.write(second, ['openstack server start id-2']);
  await handback.clear(first);

  expect(await readHandback(dir.path)).toMatchObject([{ subject: second }]);
});

it('keeps a comment on one line, whatever a name in it holds', async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'handback-'));

  await handbackIn(dir.path, 'run').write('server id-1', [
    '# web\r\nshop was stopped',
    'openstack server start id-1',
  ]);

  expect(await readHandback(dir.path)).toMatchObject([
    { lines: ['# web shop was stopped', 'openstack server start id-1'] },
  ]);
});
