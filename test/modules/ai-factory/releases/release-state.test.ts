/** Why the bundle of an announced release is not downloaded. */
import { expect, it } from 'vitest';
import { readAnnouncement } from '../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { announcementFactsOf } from '../../../../src/modules/ai-factory/announcements/statements.ts';
import { mailReader } from '../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import type { ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { deriveFacts } from '../../../../src/modules/ai-factory/releases/release-state.ts';
import { channel, mail, releaseText } from '../clients/announcements/mails.ts';

it.each([
  ['after', releaseText('2.4.9')],
  ['before', 'AI Factory 2.4.9 is available.'],
])('says that a mail was cut %s its link, and not that it has none', async (_, body) => {
  const raw = mail({ subject: 'AI Factory 2.4.9 released', body });
  const read = readAnnouncement(await mailReader(channel)({ raw, isCut: true }), channel);
  const facts = announcementFactsOf(
    { ...read, kind: 'release' },
    { kind: 'mail', name: 'list' },
    '2027-01-08T10:00:00Z',
  );

  const { why } = deriveFacts({ product: 'AI Factory', announcements: [facts] } as unknown as ReleaseRecord);

  expect(why).toBe('2.4.9 was announced; the mail was too long to read completely');
});
