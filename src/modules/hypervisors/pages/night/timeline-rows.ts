/** The rows of a night's timeline: one for each hypervisor, or one for each group of them in a large night. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { shortName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Badge } from '../../../../core/console/parts/blocks.ts';
import { byTone } from '../../../../core/console/parts/icons.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import type { RunBrief } from '../../../../core/engine/runs/runs.ts';
import { Verdict } from '../../names/verdict.ts';
import { hasMoved } from '../../tables/journaled-moves.ts';
import type { DefragmentEntry, MoveSpan, Phase, RebootEntry } from '../../tables/nights.ts';

/** More migrations than this in a row are drawn as one block. */
const MAX_MOVE_BARS = 60;

const BADGES: Readonly<Record<RebootEntry['verdict'], Badge>> = {
  [Verdict.rebooted]: { tone: 'done', word: 'rebooted' },
  [Verdict.failed]: { tone: 'failed', word: 'failed' },
  [Verdict.returnedToService]: { tone: 'held', word: 'returned to service' },
  running: { tone: 'running', word: 'in progress' },
};

const LEFT_DISABLED: Badge = { tone: 'held', word: 'disabled' };

/** What a bar shows. The values are CSS classes. */
export const BarMark = {
  /** The thin line behind the migrations of one hypervisor. */
  wholeDrain: 'looking',
  migration: 'drain',
  failedMigration: 'aborted',
  reboot: 'reboot',
  checks: 'check',
  failedRebootOrChecks: 'check-failed',
  takeover: 'takeover',
} as const;

export type BarMark = (typeof BarMark)[keyof typeof BarMark];

interface Bar {
  readonly mark: BarMark;
  readonly from: EpochMs;
  readonly to: EpochMs;
}

export interface TimelineRow extends Badge {
  readonly name: string;
  readonly href: string | undefined;
  readonly hasBadge: boolean;
  /** Absent in the row of a defragmentation or a group. */
  readonly reboot?: RebootEntry;
  readonly note?: string | undefined;
  /** The number of migrated servers. */
  readonly moved: number;
  readonly from: EpochMs;
  readonly to: EpochMs;
  readonly bars: readonly Bar[];
}

/** Returns the rows in the order in which their work began. `runs` has those that are still stored. */
export function timelineRows(
  entries: readonly (RebootEntry | DefragmentEntry)[],
  { now, runs }: { readonly now: EpochMs; readonly runs: ReadonlyMap<string, Pick<RunBrief, 'recoveredAt'>> },
): TimelineRow[] {
  const rows = entries.flatMap((entry): TimelineRow[] => {
    const bars = listBars(entry, now);
    if (bars.length === 0) return [];
    const label =
      entry.kind === 'reboot'
        ? {
            name: shortName(entry.name),
            ...(entry.isTakenOver ? LEFT_DISABLED : BADGES[entry.verdict]),
            hasBadge: true,
            reboot: entry,
          }
        : ({ name: 'Defragmentation', tone: 'done', word: 'finished', hasBadge: false } as const);
    const takeover = markTakeover(runs.get(entry.run)?.recoveredAt, overallSpan(bars));
    const href = runs.has(entry.run) ? pathTo('runs', entry.run) : undefined;
    return [
      {
        ...label,
        href,
        note: describeRow(entry) ?? (takeover && 'A daemon took over after a crash'),
        moved: countMoved(entry.moves),
        ...overallSpan(bars),
        bars: takeover ? [...bars, takeover] : bars,
      },
    ];
  });
  return rows.toSorted((a, b) => a.from - b.from);
}

/** The time from the first start to the last end. */
export function overallSpan(parts: readonly Pick<Bar, 'from' | 'to'>[]): Pick<Bar, 'from' | 'to'> {
  return { from: Math.min(...parts.map(({ from }) => from)), to: Math.max(...parts.map(({ to }) => to)) };
}

/** A run may have waited for days, so a takeover outside its work is not part of this night. */
function markTakeover(
  recoveredAt: string | undefined,
  { from, to }: Pick<Bar, 'from' | 'to'>,
): Bar | undefined {
  if (recoveredAt === undefined) return undefined;
  const at = Date.parse(recoveredAt);
  return at >= from && at <= to ? { mark: BarMark.takeover, from: at, to: at } : undefined;
}

function listBars(entry: RebootEntry | DefragmentEntry, now: EpochMs): Bar[] {
  const migrations = listMigrationBars(entry, now);
  if (entry.kind === 'defragment') return migrations;
  const { drain, reboot, checks } = entry.phases;
  const unlessFailed = ({ state }: Phase, mark: BarMark) =>
    state === 'failed' ? BarMark.failedRebootOrChecks : mark;
  return [
    ...toBars(drain, BarMark.wholeDrain, now),
    ...migrations,
    ...toBars(reboot, unlessFailed(reboot, BarMark.reboot), now),
    ...toBars(checks, unlessFailed(checks, BarMark.checks), now),
  ];
}

function listMigrationBars(entry: RebootEntry | DefragmentEntry, now: EpochMs): Bar[] {
  const isRunning = entry.kind === 'reboot' && entry.verdict === 'running';
  const bars = entry.moves.map(([from, to, outcome]) => ({
    mark: outcome === 'failed' ? BarMark.failedMigration : BarMark.migration,
    from,
    to: to ?? (isRunning ? now : from),
  }));
  return bars.length > MAX_MOVE_BARS ? mergeBars(bars) : bars;
}

/** A phase that has not begun has no bar. */
function toBars({ state, from, to }: Phase, mark: BarMark, now: EpochMs): Bar[] {
  if (from === undefined) return [];
  return [{ mark, from, to: state === 'running' ? now : (to ?? from) }];
}

/** Merges the successful reboots of each group into one row. All other rows come first, the most urgent at the top. */
export function foldRows(
  rows: readonly TimelineRow[],
  {
    findGroup,
    linkToGroup,
  }: { findGroup: (hypervisor: string) => string; linkToGroup: (group: string) => string },
): TimelineRow[] {
  const { done = [], others = [] } = Object.groupBy(rows, ({ reboot }) =>
    reboot?.verdict === Verdict.rebooted ? 'done' : 'others',
  );
  const folded = [...Map.groupBy(done, ({ reboot }) => findGroup(reboot!.name))].map(
    ([name, members]): TimelineRow => ({
      name,
      href: linkToGroup(name),
      tone: 'done',
      word: `${members.length} rebooted`,
      hasBadge: true,
      moved: members.reduce((sum, { moved }) => sum + moved, 0),
      ...overallSpan(members),
      bars: [
        ...members.flatMap(({ bars }) => mergeBars(bars.filter(({ mark }) => mark === BarMark.migration))),
        ...members.flatMap(({ bars }) =>
          bars.filter(({ mark }) => mark === BarMark.reboot || mark === BarMark.checks),
        ),
      ],
    }),
  );
  return [...others.toSorted(byTone), ...folded];
}

function mergeBars(migrations: readonly Bar[]): Bar[] {
  return migrations.length === 0 ? [] : [{ mark: BarMark.migration, ...overallSpan(migrations) }];
}

function countMoved(moves: readonly MoveSpan[]): number {
  return moves.filter(([, , outcome]) => hasMoved(outcome)).length;
}

function describeRow(entry: RebootEntry | DefragmentEntry): string | undefined {
  if (entry.kind === 'defragment')
    return entry.emptied.length === 0 ? undefined : `Emptied ${formatList(entry.emptied.map(shortName), 2)}`;
  const { drain, reboot, checks } = entry.phases;
  if (checks.state === 'failed') return 'A check failed';
  if (reboot.state === 'failed') return 'The reboot failed';
  if (drain.state === 'failed') return 'The drain was not completed';
  const retried = entry.moves.filter(([, , outcome]) => outcome === 'retried').length;
  return retried === 0 ? undefined : `${formatCount(retried, 'migration was', 'migrations were')} retried`;
}
