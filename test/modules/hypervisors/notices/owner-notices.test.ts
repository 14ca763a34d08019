/** Notices to owners: when a notice counts, and when the next mail may be sent. */
import { expect, it } from 'vitest';
import type { TrackedNotice } from '../../../../src/modules/hypervisors/notices/notice-delivery.ts';
import {
  nextMailAt,
  unexpiredNotice,
  whyTooEarly,
} from '../../../../src/modules/hypervisors/notices/owner-notices.ts';
import { LIVE_ONLY } from '../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import { mailKey } from '../../../../src/modules/openstack/fleet/owners.ts';
import { server } from '../../../support/builders.ts';

const NOTICE: TrackedNotice = {
  email: 'a@alpha.example',
  by: 'user',
  at: Date.parse('2026-11-24T23:00:00Z'),
  run: 'r1',
  delivery: { kind: 'delivered', at: Date.parse('2026-11-24T23:00:00Z') },
};
const TOLD = { db: NOTICE };
const db = server('db', 'hv1');

function early(at: string, notices: Readonly<Record<string, TrackedNotice>> = TOLD, noticeHours = 48) {
  return whyTooEarly([db], { notices, noticeHours, policy: LIVE_ONLY, now: Date.parse(at) });
}

it('does not act on a server before the notice period has passed', () => {
  expect(early('2026-11-26T22:59:59Z')).toEqual({
    reason: {
      code: 'notice-period',
      facts: {
        finding: 'it is too early to shut down or cold-migrate db. a@alpha.example was notified',
        until: '2026-11-26T23:00:00.000Z',
      },
    },
    unnotified: [],
  });
  expect(early('2026-11-26T23:00:00Z')).toBeUndefined();
});

it('lists servers whose owners were not notified, unless no notice is required', () => {
  expect(early('2026-11-26T23:00:00Z', {})?.unnotified).toEqual(['db']);
  expect(early('2026-11-26T23:00:00Z', {}, 0)).toBeUndefined();
});

it('does not block a drain because the owner of a server is unknown', () => {
  expect(
    early('2026-11-24T23:00:01Z', {
      db: { ...NOTICE, email: null, by: null, delivery: { kind: 'no-owner' } },
    }),
  ).toBeUndefined();
});

it("an owner's notice expires after a month, and an answer applies only to the run that asked for it", () => {
  const now = Date.parse('2026-11-25T00:00:00Z');
  expect(unexpiredNotice(TOLD, 'db', { now, run: 'r1' })).toBe(NOTICE);
  expect(unexpiredNotice(TOLD, 'db', { now, run: 'r2' })).toBeUndefined();
  expect(unexpiredNotice(TOLD, 'db', { now: Date.parse('2026-12-24T22:59:59Z') })).toBe(NOTICE);
  expect(unexpiredNotice(TOLD, 'db', { now: Date.parse('2026-12-24T23:00:00Z') })).toBeUndefined();
});

it('sends an owner at most one email per day, even if the address is written in different ways', () => {
  const last = { at: Date.parse('2026-11-24T23:00:00Z'), run: 'r1' };
  expect(nextMailAt(last, Date.parse('2026-11-25T22:59:59Z'))).toEqual(Date.parse('2026-11-25T23:00:00Z'));
  expect(nextMailAt(last, Date.parse('2026-11-25T23:00:00Z'))).toBeUndefined();
  expect(nextMailAt(undefined, Date.now())).toBeUndefined();
  expect(mailKey('Alice@Alpha.example')).toBe(mailKey('alice@alpha.example'));
});
