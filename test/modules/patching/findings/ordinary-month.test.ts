/** What happens to findings when servers update themselves, wait for a reboot, or are stopped. */
import { describe, expect, it } from 'vitest';
import { closedBy } from '../../../../src/modules/patching/findings/finding-records.ts';
import { isNotifiable } from '../../../../src/modules/patching/notices/notice-triggers.ts';
import type { ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { dayAfter, finding, host, Memory, policy, poll, servers } from '../support/polls.ts';

describe('a list that servers leave when they are patched', () => {
  const NAMES = Array.from({ length: 17 }, (_, n) => `vm${n}`);

  /** Each day lists the first servers, with a report from `reportDay`. Returns what became of the last server. */
  function play(lengths: readonly number[], reportDay = 0) {
    const memory = new Memory({
      servers: servers(...NAMES),
      policy: policy(),
      doubt: { servers: 10, vanishedPercent: 50 },
    });
    const days = lengths.map((length, day) => {
      const hosts = NAMES.slice(0, length).map((name) =>
        host(name, ['CVE-1'], { lastReport: dayAfter(name === 'vm16' ? reportDay : -2).toISOString() }),
      );
      const evaluation = memory.see(poll(dayAfter(day), hosts, { leavesWhenPatched: true }));
      return { ...evaluation, row: memory.rows.get('vm16')! };
    });
    const [previous, last] = [days.at(-2)!, days.at(-1)!];
    const change = {
      after: last.row,
      isDeleted: false,
      at: '',
      leavesWhenPatched: true,
    };
    return {
      doubtedOn: days.flatMap(({ doubted }, day) => (doubted ? day : [])),
      open: last.counts.open,
      closed: closedBy({ history: previous.row, grantOf: () => undefined }, change)[0],
    };
  }
  const PATCHED_NEXT_DAY = { outcome: 'fixed', closedAt: '2026-11-21T09:00:00Z' };

  it.each([
    ['loses most of its servers', [17, 2, 2], { doubtedOn: [], open: 2, closed: PATCHED_NEXT_DAY }],
    ['loses its last server', [17, 1, 0, 0], { doubtedOn: [], open: 0 }],
    ['empties at once', [17, 0, 0, 0], { doubtedOn: [1, 2, 3], open: 17, closed: undefined }],
    ['empties, and lists a host later', [17, 0, 0, 1, 1], { open: 1, closed: PATCHED_NEXT_DAY }],
    ['empties by mistake', [17, 0, 17, 2, 2], { closed: { closedAt: '2026-11-23T09:00:00Z' } }],
  ])('closes the right findings if it %s', (_, lengths, expected) => {
    expect(play(lengths)).toMatchObject(expected);
  });

  it('does not count a server as patched that had stopped reporting', () => {
    expect(play([17, 2, 2], -30).closed?.outcome).toBe('unlisted');
  });
});

it.each<[string, ReportedHost, ReportedHost]>([
  ['the CVE needs a reboot', host('web', ['CVE-1']), host('web', [finding('CVE-1', { needsReboot: true })])],
  ['the server needs a reboot', host('web', ['CVE-1']), host('web', [], { rebootRequired: true })],
  [
    'no updates are pending',
    host('web', [], { securityUpdates: 3 }),
    host('web', [], { securityUpdates: 0, rebootRequired: true }),
  ],
])('keeps the deadline when an update is installed and the feed says that %s', (_, before, after) => {
  const memory = new Memory({ servers: servers('web'), policy: policy() });
  const see = (day: number, entry: ReportedHost) =>
    memory.see(poll(dayAfter(day), [entry])).servers.get('web')!.findings;
  const { due } = see(0, before)[0]!;

  for (const day of [1, 2, 3]) expect(see(day, after).find(({ kind }) => kind === 'reboot')?.due).toBe(due);
});

it.each([
  [undefined, '2026-11-27T17:00:00Z', '2wd'],
  ['recommended', '2026-12-04T17:00:00Z', 'weekly'],
])('with the preset %s, a reboot is due on %s', (preset, due, remind) => {
  const memory = new Memory({ servers: servers('web'), policy: policy({ rules: undefined, preset }) });

  const evaluated = memory.see(poll(dayAfter(0), [host('web', [], { rebootRequired: true })]));

  expect(evaluated.servers.get('web')?.findings).toMatchObject([{ due, rule: { remind } }]);
});

it.each([
  { what: 'is stopped for 30 days', stoppedOn: [1, 1, 2, 30], isReporting: false, due: '2027-01-03' },
  { what: 'is stopped after its deadline', stoppedOn: [20, 30], isReporting: false, due: '2026-12-04' },
  { what: 'runs between the polls', stoppedOn: [1, 2, 30], isReporting: true, due: '2026-12-05' },
])(
  'asks again, with the due date $due, when a server that $what is running',
  ({ stoppedOn, isReporting, due }) => {
    const memory = new Memory({ servers: servers('web'), policy: policy() });
    const see = (day: number, status: 'ACTIVE' | 'SHUTOFF') => {
      const lastReport = dayAfter(isReporting ? day : 0).toISOString();
      const cloud = { servers: [{ ...servers('web')[0]!, status }] };
      return memory
        .see(poll(dayAfter(day), [host('web', ['CVE-1'], { lastReport })]), cloud)
        .servers.get('web')!.findings[0]!;
    };
    see(0, 'ACTIVE');

    for (const day of stoppedOn) expect(isNotifiable(see(day, 'SHUTOFF'))).toBe(false);

    const running = see(31, 'ACTIVE');
    expect([isNotifiable(running), running.due]).toEqual([true, `${due}T17:00:00Z`]);
  },
);
