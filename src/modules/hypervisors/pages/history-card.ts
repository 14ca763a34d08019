/** The history on the page of a hypervisor or a server. */

import { toIso } from '../../../common/time/instant.ts';
import { card, link, remark, shortened } from '../../../core/console/parts/blocks.ts';
import { eventList } from '../../../core/console/parts/events.ts';
import { type Html, html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { richText } from '../../../core/console/parts/report-lines.ts';
import { onPage } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import type { DescribedEvent } from '../outlook/history/event.ts';
import { pathOfMaintenanceRun } from './maintenances/maintenance-paths.ts';

export async function historyCard(visit: Visit, events: readonly DescribedEvent[]): Promise<Html> {
  if (events.length === 0) return card('History', remark('No events have been recorded yet.'));
  // The history outlasts its runs.
  const briefs = await visit.engine.runs.briefs([...new Set(events.flatMap(({ run }) => run ?? []))]);
  const runsWithPage = new Set(briefs.map(({ id }) => id));
  const linkOf = ({ run = '', purpose }: DescribedEvent) =>
    purpose?.maintenance === undefined
      ? runsWithPage.has(run) && link(pathTo('runs', run), 'View run')
      : link(pathOfMaintenanceRun(purpose.maintenance), 'View maintenance');
  const shown = events.map((event) => ({
    at: toIso(event.at),
    tone: event.tone,
    text: html`${richText(shortened(onPage(event.text, visit), 400))} ${linkOf(event)}`,
  }));
  return card('History', eventList(visit, shown));
}
