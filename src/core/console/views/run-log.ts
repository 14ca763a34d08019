/** The log of a run together with its child runs: its end or a search on the page, all of it as a download. */

import { Readable } from 'node:stream';
import { formatLogParts, isOutput } from '../../actions/format-log.ts';
import type { OutputIndex } from '../../actions/output-index.ts';
import { readLog } from '../../actions/queries.ts';
import { isTrouble, searchLog } from '../../actions/search-log.ts';
import type { Engine } from '../../engine/engine.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { around } from '../output/lines.ts';
import { outputLink } from '../output/plain-text.ts';
import { card, link, remark, shortened } from '../parts/blocks.ts';
import { hiddenFields } from '../parts/fields.ts';
import { type Html, html } from '../parts/html.ts';
import { pathTo } from '../parts/links.ts';
import { filterForm, hereWith, offsetOf, searchBox } from '../parts/lists.ts';
import { withShortUuids } from '../parts/run-labels.ts';
import { clockTime } from '../parts/times.ts';
import type { ConsoleDownload, Visit } from '../visit.ts';

const LINES = 100;
/** Each log costs several reads, so those of a larger campaign are searched in portions. */
const CHILD_RUNS = 20;

export async function logCard(
  visit: Visit,
  run: {
    readonly index: OutputIndex;
    readonly children: readonly string[];
    readonly host?: string | undefined;
    readonly isFolded: boolean;
  },
  labelOf: (key: string) => string,
): Promise<Html> {
  const { run: id, events } = run.index;
  const { q: text = '', errors } = visit.query;
  const children = run.children.toReversed();
  const from = offsetOf(visit, 'logs');
  const some = children.slice(from, from + CHILD_RUNS).toReversed();
  const filter = { text, errors: errors !== undefined, limit: LINES };
  // The viewer has the run's own output, so only a search shows it here.
  const own = text === '' && errors === undefined ? events : undefined;
  const { lines, complete } = await searchLog(visit.engine, id, filter, { children: some, own });
  const scope = html`This log includes child runs ${from + 1}–${from + some.length} of ${children.length}, starting with the latest.
    ${from + some.length < children.length && html`${link(`${hereWith(visit, { logs: from + CHILD_RUNS })}#log`, 'Show earlier child runs')}.`}`;
  const items = lines.map((line) => {
    const child = typeof line.run === 'string' && line.run.slice(id.length + 1);
    const { step, text: message } = formatLogParts(line, labelOf);
    return html`<li class="${isOutput(line) && isTrouble(line) ? 'error' : line.level}"><time>${clockTime(line.time, visit.zone)}</time><span>${child && html`<b>${child}</b> `}<i>${shortened(withShortUuids(step))}</i>${step && '  '}${isOutput(line) ? html`<samp data-verbatim>${around(message, text)}</samp>` : shortened(message, 400)}</span></li>`;
  });
  const path = pathTo('runs', id);
  const onlyErrors = html`<label class="tick"><input type="checkbox" name="errors"${errors && ' checked'}>Only warnings and errors</label>`;
  const content = [
    items.length === 0
      ? remark(text || errors ? 'No lines match the filter.' : 'The log is empty.')
      : html`<div class="log" tabindex="0" role="group" aria-label="Log, newest last"><ol>${items}</ol></div>`,
    some.length < children.length && remark(scope),
    remark([
      !complete && 'Earlier lines are not shown. ',
      link(`${path}/log`, 'Download the whole log as JSON'),
      children.length > 0 && [' · ', outputLink(id, 'Output of all hosts and child runs')],
    ]),
  ];
  const controls = [hiddenFields({ host: run.host }), onlyErrors, searchBox(visit, 'Search this log')];
  const form = filterForm(`${path}#log`, controls, 'Search');
  return run.isFolded && own
    ? html`<details class="card" id="log"><summary>Log</summary><div class="body">${form}</div>${content}</details>`
    : html`<div id="log">${card('Log', content, form)}</div>`;
}

export async function logDownload(visit: Visit): Promise<ConsoleDownload> {
  const { id } = await findRunDetails(visit, visit.params.id ?? '');
  const content = Readable.from(logsOfTree(visit.engine, id), { objectMode: false });
  return { fileName: `${id}.ndjson`, type: 'application/x-ndjson', content };
}

async function* logsOfTree(engine: Engine, id: string): AsyncGenerator<Buffer> {
  for await (const { text } of readLog(engine, id)) yield text;
  for (const child of await engine.runs.childIds(id)) yield* logsOfTree(engine, child);
}
