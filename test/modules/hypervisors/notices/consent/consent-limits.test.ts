/** An owner's consent to a stop covers one maintenance, from the time that they have chosen. */
import { expect, it } from 'vitest';
import {
  judgeConsent,
  replyToQuestion,
} from '../../../../../src/modules/hypervisors/notices/consent/consent.ts';
import type { TrackedNotice } from '../../../../../src/modules/hypervisors/notices/notice-delivery.ts';
import type { OwnerReply } from '../../../../../src/modules/openstack/owners/replies.ts';

const now = Date.parse('2026-11-24T22:00Z');

it('takes only the reply to the question of the same run', () => {
  const replies = ['earlier', 'tonight'].map((run) => ({ server: { id: 'a', run } }) as OwnerReply);

  expect(replyToQuestion(replies, { run: 'tonight', now })).toBe(replies[1]);
  expect(replyToQuestion(replies, { run: 'later', now })).toBeUndefined();
});

it.each([
  ['2026-11-24T22:00Z', 'agreed'],
  ['2026-11-24T22:01Z', 'open'],
])('at 22:00, consent to a stop from %s on counts as %s', (from, status) => {
  const notice = { email: 'alice@alpha.example', delivery: { kind: 'delivered', at: 0 } } as TrackedNotice;
  const answer = {
    kind: 'yes',
    by: 'link',
    why: 'its owner has chosen a time',
    from: Date.parse(from),
  } as const;

  expect(judgeConsent({ answer, notice, refusal: undefined }, { now, noticeHours: 24 }).kind).toBe(status);
});
