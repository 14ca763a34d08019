/**
 * The output viewer on the page of a run. All its state is in the address: `host` and `step`, the selected `lines`, the
 * text to `find` or `show=errors`, and `from` or `to` for the lines that are in view.
 */
import { formatCount } from '../../../common/format.ts';
import { isSameHost } from '../../../common/names.ts';
import { shortHash } from '../../../common/text/short-hash.ts';
import { sum } from '../../../common/totals.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { card, link, remark, shortened } from '../parts/blocks.ts';
import { hiddenFields } from '../parts/fields.ts';
import { type HostGrid, type HostRow, STEP_RESULTS } from '../parts/host-grid.ts';
import { type Html, type HtmlContent, html } from '../parts/html.ts';
import { icon } from '../parts/icons.ts';
import { type LinkQuery, withQuery } from '../parts/links.ts';
import { filterForm, searchBox } from '../parts/lists.ts';
import { timeBetween } from '../parts/times.ts';
import type { Visit } from '../visit.ts';
import { excerptOf, parseLineRange, withContext } from './excerpts.ts';
import { type LineMarks, numberedLines } from './lines.ts';
import { outputLink, outputPath } from './plain-text.ts';
import { type OutputSection, sectionToOpen } from './sections.ts';

export interface ShownOutput {
  readonly run: Pick<RunDetails, 'id' | 'state' | 'failedStep'>;
  readonly sections: readonly OutputSection[];
  readonly grid: HostGrid | undefined;
  readonly host: HostRow | undefined;
  readonly hasLog: boolean;
}

type Viewer = Visit & ShownOutput;

/** The latest steps come with their last lines even while they are folded. The others are a link away. */
const FOLDED = { steps: 15, lines: 40 };
const MATCHES_SHOWN = 50;
const HOSTS_OFFERED = 8;
const MAX_SEARCH_LENGTH = 200;
const NO_LOG = 'The log of this run has expired, or is on another machine.';

export async function outputViewer(visit: Visit, shown: ShownOutput): Promise<HtmlContent> {
  const viewer = { ...visit, ...shown };
  const { run, sections, host, query } = viewer;
  if (sections.length === 0 && host === undefined && query.step === undefined) return undefined;
  const hasLines = sections.some(({ output }) => output.count > 0);
  const hasFailedStep = sections.some(({ entry }) => entry?.state === 'failed');
  const content = [
    hostChoice(viewer),
    isSearching(visit) ? await searchResults(viewer) : await steps(viewer),
    host?.why && host.tone !== 'done' && !hasFailedStep && remark(shortened(host.why, 1000)),
    html`<div class="body tools quiet">
      ${hasLines && html`<label class="tick"><input type="checkbox" id="wrap-lines" checked>Wrap lines</label><label class="tick"><input type="checkbox" id="show-times">Show times</label>`}
      ${hasLines && link(outputPath(run.id, { host: host?.name, download: 1 }), host ? `Download all output from ${host.name}` : 'Download all output')}
      ${outputLink(run.id, host ? 'Output of all hosts' : 'Output of all steps')}
    </div>`,
  ];
  const title = host ? `Output from ${host.name}` : 'Output';
  return html`<div id="output" data-host="${host?.name}">${card(title, content, hasLines && searchForm(viewer))}</div>`;
}

export function isSearching({ query }: Visit): boolean {
  return query.find !== undefined || query.show === 'errors';
}

/** The viewer with only these parameters, on the same host. */
function addressOf({ path, host }: Viewer, query: LinkQuery = {}): string {
  const address = withQuery(path, { host: host?.name, ...query });
  return query.lines === undefined ? `${address}#output` : address;
}

function searchForm(viewer: Viewer): Html {
  const errors = sum(viewer.sections.map(({ output }) => output.errors.length));
  const controls = [
    errors > 0 &&
      viewer.query.show !== 'errors' &&
      html`<a class="failed" href="${addressOf(viewer, { show: 'errors' })}">${formatCount(errors, 'error')}</a>`,
    hiddenFields({ host: viewer.host?.name }),
    searchBox(viewer, 'Search the output', 'find'),
  ];
  return filterForm(`${viewer.path}#output`, controls, 'Find');
}

/** The most urgent hosts. The grid has all. */
function hostChoice(viewer: Viewer): HtmlContent {
  const { grid: { hosts = [] } = {}, host, query } = viewer;
  if (host === undefined || hosts.length < 2) return undefined;
  const offered = [...new Set([...hosts.slice(0, HOSTS_OFFERED), host])].map((one) => {
    const href = addressOf(viewer, { host: one.name, find: query.find, show: query.show });
    return html`<a href="${href}" title="${one.word}"${one === host && html` aria-current="true"`}>${icon(one.tone)}${one.name}</a>`;
  });
  const others = hosts.length - offered.length;
  return html`<nav class="body chips" aria-label="Output by host">${offered}${others > 0 && link('#hosts', `${others} more`)}</nav>`;
}

async function steps(viewer: Viewer): Promise<HtmlContent> {
  const { sections, query, run, host } = viewer;
  const isOtherHost = host !== undefined && !isSameHost(query.host ?? host.name, host.name);
  const linked = isOtherHost ? undefined : sections.find(({ name }) => name === query.step);
  const opened = linked ?? sectionToOpen(sections, run.failedStep);
  const blocks = sections.map(async (section, i) => {
    const isOpen = section === opened;
    const isLeftOut = !isOpen && i < sections.length - FOLDED.steps && section.output.count > 0;
    const content = isLeftOut
      ? remark(link(addressOf(viewer, { step: section.name }), 'Show the output'))
      : await excerpt(viewer, section, { isOpen, asked: section === linked ? query : {} });
    return stepBlock(viewer, section, { isOpen, content });
  });
  const isLost = query.step !== undefined && !linked?.output.count && query.lines !== undefined;
  return [
    isLost &&
      remark(viewer.hasLog ? 'This run has no output for the host and the step in this link.' : NO_LOG),
    await Promise.all(blocks),
  ];
}

function stepBlock(
  viewer: Viewer,
  section: OutputSection,
  { isOpen, content, found }: { isOpen: boolean; content: HtmlContent; found?: string },
): Html {
  const { title, entry, output, selection } = section;
  const [tone, word] = entry ? STEP_RESULTS[entry.state] : (['fine', 'Before the resume'] as const);
  const took = entry && timeBetween(entry.startedAt, entry.endedAt);
  const facts = [
    `${word}${took ? ` after ${took}` : ''}`,
    viewer.host && selection.host === undefined && 'once for all hosts',
    found ?? (output.count > 0 && formatCount(output.count, 'line')),
  ];
  return html`<details class="step" id="step-${idOf(section)}"${isOpen && ' open'}>
    <summary><span class="named">${icon(tone)}${title}</span><small>${facts.filter(Boolean).join(' · ')}</small></summary>
    ${content}
  </details>`;
}

function idOf({ name, selection }: OutputSection): string {
  return shortHash(JSON.stringify([name, selection.host]));
}

function marksOf({ host, zone }: Viewer, { name, output }: OutputSection): LineMarks {
  return { query: withQuery('', { host: host?.name, step: name }), zone, errors: new Set(output.errors) };
}

async function excerpt(
  viewer: Viewer,
  section: OutputSection,
  { isOpen, asked }: { readonly isOpen: boolean; readonly asked: Visit['query'] },
): Promise<HtmlContent> {
  const { name: step, entry, output, selection } = section;
  const { count } = output;
  const isRunning = entry?.state === 'begun' && !isOver(viewer.run.state);
  const whyEmpty = viewer.hasLog ? 'This step produced no output.' : NO_LOG;
  if (count === 0) return remark(entry?.why ?? (isRunning ? 'No output yet.' : whyEmpty));
  const wanted = parseLineRange(asked.lines);
  const selected = wanted && wanted.first <= count ? wanted : undefined;
  const isPaging = (asked.from ?? asked.to) !== undefined;
  const failure = entry?.state === 'failed' ? output.errors.at(-1) : undefined;
  const urgent = selected?.first ?? failure;
  const range = excerptOf(count, asked, urgent, isOpen ? undefined : FOLDED.lines);
  const lines = await output.read(range, range.near);
  const [first, last] = [lines[0]?.number ?? 1, lines.at(-1)?.number ?? count];
  const focus = isPaging ? range.near : urgent;
  const here = (query: LinkQuery): string => addressOf(viewer, { step, lines: asked.lines, ...query });
  const content = [
    first > 1 && moreLink('earlier', here({ to: first - 1 }), formatCount(first - 1, 'earlier line')),
    numberedLines(lines, { ...marksOf(viewer, section), selected, focus }),
    last < count && moreLink('later', here({ from: last + 1 }), formatCount(count - last, 'later line')),
  ];
  const isCut = first > 1 || last < count;
  return html`${box(section, content)}<p class="body tools quiet">
    ${asked.lines !== undefined && !selected && `This step has no line ${shortened(asked.lines, 20)}.`}
    ${isRunning && html`<span class="following">${icon('running')} Following</span><a class="follow" href="${withQuery(viewer.path, { host: viewer.host?.name })}#output">Follow</a>`}
    ${isCut && link(addressOf(viewer, { step, from: 1 }), 'Go to the start')}
    ${isCut && link(addressOf(viewer, { step, to: count }), 'Go to the end')}
    ${outputLink(viewer.run.id, 'Open the whole text', selection)}
  </p>`;
}

function box(section: OutputSection, content: HtmlContent, kind = ''): Html {
  return html`<div class="printed ${kind}" id="lines-${idOf(section)}" tabindex="0" role="group" aria-label="Output of ${section.title}"><div>${content}</div></div>`;
}

/** The script follows it by itself when it scrolls into view. */
function moreLink(side: 'earlier' | 'later', href: string, what: string): Html {
  return html`<a class="more ${side}" href="${href}">Show ${what}</a>`;
}

async function searchResults(viewer: Viewer): Promise<HtmlContent> {
  const { sections, query } = viewer;
  const searched = query.find?.slice(0, MAX_SEARCH_LENGTH) ?? '';
  const results = [];
  for (const section of sections) {
    const numbers = searched === '' ? section.output.errors : await section.output.find(searched);
    if (numbers.length > 0) results.push({ section, numbers });
  }
  const total = sum(results.map(({ numbers }) => numbers.length));
  const [one, many] =
    searched === ''
      ? ['looks like an error', 'look like errors']
      : [`contains "${searched}"`, `contain "${searched}"`];
  const verdict =
    total === 0 ? `No line ${one}` : `${formatCount(total, 'line')} ${total === 1 ? one : many}`;
  const blocks = results.map(async ({ section, numbers }, i) => {
    const isShown = i < FOLDED.steps || section.name === query.step;
    const content = isShown
      ? await matches(viewer, section, numbers, searched)
      : remark(
          link(addressOf(viewer, { find: searched, show: query.show, step: section.name }), 'Show them'),
        );
    return stepBlock(viewer, section, { isOpen: isShown, content, found: `${numbers.length} found` });
  });
  return [
    html`<p class="body tools"><span role="status" data-verbatim>${verdict}.</span>${link(addressOf(viewer), 'Show all lines')}</p>`,
    await Promise.all(blocks),
  ];
}

async function matches(
  viewer: Viewer,
  section: OutputSection,
  numbers: readonly number[],
  searched: string,
): Promise<Html> {
  const { name: step, output } = section;
  const { show, from } = viewer.query;
  const first = (step === viewer.query.step && parseLineRange(from)?.first) || 1;
  const rest = numbers.filter((number) => number >= first);
  const next = rest[MATCHES_SHOWN];
  const ranges = withContext(rest.slice(0, MATCHES_SHOWN), { first, last: (next ?? output.count + 1) - 1 });
  const marks = { ...marksOf(viewer, section), searched };
  const hunks = [];
  let shownTo = first - 1;
  for (const range of ranges) {
    const lines = await output.read(range);
    hunks.push(numberedLines(lines, marks));
    shownTo = lines.at(-1)?.number ?? range.last;
    // Very long lines end a reading early.
    if (shownTo < range.last) break;
  }
  const left = rest.filter((number) => number > shownTo).length;
  const later = addressOf(viewer, { find: searched, show, step, from: shownTo + 1 });
  return box(section, [hunks, left > 0 && moreLink('later', later, `${left} more`)], 'found');
}
