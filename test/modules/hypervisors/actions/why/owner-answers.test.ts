/** `why` shows an owner's stored reply, even if the note of the waiting run is older. */
import { expect, it } from 'vitest';
import { createSheet, readColumn } from '../../../../../src/core/reports/sheet.ts';
import { withStoredAnswers } from '../../../../../src/modules/hypervisors/actions/why/owner-answers.ts';
import { consentCommand } from '../../../../../src/modules/hypervisors/notices/consent/consent-command.ts';
import type { OwnerReply } from '../../../../../src/modules/openstack/owners/replies.ts';

const SINCE = Date.UTC(2027, 0, 12);
const SERVER = { id: 'a1', name: 'gpu-1', projectId: 'p', deadline: '2027-01-26T00:00:00Z' };
const NOTE = {
  subject: 'hypervisor hv1',
  verdict: 'waits',
  why: '1 server cannot be live-migrated',
  since: new Date(SINCE).toISOString(),
  sheet: createSheet({ server: 'server', answer: 'answer' }, [['gpu-1', 'no answer yet']]),
  lines: [`To record a yes: ${consentCommand('r', SERVER)}`],
} as const;
const REPLY: OwnerReply = {
  id: 'm-1',
  at: SINCE + 1,
  from: 'ann@example.org',
  askedAt: SINCE,
  topic: 'reboot',
  server: SERVER,
  answer: 'may-stop',
  comment: '',
};

it.for<[string, Partial<OwnerReply>, string, number]>([
  ['a consent', {}, '"You may stop and restart it"', 0],
  ['another answer', { answer: 'not-mine' }, '"This is not my server"', 1],
  ['a reply from before the wait', { at: SINCE - 1 }, 'no answer yet', 1],
  ['a reply about patching', { topic: 'patch' }, 'no answer yet', 1],
])('the answer and the offered commands after %s', ([, change, answer, commands]) => {
  const wait = { run: 'r', servers: [SERVER], replies: [{ ...REPLY, ...change }], zone: 'UTC' };

  const { sheet, lines } = withStoredAnswers(NOTE, wait);

  expect([readColumn(sheet!, 'answer'), lines?.length]).toEqual([[answer], commands]);
});
