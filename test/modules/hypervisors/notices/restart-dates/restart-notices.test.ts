/** When a notice allows the restart of a server, and for which nights restarts are announced. */
import { expect, it } from 'vitest';
import {
  comingNights,
  lastNightBefore,
  periodFrom,
} from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-nights.ts';
import {
  mayRestartNow,
  type RestartFacts,
  restartStatus,
} from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-notices.ts';
import { needsDecision, type OwnerReply } from '../../../../../src/modules/openstack/owners/replies.ts';
import { SHIPPED_TEMPLATES } from '../../../../support/owner-mails.ts';

const at = (day: number, time = '22:30'): string => `2027-01-${day}T${time}:00.000Z`;
const ms = (day: number, time?: string): number => Date.parse(at(day, time));

const NOW = new Date(at(13, '23:00'));
const RESTART = { hypervisor: 'hv1', from: ms(13), until: ms(16, '05:00'), receipt: 'r' };
const NOTICE = {
  email: 'alice@alpha.example',
  by: null,
  at: ms(11),
  run: 'r',
  receipt: 'r',
  restart: RESTART,
};
const RECEIPT = { state: 'accepted', postedAt: ms(11), at: ms(11) } as const;
const TOLD: RestartFacts = { owner: 'Alice@alpha.example', notice: NOTICE, receipt: RECEIPT };
const EXCEPTION: OwnerReply = {
  id: 'mail-1',
  at: ms(12),
  from: NOTICE.email,
  askedAt: ms(11),
  topic: 'reboot',
  server: { id: 'a', name: 'a', restartAt: at(13), deadline: at(17) },
  answer: 'more-time',
  time: ms(25),
  comment: '',
};
const decided = (verdict: 'accepted' | 'declined') => ({
  ...EXCEPTION,
  decision: { verdict, by: 'kim', why: '', at: ms(13) },
});

it.each([
  ['spare', true],
  ['no-room', undefined],
])('knows whether a notice with the cause %s has announced a spare', (cause, isSpare) => {
  const entry = {
    kind: 'restart',
    server: { id: 'a', name: 'a' },
    cause,
    from: ms(13),
    until: ms(16),
  } as const;

  expect(restartStatus({ ...TOLD, notice: { ...NOTICE, entry } }, 48, NOW.getTime())).toMatchObject({
    isSpare,
  });
});

it('allows a restart on the announced night, after the notice period', () => {
  expect(mayRestartNow(restartStatus(TOLD, 48, NOW.getTime()), NOW.getTime())).toBe(true);
});

it.each<[string, RestartFacts, object]>([
  ['there is no notice', { notice: undefined }, { kind: 'unannounced' }],
  ['the notice names no night', { notice: { ...NOTICE, restart: undefined } }, { kind: 'unannounced' }],
  [
    'its night has not come',
    { notice: { ...NOTICE, restart: { ...RESTART, from: ms(14) } } },
    { from: ms(14) },
  ],
  [
    'its nights are over',
    { notice: { ...NOTICE, restart: { ...RESTART, until: ms(13) } } },
    { kind: 'unannounced' },
  ],
  ['the server has another owner now', { owner: 'bob@beta.example' }, { kind: 'unannounced' }],
  ['no owner is known', { owner: undefined }, { prohibition: { code: 'no-owner' } }],
  [
    'the relay has not accepted the mail yet',
    { receipt: { ...RECEIPT, state: 'waiting' } },
    { kind: 'announced' },
  ],
  ['the relay accepted it a day late', { receipt: { ...RECEIPT, at: ms(12) } }, { from: ms(14) }],
  [
    'the delayed mail has given a later date',
    {
      notice: { ...NOTICE, restart: { ...RESTART, revisedDates: [{ ifSentFrom: ms(12), from: ms(15) }] } },
      receipt: { ...RECEIPT, at: ms(12) },
    },
    { from: ms(15) },
  ],
  [
    'the relay has refused it',
    { receipt: { ...RECEIPT, state: 'refused' } },
    { prohibition: { code: 'undelivered' } },
  ],
  [
    'the address has bounced',
    { deliveryProblem: { state: 'bounced', since: ms(10) } },
    { prohibition: { code: 'undelivered' } },
  ],
  [
    'the address has bounced before any notice',
    { notice: undefined, deliveryProblem: { state: 'bounced', since: ms(10) } },
    { prohibition: { code: 'undelivered' } },
  ],
  [
    'a mail has come back since',
    { deliveryProblem: { state: 'doubtful', since: ms(12) } },
    { prohibition: { code: 'undelivered' } },
  ],
  [
    'the address was cleared after the mail',
    { deliveryProblem: { state: 'clear', since: ms(12) } },
    { kind: 'unannounced' },
  ],
  ['a volume is encrypted', { needsSecret: true }, { prohibition: { code: 'needs-secret' } }],
  [
    'the owner has chosen a later night',
    { reply: { ...EXCEPTION, answer: 'may-stop', time: ms(15) } },
    { from: ms(15) },
  ],
  [
    'the owner needs time until before the deadline',
    { reply: { ...EXCEPTION, time: ms(15) } },
    { from: ms(15) },
  ],
  [
    'the owner has asked for an exception',
    { reply: EXCEPTION },
    { prohibition: { code: 'exception', reply: 'mail-1' } },
  ],
  [
    'an exception was granted',
    { reply: decided('accepted') },
    { prohibition: { code: 'exception', reply: undefined } },
  ],
  [
    'an exception was declined after the notice',
    { reply: decided('declined') },
    { kind: 'unannounced', from: 0 },
  ],
  [
    'an earlier refusal still stands',
    { refusal: { at: ms(10), why: '' } },
    { prohibition: { code: 'exception' } },
  ],
])('allows no restart if %s', (_, change, expected) => {
  const status = restartStatus({ ...TOLD, ...change }, 48, NOW.getTime());
  expect(status).toMatchObject(expected);
  expect(mayRestartNow(status, NOW.getTime())).toBe(false);
});

it('needs an accepted mail even without a notice period', () => {
  expect(mayRestartNow(restartStatus({ ...TOLD, receipt: undefined }, 0, NOW.getTime()), NOW.getTime())).toBe(
    false,
  );
});

it('puts only an undecided exception to the operators', () => {
  const replies = [EXCEPTION, { ...EXCEPTION, time: ms(15) }, decided('accepted')];
  expect(replies.map((reply) => needsDecision(reply, NOW))).toEqual([true, false, false]);
});

const TIMES = {
  open: '22:00',
  startBy: '04:00',
  backBy: '05:00',
  days: ['mon', 'tue', 'wed', 'thu'],
  except: [],
} as const;
const WINDOW = { name: 'nightly', times: TIMES, zone: 'UTC' };
const NIGHTS = comingNights(
  [14, 15, 16, 17, 18, 19, 20].map((day) => ms(day)),
  WINDOW,
  NOW.getTime(),
);

it.each([
  ['by day', ms(14, '12:00'), { from: ms(14), until: ms(20, '05:00') }],
  ['during a night', ms(14, '22:31'), { from: ms(14, '22:31'), until: ms(20, '05:00') }],
  ['too late for a start', ms(15, '04:00'), { from: ms(18), until: ms(21, '05:00') }],
])('announces three scheduled nights of the window if the notice period ends %s', (_, earliest, period) => {
  expect(periodFrom(NIGHTS, earliest)).toEqual(period);
});

it('offers owners no night that ends after the due date', () => {
  expect(lastNightBefore(NIGHTS, ms(19, '00:00'))).toBe(ms(14));
});

it('announces the openings of the window if the campaign has no schedule', () => {
  expect(periodFrom(comingNights([], WINDOW, NOW.getTime()), ms(15, '12:00')).from).toBe(ms(18, '22:00'));
});

it.each([
  [1, [0, 15, 30, 45]],
  [10, [0, 20, 40]],
  [15, [0, 15, 30, 45]],
])(
  'counts starts within 15 minutes as one night if there is no window (period: %i min)',
  (every, minutes) => {
    const starts = Array.from({ length: 60 / every }, (_, i) => ms(14) + i * every * 60_000);

    const nights = comingNights(starts, undefined, NOW.getTime());

    expect(nights.map(({ start }) => (start - ms(14)) / 60_000)).toEqual(minutes);
  },
);

it.each([
  [['device'], 'Your server a will be restarted'],
  [['spare'], 'Your server a may be restarted'],
  [['spare', 'spare'], '2 of your servers may be restarted'],
  [['spare', 'no-room'], 'Your server a will be restarted and 1 more may be'],
])('tells the owner how certain the restarts for the causes %j are', async (causes, summary) => {
  const server = { id: 'a', name: 'a', from: at(13), until: at(16), lastChoice: null, declined: null };
  const servers = causes.map((cause) => ({ ...server, cause, isRenewed: false }));

  const { subject, text, html } = await SHIPPED_TEMPLATES('restart-notice', { servers });

  expect(subject).toBe(`${summary} on Wed 13 Jan 2027`);
  for (const body of [text, html]) expect(body.includes('Possible restart')).toBe(causes.includes('spare'));
});
