/** Icons of the console, 16 by 16, defined once per page and used by reference. */
import type { Tone } from '../../reports/verdicts.ts';
import { type Html, html } from './html.ts';

/** One shape for each kind of state. The names are also the CSS classes of their colours. */
const TONES = {
  failed: html`<path class="solid" d="M5.2 1.5h5.6l3.7 3.7v5.6l-3.7 3.7H5.2l-3.7-3.7V5.2z"/><path class="cut" d="M5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4"/>`,
  needs: html`<path class="solid" d="M8 1.9l6.4 11.6H1.6z"/><path class="cut" d="M8 6.2v3.2M8 11.6v.1"/>`,
  blocked: html`<circle cx="8" cy="8" r="6.1" stroke-width="1.8"/><path d="M3.8 12.2l8.4-8.4" stroke-width="1.8"/>`,
  running: html`<circle cx="8" cy="8" r="6.25"/><path class="solid" d="M6.6 5.6v4.8L10.5 8z"/>`,
  waits: html`<circle cx="8" cy="8" r="6.25"/><path d="M8 4.6V8l2.3 1.6"/>`,
  held: html`<rect x="1.75" y="1.75" width="12.5" height="12.5" rx="3"/><path d="M5 8h6"/>`,
  maintenance: html`<path d="M13.9 4.6a3.7 3.7 0 0 1-4.9 4.3l-4.4 4.6a1.5 1.5 0 0 1-2.1-2.1L7.1 7a3.7 3.7 0 0 1 4.3-4.9L9.3 4.3l.5 1.9 1.9.5z"/>`,
  skipped: html`<path d="M3 4l4 4-4 4M8.5 4l4 4-4 4"/>`,
  next: html`<circle cx="8" cy="8" r="6.25" stroke-dasharray="2.4 2.5"/>`,
  done: html`<circle class="solid" cx="8" cy="8" r="6.5"/><path class="cut" d="M5.2 8.3l1.9 1.9 3.7-4.2"/>`,
  fine: html`<circle class="solid" cx="8" cy="8" r="2.75" stroke="none"/>`,
} satisfies Record<Tone, Html>;

const SHAPES = {
  ...TONES,
  moon: html`<path d="M13.4 9.6A5.9 5.9 0 0 1 6.4 2.6a5.9 5.9 0 1 0 7 7z"/>`,
  terminal: html`<rect x="1.75" y="2.75" width="12.5" height="10.5" rx="2"/><path d="M4.5 6l2 2-2 2M8.5 10h3"/>`,
  rack: html`<rect x="1.75" y="2.25" width="12.5" height="4.75" rx="1.5"/><rect x="1.75" y="9" width="12.5" height="4.75" rx="1.5"/><path d="M4.5 4.6h.1M4.5 11.4h.1"/>`,
  shield: html`<path d="M8 1.6l5.4 2v4c0 3.4-2.2 5.7-5.4 6.8C4.8 13.3 2.6 11 2.6 7.6v-4zM5.7 8l1.6 1.6 3-3.2"/>`,
  box: html`<path d="M8 1.7l5.6 3v6.6L8 14.3l-5.6-3V4.7zM2.4 4.7L8 7.7l5.6-3M8 7.7v6.6"/>`,
  history: html`<path d="M2 8a6 6 0 1 0 1.9-4.4L2 5.4M2 2.2v3.2h3.2M8 5v3.2l2.2 1.3"/>`,
  sliders: html`<path d="M2 4.5h6.5M12.5 4.5H14M2 11.5h1.5M7.5 11.5H14"/><circle cx="10.5" cy="4.5" r="1.9"/><circle cx="5.5" cy="11.5" r="1.9"/>`,
  book: html`<path d="M8 4.2C6.7 3 4.6 2.6 1.75 2.75v9.5C4.6 12.1 6.7 12.5 8 13.7c1.3-1.2 3.4-1.6 6.25-1.45v-9.5C11.4 2.6 9.3 3 8 4.2zv9.5"/>`,
  search: html`<circle cx="7" cy="7" r="4.75"/><path d="M10.6 10.6L14 14"/>`,
  pause: html`<path d="M5.2 3v10M10.8 3v10" stroke-width="2.2"/>`,
  dots: html`<path d="M3.5 8h.1M8 8h.1M12.5 8h.1" stroke-width="2.2"/>`,
};

export type { Tone };
export type IconName = keyof typeof SHAPES;

/** Fills for charts, so that marks differ in more than their colour. */
const HATCHES = Object.entries({ ok: 'M2 0v4', bad: 'M2 0v4M0 2h4', ask: 'M2 0v4', move: 'M2 0v4' }).map(
  ([name, lines]) =>
    html`<pattern id="hatch-${name}" width="4" height="4" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="4" height="4"/><path d="${lines}"/></pattern>`,
);

/** Not `hidden`, because browsers would then not paint the patterns. */
export const ICON_DEFINITIONS = html`<svg class="defs" aria-hidden="true">${HATCHES}${Object.entries(
  SHAPES,
).map(([name, shape]) => html`<symbol id="i-${name}" viewBox="0 0 16 16">${shape}</symbol>`)}</svg>`;

export function icon(name: IconName): Html {
  return html`<svg class="i ${name}" aria-hidden="true"><use href="#i-${name}"/></svg>`;
}

const URGENCY = Object.keys(TONES);

/** Sort order: failures first, then what needs a person, what is open, and what is done. */
export function byTone(a: { readonly tone: Tone }, b: { readonly tone: Tone }): number {
  return URGENCY.indexOf(a.tone) - URGENCY.indexOf(b.tone);
}
