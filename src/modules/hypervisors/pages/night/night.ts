/** The permanent page of a night with its plan or its record, the list of nights, and the latest night on the start page. */

import { formatDuration } from '../../../../common/format.ts';
import { compareText } from '../../../../common/text/compare-text.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  buttons,
  captioned,
  card,
  empty,
  type Figure,
  figures,
  heading,
  itemList,
  link,
  linkButton,
  table,
} from '../../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { needsSection } from '../../../../core/console/parts/need-cards.ts';
import { hourAndMinute, when } from '../../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../../core/console/visit.ts';
import { Problem } from '../../../../core/http/problem.ts';
import {
  describeDayWork,
  nightFigures,
  nightHeadline,
  nightTitle,
} from '../../campaign/reports/night-summary.ts';
import { listComingNights, nightFrom } from '../../outlook/fleet/coming-nights.ts';
import { nightOf } from '../../tables/nights.ts';
import { burnDownCard, nightsOfRound } from '../deadlines/burn-down.ts';
import { defragmentationCard } from '../defragmentation.ts';
import { nightLink } from '../links.ts';
import { MAINTENANCES_PATH } from '../maintenances/maintenance-paths.ts';
import { comingNightsCard, planCards } from './coming-nights-card.ts';
import { nightTimeline } from './night-timeline.ts';
import { notRebootedCard } from './not-rebooted-card.ts';
import { type Night, readNight, readNights } from './read-night.ts';
import { overallSpan } from './timeline-rows.ts';

export async function nightPage(visit: Visit): Promise<ConsolePage> {
  const { date = '' } = visit.params;
  const isValidDate = new Date(date).toJSON()?.slice(0, 10) === date;
  if (!isValidDate)
    throw new Problem('not-found', 'A night is named by the date of its evening, as in /nights/2026-11-24');
  const [nights, night] = await Promise.all([readNights(visit), readNight(visit, date)]);
  const { entries, summary, timeline, campaigns, window } = night;
  const coming = listComingNights(visit.overview);
  const plan = coming.find((one) => one.night === date);
  const dates = [...nights.keys(), ...coming.map((one) => one.night)].toSorted(compareText);
  const previous = dates.findLast((other) => other < date);
  const next = dates.find((other) => other > date);
  const title = nightTitle(date);
  const head = heading(title, {
    trail: link('/nights', 'Nights'),
    lead: entries.length > 0 && html`<strong>${nightHeadline(summary)}</strong>`,
    aside: buttons(
      previous && linkButton(pathTo('nights', previous), 'Previous night'),
      next && linkButton(pathTo('nights', next), 'Next night'),
    ),
  });
  if (entries.length === 0)
    return {
      title,
      body: [head, plan ? planCards(visit, plan) : emptyNight(visit, date), dayCard(visit, night)],
    };

  const time = (at: EpochMs): string => hourAndMinute(at, visit.zone);
  const runs = new Set(entries.map(({ run }) => run));
  const isLatestNight = nights.keys().every((other) => other <= date);
  const forecast = isLatestNight ? visit.overview.forecast : campaigns[0]?.forecast;
  const body = [
    head,
    needsSection(
      visit,
      visit.overview.needs.filter(({ run = '' }) => runs.has(run)),
    ),
    figures([...nightFigures(summary), ...timeUsed(visit, night)]),
    timeline.length > 0 &&
      card(
        captioned(
          'Timeline',
          window && `The maintenance window is from ${time(window.opensAt)} to ${time(window.backBy)}.`,
        ),
        nightTimeline(visit, timeline, window),
      ),
    await notRebootedCard(visit, summary, { isLatestNight }),
    campaigns.length > 0 && burnDownCard(nightsOfRound(nights, date), forecast, visit.zone),
    entries.map((entry) => entry.kind === 'defragment' && defragmentationCard(visit, entry)),
    plan && planCards(visit, plan),
    dayCard(visit, night),
  ];
  return { title, body };
}

function emptyNight({ overview }: Visit, date: string): HtmlContent {
  return date >= nightFrom(overview.now, overview)
    ? empty('Nothing is planned for this night.')
    : empty(
        'No reboot and no defragmentation was recorded for this night.',
        'Drains, outages and retirements have their own pages.',
        linkButton(MAINTENANCES_PATH, 'Maintenance'),
      );
}

function dayCard(visit: Visit, { byDay }: Night): HtmlContent {
  const items = byDay.flatMap((entry) => {
    if (entry.kind === 'campaign') return [];
    const from = entry.kind === 'reboot' ? entry.phases.drain.from : entry.moves[0]?.[0];
    const name = link(pathTo('runs', entry.run), entry.kind === 'reboot' ? entry.name : 'Defragmentation');
    return { name, detail: describeDayWork([entry]), aside: from === undefined ? '' : when(from, visit) };
  });
  return (
    items.length > 0 &&
    card(captioned('By day', 'People started this work outside the maintenance window.'), itemList(items))
  );
}

function timeUsed({ zone }: Visit, night: Night): Figure[] {
  const { timeline, summary, window } = night;
  if (timeline.length === 0) return [];
  const { from, to } = overallSpan(timeline);
  const [start, end] = [from, to].map((at) => hourAndMinute(at, zone));
  return [
    {
      label: window ? 'Window used' : 'Duration',
      value: formatDuration(to - from),
      of: window && `of ${formatDuration(window.backBy - window.opensAt)}`,
      note: summary.inProgress.length > 0 ? `Work started at ${start}.` : `Work ran from ${start} to ${end}.`,
    },
  ];
}

export async function nightsPage(visit: Visit): Promise<ConsolePage> {
  const nights = await readNights(visit);
  const newestFirst = [...nights].toReversed();
  const title = 'Nights';
  const latestDate = [...nights.keys()].at(-1);
  if (latestDate === undefined)
    return {
      title,
      body: [
        heading(title),
        comingNightsCard(visit),
        empty(
          'No nights have been recorded yet.',
          'A night appears here as soon as Nightshift has worked on a hypervisor.',
        ),
      ],
    };
  const list = paged(visit, 'from', newestFirst, (page) =>
    table(
      ['Night', 'Hypervisors done', 'Left to do'],
      page.map(([date, { rebooted, left }]) => [nightLink(date), rebooted, left]),
    ),
  );
  const body = [
    heading(title, { lead: 'What Nightshift plans and what it did, night by night.' }),
    comingNightsCard(visit),
    burnDownCard(nightsOfRound(nights, latestDate), visit.overview.forecast, visit.zone),
    card(captioned('Past nights', nights.size), list),
  ];
  return { title, body };
}

/** The current night once work has begun, and otherwise the latest one with a record. */
export async function latestNightCard(visit: Visit): Promise<HtmlContent> {
  let date = nightOf(visit.engine.clock.now(), visit.zone);
  let night = await readNight(visit, date);
  const earlier = night.entries.length > 0 ? [] : [...(await readNights(visit)).keys()];
  while (night.entries.length === 0) {
    const latest = earlier.pop();
    if (latest === undefined) return undefined;
    [date, night] = [latest, await readNight(visit, latest)];
  }
  const { summary } = night;
  const rows = [...nightFigures(summary), ...timeUsed(visit, night)].map(({ label, value, of, note }) => ({
    name: label,
    aside: html`<b>${value}</b> ${of}`,
    detail: note,
  }));
  return card(
    nightTitle(date),
    [html`<p class="body">${nightHeadline(summary)}</p>`, itemList(rows)],
    link(pathTo('nights', date), 'View the night'),
  );
}
