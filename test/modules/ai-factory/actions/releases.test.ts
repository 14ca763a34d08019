/** Release records derived from real mails, in any order. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { readAnnouncementFile } from '../../../../src/modules/ai-factory/actions/read-announcement.ts';
import type { Announcement } from '../../../../src/modules/ai-factory/announcements/announcement.ts';
import {
  mergeAnnouncement,
  releasesIn,
} from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import {
  type ReleaseRecord,
  releaseKey,
} from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { releaseViews } from '../../../../src/modules/ai-factory/releases/release-report.ts';
import { bundleRequestOf } from '../../../../src/modules/ai-factory/releases/release-state.ts';
import { AT, LIST } from '../support/releases.ts';

const folder = join(import.meta.dirname, '../../../samples/announcements');

let mails: readonly Announcement[];
beforeAll(async () => {
  const files = (await readdir(folder)).filter((name) => name.endsWith('.eml')).toSorted();
  const place = { dns: join(folder, 'dns.json'), notes: folder };
  mails = await Promise.all(
    files.map((name) => readAnnouncementFile({ file: join(folder, name), ...place })),
  );
});

function releaseRecordsOf(all: readonly Announcement[]): ReadonlyMap<string, ReleaseRecord> {
  const cases = new Map<string, ReleaseRecord>();
  for (const announcement of all.flatMap(releasesIn)) {
    const key = releaseKey(announcement);
    cases.set(key, mergeAnnouncement(cases.get(key), announcement, LIST, AT).case);
  }
  return cases;
}

it('lists releases as announced, disputed or withdrawn, and ignores untrusted mails', () => {
  const shown = releaseViews([...releaseRecordsOf(mails).values()]);
  const now = new Date(AT);
  const rows = shown.map((one) => [
    one.version,
    one.state,
    bundleRequestOf(one, now)?.saidBy,
    one.supersededBy,
  ]);
  expect(rows).toEqual([
    ['3.0.0', 'announced', 'unsigned mail', undefined],
    ['2.6.1', 'announced', 'unsigned mail', undefined],
    ['2.6.0', 'announced', 'notes', undefined],
    ['2.4.3', 'announced', 'unsigned mail', undefined],
    ['2.4.2', 'disputed', undefined, undefined],
    ['2.4.1', 'withdrawn', undefined, undefined],
    ['2.4.0', 'announced', 'unsigned mail', undefined],
  ]);
});

it('lists the same releases regardless of the order of mails and of duplicates', async () => {
  const wanted = releaseRecordsOf(mails);
  await fc.assert(
    fc.property(fc.shuffledSubarray([...mails, ...mails], { minLength: mails.length * 2 }), (shuffled) => {
      expect(releaseRecordsOf(shuffled)).toEqual(wanted);
    }),
  );
});
