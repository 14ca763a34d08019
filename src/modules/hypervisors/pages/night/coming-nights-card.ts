/** The plan for the coming nights, with a row for each. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { captioned, card, table, withDetail } from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { formatText } from '../../../../core/reports/text.ts';
import {
  type ComingNight,
  describeComingOutage,
  listComingNights,
} from '../../outlook/fleet/coming-nights.ts';
import { hypervisorLinks } from '../links.ts';

export function comingNightsCard(visit: Visit): HtmlContent {
  const { overview, zone } = visit;
  const nights = listComingNights(overview);
  if (nights.length === 0) return undefined;
  const row = ({ night, hypervisors, restarts, outages }: ComingNight): HtmlContent[] => [
    formatDay(new Date(night), 'UTC', overview.now),
    hypervisors.length > 0 && withDetail(hypervisors.length, hypervisorLinks(hypervisors, Infinity)),
    restarts.length > 0 && withDetail(restarts.length, formatList(restarts)),
    outages.length > 0 &&
      outages.map((outage) => html`<p>${formatText(describeComingOutage(outage), zone)}</p>`),
  ];
  return card(
    captioned('Coming nights', 'The dates of reboots are a forecast, and can change.'),
    paged(visit, 'coming', nights, (page) =>
      table(['Night of', 'Hypervisors', 'Servers restarted', 'Outages'], page.map(row)),
    ),
  );
}
