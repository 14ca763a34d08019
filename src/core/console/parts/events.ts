/** A history as a list of dated events. */

import { formatCount } from '../../../common/format.ts';
import type { Visit } from '../visit.ts';
import { capitalised } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { icon, type Tone } from './icons.ts';
import { paged } from './lists.ts';
import { when } from './times.ts';

const OPEN_EVENTS = 10;

export interface DatedEvent {
  readonly at: string;
  readonly tone: Tone;
  readonly text: HtmlContent;
}

/** Newest first. All but the latest are folded away. */
export function eventList(visit: Visit, events: readonly DatedEvent[]): Html {
  const sorted = events.toSorted((a, b) => b.at.localeCompare(a.at));
  const earlier = sorted.slice(OPEN_EVENTS);
  const list = (some: readonly DatedEvent[]): Html => {
    const items = some.map(
      ({ at, tone, text }) =>
        html`<li><time datetime="${at}">${capitalised(when(at, visit))}</time>${icon(tone)}<p>${text}</p></li>`,
    );
    return html`<ol class="events">${items}</ol>`;
  };
  const folded =
    earlier.length > 0 &&
    html`<details class="alt"${visit.query.earlier !== undefined && ' open'}><summary>Show ${formatCount(earlier.length, 'earlier event')}</summary>${paged(visit, 'earlier', earlier, list)}</details>`;
  return html`${list(sorted.slice(0, OPEN_EVENTS))}${folded}`;
}
