/** The stored rows of a fleet of any size after a week of campaigns, for looking at the console's charts. */
import { randomFrom } from '../../../../src/common/random.ts';
import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { CAMPAIGN_JOB } from '../../../../src/modules/hypervisors/names/jobs.ts';
import { FORECASTS, type StoredForecast } from '../../../../src/modules/hypervisors/tables/forecasts.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import {
  type MoveSpan,
  NIGHTS,
  type NightEntry,
  nightTable,
  type RebootEntry,
} from '../../../../src/modules/hypervisors/tables/nights.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import {
  HYPERVISOR_LOADS,
  SERVER_LISTS,
  type StoredServer,
} from '../../../../src/modules/hypervisors/tables/servers.ts';
import type { DailyCounts } from '../../../../src/modules/patching/reports/finding-counts.ts';
import { PATCH_DAILY_COUNTS } from '../../../../src/modules/patching/tables.ts';

const CAPACITY = { ramMb: 384 * 1024, vcpus: 128, diskGb: 3500 };
const FAILURE = 'the hypervisor failed its checks: only 1 of the 2 links in bond0 is up';

/** Rows by table and key. The latest night is that of `date`, and a third of the fleet is rebooted in it. */
export function pastNights(size: number, date: string): Record<string, Record<string, Json>> {
  const random = randomFrom(7);
  const opens = Date.parse(`${date}T22:00Z`);
  const at = (minutes: number): string => new Date(opens + minutes * MINUTE_MS).toISOString();
  const day = (offset: number): string => new Date(opens + offset * DAY_MS).toISOString().slice(0, 10);
  const names = Array.from({ length: size }, (_, i) => `hv${String(i + 1).padStart(size > 99 ? 4 : 2, '0')}`);
  const [earlier, tonight, later] = [0, 1, 2].map((third) => names.filter((_, i) => i % 3 === third));
  const rackSize = size > 99 ? 25 : 6;
  const rowsOf = <Row extends Json>(some: readonly string[], row: (name: string, i: number) => Row) =>
    Object.fromEntries(some.map((name, i) => [name, row(name, i)]));

  const ms = (minute: number): number => Date.parse(at(minute));
  const spans = (from: number, count: number): MoveSpan[] =>
    Array.from({ length: count }, (_, i) => [ms(from + 2.5 * i), ms(from + 2.5 * i + 2.4), 'migrated']);
  const reboots = tonight!.map((name, i): RebootEntry => {
    const [start, moves, hasFailed] = [50 + (310 * i) / tonight!.length, i < 2 ? 0 : 8 + (i % 3), i === 5];
    const phase = (from: number, to: number) =>
      ({ state: 'done', from: ms(start + from), to: ms(start + to) }) as const;
    const drained = 2.5 * moves;
    return {
      kind: 'reboot',
      run: `expired~${name}`,
      name,
      verdict: hasFailed ? 'failed' : 'done',
      why: hasFailed ? FAILURE : 'rebooted in 12 min',
      moves: spans(start, moves),
      phases: {
        disable: phase(0, 0),
        drain: phase(0, drained),
        reboot: phase(drained, drained + 8),
        checks: { ...phase(drained + 8, drained + 12), state: hasFailed ? 'failed' : 'done' },
        enable: hasFailed ? { state: 'skipped' } : phase(drained + 12, drained + 12),
      },
    };
  });
  const left = later!.length + 1;
  const none = { servers: 0, mb: 0 };
  const some = { servers: 6, mb: 96 * 1024 };
  const others: NightEntry[] = [
    {
      kind: 'campaign',
      run: 'expired',
      endedAt: ms(400),
      window: { opensAt: ms(0), startBy: ms(360), backBy: ms(420) },
      notRebooted: [
        { names: later!.slice(0, 1), state: 'blocked', why: '2 servers cannot be moved (PCI passthrough)' },
        { names: later!.slice(1), state: 'postponed', why: 'The campaign stopped. The window has closed' },
      ],
    },
    {
      kind: 'defragment',
      run: 'expired-defragmentation',
      emptied: tonight!.slice(0, 2),
      moves: spans(0, 18),
      memory: [...tonight!.slice(0, 2), ...earlier!.slice(0, 2)].map((name, i) => ({
        name,
        capacityMb: CAPACITY.ramMb,
        ...(i < 2
          ? { afterMb: 0, arrived: none, departed: some }
          : { afterMb: 280 * 1024, arrived: some, departed: none }),
      })),
    },
  ];
  const servers = rowsOf(names, (name, n) =>
    Array.from(
      { length: 4 + Math.floor(16 * random()) },
      (_, i): StoredServer => ({
        id: `${name}-${i}`,
        name: `${['web', 'db', 'notebook'][i % 3]}-${20 * n + i}`,
        projectId: 'p',
        project: ['genomics', 'climate'][i % 2],
        status: 'ACTIVE',
        ramMb: 16 * 1024,
        vcpus: 4,
        pinned: name === later![0] && i < 2 ? 'PCI passthrough' : undefined,
      }),
    ),
  );
  const forecast: StoredForecast = {
    at: at(400),
    run: 'expired',
    remaining: left,
    blocked: 2,
    finishAt: at(3 * 24 * 60),
    latestFinishAt: at(6 * 24 * 60),
    daysLeft: 3,
    deadline: at(8 * 24 * 60),
    onTime: false,
    headline: `Forecast: ${left} hypervisors are left.`,
    dates: rowsOf(names, () => Date.parse(at(3 * 24 * 60))),
    sections: [],
    lines: [],
  };
  const offsets = Array.from({ length: 60 }, (_, i) => -i).filter((offset) => offset !== -20);
  return {
    [LAST_SEEN.name]: rowsOf(names, (_, i) => {
      const kernels = { running: i % 3 === 0 ? '6.1.0-28' : '6.1.0-27', next: '6.1.0-28', bootId: 'b' };
      return {
        at: at(0),
        up: true,
        zone: `az${1 + Math.floor((i * (size > 99 ? 4 : 2)) / size)}`,
        aggregates: [`rack-${1 + Math.floor(i / rackSize)}`],
        servers: servers[names[i]!]!.length,
        roles: [{ name: 'ceph', label: 'Ceph OSDs' }],
        answer: { need: i % 3 === 0 ? 'no' : 'yes', why: `${kernels.running} runs`, at: at(0), ...kernels },
      };
    }),
    [SERVER_LISTS]: servers,
    [HYPERVISOR_LOADS.name]: rowsOf(names, (name) => {
      const { length } = servers[name]!;
      const used = { ramMb: length * 16 * 1024, vcpus: 4 * length, diskGb: 80 * length };
      return { at: at(401), servers: length, capacity: CAPACITY, used };
    }),
    [REBOOTS.name]: rowsOf(tonight!, (_, i) => {
      const { verdict, why, run } = reboots[i]!;
      return {
        at: at(400),
        verdict: verdict === 'done' ? 'done' : 'failed',
        why,
        run,
        kernel: '6.1.0-28',
        took: [],
      };
    }),
    [NIGHTS]: Object.fromEntries(
      [-6, -5, -2, -1, 0].map((offset, i) => [
        day(offset),
        i === 4
          ? { hypervisors: size, left, rebooted: reboots.length - 1 }
          : {
              hypervisors: size,
              left: size - Math.round(((i + 1) * size) / 12),
              rebooted: Math.round(size / 12),
            },
      ]),
    ),
    [nightTable(date).name]: Object.fromEntries(
      [...reboots, ...others].map((entry) => [entry.run, nightTable(date).toStored(entry)]),
    ),
    [FORECASTS]: { [CAMPAIGN_JOB]: forecast },
    [PATCH_DAILY_COUNTS]: Object.fromEntries(
      offsets.map((offset) => [
        day(offset),
        {
          open: 48 - ((offset + 60) % 25),
          overdue: 5 - Math.trunc(offset / 8),
          mostCommonNew: `CVE-2026-${1060 + offset}`,
        } satisfies DailyCounts,
      ]),
    ),
  };
}
