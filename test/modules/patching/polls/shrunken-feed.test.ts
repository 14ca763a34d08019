/** A list that shrank suspiciously closes no findings until an operator confirms it. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runToEnd } from '../../../../src/common/cooperative.ts';
import { evaluatePoll } from '../../../../src/modules/patching/findings/evaluate-poll.ts';
import type {
  Histories,
  PollEvaluation,
  ShrinkageRule,
} from '../../../../src/modules/patching/findings/finding-history.ts';
import { toIsoSeconds } from '../../../../src/modules/patching/findings/finding-lifecycle.ts';
import type { Poll } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { dayAfter, host, policy, poll, servers } from '../support/polls.ts';

const NAMES = Array.from({ length: 20 }, (_, n) => `web${n}`);
const ALL = servers(...NAMES);
const RULE: ShrinkageRule = { servers: 10, vanishedPercent: 50 };
const TERMS = policy({ resolve: { afterCompletePolls: 1 } });

const listing = (day: number, names: readonly string[], more: Partial<Poll> = {}) =>
  poll(
    dayAfter(day),
    names.map((name) => host(name, ['CVE-1'])),
    more,
  );

function after(
  previous: Histories,
  one: Poll,
  { doubt = RULE, there = ALL }: { doubt?: ShrinkageRule | null; there?: typeof ALL } = {},
) {
  const now = new Date(one.takenAt);
  const evaluation = runToEnd(
    evaluatePoll(previous, {
      poll: one,
      servers: there,
      policy: TERMS,
      zone: 'UTC',
      now,
      // The previous poll was reported.
      reportedAt: toIsoSeconds(new Date(now.getTime() - 1)),
      ...(doubt && { doubt }),
    }),
  );
  return { evaluation, rows: merged(previous, evaluation) };
}

function merged(previous: Histories, { next }: PollEvaluation): Histories {
  const rows = new Map(previous);
  for (const [id, row] of next)
    if (row === null) rows.delete(id);
    else rows.set(id, row);
  return rows;
}

const first = after(new Map(), listing(0, NAMES)).rows;

describe('a list of 20 servers', () => {
  it.each([
    { still: 20, doubted: false },
    { still: 10, doubted: false },
    { still: 9, doubted: true },
    { still: 0, doubted: true },
  ])(
    'decides whether it is suspicious that a list of vulnerable servers shrinks from 20 to $still (expected: $doubted)',
    ({ still, doubted }) => {
      const { evaluation } = after(first, listing(1, NAMES.slice(0, still)));

      expect(evaluation.doubted).toEqual(doubted ? { before: 20, still } : undefined);
      expect(evaluation.counts.resolved).toBe(doubted ? 0 : 20 - still);
    },
  );

  it('adds findings from a suspiciously short vulnerability list, and leaves missing findings open', () => {
    const more = poll(dayAfter(1), [host('web0', ['CVE-1', 'CVE-2'])]);

    const { evaluation } = after(first, more);

    expect(evaluation.counts).toMatchObject({ open: 21, opened: 1, resolved: 0 });
    expect(evaluation.servers.get('web1')?.findings[0]).toMatchObject({ standing: 'open' });
    expect(evaluation.servers.get('web1')?.findings[0]?.shown).toBeUndefined();
  });

  it('trusts a shorter vulnerability list if the servers were deleted or the poll was incomplete', () => {
    const few = NAMES.slice(0, 3);

    expect(after(first, listing(1, few), { there: servers(...few) }).evaluation.doubted).toBeUndefined();
    expect(after(first, listing(1, few, { complete: false })).evaluation.doubted).toBeUndefined();
    expect(after(first, listing(1, few, { feed: 'another' })).evaluation.doubted).toBeUndefined();
  });

  it('distrusts a much shorter vulnerability list until an operator confirms it, and then uses it as the new baseline', () => {
    const few = NAMES.slice(0, 5);
    const once = after(first, listing(1, few));
    const twice = after(once.rows, listing(2, few));
    const accepted = after(twice.rows, listing(3, few), { doubt: null });
    const then = after(accepted.rows, listing(4, few.slice(0, 1)));

    expect(twice.evaluation.doubted).toEqual({ before: 20, still: 5 });
    expect(accepted.evaluation.counts.resolved).toBe(15);
    // Lists of five servers are never suspicious.
    expect(then.evaluation.counts.resolved).toBe(4);
  });
});

it('never closes more findings in one poll than the safety threshold `doubtAt` allows', async () => {
  const lists = fc.array(fc.uniqueArray(fc.constantFrom(...NAMES)), { maxLength: 6 });
  await fc.assert(
    fc.property(lists, (given) => {
      let rows = first;
      for (const [n, names] of given.entries()) {
        const before = openIn(rows);
        const { evaluation, rows: next } = after(rows, listing(n + 1, names));
        const { resolved } = evaluation.counts;
        if (before >= RULE.servers) expect(resolved * 100).toBeLessThanOrEqual(before * RULE.vanishedPercent);
        if (evaluation.doubted) expect(resolved).toBe(0);
        rows = next;
      }
    }),
  );
});

function openIn(rows: Histories): number {
  return [...rows.values()].filter(({ cases }) => cases.some(({ resolvedAt }) => resolvedAt === undefined))
    .length;
}
