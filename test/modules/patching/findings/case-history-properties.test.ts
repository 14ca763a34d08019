/** Invariants of findings over any history of polls: resolution, reopening and repeated polls. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type {
  ServerHistory,
  TrackedFinding,
} from '../../../../src/modules/patching/findings/finding-history.ts';
import { PENDING_UPDATES, REBOOT_REQUIRED } from '../../../../src/modules/patching/policy/policy.ts';
import type { Poll } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { upTo } from '../../../support/property-runs.ts';
import { dayAfter, FIRST_POLL, finding, host, Memory, policy, poll, servers } from '../support/polls.ts';

const NAMES = ['web', 'db', 'ml'];
const CVES = ['CVE-2026-1', 'CVE-2026-2', 'CVE-2026-3'];
const TAGS = ['High', 'Critical', 'Low', 'Info'];
const HOUR_MS = 3_600_000;
const REOPEN_MS = 14 * 24 * HOUR_MS;

const reported = fc.record({
  name: fc.constantFrom(...NAMES),
  shown: fc.dictionary(fc.constantFrom(...CVES), fc.constantFrom(...TAGS)),
  facts: fc.record(
    {
      rebootRequired: fc.boolean(),
      securityUpdates: fc.integer({ min: 0, max: 2 }),
      reportedHoursAgo: fc.integer({ min: 0, max: 400 }),
    },
    { requiredKeys: [] },
  ),
});

const look = fc.record({
  afterHours: fc.integer({ min: 1, max: 24 * 10 }),
  complete: fc.boolean(),
  listsClean: fc.boolean(),
  feed: fc.constantFrom('pakiti', 'exporters'),
  hosts: fc.array(reported, { maxLength: 4 }),
});

/** Generates sequences of polls of any feeds, complete or not, with random findings. */
const history = fc.array(look, { minLength: 1, maxLength: 20 }).map((looks) => {
  let at = FIRST_POLL.getTime();
  return looks.map(({ afterHours, hosts, ...more }): Poll => {
    at += afterHours * HOUR_MS;
    const whole = hosts.map(({ name, shown, facts: { reportedHoursAgo, ...facts } }) => {
      const findings = Object.entries(shown).map(([id, tag]) => finding(id, { tags: [tag] }));
      const lastReport =
        reportedHoursAgo === undefined ? undefined : new Date(at - reportedHoursAgo * HOUR_MS).toISOString();
      return host(name, findings, { ...facts, ...(lastReport !== undefined && { lastReport }) });
    });
    return poll(new Date(at), whole, more);
  });
});

const hoursLater = (hours: number) => new Date(FIRST_POLL.getTime() + hours * HOUR_MS);

/** The last poll both postpones the due date of a reboot and shows that the new date has been missed. */
const REOPENED_REBOOT = [
  poll(hoursLater(1), [host('db', [], { rebootRequired: true })]),
  poll(hoursLater(2), []),
  poll(hoursLater(15), [host('db', [finding('CVE-2026-1', { tags: ['Critical'] })])], { complete: false }),
  poll(hoursLater(26), []),
  poll(hoursLater(200), [host('db', [], { rebootRequired: true })], { complete: false }),
];

/** The owner has rebooted, and the next kernel follows at once. */
const SECOND_REBOOT = [true, false, false, true].map((rebootRequired, hours) =>
  poll(hoursLater(hours), [host('db', [], { rebootRequired, lastReport: hoursLater(hours).toISOString() })]),
);

/** Two polls rate the finding so low that it is withdrawn. */
const RATED_HIGH_AGAIN = ['High', 'Info', 'Info', 'High'].map((tag, hours) =>
  poll(hoursLater(hours), [host('web', [finding('CVE-2026-2', { tags: [tag] })])]),
);

const reportAt = (hours: number) =>
  host('ml', [finding('CVE-2026-1', { tags: ['High'] })], { lastReport: hoursLater(hours).toISOString() });

/** Pakiti goes on listing the last report from an earlier address, after the patched server has left the list. */
const ONLY_THE_OLD_REPORT_REMAINS = [
  poll(hoursLater(2), [reportAt(1), reportAt(2)], { listsClean: false }),
  poll(hoursLater(3), [reportAt(1)], { listsClean: false }),
];

/** Whether the feed has already listed two reports of this host at once, of which neither is older than this one. */
function wasReplaced(
  { hostname, lastReport }: Poll['hosts'][number],
  feed: string,
  earlier: readonly Poll[],
) {
  if (lastReport === undefined) return false;
  return earlier.some((one) => {
    const times = one.hosts.flatMap((other) => (other.hostname === hostname ? (other.lastReport ?? []) : []));
    return one.feed === feed && new Set(times.filter((time) => time >= lastReport)).size > 1;
  });
}

const memory = (afterCompletePolls = 2) =>
  new Memory({ servers: servers(...NAMES), policy: policy({ resolve: { afterCompletePolls } }) });

function casesIn(site: Memory): Map<string, TrackedFinding> {
  return new Map(
    [...site.rows].flatMap(([id, { cases }]) => cases.map((each) => [`${id} ${each.id}`, each] as const)),
  );
}

/** Calls `check` with the state before and after each poll. */
function walk(
  polls: readonly Poll[],
  site: Memory,
  check: (one: Poll, before: Map<string, TrackedFinding>, after: Map<string, TrackedFinding>) => void,
) {
  for (const one of polls) {
    const before = casesIn(site);
    site.see(one);
    check(one, before, casesIn(site));
  }
}

describe('for any sequence of polls', () => {
  it('an incomplete poll closes no findings and does not count towards closing them', async () => {
    await fc.assert(
      fc.property(history, (polls) => {
        walk(polls, memory(), ({ complete }, before, after) => {
          if (complete) return;
          for (const [key, { resolvedAt, seenBy, missed }] of before) {
            if (resolvedAt !== undefined) continue;
            const now = after.get(key);
            expect(now).toBeDefined();
            expect(now?.resolvedAt).toBeUndefined();
            for (const feed of seenBy)
              expect(now?.missed?.[feed]?.polls ?? 0).toBeLessThanOrEqual(missed?.[feed]?.polls ?? 0);
          }
        });
      }),
      { numRuns: upTo(100) },
    );
  });

  it('a finding is closed only after it is missing from the required number of complete polls of each feed', async () => {
    await fc.assert(
      fc.property(history, fc.integer({ min: 1, max: 4 }), (polls, needed) => {
        // By finding and feed: complete polls since the feed last showed it.
        const without = new Map<string, Map<string, number>>();
        const earlier: Poll[] = [];
        walk(polls, memory(needed), (latest, before, after) => {
          const { feed, complete, hosts } = latest;
          for (const [key, { resolvedAt }] of after) {
            const [name, id] = key.split(' ') as [string, string];
            const counts = without.get(key) ?? new Map<string, number>();
            without.set(key, counts);
            const wasOpen = before.get(key)?.resolvedAt === undefined;
            // Listed twice in one poll: the reports decide which entry counts.
            const showers = hosts.filter(
              ({ hostname, findings }) =>
                hostname === name && findings.some((each) => each.id === id && !each.tags.includes('Info')),
            );
            if (!CVES.includes(id)) continue;
            const isListedOnce = hosts.filter(({ hostname }) => hostname === name).length === 1;
            if (isListedOnce && showers.some((report) => !wasReplaced(report, feed, earlier)))
              counts.set(feed, 0);
            else if (complete && counts.has(feed)) counts.set(feed, counts.get(feed)! + 1);
            if (resolvedAt !== undefined && before.has(key) && wasOpen)
              for (const count of counts.values()) expect(count).toBeGreaterThanOrEqual(needed);
          }
          earlier.push(latest);
        });
      }),
      { numRuns: upTo(100), examples: [[ONLY_THE_OLD_REPORT_REMAINS, 1]] },
    );
  });

  it('a finding that reappears soon keeps its due date, and a finding that reappears later gets a new due date', async () => {
    await fc.assert(
      fc.property(history, (polls) => {
        walk(polls, memory(), ({ takenAt }, before, after) => {
          for (const [key, was] of before) {
            const now = after.get(key);
            if (was.resolvedAt === undefined || now === undefined || now.resolvedAt !== undefined) continue;
            // A flag or count that was fixed returns for a new update.
            const startsAnew = was.outcome === 'fixed' && [REBOOT_REQUIRED, PENDING_UPDATES].includes(was.id);
            const inTime = !startsAnew && Date.parse(takenAt) - Date.parse(was.resolvedAt) <= REOPEN_MS;

            expect(now.since === was.since).toBe(inTime);
            // A reboot may instead get the later due date of an update that was open.
            const open = [...before.values()].filter(({ resolvedAt }) => resolvedAt === undefined);
            const later = open.flatMap(({ due }) =>
              now.id === 'reboot-required' && due > was.due ? due : [],
            );
            if (inTime && now.rule === was.rule) expect([was.due, ...later]).toContain(now.due);
          }
        });
      }),
      { numRuns: upTo(100), examples: [[SECOND_REBOOT], [RATED_HIGH_AGAIN]] },
    );
  });

  it('an open finding is stored once, keeps its start date unless a flag or count was cleared, and never gets a due date in the past', async () => {
    await fc.assert(
      fc.property(history, (polls) => {
        const site = memory();
        walk(polls, site, ({ takenAt }, before, after) => {
          for (const { cases } of site.rows.values())
            expect(new Set(cases.map(({ id }) => id)).size).toBe(cases.length);
          for (const [key, now] of after) {
            const was = before.get(key);
            const wasCleared = was?.counted && was.seenBy.every((feed) => was.missed?.[feed]?.isFixed);
            if (was?.resolvedAt === undefined && was !== undefined && !wasCleared)
              expect(now.since).toBe(was.since);
            if (was === undefined || now.due < was.due)
              expect(Date.parse(now.due)).toBeGreaterThan(Date.parse(takenAt));
            expect(now.resolvedAt === undefined).toBe(now.seenBy.length > 0);
          }
        });
      }),
      { numRuns: upTo(100) },
    );
  });

  it('evaluating the same poll of a vulnerability feed again changes nothing', async () => {
    await fc.assert(
      fc.property(history, (polls) => {
        const site = memory();
        for (const one of polls) {
          site.see(one);
          const rows = new Map(site.rows);

          expect(site.see(one).next.size).toBe(0);
          expect(site.rows).toEqual(rows);
        }
      }),
      { numRuns: upTo(100), examples: [[REOPENED_REBOOT]] },
    );
  });

  it('a later poll with the same findings changes only time-dependent values', async () => {
    await fc.assert(
      fc.property(history, (polls) => {
        const site = memory();
        for (const one of polls) site.see(one);
        const last = polls.at(-1)!;
        // Long enough for all missing findings to be resolved and deleted.
        for (let n = 1; n <= 30; n += 1) site.see(later(last, n));

        const { rows } = site;
        // Only the time of a second, older report moves on, and a due date may pass.
        const timeless = (row: ServerHistory | null | undefined) => ({
          ...row,
          superseded: null,
          cases: row?.cases.map((one) => ({ ...one, missedDue: null })),
        });
        for (const [id, row] of site.see(later(last, 30.5)).next) {
          expect(row).not.toEqual(rows.get(id));
          expect(timeless(row)).toEqual(timeless(rows.get(id)));
        }
      }),
      { numRuns: upTo(40) },
    );
  });

  it('every server has exactly one state, and the counts of the states add up', async () => {
    await fc.assert(
      fc.property(history, (polls) => {
        const site = memory();
        for (const one of polls) {
          const { counts, servers: evaluated } = site.see(one);
          const sum = Object.values(counts.states).reduce((total, count) => total + count, 0);

          expect([sum, counts.servers, evaluated.size]).toEqual([NAMES.length, NAMES.length, NAMES.length]);
          expect(counts.hosts.matched + counts.hosts.ambiguous + counts.hosts.nobody).toBe(one.hosts.length);
        }
      }),
      { numRuns: upTo(100) },
    );
  });
});

/** The same reports a number of days later. */
function later(last: Poll, days: number): Poll {
  const shift = (at: string) => dayAfter(days, new Date(at)).toISOString();
  return {
    ...last,
    takenAt: shift(last.takenAt),
    hosts: last.hosts.map((each) =>
      each.lastReport === undefined ? each : { ...each, lastReport: shift(each.lastReport) },
    ),
  };
}
