/** Search across jobs, runs, hosts, the subjects of the modules and the manual. */

import { isValidRunId } from '../../../common/run-names.ts';
import { searchFor } from '../../actions/listing.ts';
import type { InventoryHost } from '../../hosts/host-inventory.ts';
import { readsEverything } from '../../http/permissions.ts';
import { MANUAL_PATH } from '../manual/places.ts';
import { searchManual } from '../manual/routes.ts';
import {
  card,
  empty,
  heading,
  itemList,
  type ListItem,
  linkButton,
  notice,
  shortened,
} from '../parts/blocks.ts';
import { searchHint } from '../parts/frame.ts';
import { type HtmlContent, html } from '../parts/html.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { filterForm, searchBox } from '../parts/lists.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { runList } from '../parts/run-lists.ts';
import type { PageHandler, Visit } from '../visit.ts';
import { hostSubject, NO_INVENTORY, searchHosts } from './host.ts';

const SHOWN = 10;
/** Finished runs are found by their full id, or if they are among the latest of their job. */
const RUNS_PER_JOB = 20;

export const searchPage: PageHandler = async (visit) => {
  const text = visit.query.q?.trim() ?? '';
  const views = visit.modules.flatMap(({ subjects = {} }) => Object.values(subjects));
  const ownPage = views.map((view) => view.pageOf?.(visit, text)).find(Boolean);
  // A hypervisor that the site's own jobs know as a host has two pages, and both are listed.
  if (ownPage !== undefined && !(await visit.engine.runs.why(hostSubject(text))))
    return { redirect: ownPage };
  if (isValidRunId(text) && (await visit.engine.runs.state(text))) return { redirect: pathTo('runs', text) };
  const findsHosts = readsEverything(visit.visitor.may);
  const inventory = text === '' || !findsHosts ? [] : await visit.readInventory();
  const cards = text === '' ? [] : (await results(visit, inventory ?? [], text)).filter(Boolean);
  const nothing = empty(
    `Nothing matches "${shortened(text, 80)}".`,
    findsHosts
      ? 'You can search for the hosts of your inventories, for the hypervisors, servers, IP addresses and projects that a job has seen, and for owners whose servers have open findings.'
      : 'You can search for your jobs and their latest runs.',
    linkButton(withQuery(MANUAL_PATH, { q: text }), 'Search the manual for similar words'),
  );
  const form = filterForm('/search', searchBox(visit, searchHint(visit)), 'Search');
  return {
    title: 'Search',
    // A search reads the lists of all servers, which is too much to repeat with every change.
    isStatic: true,
    body: [
      heading('Search'),
      form,
      !inventory && notice('waits', NO_INVENTORY),
      text !== '' && cards.length === 0 ? nothing : cards,
    ],
  };
};

async function results(
  visit: Visit,
  inventory: readonly InventoryHost[],
  search: string,
): Promise<HtmlContent[]> {
  const { engine, overview } = visit;
  const matches = searchFor(search);
  const jobs = [...engine.jobs.values()].filter(({ name, job }) =>
    [name, jobTitle(engine, name), job.summary].some(matches),
  );
  const latest = await Promise.all(
    [...engine.jobs.keys()].map((job) => engine.runs.latest(job, RUNS_PER_JOB)),
  );
  const runs = [
    ...overview.open.values(),
    ...latest.flat().filter(({ id }) => !overview.open.has(id)),
  ].filter(({ id, headline, error }) => [id, headline, error].some(matches));
  const ofModules = await Promise.all(
    visit.modules.map(async (module) => (await module.search?.(visit, search, SHOWN)) ?? []),
  );
  return [
    ...ofModules.flat().map(({ title, items, total }) => listCard(title, items, total)),
    readsEverything(visit.visitor.may) && listCard('Hosts', await searchHosts(visit, inventory, search)),
    listCard(
      'Jobs',
      jobs.map(({ name, job }) => ({
        name: jobTitle(engine, name),
        detail: job.summary,
        href: pathTo('jobs', name),
      })),
    ),
    runs.length > 0 && card(titleOf('Runs', runs.length), runList(visit, runs.slice(0, SHOWN))),
    await searchManual(search),
  ];
}

function listCard(title: string, items: readonly ListItem[], total = items.length): HtmlContent {
  return total > 0 && card(titleOf(title, total), itemList(items.slice(0, SHOWN)));
}

function titleOf(title: string, total: number): HtmlContent {
  return html`${title} <small>${total > SHOWN && `first ${SHOWN} of `}${total}</small>`;
}
