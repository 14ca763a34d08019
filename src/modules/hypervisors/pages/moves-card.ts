/** The servers that a run has moved, by name, each with its destination and its place in time. */

import { formatCount } from '../../../common/format.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunView } from '../../../core/console/console-module.ts';
import {
  type Badge,
  badge,
  captioned,
  card,
  link,
  shortened,
  table,
  withDetail,
} from '../../../core/console/parts/blocks.ts';
import { percent } from '../../../core/console/parts/charts.ts';
import { csvDownload } from '../../../core/console/parts/csv-download.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { paged } from '../../../core/console/parts/lists.ts';
import { clockTime, timeBetween } from '../../../core/console/parts/times.ts';
import type { ConsoleDownload, Visit } from '../../../core/console/visit.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { findRunDetails } from '../../../core/http/find-run.ts';
import { type JournaledMove, listMovesIn } from '../tables/journaled-moves.ts';
import type { MoveOutcome } from '../tables/nights.ts';
import { hypervisorLink, serverLink } from './links.ts';

const BADGES: Readonly<Record<MoveOutcome, Badge>> = {
  failed: { tone: 'failed', word: 'failed' },
  running: { tone: 'running', word: 'in progress' },
  pending: { tone: 'next', word: 'waiting' },
  migrated: { tone: 'done', word: 'migrated' },
  retried: { tone: 'done', word: 'migrated on retry' },
  cold: { tone: 'done', word: 'cold-migrated' },
  'moved-stopped': { tone: 'done', word: 'moved while stopped' },
  stopped: { tone: 'held', word: 'shut down' },
  gone: { tone: 'skipped', word: 'no longer running here' },
  stayed: { tone: 'skipped', word: 'not migrated' },
};

export function formatMemoryInGib(mb: number): string {
  return `${Number((mb / 1024).toFixed(mb < 10 * 1024 ? 1 : 0)).toLocaleString('en')} GiB`;
}

/** The page of a run that moves servers without rebooting a hypervisor. */
export const MOVES_VIEW: RunView = {
  sections: async (visit, { state }, journal) => ({
    wide: movesCard(visit, listMovesIn(journal, { isDrainOver: isOver(state) })),
  }),
};

export function movesCard(visit: Visit, moves: readonly JournaledMove[]): HtmlContent {
  if (moves.length === 0) return undefined;
  const now = visit.engine.clock.now().getTime();
  const times = moves.flatMap((move) => findSpan(move, now) ?? []);
  const totalSpan = [Math.min(...times), Math.max(...times)] as const;
  const row = (move: JournaledMove): HtmlContent[] => [
    serverLink(move),
    move.destination && hypervisorLink(move.destination),
    move.ramMb !== undefined && formatMemoryInGib(move.ramMb),
    move.from && clockTime(move.from, visit.zone),
    timelineBar(move, totalSpan, now),
    timeBetween(move.from, move.to),
    withDetail(badge(BADGES[move.outcome]), describeProblems(move)),
  ];
  const failedFirst = moves.toSorted(
    (a, b) => Number(b.outcome === 'failed') - Number(a.outcome === 'failed'),
  );
  const titles = ['Server', 'Destination', 'Memory', 'Started', 'Timeline', 'Duration', 'Outcome'];
  const memory = formatMemoryInGib(moves.reduce((sum, { ramMb = 0 }) => sum + ramMb, 0));
  return card(
    captioned('Migrations', `${formatCount(moves.length, 'server')} with ${memory} of memory`),
    paged(
      visit,
      'moves',
      failedFirst,
      (page) => html`<div class="tight moves">${table(titles, page.map(row))}</div>`,
    ),
    link(`${visit.path}/migrations.csv`, 'Export CSV'),
  );
}

type Span = readonly [from: EpochMs, to: EpochMs];

/** Returns undefined if the move has not begun. */
function findSpan({ from, to, outcome }: JournaledMove, now: EpochMs): Span | undefined {
  if (from === undefined) return undefined;
  const isRunning = to === undefined && outcome === 'running';
  return [Date.parse(from), isRunning ? now : Date.parse(to ?? from)];
}

/** Shows where a move lies within the time of all moves. Even the shortest gets a hundredth of the width. */
function timelineBar(move: JournaledMove, [start, end]: Span, now: EpochMs): HtmlContent {
  const span = findSpan(move, now);
  if (span === undefined) return undefined;
  const [from, to] = span;
  const totalMs = end - start;
  const width = percent(Math.max(to - from, totalMs / 100), totalMs);
  return html`<svg class="when" aria-hidden="true"><line class="grid" x2="100%" y1="7" y2="7"/>
      <rect class="${move.outcome === 'failed' ? 'aborted' : 'drain'}" x="${percent(from - start, totalMs)}" y="1" width="${width}" height="12" rx="2"/></svg>`;
}

export async function movesCsv(visit: Visit): Promise<ConsoleDownload> {
  const { id, state } = await findRunDetails(visit, visit.params.id ?? '');
  const rows = listMovesIn(await visit.engine.runs.journal(id), { isDrainOver: isOver(state) }).map(
    (move) => {
      const { name, source, destination, ramMb, from, to, outcome } = move;
      const cells = [
        name,
        move.id,
        source,
        destination,
        ramMb,
        from,
        to,
        BADGES[outcome].word,
        describeProblems(move),
      ];
      return cells.map((cell) => String(cell ?? ''));
    },
  );
  const columns = [
    'server',
    'id',
    'source',
    'destination',
    'memory (MiB)',
    'started',
    'ended',
    'outcome',
    'details',
  ];
  return csvDownload('migrations.csv', columns, async () => ({ rows, next: undefined }));
}

function describeProblems({ why, attempts = [] }: JournaledMove): string {
  if (why !== undefined) return shortened(why, 400);
  return attempts
    .map(({ to, status }) =>
      to === undefined
        ? 'Nova refused an earlier attempt.'
        : `An attempt to migrate it to ${to} ${status === 'cancelled' ? 'was aborted' : 'failed'}.`,
    )
    .join(' ');
}
