/** Which time an answer about an announced restart stores. */
import { expect, it } from 'vitest';
import { toIso } from '../../../../src/common/time/instant.ts';
import type { OwnerReply } from '../../../../src/modules/openstack/owners/replies.ts';
import { type QuestionMail, readReplyForm } from '../../../../src/modules/openstack/owners/reply-form.ts';

const night = (day: number) => Date.UTC(2027, 0, day, 22, 30);
const NOW = Date.UTC(2027, 0, 12, 9);
const server = { id: 'a', name: 'gpu-a', restartAt: toIso(night(13)), deadline: toIso(night(20)) };
const mail: QuestionMail = {
  id: 'm',
  to: 'ada@example.org',
  subject: 'A restart',
  at: toIso(night(11)),
  question: { topic: 'reboot', servers: [server] },
};
const earlier = {
  id: 'm-1',
  at: NOW - 1,
  from: mail.to,
  askedAt: night(11),
  topic: 'reboot',
  server,
  comment: '',
} as const;
const FRIDAY: OwnerReply = { ...earlier, answer: 'may-stop', time: night(15) };
const EXCEPTION: OwnerReply = { ...earlier, answer: 'more-time', time: night(30) };

it.each([
  ['keeps her night if the field is empty', FRIDAY, '', night(15)],
  ['keeps her night if she leaves it chosen', FRIDAY, '2027-01-15T22:30Z', night(15)],
  ['goes back to the announced night', FRIDAY, '2027-01-13T22:30Z', night(13)],
  ['names no night if she leaves the announced one chosen', undefined, '2027-01-13T22:30Z', NOW],
  ['takes a time that is not in the list', undefined, '2027-01-16T10:00', Date.UTC(2027, 0, 16, 10)],
  ['gives up an exception', EXCEPTION, '2027-01-13T22:30Z', NOW],
])('an answer %s', (_, reply, from, time) => {
  const open = [{ id: 'm-1', server, reply, nights: [13, 14, 15].map(night) }];
  const form = { servers: ['all'], answer: 'may-stop', until: '', from, comment: 'Thanks' };

  expect(readReplyForm(form, { mail, open }, { now: new Date(NOW), zone: 'UTC' })).toMatchObject([{ time }]);
});

it.each([
  ['before', 15],
  ['after', 21],
])("an answer stores a neighbour's night %s the deadline, if she leaves it chosen", (_, day) => {
  const open = [{ id: 'm-1', server, reply: undefined, nights: [night(day)] }];
  const form = {
    servers: ['all'],
    answer: 'may-stop',
    until: '',
    from: `2027-01-${day}T22:30Z`,
    comment: '',
  };

  expect(readReplyForm(form, { mail, open }, { now: new Date(NOW), zone: 'UTC' })).toMatchObject([
    { time: night(day) },
  ]);
});
