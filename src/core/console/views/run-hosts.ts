/** A run on many hosts as a grid of hosts and steps, from which the host of the output viewer is chosen. */
import { isSameHost } from '../../../common/names.ts';
import { searchFor } from '../../actions/listing.ts';
import type { JournalEntry } from '../../engine/job.ts';
import { badge, captioned, card, remark, shortened } from '../parts/blocks.ts';
import { hiddenFields } from '../parts/fields.ts';
import { type HostGrid, type HostRow, STEP_RESULTS } from '../parts/host-grid.ts';
import { type Html, html } from '../parts/html.ts';
import { icon } from '../parts/icons.ts';
import { withQuery } from '../parts/links.ts';
import { filterForm, paged, searchBox } from '../parts/lists.ts';
import { timeBetween } from '../parts/times.ts';
import type { Visit } from '../visit.ts';

/** With more steps than this, cells show only their icons. */
const MAX_WORDED_STEPS = 6;

/**
 * The host whose output is shown: the one that she has chosen, or else the most urgent one that matches the filter. A live
 * update names the host that is `shown`, and leaves that one only for a failure.
 */
export function selectedHost({ query }: Visit, { hosts }: HostGrid): HostRow | undefined {
  const matches = searchFor(query.filter ?? '');
  const [chosen, shown] = [query.host, query.shown].map(
    (wanted) =>
      hosts.find(({ name }) => name === wanted) ?? hosts.find(({ name }) => isSameHost(name, wanted ?? '')),
  );
  const urgent = hosts.find(({ name }) => matches(name)) ?? hosts[0];
  const isTroubled = (host: HostRow | undefined): boolean =>
    host?.tone === 'failed' || host?.tone === 'needs';
  return chosen ?? (isTroubled(urgent) && !isTroubled(shown) ? urgent : (shown ?? urgent));
}

export function hostsSection(visit: Visit, grid: HostGrid, selected: HostRow): Html {
  const matches = searchFor(visit.query.filter ?? '');
  const shown = grid.hosts.filter(({ name }) => matches(name));
  return html`<div id="hosts">${gridCard(visit, grid, shown, selected)}</div>`;
}

/** The totals of the steps count all hosts, whereas the rows are those in `shown`. */
function gridCard(
  visit: Visit,
  { steps, hosts }: HostGrid,
  shown: readonly HostRow[],
  selected: HostRow,
): Html {
  const head = steps.map((step) => {
    const begun = hosts
      .flatMap((host) => host.steps.get(step) ?? [])
      .filter(({ state }) => state !== 'skipped');
    const done = begun.filter(({ state }) => state === 'done').length;
    return html`<th scope="col">${step}<small>${done} of ${begun.length}<span class="unseen"> succeeded</span></small></th>`;
  });
  const row = (host: HostRow): Html => html`<tr class="${host === selected && 'selected'}">
    <th scope="row"><a href="${withQuery(visit.path, { host: host.name, filter: visit.query.filter, hosts: visit.query.hosts })}#output"${host === selected && html` aria-current="true"`}>${breakable(host.name)}</a></th>
    ${
      host.steps.size === 0 && host.why
        ? html`<td colspan="${steps.length}" class="quiet">${shortened(host.why)}</td>`
        : steps.map((step) => html`<td>${cell(host.steps.get(step))}</td>`)
    }</tr>`;
  const byState = Map.groupBy(shown, ({ word }) => word);
  const matrix = (some: readonly HostRow[]): Html => {
    const groups = [...Map.groupBy(some, ({ word }) => word)].map(
      ([word, members]) => html`<tbody>
        <tr class="group"><th colspan="${steps.length + 1}" scope="rowgroup">${badge(members[0]!)} <span class="quiet">${byState.get(word)?.length}</span></th></tr>
        ${members.map(row)}</tbody>`,
    );
    return html`<table class="matrix${steps.length > MAX_WORDED_STEPS && ' dense'}"><thead><tr><th scope="col">Host</th>${head}</tr></thead>${groups}</table>`;
  };
  return card(
    captioned('Hosts', shown.length < hosts.length ? `${shown.length} of ${hosts.length}` : hosts.length),
    shown.length === 0
      ? remark('No host matches the filter.')
      : paged({ path: visit.path, query: { ...visit.query, host: selected.name } }, 'hosts', shown, matrix),
    filterForm(`${visit.path}#hosts`, [
      hiddenFields({ host: selected.name }),
      searchBox(visit, 'Host name', 'filter'),
    ]),
  );
}

/** A name that is too long for its column continues after a dot. */
function breakable(name: string): Html[] {
  return name.split(/(?<=\.)/).map((part, i) => html`${i > 0 && html`<wbr>`}${part}`);
}

function cell(step: JournalEntry | undefined): Html {
  if (step === undefined) return html`<span class="result is-idle"><span class="word">Not run</span></span>`;
  const [tone, word] = STEP_RESULTS[step.state];
  const took = tone === 'done' && timeBetween(step.startedAt, step.endedAt, '<1 s');
  return html`<span class="result is-${tone}">${icon(tone)}<span class="word">${took && html`<span class="unseen">${word} in </span>`}${took || word}</span></span>`;
}
