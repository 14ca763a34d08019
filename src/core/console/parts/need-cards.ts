/** The cards under "Needs attention". No answer is highlighted, so that a page never leans towards disruption. */
import { asSentence } from '../../../common/text/sentence.ts';
import { manualPath } from '../manual/places.ts';
import { eachCard, type OperatorNeed } from '../needs.ts';
import type { Visit } from '../visit.ts';
import { confirmButton, whoMay } from './actions.ts';
import { buttons, link, shortened } from './blocks.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { icon } from './icons.ts';
import { richText } from './report-lines.ts';
import { onPage, whenWithDistance } from './times.ts';

const MAX_CARDS = 5;
const MAX_LINES = 4;
const MAX_NAMES = 8;

/** One card for each cause, with a link to all if some do not fit. */
export function needsSection(visit: Visit, needs: readonly OperatorNeed[]): HtmlContent {
  if (needs.length === 0) return undefined;
  const groups = [...Map.groupBy(needs, ({ cause, headline }) => cause ?? headline).values()].slice(
    0,
    MAX_CARDS,
  );
  return html`<section class="section">
    <h2>Needs attention <small>${needs.length}</small>${groups.length < eachCard(needs).length && html`<small>${link('/needs', 'Show all')}</small>`}</h2>
    ${groups.map(([first, ...others]) => needCard(visit, first!, others))}
  </section>`;
}

export function needCard(visit: Visit, need: OperatorNeed, alike: readonly OperatorNeed[] = []): Html {
  const { tone, headline, lines, otherwise, since, until, forms, source, manual, ways = [] } = need;
  const [firstForm] = [...ways.flatMap(({ form }) => form ?? []), ...forms];
  // The lines of a need with ways on are a summary already.
  const maxLines = ways.length > 0 ? lines.length : MAX_LINES;
  const others = alike
    .slice(0, MAX_NAMES)
    .map(({ source: other }, i) => other && [i > 0 && ', ', link(other[1], other[0])]);
  return html`<article class="need${tone === 'failed' && ' bad'}">${icon(tone)}<div>
    ${since && html`<span class="since">${until && source ? `${source[0]}, since` : 'Since'} ${whenWithDistance(since, visit)}</span>`}
    <h3>${shortened(headline)}</h3>
    ${lines.slice(0, maxLines).map((line) => html`<p>${richText(asSentence(shortened(onPage(line, visit), 600)))}</p>`)}
    ${lines.length > maxLines && html`<p>and ${lines.length - maxLines} more</p>`}
    ${need.origin && html`<p>${need.origin}</p>`}
    <p class="otherwise"><strong>If nobody acts${until && ` by ${whenWithDistance(until, visit)}`}:</strong> ${otherwise}</p>
    ${alike.length > 0 && html`<p><strong>${alike.length} more like this:</strong> ${others}${alike.length > MAX_NAMES && ' …'}</p>`}
    ${ways.length > 0 && html`<ul class="ways">${ways.map(({ label, command, form }) => html`<li><span>${label}: <code>${command}</code></span>${form && confirmButton(visit, form)}</li>`)}</ul>`}
    ${buttons(
      forms.map((form) => confirmButton(visit, form)),
      source &&
        source[1] !== visit.path &&
        html`<a class="button wide" href="${source[1]}">${source[1].startsWith('/runs/') ? 'View run' : `View ${source[0]}`}</a>`,
      manual && html`<a class="button wide" href="${manualPath(manual)}">Read the manual</a>`,
      firstForm && whoMay(visit, firstForm.subject),
    )}
  </div></article>`;
}
