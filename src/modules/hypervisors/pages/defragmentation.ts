/** The memory use of hypervisors before and after a defragmentation. */
import { formatCount, formatList } from '../../../common/format.ts';
import { byName, shortName } from '../../../common/names.ts';
import { captioned, card, remark, table } from '../../../core/console/parts/blocks.ts';
import { asTable, legend, percent } from '../../../core/console/parts/charts.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { paged } from '../../../core/console/parts/lists.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import type { DefragmentEntry, MemoryChange } from '../tables/nights.ts';
import { hypervisorLink } from './links.ts';
import { formatMemoryInGib } from './moves-card.ts';

const MAX_BARS = 24;

export function defragmentationCard(visit: Visit, { emptied, moves, memory }: DefragmentEntry): HtmlContent {
  if (memory.length === 0 || moves[0] === undefined) return undefined;
  const [startedAt] = moves[0];
  const sumArrived = (amount: 'servers' | 'mb'): number =>
    memory.reduce((total, { arrived }) => total + arrived[amount], 0);
  const totalMovedMb = ({ arrived, departed }: MemoryChange): number => arrived.mb + departed.mb;
  const sortByName = (hosts: readonly MemoryChange[]) => hosts.toSorted((a, b) => byName(a.name, b.name));
  const largestChanges = memory.toSorted((a, b) => totalMovedMb(b) - totalMovedMb(a)).slice(0, MAX_BARS);
  const shown = sortByName(largestChanges);
  const bars = (side: 'departed' | 'arrived'): Html[] =>
    shown.map((host) => bar(host, side, side === 'arrived' && emptied.includes(host.name)));
  const emptiedClause = emptied.length === 0 ? '' : ` and emptied ${formatList(emptied.map(shortName), 6)}`;
  const chartLegend = legend({
    stays: 'Stayed in place',
    leaves: 'Moved out',
    arrives: 'Moved in',
    freed: 'Emptied',
  });
  const row = (host: MemoryChange): HtmlContent[] => [
    hypervisorLink(host.name),
    formatMemoryInGib(stayedMb(host) + host.departed.mb),
    formatMemoryInGib(host.afterMb),
    host.departed.servers,
    host.arrived.servers,
  ];
  const titles = ['Hypervisor', 'Memory before', 'Memory after', 'Moved out', 'Moved in'];
  return card(captioned('Defragmentation', when(startedAt, visit)), [
    html`<div>
      <p class="body"><strong>Nightshift migrated ${formatCount(sumArrived('servers'), 'server')} (${formatMemoryInGib(sumArrived('mb'))})${emptiedClause}.</strong></p>
      <div class="compare" aria-hidden="true"><div><h3>Before</h3><ul>${bars('departed')}</ul></div><div><h3>After</h3><ul>${bars('arrived')}</ul></div></div>
      <div class="under">${chartLegend}<small>Bars show memory use. Numbers show how many servers moved.</small></div>
    </div>`,
    memory.length > MAX_BARS &&
      remark(`The chart shows the ${MAX_BARS} largest of ${memory.length} changes.`),
    asTable(
      paged(visit, 'memory', sortByName(memory), (page) => table(titles, page.map(row))),
      'memory' in visit.query,
    ),
  ]);
}

function stayedMb({ afterMb, arrived }: MemoryChange): number {
  return Math.max(0, afterMb - arrived.mb);
}

/** Draws the memory that stayed on a hypervisor, and on top of it the memory that departed or arrived. */
function bar(host: MemoryChange, side: 'departed' | 'arrived', wasEmptied: boolean): Html {
  const { name, capacityMb } = host;
  const { servers, mb: movedMb } = host[side];
  const { sign, mark } = side === 'arrived' ? { sign: '+', mark: 'arrives' } : { sign: '−', mark: 'leaves' };
  const segment = (style: string, belowMb: number, mb: number): HtmlContent =>
    mb > 0 &&
    html`<rect class="${style}" y="${percent(capacityMb - belowMb - mb, capacityMb)}" width="100%" height="${percent(mb, capacityMb)}"/>`;
  const segments = [segment('stays', 0, stayedMb(host)), segment(mark, stayedMb(host), movedMb)];
  return html`<li><b>${servers > 0 && `${sign}${servers}`}</b>
    <svg><rect class="${wasEmptied ? 'freed' : 'room'}" width="100%" height="100%" rx="3"/>${segments}</svg>
    <small>${shortName(name)}</small></li>`;
}
