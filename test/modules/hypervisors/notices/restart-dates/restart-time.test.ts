/** The date of an announced restart follows from the relay's receipt and the present time. */
import { expect, it } from 'vitest';
import { type EpochMs, toIso } from '../../../../../src/common/time/instant.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import { withFirstPossibleDate } from '../../../../../src/modules/hypervisors/notices/current-entry.ts';
import { findCorrection } from '../../../../../src/modules/hypervisors/notices/restart-dates/late-notices.ts';
import { findCommonRestartTime } from '../../../../../src/modules/hypervisors/notices/restart-dates/restart-time.ts';
import { listRevisedDates } from '../../../../../src/modules/hypervisors/notices/restart-dates/revised-dates.ts';
import { describePlannedRestarts } from '../../../../../src/modules/hypervisors/obstacles/servers/describe-restarts.ts';
import { indexReplies } from '../../../../../src/modules/openstack/owners/replies.ts';

/** 11 January is a Monday, and campaigns run from Monday to Thursday. */
const jan = (day: number, hour = 22, minute = 30): EpochMs => Date.UTC(2027, 0, day, hour, minute);
const days = ['mon', 'tue', 'wed', 'thu'] as const;
const times = { open: '22:00', startBy: '04:00', backBy: '05:00', days, except: [] };
const schedule = { cron: '30 22 * * 1-4', armed: true, window: { name: 'nightly', zone: 'UTC', times } };
const termsAt = (now: EpochMs) => ({ noticeHours: 48, schedule, now });

const restart = { hypervisor: 'hv1', from: jan(13), until: jan(19, 5, 0), receipt: 'r' };
const server = { id: 'a', name: 'gpu-a' };
const period = { from: restart.from, until: restart.until };
const entry = { kind: 'restart', server, cause: 'device', ...period } as const;
const posted = { email: 'alice@alpha.example', by: 'user', at: jan(11), run: 'r', entry, restart } as const;
const acceptedAt = (at: EpochMs) => ({ ...posted, delivery: { kind: 'delivered', at } as const });

it.each([
  ['a prompt relay', jan(11), jan(12), jan(13)],
  ['a receipt later in the same night', jan(11, 23), jan(12), jan(13, 23)],
  ['a receipt on Tuesday morning', jan(12, 8), jan(12, 9), jan(14)],
  ['a receipt on Wednesday', jan(13, 12), jan(13, 14), jan(18)],
  ['a night that is under way', jan(11), jan(14, 1), jan(13)],
  ['a night that was missed', jan(11), jan(14, 9), jan(14)],
  ['a notice that has lapsed', jan(11), jan(26, 8), jan(28)],
])('dates the restart after %s', (_, receipt, now, expected) => {
  expect(findCommonRestartTime(restart.from, [acceptedAt(receipt)], termsAt(now))).toBe(expected);
});

it('keeps moving the date on the page while the relay has not accepted the notice', () => {
  const shown = withFirstPossibleDate(entry, { delivery: { kind: 'sending' } }, termsAt(jan(12, 8)));

  expect(shown).toMatchObject({ from: jan(14) });
});

it.each([
  ['in the same night', jan(11, 23), undefined],
  [
    'after its date',
    jan(14, 8),
    { kind: 'delayed', from: jan(18), until: period.until, reason: 'late-notice' },
  ],
  ['too late for all of its nights', jan(18, 8), { kind: 'postponed', reason: 'late-notice' }],
])('corrects a notice as needed that arrives %s', (_, at, correction) => {
  const surroundings = { terms: termsAt(at), repliesOf: () => [], notices: [] };

  expect(findCorrection(acceptedAt(at), surroundings)).toEqual(correction);
});

const MOVED = { kind: 'delayed', from: jan(14), until: period.until, reason: 'other-owner' };

it.each<[string, { time?: EpochMs; at?: EpochMs; restart?: object; entry?: object }, object | undefined]>([
  ['the next night', {}, MOVED],
  ['a day without a campaign', { time: jan(16, 12) }, { ...MOVED, from: jan(18) }],
  ['a time after the announced nights', { time: jan(20) }, { kind: 'postponed', reason: 'other-owner' }],
  ['a later hour of the same night', { time: jan(14, 1) }, undefined],
  ['a night on another hypervisor', { restart: { hypervisor: 'hv2' } }, undefined],
  ['a night for a notice that has ended', { restart: { until: jan(12, 7) } }, undefined],
  ['a night for a restart that is only possible', { entry: { cause: 'spare' } }, undefined],
  ['her night before this notice was written', { at: jan(10) }, undefined],
])('corrects a notice as needed if another owner has chosen %s', (_, given, correction) => {
  const { time = jan(14, 22, 0), at = jan(12, 8) } = given;
  const her = {
    email: 'bea@alpha.example',
    server: { id: 'b', name: 'gpu-b', projectId: 'p', deadline: '' },
  };
  const hers = {
    ...posted,
    email: her.email,
    entry: { ...entry, server: her.server, ...given.entry },
    restart: { ...restart, ...given.restart },
  };
  const reply = { id: 'r', from: her.email, server: her.server, at, askedAt: at, time, comment: '' };
  const repliesOf = indexReplies([{ ...reply, topic: 'reboot', answer: 'may-stop' }]);
  const surroundings = { terms: termsAt(jan(12, 9)), repliesOf, notices: [posted, hers] };

  expect(findCorrection(acceptedAt(jan(11)), surroundings)).toEqual(correction);
  expect(findCorrection({ ...acceptedAt(jan(11)), ...hers }, surroundings)).toBeUndefined();
});

it('prepares a revised date for each night that a delay of the notice can cost', () => {
  expect(listRevisedDates(restart, termsAt(jan(11)))).toEqual([
    { ifSentFrom: jan(12, 4, 0), from: jan(14) },
    { ifSentFrom: jan(13, 4, 0), from: jan(18) },
    { ifSentFrom: jan(17, 4, 0), from: jan(19) },
  ]);
});

it('names no date while campaigns are stopped', () => {
  const text = describePlannedRestarts({ from: toIso(period.from), servers: [server], isPostponed: true });

  expect(formatText(text, 'UTC')).toMatch(/restarted in place once campaigns continue$/);
});
