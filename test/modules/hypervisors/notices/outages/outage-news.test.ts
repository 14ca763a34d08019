/** What owners hear as the row of a maintenance changes, and which notices allow a stop. */
import { describe, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import type { Context, StepScope } from '../../../../../src/core/context.ts';
import type { ListEntry } from '../../../../../src/modules/hypervisors/names/list-entry.ts';
import { recordEntry } from '../../../../../src/modules/hypervisors/notices/mails/steps/record-entry.ts';
import { withStopLength } from '../../../../../src/modules/hypervisors/notices/outages/outage-entry.ts';
import { findOutageNews } from '../../../../../src/modules/hypervisors/notices/outages/steps/find-outage-news.ts';
import {
  readToldAt,
  whyNotTold,
} from '../../../../../src/modules/hypervisors/notices/outages/steps/read-outage-notice.ts';
import { judgeUnusedNotice } from '../../../../../src/modules/hypervisors/notices/outcomes/judge-outcome.ts';
import { readOpenRecords } from '../../../../../src/modules/hypervisors/notices/outcomes/steps/read-server-records.ts';
import { findFixedTimes } from '../../../../../src/modules/hypervisors/reboot/maintenance/plan/schedule-moves.ts';
import {
  type HostStage,
  MAINTENANCES,
  type MaintainedServer,
  type Maintenance,
} from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import {
  NOTICE_RECEIPTS,
  OWNER_NOTICES,
} from '../../../../../src/modules/hypervisors/tables/owner-notices.ts';

/** The outage lasts from hour 100 to hour 113, so the last call is at 49.5, and the stop at 99.5. */
const hour = (count: number): number => Date.UTC(2027, 0, 12) + count * HOUR_MS;
const ALICE = 'alice@example.org';
const GOES_OFF = { kind: 'goes-off', cause: { code: 'no-room' } } as const;
const MOVES = { kind: 'moves', to: 'hv9', at: hour(24) } as const;
const LEFT = { kind: 'left-to-you', cause: { code: 'no-room' }, ban: 'locked' } as const;
const STOPPED = { kind: 'stopped', at: hour(99.5), action: null } as const;
const RUNNING = { kind: 'running', at: hour(113) } as const;

interface State extends Partial<MaintainedServer> {
  /** Null for a drain without a date. */
  readonly from?: number | null;
  readonly until?: number;
  readonly stage?: HostStage;
  readonly ignoreLimits?: boolean;
}

function rowOf({
  from = 100,
  until = 113,
  stage = 'planned',
  ignoreLimits = false,
  ...server
}: State): Maintenance {
  const flags = { stopServers: true, ignoreLimits, outsideWindow: false, commands: [] };
  return {
    run: 'drain',
    name: 'hv1',
    by: 'kim',
    reason: 'The power is cut',
    outage:
      from === null
        ? undefined
        : { from: hour(from), closeAt: 0, ...findFixedTimes(hour(from), 48), ...flags },
    until: hour(until),
    since: 0,
    changedAt: 0,
    remindMinutes: 0,
    hosts: { hv1: { stage } },
    servers: { a: { name: 'a', host: 'hv1', ramMb: 1, fate: GOES_OFF, owner: ALICE, ...server } },
  };
}

function openTables() {
  const tables = new Map<string, Map<string, unknown>>();
  let now = hour(0);
  const table = ({ name }: { name: string }) => {
    const rows = tables.get(name) ?? tables.set(name, new Map()).get(name)!;
    return {
      get: async (key: string) => rows.get(key),
      all: async () => new Map(rows),
      set: (key: string, row: unknown) => void rows.set(key, row),
      update: async (key: string, change: (row: unknown) => unknown) =>
        void rows.set(key, change(rows.get(key))),
      delete: (key: string) => void rows.delete(key),
    };
  };
  const scope = { table, hasEnded: async () => true, now: () => new Date(now) } as unknown as StepScope;
  return {
    scope,
    at: (count: number) => ((now = hour(count)), scope),
    /** Returns what is mailed, such as `outage stop`. The relay answers at once. */
    async tell(
      this: void,
      at: number,
      row: Maintenance,
      state: 'accepted' | 'refused' | 'waiting' = 'accepted',
    ) {
      now = hour(at);
      const news = await findOutageNews(scope, row, new Map());
      scope.table(NOTICE_RECEIPTS).set(`mail ${at}`, { state, postedAt: now, at: now });
      for (const one of news)
        await recordEntry({ runId: 'drain' } as Context<unknown>, scope, one, `mail ${at}`);
      return news.flatMap(({ entry, isUnsent }) => (isUnsent ? [] : nameOf(entry))).join();
    },
  };
}

function nameOf(entry: ListEntry): string {
  const detail = 'how' in entry ? entry.how : 'wentOff' in entry && entry.wentOff;
  return [entry.kind, detail, 'isRenewed' in entry && entry.isRenewed && 'renewed'].filter(Boolean).join(' ');
}

type Pass = readonly [at: number, state: State, mailed: string];
const NOTICE: Pass = [0, {}, 'outage stop'];
const PUT_OFF: State = { from: 124, until: 137, off: STOPPED, end: RUNNING };
const BACK: Pass = [113, { off: STOPPED, end: RUNNING, stage: 'back' }, 'running-again'];

it.for<[string, Pass[]]>([
  ['nothing changes', [NOTICE, [24, {}, ''], [100, { off: STOPPED }, ''], BACK, [120, BACK[1], '']]],
  [
    'a server moves in time',
    [
      [0, { fate: MOVES }, ''],
      [50, { fate: MOVES, end: { kind: 'moved', at: hour(24) } }, ''],
    ],
  ],
  [
    'a server was off',
    [
      [50, { fate: { kind: 'was-off' } }, ''],
      [115, { fate: { kind: 'was-off' }, stage: 'late' }, ''],
    ],
  ],
  [
    'a host is known at the end to stay out',
    [
      NOTICE,
      [112, { off: STOPPED, stage: 'late' }, ''],
      [113, { off: STOPPED, stage: 'late' }, 'still-down'],
    ],
  ],
  [
    'a move is late',
    [
      [49, { fate: MOVES }, ''],
      [49.5, { fate: MOVES }, 'outage possible'],
      [70, { fate: MOVES, end: { kind: 'moved', at: hour(70) } }, 'outage-over moved'],
    ],
  ],
  [
    'a late move fails',
    [
      [50, { fate: MOVES }, 'outage possible'],
      [70, {}, 'outage stop'],
    ],
  ],
  [
    'a move fails at the last moment',
    [
      [50, { fate: MOVES }, 'outage possible'],
      [100, { off: STOPPED }, 'down'],
    ],
  ],
  ['room comes and goes', [NOTICE, [24, { fate: MOVES }, ''], [48, {}, '']]],
  [
    'a lock is removed',
    [
      [0, { fate: LEFT }, 'outage left'],
      [24, {}, 'outage stop'],
    ],
  ],
  ['the start moves', [NOTICE, [1, { from: 102 }, 'outage stop renewed'], [2, { from: 102 }, '']]],
  [
    'the end moves after the stop',
    [NOTICE, [101, { off: STOPPED, until: 120 }, 'down'], [115, { off: STOPPED, until: 120 }, '']],
  ],
  [
    'it is called off',
    [NOTICE, [5, { stage: 'back', end: { kind: 'running', at: hour(5) } }, 'outage-over called-off']],
  ],
  [
    'the owner has shut the server down',
    [NOTICE, [24, { fate: { kind: 'was-off' } }, ''], [113, { stage: 'back' }, 'outage-over ended']],
  ],
  [
    'the power is late',
    [
      NOTICE,
      [113.9, { off: STOPPED, stage: 'returning' }, ''],
      [114, { off: STOPPED, stage: 'late' }, 'still-down'],
      [140, { off: STOPPED, stage: 'late' }, ''],
      [150, BACK[1], 'running-again'],
    ],
  ],
  [
    'a server is left running, and Nova is away',
    [
      [0, { fate: LEFT }, 'outage left'],
      [114, { fate: LEFT, stage: 'late' }, 'still-down unknown'],
      [117, { ...BACK[1], off: { ...STOPPED, kind: 'crashed' } }, 'running-again lost-power'],
    ],
  ],
  [
    'a start fails',
    [NOTICE, [113, { off: STOPPED, end: { ...RUNNING, kind: 'failed', why: '' } }, 'still-down']],
  ],
  [
    'somebody else has acted',
    [NOTICE, [113, { off: STOPPED, end: { ...RUNNING, kind: 'left', why: '' } }, 'left-down']],
  ],
  [
    'the outage is put off after the stop',
    [NOTICE, [100, PUT_OFF, 'running-again,outage stop renewed'], [101, PUT_OFF, '']],
  ],
  [
    'the outage is put off while its host is still shutting down',
    [
      NOTICE,
      [99.6, { ...PUT_OFF, end: undefined, stage: 'shutting-down' }, ''],
      [100, PUT_OFF, 'running-again,outage stop renewed'],
    ],
  ],
  [
    'the server is evacuated',
    [
      NOTICE,
      [
        113,
        { off: { ...STOPPED, kind: 'crashed' }, end: { ...RUNNING, kind: 'moved' } },
        'running-again lost-power',
      ],
    ],
  ],
  ['the server is deleted', [NOTICE, [5, { end: { kind: 'deleted', at: hour(5) } }, '']]],
  [
    'a drain without a date or a notice goes well',
    [
      [100, { from: null, off: STOPPED }, ''],
      [113, { ...BACK[1], from: null }, ''],
    ],
  ],
  [
    'such a drain is late',
    [
      [100, { from: null, off: STOPPED }, ''],
      [114, { from: null, off: STOPPED }, 'still-down'],
      [115, { ...BACK[1], from: null }, 'running-again'],
    ],
  ],
])('tells an owner each change once if %s', async ([, passes]) => {
  const { tell } = openTables();
  const mailed: string[] = [];

  for (const [at, state] of passes) mailed.push(await tell(at, rowOf(state)));

  expect(mailed).toEqual(passes.map(([, , expected]) => expected));
});

it('holds the end back while another server of the same owner is about to start', async () => {
  const { tell } = openTables();
  const withSecond = (row: Maintenance, stage: HostStage): Maintenance => ({
    ...row,
    hosts: { ...row.hosts, hv2: { stage } },
    servers: { ...row.servers, b: { ...row.servers['a']!, host: 'hv2', end: undefined } },
  });
  await tell(0, withSecond(rowOf({}), 'planned'));

  expect(await tell(113, withSecond(rowOf(BACK[1]), 'returning'))).toBe('');
  expect(await tell(114, withSecond(rowOf(BACK[1]), 'late'))).toBe('running-again,still-down');
});

describe('the guard before a stop', () => {
  type Mail = readonly [at: number, state: State, relay?: 'accepted' | 'refused' | 'waiting'];

  it.for<[string, boolean, Mail[], State]>([
    ['a notice was delivered in time', true, [[51.5, {}]], {}],
    ['a notice came late', false, [[52, {}]], {}],
    ['a notice came late, with --ignore-limits', true, [[52, {}]], { ignoreLimits: true }],
    ['there was no notice', false, [], {}],
    ['the owner could not be looked up', false, [[0, { owner: undefined }]], {}],
    ['the notice is still in the outbox', false, [[0, {}, 'waiting']], {}],
    ['the notice was refused', false, [[0, {}, 'refused']], {}],
    [
      'a refused notice was repeated in time',
      true,
      [
        [0, {}, 'refused'],
        [24, {}],
      ],
      {},
    ],
    [
      'a refused notice was repeated late',
      false,
      [
        [0, {}, 'refused'],
        [60, {}],
      ],
      {},
    ],
    [
      'new dates have overtaken a notice in the outbox',
      true,
      [
        [0, {}, 'waiting'],
        [24, { from: 102 }],
      ],
      { from: 102 },
    ],
    [
      'only the conditional notice came in time',
      true,
      [
        [50, { fate: MOVES }],
        [90, {}],
      ],
      {},
    ],
    [
      'the start has moved back',
      true,
      [
        [0, {}],
        [90, { from: 102 }],
      ],
      { from: 102 },
    ],
    [
      'the start has moved forward, with a late mail',
      false,
      [
        [0, {}],
        [60, { from: 98 }],
      ],
      { from: 98 },
    ],
    [
      'the outage was put off after the stop',
      true,
      [
        [0, {}],
        [100, PUT_OFF],
      ],
      { from: 124 },
    ],
    ['the start has moved forward, without a mail', false, [[0, {}]], { from: 98 }],
  ])('if %s, allows it: %s', async ([, isAllowed, mails, state]) => {
    const { tell, at } = openTables();
    for (const [sentAt, then, relay] of mails) await tell(sentAt, rowOf(then), relay);
    const row = rowOf(state);
    const scope = at((state.from ?? 100) - 0.5);

    expect((await whyNotTold(scope, row, { id: 'a', name: 'a' }, 48)) === undefined).toBe(isAllowed);
    const isPlanned = ((await readToldAt(scope, row))['a'] ?? Infinity) <= row.outage!.noticeBy;
    expect(isPlanned).toBe(isAllowed && !state.ignoreLimits);
  });
});

describe('the notice of a drain without a date', () => {
  const stop = { kind: 'stop', server: { id: 'a', name: 'a' }, from: hour(48) } as const;
  const work = { kind: 'maintenance', hypervisor: 'hv1' } as const;
  const noticeUntil = (until: number) =>
    ({
      email: ALICE,
      by: 'user',
      at: hour(0),
      run: 'first',
      work,
      entry: withStopLength(stop, hour(until), hour(0)),
    }) as const;

  it('names the end, or the length if that end comes before the notice period is over', () => {
    expect(noticeUntil(113).entry).toEqual({ ...stop, until: hour(113) });
    expect(noticeUntil(4).entry).toEqual({ ...stop, offForMs: 4 * HOUR_MS });
  });

  it('gets no outcome from a campaign while the maintenance keeps the server off', async () => {
    const { scope } = openTables();
    scope.table(OWNER_NOTICES).set('a', noticeUntil(113));
    expect(await readOpenRecords(scope, {})).toHaveLength(1);

    scope.table(MAINTENANCES).set('drain', rowOf({ from: null, stage: 'ready', off: STOPPED }));

    expect(await readOpenRecords(scope, {})).toEqual([]);
  });

  it('is withdrawn once its end has passed', () => {
    const judge = (at: number) => judgeUnusedNotice(noticeUntil(113), work, { isRunOver: true }, hour(at));

    expect([judge(112), judge(113)]).toEqual([undefined, 'postponed']);
  });

  it.for([
    [113, 113, ''],
    [113, 120, 'down'],
    [14, 113, ''],
    [4, 113, 'down'],
  ] as const)(
    'with the end %d is corrected if the real one is %d: "%s"',
    async ([announced, until, mailed]) => {
      const { tell, scope } = openTables();
      scope.table(OWNER_NOTICES).set('a', noticeUntil(announced));

      expect(await tell(100, rowOf({ from: null, until, off: STOPPED }))).toBe(mailed);
      expect(await tell(113, rowOf({ ...BACK[1], from: null, until }))).toBe('running-again');
    },
  );
});
