/** The frame around every page: navigation, search, the freeze button, and notices about the whole installation. */

import { nameZone, zoneName } from '../../../common/format.ts';
import { withoutNoReason } from '../../../common/text/no-reason.ts';
import { formatPermission, readsEverything } from '../../http/permissions.ts';
import { assetPath } from '../assets.ts';
import type { Section } from '../console-module.ts';
import { MANUAL_PATH } from '../manual/places.ts';
import type { Visit } from '../visit.ts';
import { confirmButton, formPath, instantButton, mayChange, postForm } from './actions.ts';
import { link, linkButton, notice, subNavigation } from './blocks.ts';
import type { FormLink } from './form-values.ts';
import { type Html, type HtmlContent, html } from './html.ts';
import { icon, type Tone } from './icons.ts';
import { hourAndMinute, when } from './times.ts';

/** What a form did, or why it did nothing. */
export interface FormOutcome {
  /** Empty if the next page says it all. */
  readonly text: string;
  /** Default: `done`. */
  readonly tone?: Tone;
  readonly undo?: Omit<FormLink, 'label'>;
  /** The page to show next. Default: the one from which the form was opened. */
  readonly next?: string;
}

const TONIGHT: Section = { path: '/', title: 'Tonight', icon: 'moon', shortcut: 't', hasPhoneTab: true };
const RUNNER: readonly Section[] = [
  { path: '/jobs', title: 'Jobs', icon: 'terminal', shortcut: 'j', hasPhoneTab: true },
  {
    path: '/runs',
    title: 'Runs',
    icon: 'history',
    shortcut: 'r',
    hasPhoneTab: true,
    pages: { '/runs': 'Runs', '/activity': 'Activity' },
  },
];
const ABOUT: readonly Section[] = [
  { path: '/settings', title: 'Settings', icon: 'sliders', shortcut: 's' },
  { path: MANUAL_PATH, title: 'Manual', icon: 'book', shortcut: 'm' },
];
const MORE: Section = { path: '/more', title: 'More', icon: 'dots' };

/** The entries of the navigation in their groups, two of which have a title. */
function menuGroups({
  modules,
  overview,
}: Visit): (readonly [title: string, sections: readonly Section[]])[] {
  return [
    ['', [TONIGHT]],
    ['Cloud', overview.unusedJobs.size > 0 ? [] : modules.flatMap(({ sections = [] }) => sections)],
    ['Runner', RUNNER],
    ['', ABOUT],
  ];
}

export function allSections(visit: Visit): Section[] {
  return menuGroups(visit).flatMap(([, sections]) => sections);
}

export function searchHint({ visitor, overview }: Visit): string {
  if (overview.unusedJobs.size > 0) return 'Host, job, run or help';
  return readsEverything(visitor.may) ? 'Host, server, project, run or help' : 'Job, run or help';
}

/** Elements with `data-live` are replaced by live updates. */
export function frame(visit: Visit, content: HtmlContent, outcome: FormOutcome | undefined): Html {
  const { config, now, zone, overview } = visit;
  const subtitle = visit.modules.map((module) => module.subtitle?.(config)).find(Boolean);
  const current = currentSection(visit);
  const phoneTabs = [...allSections(visit).filter(({ hasPhoneTab }) => hasPhoneTab), MORE];
  const currentTab = current === undefined || current.hasPhoneTab ? current : MORE;
  const undo = outcome?.undo && instantButton(visit, { ...outcome.undo, label: 'Undo' });
  return html`<a class="skip" href="#main">Skip to the content</a>
    <aside class="side"><div>
      ${brand(subtitle)}
      <nav class="links" id="links" data-live aria-label="Pages">${menu(visit, current)}</nav>
      ${account(visit)}
    </div></aside>
    <header class="bar" id="bar" data-live>
      ${brand(subtitle)}
      <form class="find" role="search" action="/search">
        ${icon('search')}<input type="search" name="q" aria-label="Search everything" placeholder="${searchHint(visit)}"><kbd>/</kbd>
      </form>
      <span class="now"><span class="live" role="img" aria-label="Live"></span>${hourAndMinute(now, zone)}<span class="long" title="${nameZone(visit)}">${zoneName(now, zone)}</span></span>
      ${mayChange(visit) && html`<a class="button" href="${formPath(visit, { form: 'freeze' })}" data-ask>${icon('pause')}Freeze</a>`}
    </header>
    <main id="main">
      <div id="announcer" class="unseen" role="status"></div>
      <div id="not-live" role="status" hidden>
        ${notice('needs', html`<strong>Live updates stopped at <time data-zone="${zone}"></time>.</strong> The daemon or Redis is not responding, so this page may be out of date. It will reconnect automatically.`)}
      </div>
      ${outcome && html`<div id="outcome" role="status" tabindex="-1" autofocus>${notice(outcome.tone ?? 'done', outcome.text, undo)}</div>`}
      <div id="content" class="col" data-live data-needs="${overview.needs.length}">${notices(visit)}${pagesOfSection(visit, current)}${content}</div>
    </main>
    <nav class="tabs" id="tabs" data-live aria-label="Main pages">${navigation(visit, phoneTabs, currentTab)}</nav>`;
}

/** The entry of the navigation with the most specific path that the page belongs to. */
function currentSection(visit: Visit): Section | undefined {
  const candidates = [...allSections(visit), MORE].flatMap((section) =>
    [section.path, ...Object.keys(section.pages ?? {})].map((path) => ({ path, section })),
  );
  return candidates
    .filter(({ path }) => path === visit.path || visit.path.startsWith(`${path}/`))
    .toSorted((a, b) => b.path.length - a.path.length)[0]?.section;
}

function menu(visit: Visit, current: Section | undefined): HtmlContent {
  return menuGroups(visit).map(
    ([title, sections]) =>
      sections.length > 0 &&
      html`<div>${title && html`<small>${title}</small>`}${navigation(visit, sections, current)}</div>`,
  );
}

/** The links between the pages of one entry of the navigation. */
function pagesOfSection(visit: Visit, section: Section | undefined): HtmlContent {
  if (section?.pages?.[visit.path] === undefined) return undefined;
  return subNavigation(section.title, section.pages, visit.path);
}

export function bareFrame(content: HtmlContent): Html {
  return html`<main class="alone">${brand(undefined)}<section class="card ask"><div class="body">${content}</div></section></main>`;
}

export function account(visit: Visit): Html {
  const { name, may, session } = visit.visitor;
  return html`<div class="who">
    <span>${name}<small>${formatPermission(may)}</small></span>
    ${session ? postForm(visit, '/sign-out', html`<button class="bare">Sign out</button>`) : linkButton('/sign-in', 'Sign in')}
  </div>`;
}

function brand(subtitle: string | undefined): Html {
  return html`<a class="brand" href="/"><img class="mark" src="${assetPath('logo.svg')}" alt=""><span>Nightshift<small>${subtitle}</small></span></a>`;
}

function navigation(
  { overview: { needs } }: Visit,
  sections: readonly Section[],
  current: Section | undefined,
): Html[] {
  const count =
    needs.length > 0 &&
    html`<span class="count">${needs.length}<span class="unseen"> needing attention</span></span>`;
  return sections.map(
    ({ path, title, icon: shape, shortcut }) =>
      html`<a href="${path}" data-key="${shortcut}"${path === current?.path && html` aria-current="page"`}>${icon(shape)}${title}${path === '/' && count}</a>`,
  );
}

function notices(visit: Visit): HtmlContent {
  const { mode, why, since } = visit.overview.mode;
  const frozen = html`<strong>${mode === 'halt' ? 'Halted' : 'Frozen'}${since && ` since ${when(since, visit)}`}</strong>
    (${withoutNoReason(why)}). All disruptive work is paused.`;
  const demo = html`<strong>This cloud is simulated, so nothing can break.</strong> Open ${link('/hypervisors', 'a hypervisor')},
    preview and start ${link('/jobs', 'a job')}, or press Freeze. The simulated machines are much faster than real ones.`;
  return [
    mode !== '' && notice('needs', frozen, confirmButton(visit, { form: 'thaw', label: 'Thaw' })),
    visit.demoToken !== undefined && visit.path === '/' && notice('running', demo),
  ];
}
