/** The permanent page of a night, the list of nights, and the latest night on the start page. */

import { formatCount, formatDuration } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import {
  badge,
  buttons,
  captioned,
  card,
  empty,
  type Figure,
  figures,
  heading,
  link,
  linkButton,
  shortened,
  table,
} from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import type { Tone } from '../../../core/console/parts/icons.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { paged } from '../../../core/console/parts/lists.ts';
import { needsSection } from '../../../core/console/parts/need-cards.ts';
import { richText } from '../../../core/console/parts/report-lines.ts';
import { hourAndMinute } from '../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { Problem } from '../../../core/http/problem.ts';
import { NOT_REBOOTED_WORDS, nightFigures, nightHeadline, nightTitle } from '../history/night-summary.ts';
import type { HypervisorStatus } from '../state/hypervisor-status.ts';
import { type NotRebooted, nightOf } from '../tables/nights.ts';
import { burnDownCard, nightsOfCampaign } from './burn-down.ts';
import { defragmentationCard } from './defragmentation.ts';
import { hypervisorLinks, nightLink } from './links.ts';
import { readNextSteps } from './next-step.ts';
import { nightTimeline } from './night-timeline.ts';
import { type Night, readNight, readNights } from './read-night.ts';

/** With more rows than this, the start page only links to the timeline. */
const START_PAGE_ROWS = 16;

const TONES: Readonly<Record<NotRebooted['state'], Tone>> = {
  failed: 'failed',
  returned: 'held',
  blocked: 'blocked',
  unknown: 'held',
  disabled: 'held',
  skipped: 'skipped',
  postponed: 'next',
};

export async function nightPage(visit: Visit): Promise<ConsolePage> {
  const { date = '' } = visit.params;
  const isDate = new Date(date).toJSON()?.slice(0, 10) === date;
  if (!isDate)
    throw new Problem('not-found', 'A night is named by the date of its evening, as in /nights/2026-11-24');
  const [nights, night] = await Promise.all([readNights(visit), readNight(visit, date)]);
  const { entries, summary, rows, campaigns, window } = night;
  const previous = [...nights.keys()].findLast((other) => other < date);
  const next = nights.keys().find((other) => other > date);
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
    return { title, body: [head, empty('No maintenance was recorded for this night.')] };

  const time = (at: EpochMs): string => hourAndMinute(new Date(at), visit.zone);
  const runs = new Set(entries.map(({ run }) => run));
  const forecast = next === undefined ? visit.overview.forecast : campaigns[0]?.forecast;
  const body = [
    head,
    needsSection(
      visit,
      visit.overview.needs.filter(({ run = '' }) => runs.has(run)),
    ),
    figures([...nightFigures(summary), ...timeUsed(visit, night)]),
    rows.length > 0 &&
      card(
        captioned(
          'Timeline',
          window && `The maintenance window is from ${time(window.opensAt)} to ${time(window.backBy)}.`,
        ),
        nightTimeline(visit, rows, window),
      ),
    await notRebootedCard(visit, summary.notRebooted, next === undefined),
    campaigns.length > 0 && burnDownCard(nightsOfCampaign(nights, date), forecast, visit.zone),
    entries.map((entry) => entry.kind === 'defragment' && defragmentationCard(visit, entry)),
  ];
  return { title, body };
}

function timeUsed({ zone }: Visit, night: Night): Figure[] {
  const { rows, summary, window } = night;
  if (rows[0] === undefined) return [];
  const [from, to] = [rows[0].from, Math.max(...rows.map((row) => row.to))];

  const [start, end] = [from, to].map((at) => hourAndMinute(new Date(at), zone));
  return [
    {
      label: window ? 'Window used' : 'Duration',
      value: formatDuration(to - from),
      of: window && `of ${formatDuration(window.backBy - window.opensAt)}`,
      note: summary.inProgress.length > 0 ? `Work started at ${start}.` : `Work ran from ${start} to ${end}.`,
    },
  ];
}

/** The next step follows from the present state of a hypervisor, so only the latest night shows it. */
async function notRebootedCard(
  visit: Visit,
  groups: readonly NotRebooted[],
  isLatest: boolean,
): Promise<HtmlContent> {
  const count = groups.flatMap(({ names }) => names).length;
  if (count === 0) return undefined;
  const describeNextStep = await readNextSteps(visit);
  const currentStatuses = new Map<string, HypervisorStatus>(
    isLatest ? visit.overview.hypervisors.map((host) => [host.name, host]) : [],
  );
  // A group is split if its hypervisors have come into different states since the night.
  const nextStepKey = (name: string): string => {
    const { label, state, run } = currentStatuses.get(name) ?? {};
    return state === 'up-to-date' ? state : `${label} ${state} ${run}`;
  };
  const splitGroups = groups.flatMap((group) =>
    [...Map.groupBy(group.names, nextStepKey).values()].map((names) => ({ ...group, names })),
  );
  const row = ({ names, state, why }: NotRebooted): HtmlContent[] => {
    const status = currentStatuses.get(names[0] ?? '');
    return [
      hypervisorLinks(names),
      badge({ tone: TONES[state], word: NOT_REBOOTED_WORDS[state] }),
      richText(asSentence(shortened(why, 600))),
      status && describeNextStep(status),
    ];
  };
  const titles = ['Hypervisor', 'State', 'Reason', 'Next step'];
  return card(
    captioned('Not rebooted', formatCount(count, 'hypervisor')),
    paged(
      visit,
      'left',
      splitGroups,
      (page) => html`<div class="reasons">${table(titles, page.map(row))}</div>`,
    ),
  );
}

export async function nightsPage(visit: Visit): Promise<ConsolePage> {
  const nights = await readNights(visit);
  const newestFirst = [...nights].toReversed();
  const title = 'Nights';
  if (newestFirst[0] === undefined)
    return {
      title,
      body: [
        heading(title),
        empty(
          'No nights have been recorded yet.',
          'A night appears here as soon as Nightshift has worked on a hypervisor.',
        ),
      ],
    };
  const list = paged(visit, 'from', newestFirst, (page) =>
    table(
      ['Night', 'Hypervisors rebooted', 'Still needing a reboot'],
      page.map(([date, { rebooted, left }]) => [nightLink(date), rebooted, left]),
    ),
  );
  const body = [
    heading(title, { lead: 'What Nightshift did to the hypervisors, night by night.' }),
    burnDownCard(nightsOfCampaign(nights, newestFirst[0][0]), visit.overview.forecast, visit.zone),
    card(captioned('All nights', nights.size), list),
  ];
  return { title, body };
}

/** The current night once work has begun, and otherwise the latest one with a record. */
export async function latestNightCard(visit: Visit): Promise<HtmlContent> {
  let date = nightOf(visit.engine.clock.now(), visit.zone);
  let night = await readNight(visit, date);
  if (night.entries.length === 0) {
    const latest = [...(await readNights(visit)).keys()].at(-1);
    if (latest === undefined) return undefined;
    [date, night] = [latest, await readNight(visit, latest)];
  }
  const { rows, summary } = night;
  return card(
    nightTitle(date),
    [
      html`<p class="body">${nightHeadline(summary)}</p>`,
      rows.length > 0 &&
        rows.length <= START_PAGE_ROWS &&
        html`<div class="compact">${nightTimeline(visit, rows, night.window)}</div>`,
    ],
    link(pathTo('nights', date), 'View the night'),
  );
}
