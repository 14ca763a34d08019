/** The nights that an owner is offered for a restart. */
import { expect, it } from 'vitest';
import type { TrackedNotice } from '../../../../../src/modules/hypervisors/notices/notice-delivery.ts';
import { findOpenRestart } from '../../../../../src/modules/hypervisors/notices/restart-dates/possible-nights.ts';
import { indexReplies } from '../../../../../src/modules/openstack/owners/replies.ts';

const night = (day: number) => Date.UTC(2027, 0, day, 22, 30);
const noon = (day: number) => Date.UTC(2027, 0, day, 12);

/** Sent on Monday 11 January, for the nights from Wednesday to Friday. */
function noticeTo(email: string, hypervisor = 'gpu1'): TrackedNotice {
  const [at, period] = [night(11), { from: night(13), until: noon(16) }];
  const server = { id: email, name: email };
  return {
    email,
    by: 'user',
    at,
    run: 'r',
    entry: { kind: 'restart', server, cause: 'device', ...period, lastChoice: night(19) },
    restart: { hypervisor, ...period, receipt: '' },
    delivery: { kind: 'delivered', at },
  };
}

interface Situation {
  readonly today?: number;
  readonly days?: string;
  readonly closedUntil?: number;
  /** This owner has chosen Friday. */
  readonly chooser?: string;
  readonly limit?: number;
  readonly minutes?: string;
}

it.each<[string, Situation, number[]]>([
  ['every night up to the deadline', {}, [13, 14, 15, 16, 17, 18, 19]],
  ['only nights with a campaign', { days: 'mon-thu' }, [13, 14, 18, 19]],
  ['no night for which a new notice would come too late', { today: 15 }, [15, 17, 18, 19]],
  ['no further night in which the hypervisor is claimed', { closedUntil: 17 }, [13, 17, 18, 19]],
  ['no night before that of her neighbour', { chooser: 'bob' }, [15, 16, 17, 18, 19]],
  ['the nights before her own choice', { chooser: 'ada' }, [13, 14, 15, 16, 17, 18, 19]],
  ['no night that other hypervisors have filled', { chooser: 'cy', limit: 1 }, [13, 14, 16, 17, 18, 19]],
  ['a night with a turn left', { chooser: 'cy', limit: 2 }, [13, 14, 15, 16, 17, 18, 19]],
  ['a night with a second run', { chooser: 'cy', limit: 1, minutes: '30,31' }, [13, 14, 15, 16, 17, 18, 19]],
  ['the night that her own hypervisor fills', { chooser: 'ada', limit: 1 }, [13, 14, 15, 16, 17, 18, 19]],
])('offers %s', (_, situation, expected) => {
  const {
    today = 12,
    days = '*',
    closedUntil = today,
    chooser = 'nobody',
    limit = 5,
    minutes = '30',
  } = situation;
  const [own, now] = [noticeTo('ada'), noon(today)];
  const notices = [own, noticeTo('bob')];
  const server = { id: chooser, name: chooser, deadline: '' };
  const reply = { id: 'r', at: now, from: chooser, askedAt: own.at, server, time: night(15), comment: '' };

  const open = findOpenRestart(own.entry!, own, {
    terms: {
      noticeHours: 48,
      schedule: { armed: true, cron: `${minutes} 22 * * ${days}`, zone: 'UTC' },
      now,
    },
    repliesOf: indexReplies([{ ...reply, topic: 'reboot', answer: 'may-stop' }]),
    notices,
    restartNotices: new Map([
      ['gpu1', notices],
      ['gpu2', [noticeTo('cy', 'gpu2')]],
    ]),
    limit,
    closed: [{ from: now, until: noon(closedUntil) }],
  });

  expect(open?.nights).toEqual(expected.map(night));
});
