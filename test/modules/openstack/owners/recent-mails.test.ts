/** What operators read about the delivery of a mail, on a site without reply links. */
import { expect, it, onTestFinished } from 'vitest';
import { formatText } from '../../../../src/core/reports/text.ts';
import { ADDRESSES } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import {
  describeMailDelivery,
  readRecentMails,
} from '../../../../src/modules/openstack/owners/recent-mails.ts';
import { LINKED_MAILS } from '../../../../src/modules/openstack/owners/tables.ts';
import { KIM } from '../../../core/engine/support/jobs.ts';
import { openTestBed } from '../../../support/engine.ts';
import { look, PatchedSite } from '../../patching/support/patching.ts';
import { dayAfter, host } from '../../patching/support/polls.ts';

const ALICE = 'alice@alpha.example';

async function sendNotice(failure?: object) {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const site = new PatchedSite('mails', 'web');
  site.feed = [host('web', ['CVE-1'])];
  const deliver = async () => {
    if (failure) throw Object.assign(new Error('mailbox full'), failure);
  };
  const daemon = await site.process(testBed, { deliver });
  await look(daemon);
  const { control } = daemon.engine;
  const [key, row] = [...(await control.rows(LINKED_MAILS))][0]!;
  return {
    control,
    key,
    row,
    read: async () => (await readRecentMails(daemon.engine, 'Alice@alpha.example'))[0]!,
  };
}

it.each([
  ['The mail relay accepted it on Fri 20 Nov 2026 09:00 UTC.', undefined],
  ['It is still waiting in the outbox: "mailbox full".', { retryable: true }],
  ['The mail relay refused it on Fri 20 Nov 2026 09:00 UTC: "mailbox full".', { retryable: false }],
])('says: %s', async (sentence, failure) => {
  const { read } = await sendNotice(failure);

  expect(formatText(describeMailDelivery(await read()), 'UTC')).toBe(sentence);
});

it('knows that an accepted mail has bounced', async () => {
  const { control, row, read } = await sendNotice();
  const value = {
    state: 'bounced',
    source: 'bounce',
    since: row.at,
    why: 'no such user',
    mail: row.messageId,
  } as const;
  await control.setRow({ table: ADDRESSES, key: ALICE, value }, KIM);

  expect(await read()).toMatchObject({ delivery: 'bounced', why: 'no such user' });
});

const REVISIONS = [0, 1].map((day) => ({
  ifSentFrom: dayAfter(day).toISOString(),
  subject: '',
  text: `day ${day}`,
}));

it.each([
  [
    'claims no delivery of a mail whose Message-ID is unknown',
    { messageId: undefined },
    { delivery: 'unrecorded' },
  ],
  [
    'shows the wording in which a delayed mail went out',
    { at: dayAfter(-1).toISOString(), revisions: REVISIONS },
    { text: 'day 0' },
  ],
])('%s', async (_, change, expected) => {
  const { control, key, row, read } = await sendNotice();
  await control.setRow({ table: LINKED_MAILS, key, value: { ...row, ...change } }, KIM);

  expect(await read()).toMatchObject(expected);
});
