/** How far a notice still counts after its owner has been told an outcome. */
import { expect, it } from 'vitest';
import type { EpochMs } from '../../../../src/common/time/instant.ts';
import type { OutcomeEntry } from '../../../../src/modules/hypervisors/names/list-entry.ts';
import { afterOutcome } from '../../../../src/modules/hypervisors/notices/notice-records.ts';
import type { ServerNotice } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';

const day = (n: number): EpochMs => Date.UTC(2027, 0, n, 22, 30);
const ORDINARY: ServerNotice = { email: 'alice@alpha.example', by: 'user', at: day(11), run: 'r' };
const RESTART = { hypervisor: 'hv1', from: day(13), until: day(16), receipt: 'r' };
const DATED = { ...ORDINARY, restart: RESTART };

it.each<[string, ServerNotice, OutcomeEntry, EpochMs, ServerNotice | undefined]>([
  ['ends when it is called off', DATED, { kind: 'called-off' }, day(11), undefined],
  ['ends when it is postponed', ORDINARY, { kind: 'postponed' }, day(11), undefined],
  [
    'with a date lapses when it is postponed',
    DATED,
    { kind: 'postponed' },
    day(11),
    { ...DATED, restart: { ...RESTART, until: day(14) } },
  ],
  [
    'outlasts a delay within its nights, but allows no restart before the new date',
    DATED,
    { kind: 'delayed', from: day(15), until: day(16) },
    day(11),
    { ...DATED, restart: { ...RESTART, from: day(15) } },
  ],
  ['outlasts the end of an earlier notice', DATED, { kind: 'called-off' }, day(10), DATED],
])('a notice %s', (_, notice, outcome, noticeAt, expected) => {
  const entry = { ...outcome, server: { id: 'a', name: 'a' } };

  expect(
    afterOutcome(notice, { email: notice.email, at: day(14), hypervisor: 'hv1', noticeAt, entry }),
  ).toEqual(expected);
});
