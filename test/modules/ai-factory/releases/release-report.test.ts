/** The list of releases and the details of one give the same advice. */
import { expect, it } from 'vitest';
import { renderReport } from '../../../../src/core/reports/render-text.ts';
import {
  mergeBundle,
  mergeInstalled,
} from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import type { ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { releaseViews } from '../../../../src/modules/ai-factory/releases/release-report.ts';
import { describeRelease } from '../../../../src/modules/ai-factory/releases/release-story.ts';
import { AT, announced, caseOf, obtained } from '../support/releases.ts';

const verified = mergeBundle(caseOf(announced()), obtained(), AT);
const withdrawn = caseOf(announced(), announced({ kind: 'withdrawal', messageId: '<w>' }));
const newer = mergeBundle(caseOf(announced({ version: '2.4.1' })), obtained({ version: '2.4.1' }), AT);

it.each<[string, ReleaseRecord, readonly ReleaseRecord[], string]>([
  [
    'is available',
    verified,
    [],
    'read the announcement, then start the update: nightshift run update-ai-factory --option release=2.4.0',
  ],
  ['is superseded', verified, [newer], 'nothing, because this release is superseded by 2.4.1'],
  [
    'was withdrawn after its installation, and is superseded',
    mergeInstalled(withdrawn, '2.4.0', AT),
    [newer],
    'this release is installed, so find out why it was withdrawn and whether there is a replacement',
  ],
])(
  'the release list and the release details give the same advice for a release that %s',
  (_, release, others, toDo) => {
    const cases = [release, ...others];

    expect(releaseViews(cases).at(-1)?.toDo).toBe(toDo);
    expect(describeRelease(release, { cases, plan: undefined }).sections[0]).toMatchObject({
      key: 'to-do',
      text: expect.stringContaining(toDo.slice(1)),
    });
  },
);

it('the release details show the progress of an update', () => {
  const update = {
    product: 'AI Factory',
    version: '2.4.0',
    run: 'update-ai-factory~1',
    told: [{ who: 'tenants', at: AT, notBefore: '2026-11-10T22:00:00.000Z' }],
    done: [{ component: 'openstack', name: 'OpenStack', at: '2026-11-11T00:10:00.000Z' }],
  };

  const report = describeRelease(verified, { cases: [verified], plan: undefined, update });

  expect(renderReport(report, { zone: 'Europe/Berlin' }).map((line) => line.trim())).toEqual(
    expect.arrayContaining([
      'Check the progress of the update: nightshift show update-ai-factory~1',
      'Tue 3 Nov 2026 10:05 CET: Nightshift told tenants that the update will not start before Tue 10 Nov 2026 23:00 CET.',
      'Wed 11 Nov 2026 01:10 CET: OpenStack was updated to 2.4.0.',
    ]),
  );
});
