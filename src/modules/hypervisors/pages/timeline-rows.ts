/** The rows of a night's timeline: one for each hypervisor, or one for each group of them in a large night. */
import { formatCount, formatList } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Badge } from '../../../core/console/parts/blocks.ts';
import { byTone } from '../../../core/console/parts/icons.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { hasMoved } from '../drain/story-moves.ts';
import { Verdict } from '../names/verdict.ts';
import type { DefragmentEntry, MoveSpan, Phase, RebootEntry } from '../tables/nights.ts';

/** More migrations than this in a row are drawn as one block. */
const MAX_MOVE_BARS = 60;

const VERDICTS: Readonly<Record<RebootEntry['verdict'], Badge>> = {
  [Verdict.rebooted]: { tone: 'done', word: 'rebooted' },
  [Verdict.failed]: { tone: 'failed', word: 'failed' },
  [Verdict.returnedToService]: { tone: 'held', word: 'returned to service' },
  running: { tone: 'running', word: 'in progress' },
};

/** The mark is a CSS class, and `looking` is the thin line behind a whole drain. */
type Bar = readonly [mark: string, from: EpochMs, to: EpochMs];

export interface TimelineRow extends Badge {
  readonly name: string;
  readonly href: string | undefined;
  readonly hasBadge: boolean;
  /** Absent in the row of a defragmentation or a group. */
  readonly reboot?: RebootEntry;
  readonly note?: string | false;
  /** The number of migrated servers. */
  readonly moved: number;
  readonly from: EpochMs;
  readonly to: EpochMs;
  readonly bars: readonly Bar[];
}

/** Returns the rows in the order in which their work began. Only the runs in `runsWithPage` still have a page. */
export function timelineRows(
  entries: readonly (RebootEntry | DefragmentEntry)[],
  { now, runsWithPage }: { readonly now: EpochMs; readonly runsWithPage: ReadonlySet<string> },
): TimelineRow[] {
  const rows = entries.flatMap((entry): TimelineRow[] => {
    const bars = listBars(entry, now);
    if (bars.length === 0) return [];
    const label =
      entry.kind === 'reboot'
        ? { name: shortName(entry.name), ...VERDICTS[entry.verdict], hasBadge: true, reboot: entry }
        : ({ name: 'Defragmentation', tone: 'done', word: 'finished', hasBadge: false } as const);
    const href = runsWithPage.has(entry.run) ? pathTo('runs', entry.run) : undefined;
    const from = Math.min(...bars.map(([, start]) => start));
    const to = Math.max(...bars.map(([, , end]) => end));
    return [{ ...label, href, note: describeRow(entry), moved: countMoved(entry.moves), from, to, bars }];
  });
  return rows.toSorted((a, b) => a.from - b.from);
}

function listBars(entry: RebootEntry | DefragmentEntry, now: EpochMs): Bar[] {
  const isOpen = entry.kind === 'reboot' && entry.verdict === 'running';
  const moveBars = entry.moves.map(
    ([from, to, outcome]): Bar => [
      outcome === 'failed' ? 'aborted' : 'drain',
      from,
      to ?? (isOpen ? now : from),
    ],
  );
  const moves = moveBars.length > MAX_MOVE_BARS ? mergeBars(moveBars) : moveBars;
  if (entry.kind === 'defragment') return moves;
  const phaseBars = (mark: string, { state, from, to }: Phase): Bar[] => {
    if (from === undefined) return [];
    const end = state === 'running' ? now : Date.parse(to ?? from);
    // A failed drain keeps its thin line, because the bars of its migrations show the failure.
    const showsFailure = state === 'failed' && mark !== 'looking';
    return [[showsFailure ? 'check-failed' : mark, Date.parse(from), end]];
  };
  const { drain, reboot, checks } = entry.phases;
  return [
    ...phaseBars('looking', drain),
    ...moves,
    ...phaseBars('reboot', reboot),
    ...phaseBars('check', checks),
  ];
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
      from: Math.min(...members.map(({ from }) => from)),
      to: Math.max(...members.map(({ to }) => to)),
      bars: [
        ...members.flatMap(({ bars }) => mergeBars(bars.filter(([mark]) => mark === 'drain'))),
        ...members.flatMap(({ bars }) => bars.filter(([mark]) => mark === 'reboot' || mark === 'check')),
      ],
    }),
  );
  return [...others.toSorted(byTone), ...folded];
}

function mergeBars(moves: readonly Bar[]): Bar[] {
  if (moves[0] === undefined) return [];
  const [, start] = moves[0];
  return [['drain', start, Math.max(...moves.map(([, , end]) => end))]];
}

function countMoved(moves: readonly MoveSpan[]): number {
  return moves.filter(([, , outcome]) => hasMoved(outcome)).length;
}

function describeRow(entry: RebootEntry | DefragmentEntry): string | false {
  if (entry.kind === 'defragment')
    return entry.emptied.length > 0 && `Emptied ${formatList(entry.emptied.map(shortName), 2)}`;
  const { drain, reboot, checks } = entry.phases;
  if (checks.state === 'failed') return 'A check failed';
  if (reboot.state === 'failed') return 'The reboot failed';
  if (drain.state === 'failed') return 'The drain was not completed';
  const retried = entry.moves.filter(([, , outcome]) => outcome === 'retried').length;
  return retried > 0 && `${formatCount(retried, 'migration was', 'migrations were')} retried`;
}
