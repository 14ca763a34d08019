/** The exemptions of the configuration and the blocked addresses, as the migration leaves them. */
import { expect, it } from 'vitest';
import { convertMark } from '../../../../src/migrations/format-2/owners/addresses.ts';
import { exemptionRowsOf } from '../../../../src/migrations/format-2/owners/exemptions.ts';
import { changesByPolicy, type ExemptionRow } from '../../../../src/modules/patching/policy/exempting.ts';

it('stores the configured exemptions so that the next run neither ends nor repeats them', () => {
  const exemptions = ['2026-11-01', '2026-12-31'].map((until) => ({
    server: 'web',
    reason: 'vendor',
    approvedBy: 'kim',
    until,
  }));
  const rows = exemptionRowsOf({ exemptions }, 'Europe/Berlin') as ExemptionRow[];
  const stored = new Map(rows.map((row, n) => [String(n), row]));

  expect(rows.map(({ exemption }) => exemption.until)).toEqual([
    '2026-11-01T22:59:00.000Z',
    '2026-12-31T22:59:00.000Z',
  ]);
  expect(
    changesByPolicy(stored, exemptions, { now: new Date('2026-11-20'), zone: 'Europe/Berlin' }).size,
  ).toBe(0);
  expect(exemptionRowsOf(undefined, 'UTC')).toEqual([]);
});

it.each([
  ['550 5.7.26 Unauthenticated email is not accepted', '2026-12-04T10:00:00.000Z'],
  ['550 5.1.1 User unknown', undefined],
])('sets the next try of an address that was blocked with "%s"', (why, retryAt) => {
  expect(convertMark({ state: 'bounced', since: '2026-11-20T10:00:00.000Z', why }).retryAt).toBe(retryAt);
});
