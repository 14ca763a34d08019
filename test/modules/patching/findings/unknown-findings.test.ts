/** A finding that an untrusted list no longer has stays open, but is not overdue. */
import { expect, it } from 'vitest';
import { findingStateAt } from '../../../../src/modules/patching/findings/finding-dates.ts';
import { openSpansOf } from '../../../../src/modules/patching/findings/finding-records.ts';
import { timeOverdue } from '../../../../src/modules/patching/reports/patch-statistics.ts';
import { dayAfter, host, Memory, policy, poll, servers } from '../support/polls.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];

/** All servers have a finding on day 0, which is due on day 14. */
function openSite() {
  const doubt = { servers: 10, vanishedPercent: 50 };
  const memory = new Memory({ servers: servers(...NAMES), policy: policy(), doubt });
  const see = (day: number, listed: number, site = {}) => {
    const hosts = NAMES.slice(0, listed).map((name) => host(name, ['CVE-1']));
    return memory.see(poll(dayAfter(day), hosts), site);
  };
  see(0, NAMES.length);
  return { memory, see };
}

it.each([
  ['has lost its last rows', 4],
  ['is empty', 0],
])('calls the missing findings unknown if the list %s', (_, listed) => {
  const { memory, see } = openSite();
  see(1, listed);

  const { doubted, servers: evaluated, counts } = see(20, listed);

  expect(doubted).toBeDefined();
  expect(counts).toMatchObject({ open: 6, overdue: listed });
  expect(findingStateAt(evaluated.get('f')!.findings[0]!, dayAfter(20))).toBe('unknown');
  const spans = openSpansOf({ history: memory.rows.get('f')!, grantOf: () => undefined });
  expect(timeOverdue(spans, { from: dayAfter(0), to: dayAfter(20) })).toBe(0);
});

it('calls them overdue again once the list has them', () => {
  const { see } = openSite();
  see(19, 4);

  expect(see(20, 6).counts).toMatchObject({ open: 6, overdue: 6 });
});

it('counts the very list that was in doubt once it is confirmed', () => {
  const { memory, see } = openSite();
  see(1, 4);
  see(1, 4, { doubt: undefined });

  expect(memory.rows.get('f')!.cases[0]!.missed).toMatchObject({ pakiti: { polls: 1 } });
});
