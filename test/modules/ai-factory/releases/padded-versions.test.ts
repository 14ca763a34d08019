/** A version with leading zeros means the same as without them, wherever a vendor or an operator writes it. */
import { expect, it } from 'vitest';
import { releasesIn } from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { readAnnouncement } from '../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { mailReader } from '../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import type { ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { findRelease } from '../../../../src/modules/ai-factory/releases/release-report.ts';
import {
  installedOf,
  SiteInventorySchema,
} from '../../../../src/modules/ai-factory/update/site-inventory.ts';
import { meetsCondition } from '../../../../src/modules/ai-factory/update/upgrade-conditions.ts';
import { whyReadGuide } from '../../../../src/modules/ai-factory/update/upgrade-guide.ts';
import { bundle, channel, HOST, mail, releaseText, sha } from '../clients/announcements/mails.ts';

const [PADDED, PLAIN] = ['2027.01.1', '2027.1.1'];
const [url, sha256] = [bundle(PADDED), sha(PADDED)];
const RELEASE = { kind: 'release', version: PLAIN, download: true, url, sha256 };
const SUBJECT = `AI Factory ${PADDED} released`;

it.each<[string, string, string, object[]]>([
  [
    'a release',
    SUBJECT,
    releaseText(PADDED),
    [
      {
        ...RELEASE,
        signatureUrls: [`${url}.asc`],
        notes: `https://${HOST}/docs/release-notes-${PADDED}.html`,
      },
    ],
  ],
  [
    'a release that is padded only in its files',
    `AI Factory ${PLAIN} released`,
    `${url}\n${url}.sha256\n${sha256}  ai-factory-${PADDED}.tar.gz`,
    [{ ...RELEASE, checksumUrl: `${url}.sha256` }],
  ],
  [
    'a release of a series',
    'AI Factory 2027.01 update released',
    `${url}\n${bundle('2026.09.4')}`,
    [{ version: PLAIN, url }],
  ],
  [
    'two releases',
    `AI Factory ${PADDED} and 2027.02.0 released`,
    releaseText(PADDED) + releaseText('2027.02.0'),
    [RELEASE, { version: '2027.2.0', sha256: sha('2027.02.0') }],
  ],
  ['a link to another release', SUBJECT, bundle('2027.10.1'), [{ download: false }]],
  [
    'a withdrawal',
    `Re: ${SUBJECT}`,
    `${PADDED} has been withdrawn.`,
    [{ kind: 'withdrawal', version: PLAIN }],
  ],
])('reads a mail with %s', async (_, subject, body, expected) => {
  const read = await mailReader(channel)({ raw: mail({ subject, body }) });

  expect(releasesIn(readAnnouncement(read, channel))).toMatchObject(expected);
});

it('finds a release by the name that its vendor has given it', () => {
  const releases = ['2027.10.1', PLAIN].map(
    (version) => ({ product: 'AI Factory', version }) as ReleaseRecord,
  );

  expect(findRelease(PADDED, releases)).toBe(releases[1]);
});

it('knows that a padded version in the inventory is that release', () => {
  const inventory = SiteInventorySchema.parse({ installed: { 'AI Factory': PADDED } });

  expect(installedOf(inventory, ['AI Factory'])).toBe(PLAIN);
});

it('understands a padded series in a condition and in an upgrade guide', () => {
  const text = 'Upgrading to 2027.02 from 2027.01.x. No manual steps are required.';

  expect(meetsCondition(PLAIN, 'Upgrade from 2027.01 only')).toBe(true);
  expect(meetsCondition('2027.10.1', 'Upgrade from 2027.01 only')).toBe(false);
  expect(
    whyReadGuide({ state: 'read', url, text }, { version: '2027.2.0', installed: PLAIN }),
  ).toBeUndefined();
});
