/** The chart of how many hypervisors were left after each night, with the forecast and the deadline. */

import { localDay } from '../../../../common/time/local-time.ts';
import { addDays, type DayPoint, dayPlot, legend } from '../../../../core/console/parts/charts.ts';
import { type Html, html } from '../../../../core/console/parts/html.ts';
import type { ForecastRecord } from '../../tables/forecasts.ts';
import { type NightTotals, nightOf } from '../../tables/nights.ts';

export type CountedNight = Required<NightTotals> & { readonly date: string };

interface Outlook {
  readonly forecast: ForecastRecord | undefined;
  /** How many hypervisors have no date, because somebody has to act. */
  readonly undated: number;
  readonly zone: string;
}

export function burnDownChart(nights: readonly CountedNight[], outlook: Outlook): Html {
  const first = nights[0]!;
  const last = nights.at(-1)!;
  const leftAtStart = first.left + first.rebooted;
  const start: DayPoint = [addDays(first.date, -1), leftAtStart];
  const latest: DayPoint = [last.date, last.left];
  // The count stays level on the nights without a campaign.
  const actual = nights.flatMap(({ date, left }, i): DayPoint[] => [
    [addDays(date, -1), nights[i - 1]?.left ?? leftAtStart],
    [date, left],
  ]);
  const lines: { mark: string; area?: string; points: DayPoint[] }[] = [
    { mark: 'actual', area: 'area', points: actual },
  ];
  const dots = [start, ...nights.slice(0, -1).map(({ date, left }): DayPoint => [date, left])];

  const { end, deadline, areas } = plotForecast(last, outlook);
  if (end !== undefined) {
    lines.push({ mark: 'likely', points: [latest, end] });
    dots.push(end);
  }
  const plot = dayPlot({
    description: `The number of hypervisors that need a reboot went from ${leftAtStart} to ${last.left}.`,
    areas,
    lines,
    dots: [
      ...dots.map((point) => ({ point })),
      { point: latest, mark: 'latest', label: `${last.left} left` },
    ],
    limit: deadline === undefined ? undefined : { day: deadline, label: 'Deadline' },
  });
  const lineLegend = legend({ actual: 'Actual', likely: end !== undefined && 'Forecast' }, 'line');
  const areaLegend = legend(Object.fromEntries(areas.map(({ mark, title }) => [mark, title])));
  return html`<div>${plot}<div class="under together">${lineLegend}${areas.length > 0 && areaLegend}</div></div>`;
}

/** Returns what the chart shows after the last night: the likely end, the deadline and the shaded areas. */
function plotForecast({ date, left }: CountedNight, { forecast, undated, zone }: Outlook) {
  // Texts and the chart of the deadline name calendar days, also for work that ends after midnight.
  const toComingDay = (at: string | null | undefined): string | undefined =>
    at && left > undated && nightOf(at, zone) > date ? localDay(Date.parse(at), zone) : undefined;
  const likelyEnd = toComingDay(forecast?.finishAt);
  const slowEnd = toComingDay(forecast?.latestFinishAt);
  const deadline = forecast?.deadline ? localDay(Date.parse(forecast.deadline), zone) : undefined;
  const lastDay = [date, likelyEnd, slowEnd, deadline]
    .filter((day) => day !== undefined)
    .toSorted()
    .at(-1)!;

  const areas: { mark: string; title: string; points: DayPoint[] }[] = [];
  if (slowEnd !== undefined && slowEnd !== likelyEnd)
    areas.push({
      mark: 'range',
      title: 'If drains are slow',
      points: [
        [date, left],
        [likelyEnd ?? date, undated],
        [slowEnd, undated],
      ],
    });
  if (undated > 0 && lastDay > date)
    areas.push({
      mark: 'undated',
      title: 'No date yet',
      points: [
        [date, 0],
        [date, undated],
        [lastDay, undated],
        [lastDay, 0],
      ],
    });
  const end: DayPoint | undefined = likelyEnd === undefined ? undefined : [likelyEnd, undated];
  return { end, deadline, areas };
}
