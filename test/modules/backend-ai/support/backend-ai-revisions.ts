/** Database revisions of real Backend.AI releases: see `test/samples/backend-ai-revisions.txt`. */
import { readFileSync } from 'node:fs';
import type { Revision, ShippedMigrations } from '../../../../src/modules/backend-ai/revisions.ts';

const SAMPLE = new URL('../../../samples/backend-ai-revisions.txt', import.meta.url);

/** As published. By release, the oldest first. */
export function realRevisions(): ReadonlyMap<string, ShippedMigrations> {
  const releases = new Map<string, ShippedMigrations>();
  const now = new Map<string, Revision>([['base', { id: 'base', follows: [] }]]);
  for (const line of readFileSync(SAMPLE, 'utf8').split('\n')) {
    if (line === '' || line.startsWith('#')) continue;
    const [release = '', ...words] = line.split(' ');
    const dumps: Record<string, readonly string[]> = {};
    for (const word of words) {
      const [id = '', follows, dependsOn] = word.split('<');
      if (word.startsWith('+'))
        dumps[id.slice(1)] = releases.get(id.slice(1))!.revisions.map((one) => one.id);
      else if (word.startsWith('-')) now.delete(id.slice(1));
      else now.set(id, { id, follows: follows!.split(','), dependsOn: dependsOn?.split(',') });
    }
    releases.set(release, { revisions: release === '26.1.0' ? [] : [...now.values()], dumps });
  }
  return releases;
}
