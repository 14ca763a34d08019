/** The plan of the coming nights: a list with a row for each, and the details for the page of one. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { capitalised } from '../../../../common/text/sentence.ts';
import { captioned, card, link, remark, table } from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { hourAndMinute, onPage } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { campaignWork, formatWork, WORDS } from '../../names/work.ts';
import { hasOnlyDryRuns } from '../../options/timetable.ts';
import { type ComingNight, listComingNights, listRestartsOn } from '../../outlook/fleet/coming-nights.ts';
import { describeComingNight } from '../../outlook/fleet/describe-coming-nights.ts';
import { nightOf } from '../../tables/nights.ts';
import { hypervisorLink, hypervisorLinks } from '../links.ts';
import { maintenancePath } from '../maintenances/maintenance-paths.ts';

const NAMED = 8;

export function comingNightsCard(visit: Visit): HtmlContent {
  const nights = listComingNights(visit.overview);
  if (nights.length === 0) return undefined;
  const row = (night: ComingNight): HtmlContent[] => [
    link(pathTo('nights', night.night), formatDay(new Date(night.night), 'UTC', visit.overview.now)),
    paragraphs(visit, night),
  ];
  return card(
    captioned('Coming nights', describeCertainty(visit)),
    paged(visit, 'coming', nights, (page) => table(['Night of', 'Plan'], page.map(row))),
  );
}

export function planCards(visit: Visit, night: ComingNight): HtmlContent {
  const isCampaignExpected = night.hypervisors.length + night.possibleErasures.length > 0;
  return [
    card('The plan', [
      html`<div class="body section">${paragraphs(visit, night)}</div>`,
      isCampaignExpected && remark(describeCertainty(visit)),
    ]),
    isCampaignExpected && hypervisorsCard(visit, night),
    maintenancesCard(visit, night),
  ];
}

function paragraphs(visit: Visit, night: ComingNight): HtmlContent {
  return describeComingNight(night, NAMED).map((text) => html`<p>${onPage(text, visit)}</p>`);
}

function describeCertainty({ overview }: Visit): string {
  return hasOnlyDryRuns(overview.campaignTimetable)
    ? 'The coming campaigns are only dry runs, so they will reboot nothing.'
    : 'The dates of reboots are a forecast, and can change.';
}

function hypervisorsCard(visit: Visit, night: ComingNight): HtmlContent {
  const { overview, zone } = visit;
  const dates = new Map(overview.hypervisors.map(({ name, plannedFor }) => [name, plannedFor]));
  const [erased, possible] = [new Set(night.erasures), new Set(night.possibleErasures)];
  const row = (name: string): HtmlContent[] => {
    const backAt = dates.get(name);
    const restarts = listRestartsOn(name, overview);
    return [
      hypervisorLink(name),
      possible.has(name)
        ? `Perhaps: ${WORDS.reinstallation.verb}`
        : capitalised(WORDS[campaignWork(erased.has(name))].verb),
      backAt !== undefined && nightOf(backAt, zone) === night.night && hourAndMinute(backAt, zone),
      restarts.length > 0 && formatList(restarts.map((server) => plainName(server))),
    ];
  };
  const names = [...night.hypervisors, ...night.possibleErasures];
  return card(
    captioned('Hypervisors', names.length),
    paged(visit, 'hosts', names, (page) =>
      table(['Hypervisor', 'Work', 'Back by', 'Servers restarted'], page.map(row)),
    ),
  );
}

function maintenancesCard(visit: Visit, { moves, outages }: ComingNight): HtmlContent {
  const { maintenances = [] } = visit.overview;
  const rows = [
    ...moves.map(({ servers, ...one }) => ({ ...one, what: 'To be moved', servers })),
    ...outages.map(({ shutdowns, ...one }) => ({
      ...one,
      work: 'outage' as const,
      what: 'Off',
      servers: shutdowns,
    })),
  ].map(({ run, name, work, hypervisors, what, servers }) => [
    link(
      maintenancePath(maintenances.find((row) => row.run === run)!, maintenances),
      capitalised(formatWork(work, formatSet(name))),
    ),
    hypervisorLinks(hypervisors),
    servers.length > 0 &&
      `${what}: ${formatList(
        servers.map((server) => plainName(server)),
        50,
      )}`,
  ]);
  return rows.length > 0 && card('Outages and retirements', table(['Work', 'Hypervisors', 'Servers'], rows));
}
