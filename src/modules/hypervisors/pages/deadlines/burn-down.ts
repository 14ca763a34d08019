/** The progress of the reboot campaign: how many hypervisors were left after each night, and the forecast. */
import { formatCount, formatDay } from '../../../../common/format.ts';
import { captioned, card, table } from '../../../../core/console/parts/blocks.ts';
import { asTable, shortDay, stackedBar } from '../../../../core/console/parts/charts.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import type { ForecastRecord } from '../../tables/forecasts.ts';
import { type NightTotals, nightOf } from '../../tables/nights.ts';
import { burnDownChart, type CountedNight } from './burn-down-chart.ts';

const MAX_NIGHTS = 45;

/** The nights of the round up to `date`, oldest first. A round ends with a night that leaves nothing to do. */
export function nightsOfRound(nights: ReadonlyMap<string, NightTotals>, date: string): CountedNight[] {
  const counted = [...nights.keys()].toSorted().flatMap((day) => {
    const { left, rebooted = 0, hypervisors = 0 } = nights.get(day) ?? {};
    return left === undefined || day > date ? [] : [{ date: day, left, rebooted, hypervisors }];
  });
  const endOfPreviousRound = counted.slice(0, -1).findLastIndex(({ left }) => left === 0);
  return counted.slice(endOfPreviousRound + 1).slice(-MAX_NIGHTS);
}

export function burnDownCard(
  nights: readonly CountedNight[],
  latestForecast: ForecastRecord | undefined,
  zone: string,
): HtmlContent {
  const [first, last] = [nights[0], nights.at(-1)];
  if (first === undefined || last === undefined) return undefined;
  // A forecast from before the last of these nights does not know what happened in it.
  const forecast =
    latestForecast && nightOf(latestForecast.at, zone) >= last.date ? latestForecast : undefined;
  const undated = Math.min(forecast ? countUndated(forecast) : 0, last.left);
  const chart = burnDownChart(nights, { forecast, undated, zone });
  const doneCount = last.hypervisors - last.left;
  // Each part of the bar is a CSS class with a count: finished, expected to finish, and without a date.
  const parts = [
    ['finished', doneCount],
    ['range', last.left - undated],
    ['pinned', undated],
  ] as const;
  const summary =
    last.left === 0
      ? `No hypervisor was known to need a reboot after the night of ${shortDay(last.date)}.`
      : `${last.left} of ${last.hypervisors} hypervisors were left to do after the night of ${shortDay(last.date)}.`;
  const rows = nights.map(({ date, rebooted, left }) => [shortDay(date), rebooted, left]);
  return card(captioned('Campaign', 'Hypervisors that were left to do after each night'), [
    html`<div class="split">${chart}<div class="aside">
      <div><p class="total">${summary}</p>${stackedBar(parts, last.hypervisors)}</div>
      ${last.left > 0 && describeForecast(forecast, last.left, zone)}
    </div></div>`,
    asTable(table(['Night', 'Rebooted', 'Remaining'], rows)),
  ]);
}

/** Those that need somebody, and those whose date a claim or a reply has opened again. */
function countUndated({ undated, blocked }: ForecastRecord): number {
  return undated?.length ?? blocked;
}

function describeForecast(forecast: ForecastRecord | undefined, left: number, zone: string): HtmlContent {
  if (forecast === undefined)
    return html`<p><strong>There is no current forecast.</strong> Nightshift makes one after each scheduled campaign.</p>`;
  const { blocked, finishAt, latestFinishAt, deadline, onTime } = forecast;
  // During a campaign, the forecast may be from before the night.
  const remaining = Math.min(forecast.remaining, left);
  const day = (at: string): string => formatDay(new Date(at), zone);
  const caveat =
    finishAt && latestFinishAt && day(latestFinishAt) !== day(finishAt)
      ? `If drains are slow or fail, it may take until ${day(latestFinishAt)}.`
      : 'The forecast is based on the schedule and on earlier reboots.';
  const undated = countUndated(forecast);
  const whyUndated =
    blocked === undated
      ? `${blocked === 1 ? 'It' : 'They'} will have to wait until an operator or a server owner acts.`
      : 'The next dry run or campaign renews the forecast.';
  return [
    finishAt &&
      remaining > undated &&
      html`<p><strong>${remaining - undated} more should be done by ${day(finishAt)}.</strong> ${caveat}</p>`,
    undated > 0 &&
      html`<p><strong>${formatCount(undated, 'hypervisor has', 'hypervisors have')} no date yet.</strong> ${whyUndated}</p>`,
    deadline && html`<p><strong>The deadline is ${day(deadline)}.</strong> ${describeProspect(onTime)}</p>`,
  ];
}

function describeProspect(onTime: boolean | null): string {
  if (onTime === null) return 'There is no forecast for it yet.';
  return `The campaign is ${onTime ? 'on track' : 'not on track'} to meet it.`;
}
