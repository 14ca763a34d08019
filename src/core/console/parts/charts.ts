/**
 * The parts of charts. They are SVG with positions in percent, so they fit every width without a script. A chart library
 * would need a script, and style attributes that the security policy forbids.
 */
import { DAY_MS } from '../../../common/time/duration.ts';
import { type Html, type HtmlContent, html } from './html.ts';

const PLOT_HEIGHT = 210;
const DAY_LABELS = 8;
const LABEL_HEIGHT = 14;

/** `part` of `whole` as a length in SVG, between 0% and 100%. */
export function percent(part: number, whole: number): string {
  return `${Number(Math.max(0, Math.min(100, whole > 0 ? (100 * part) / whole : 0)).toFixed(2))}%`;
}

/** `marks` maps the CSS class of each mark to its meaning. `shape` says how the marks are drawn. */
export function legend(marks: Readonly<Record<string, string | false>>, shape: 'bar' | 'line' = 'bar'): Html {
  const items = Object.entries(marks).map(([mark, meaning]) => {
    const sample =
      shape === 'bar'
        ? html`<rect class="${mark}" x="1" y="1" width="18" height="12" rx="2"/>`
        : html`<path class="${mark}" d="M1 7h18"/>`;
    return meaning && html`<li><svg width="20" height="14" aria-hidden="true">${sample}</svg>${meaning}</li>`;
  });
  return html`<ul class="legend keys">${items}</ul>`;
}

/** A horizontal bar of parts, each with the CSS class of its mark. */
export function stackedBar(parts: readonly (readonly [mark: string, amount: number])[], whole: number): Html {
  let before = 0;
  const rects = parts.map(([mark, amount]) => {
    before += amount;
    return (
      amount > 0 &&
      html`<rect class="${mark}" x="${percent(before - amount, whole)}" width="${percent(amount, whole)}" height="100%"/>`
    );
  });
  return html`<svg class="stack" aria-hidden="true">${rects}</svg>`;
}

/** The numbers behind a chart, for screen readers and for those who want exact values. */
export function asTable(content: HtmlContent, isOpen = false): Html {
  return html`<details class="alt"${isOpen && ' open'}><summary>Show as a table</summary>${content}</details>`;
}

/** A date such as `2026-11-24`, and the value on that day. */
export type DayPoint = readonly [day: string, value: number];

interface DayPlot {
  /** What the chart shows, for screen readers. */
  readonly description: string;
  /** `mark` is the CSS class of a line, and `area` that of the area below it. */
  readonly lines: readonly { mark: string; area?: string; points: readonly DayPoint[] }[];
  /** Shapes behind the lines, by their corners. */
  readonly areas?: readonly { mark: string; points: readonly DayPoint[] }[];
  /** A `label` names the latest value of a line. A `note` explains an earlier one, and is hidden on a phone. */
  readonly dots: readonly { point: DayPoint; mark?: string; label?: string; note?: string }[];
  /** A vertical line. */
  readonly limit?: { day: string; label: string } | undefined;
}

export function addDays(day: string, days: number): string {
  return new Date(Date.parse(day) + days * DAY_MS).toISOString().slice(0, 10);
}

/** `24 Nov`. */
export function shortDay(day: string): string {
  const [, date, month] = new Date(day).toUTCString().split(' ');
  return `${Number(date)} ${month}`;
}

/** The smallest round step with which four grid lines reach `highest`. */
function gridStep(highest: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, highest / 4)));
  return (
    [1, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10]
      .map((factor) => factor * power)
      .find((step) => Number.isInteger(step) && 4 * step >= highest) ?? power
  );
}

/** A line chart over days. It needs at least one point. */
export function dayPlot({ description, lines, areas = [], dots, limit }: DayPlot): Html {
  const all = [...lines, ...areas].flatMap(({ points }) => points);
  const days = [...all.map(([day]) => day), ...(limit ? [limit.day] : [])].toSorted();
  const first = days[0]!;
  const daysTo = (day: string): number => Math.round((Date.parse(day) - Date.parse(first)) / DAY_MS);
  const span = Math.max(1, daysTo(days.at(-1)!));
  const step = gridStep(Math.max(...all.map(([, value]) => value)));
  const x = (day: string): string => percent(daysTo(day), span);
  const y = (value: number): number => Math.round(PLOT_HEIGHT * (1 - value / (4 * step)));
  const path = (points: readonly DayPoint[]): string =>
    points.map(([day, value]) => `${Number.parseFloat(x(day))},${y(value)}`).join(' ');

  const grid = [0, 1, 2, 3, 4].map(
    (i) =>
      html`<line class="${i === 0 ? 'base' : 'grid'}" x2="100%" y1="${y(i * step)}" y2="${y(i * step)}"/><text x="-8" y="${y(i * step) + 4}" text-anchor="end">${i * step}</text>`,
  );
  const every = Math.ceil(span / DAY_LABELS);
  const labels = Array.from({ length: Math.floor(span / every) + 1 }, (_, i) => {
    const day = addDays(first, i * every);
    return html`<text${i % 2 === 1 && span > 3 && html` class="minor"`} x="${x(day)}" y="${PLOT_HEIGHT + 20}" text-anchor="middle">${shortDay(day)}</text>`;
  });
  const drawn = lines.map(({ mark, area, points }) => [
    area &&
      html`<polygon class="${area}" points="${path([[points[0]![0], 0], ...points, [points.at(-1)![0], 0]])}"/>`,
    html`<polyline class="${mark}" points="${path(points)}"/>`,
  ]);
  const behind = areas.map(({ mark, points }) => html`<polygon class="${mark}" points="${path(points)}"/>`);
  const isAtEnd = ([day]: DayPoint): boolean => daysTo(day) === span;
  let lastLabelY = Number.NEGATIVE_INFINITY;
  const marked = dots
    .toSorted((a, b) => b.point[1] - a.point[1])
    .map(({ point, mark, label, note }) => {
      const [left, top] = [x(point[0]), y(point[1])];
      // Labels of lines that end close together are moved apart.
      if (label) lastLabelY = Math.max(lastLabelY + LABEL_HEIGHT, top + (isAtEnd(point) ? 4 : -8));
      return html`<circle class="point ${mark}" cx="${left}" cy="${top}" r="${label ? 4.5 : 3}"/>
        ${label && html`<text class="strong ${mark}" x="${left}" dx="10" y="${lastLabelY}">${label}</text>`}
        ${note && html`<text class="note" x="${left}" y="${top - 12}" text-anchor="middle">${note}</text>`}`;
    });
  const needsMargin = dots.some(({ point, label }) => label && isAtEnd(point));
  const vertical =
    limit &&
    html`<line class="deadline" x1="${x(limit.day)}" x2="${x(limit.day)}" y2="100%"/><text class="strong" x="${x(limit.day)}" y="-8" text-anchor="end">${limit.label}</text>`;
  return html`<div class="plot${needsMargin && ' labelled'}"><svg height="${PLOT_HEIGHT}" role="img" aria-label="${description}">${grid}
    <svg viewBox="0 0 100 ${PLOT_HEIGHT}" preserveAspectRatio="none" width="100%" height="${PLOT_HEIGHT}">${behind}${drawn}</svg>
    ${vertical}${marked}${labels}</svg></div>`;
}
