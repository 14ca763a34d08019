/** A run on many hosts as a grid of hosts and steps, next to the output of one host. */
import { formatCount } from '../../../common/format.ts';
import { formatLogMessage } from '../../actions/format-log.ts';
import { searchFor } from '../../actions/listing.ts';
import { searchLog } from '../../actions/search-log.ts';
import type { JournalEntry } from '../../engine/job.ts';
import { badge, captioned, card, remark, shortened } from '../parts/blocks.ts';
import type { HostGrid, HostRow } from '../parts/host-grid.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { icon, type Tone } from '../parts/icons.ts';
import { filterForm, hereWith, paged, searchBox } from '../parts/lists.ts';
import { clockTime, timeBetween } from '../parts/times.ts';
import type { Visit } from '../visit.ts';

const OUTPUT_LINES = 300;
/** With more steps than this, cells show only their icons. */
const MAX_WORDED_STEPS = 6;

const RESULTS: Readonly<Record<JournalEntry['state'], readonly [Tone, string]>> = {
  done: ['done', 'Succeeded'],
  skipped: ['skipped', 'Skipped'],
  failed: ['failed', 'Failed'],
  unknown: ['needs', 'Unknown'],
  begun: ['running', 'Started'],
};

export async function hostsSection(visit: Visit, run: string, grid: HostGrid): Promise<Html> {
  const matches = searchFor(visit.query.filter ?? '');
  const shown = grid.hosts.filter(({ name }) => matches(name));
  const selected = grid.hosts.find(({ name }) => name === visit.query.host) ?? shown[0] ?? grid.hosts[0]!;
  return html`<div class="cols halves">${gridCard(visit, grid, shown, selected)}${await outputCard(visit, run, selected)}</div>`;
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
    <th scope="row"><a href="${hereWith(visit, { host: host.name })}#output"${host === selected && html` aria-current="true"`}>${host.name}</a></th>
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
    shown.length === 0 ? remark('No host matches the filter.') : paged(visit, 'hosts', shown, matrix),
    filterForm(visit.path, searchBox(visit, 'Host name', 'filter')),
  );
}

function cell(step: JournalEntry | undefined): Html {
  if (step === undefined) return html`<span class="result is-idle"><span class="word">Not run</span></span>`;
  const [tone, word] = RESULTS[step.state];
  const took = tone === 'done' && timeBetween(step.startedAt, step.endedAt, '<1 s');
  return html`<span class="result is-${tone}">${icon(tone)}<span class="word">${took && html`<span class="unseen">${word} in </span>`}${took || word}</span></span>`;
}

async function outputCard(visit: Visit, run: string, host: HostRow): Promise<Html> {
  const filter = { text: '', errors: false, host: host.name, limit: OUTPUT_LINES };
  const { lines, complete } = await searchLog(visit.engine, run, filter, []);
  const shown =
    [...host.steps].find(([, { state }]) => state === 'failed')?.[0] ?? [...host.steps.keys()].at(-1);
  const sections = [...host.steps].map(([name, step]): HtmlContent => {
    const [tone, word] = RESULTS[step.state];
    const took = timeBetween(step.startedAt, step.endedAt);
    const items = lines
      .filter((line) => line.step === step.key)
      .map((entry) => {
        const { stream: _, ...line } = entry;
        const text = formatLogMessage(line, () => '');
        return html`<li class="${line.level}"><time>${clockTime(line.time, visit.zone)}</time><span>${shortened(text, 1000)}</span></li>`;
      });
    return html`<details class="step"${name === shown && ' open'}>
      <summary><span class="named">${icon(tone)}${name}</span><small>${word}${took && ` after ${took}`}</small></summary>
      ${items.length === 0 ? remark(step.why ?? 'This step produced no output.') : html`<div class="log" tabindex="0" role="group" aria-label="Output of ${name}"><ol>${items}</ol></div>`}
    </details>`;
  });
  const content = [
    sections,
    host.why && host.tone !== 'done' && remark(shortened(host.why, 1000)),
    !complete && remark(`Only the last ${formatCount(lines.length, 'line is', 'lines are')} shown.`),
  ];
  return html`<div id="output" class="output">${card(`Output from ${host.name}`, content)}</div>`;
}
