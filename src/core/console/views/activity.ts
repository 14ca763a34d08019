/** The audit log: who did what, from where, and why. */

import { childKeysOf, rootJobOf } from '../../../common/run-names.ts';
import { type Activity, LIST_ACTIVITY, listActivity } from '../../actions/activity.ts';
import { Problem } from '../../http/problem.ts';
import {
  buttons,
  card,
  empty,
  heading,
  link,
  linkButton,
  shortened,
  table,
  withDetail,
} from '../parts/blocks.ts';
import { csvDownload } from '../parts/csv-download.ts';
import { hiddenFields } from '../parts/fields.ts';
import { pathTo } from '../parts/links.ts';
import {
  chips,
  downloadButton,
  filterForm,
  filterSelect,
  hereWith,
  PAGE_SIZE,
  searchBox,
} from '../parts/lists.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { onPage, when } from '../parts/times.ts';
import type { ConsoleDownload, ConsolePage, Visit } from '../visit.ts';

const FRONT_ENDS: Readonly<Record<string, string>> = {
  cli: 'Command line',
  console: 'Console',
  api: 'API',
  link: 'Link in a mail',
  configuration: 'Configuration',
};

export async function activityPage(visit: Visit): Promise<ConsolePage> {
  const { query } = visit;
  const { entries, next } = await matchingEntries(visit, PAGE_SIZE, query.cursor, {
    hidesPreviews: !query.previews && !query.run,
    say: (did) => onPage(did, visit),
  });
  const rows = entries.map((entry) => {
    const { action, title, source } = labelEntry(visit, entry);
    return [
      withDetail(action, title && link(pathTo('runs', entry.run), title)),
      when(entry.at, visit),
      source,
      shortened(entry.why, 1000),
    ];
  });
  const body = [
    heading('Activity', {
      lead: query.run
        ? `The audit log of the run ${query.run}.`
        : 'The audit log shows who did what during the last year.',
    }),
    filterForm(
      '/activity',
      [
        hiddenFields({ run: query.run, previews: query.previews }),
        filterSelect(visit, 'who', { '': 'All people', me: 'Only me', all: 'People and daemons' }),
        searchBox(visit, 'Person, action, host or reason'),
      ],
      'Filter',
      downloadButton('/activity.csv', 'Export CSV'),
    ),
    // It is no field of the form, because the export always has every entry.
    !query.run &&
      chips(
        visit,
        'previews',
        [
          ['', 'Without previews'],
          ['shown', 'With previews'],
        ],
        'Previews',
      ),
    rows.length === 0
      ? empty('No entries on this page match the filter.')
      : card('Recent activity', table(['Action', 'When', 'Source', 'Reason'], rows)),
    next && buttons(linkButton(hereWith(visit, { cursor: next }), 'Older entries')),
  ];
  return { title: 'Activity', body };
}

function labelEntry(
  { engine }: Visit,
  { by, via, what, run }: Activity,
): Record<'action' | 'title' | 'source', string> {
  return {
    action: `${by || 'Nightshift'} ${shortened(what)}`,
    title: run && [jobTitle(engine, rootJobOf(run)), ...childKeysOf(run)].join(': '),
    source: FRONT_ENDS[via] ?? via,
  };
}

export async function activityCsv(visit: Visit): Promise<ConsoleDownload> {
  return csvDownload<string>('activity.csv', ['when', 'who', 'via', 'what', 'run', 'why'], async (cursor) => {
    const { entries, next } = await visit.ask(() => matchingEntries(visit, 1000, cursor));
    return { rows: entries.map(({ at, by, via, what, run, why }) => [at, by, via, what, run, why]), next };
  });
}

function matchingEntries(
  visit: Visit,
  limit: number,
  cursor: string | undefined,
  view: Pick<Parameters<typeof listActivity>[0], 'hidesPreviews' | 'say'> = {},
): ReturnType<typeof listActivity> {
  const { who, run, q: search } = visit.query;
  if (!LIST_ACTIVITY.query?.safeParse({ cursor }).success)
    throw new Problem('not-found', 'This page of the activity list does not exist');
  return listActivity(
    {
      by: who === 'me' ? visit.by : undefined,
      all: who === 'all',
      run,
      search,
      ...view,
      limit,
      cursor,
    },
    visit,
    (entry) => Object.values(labelEntry(visit, entry)),
  );
}
