/** A host on which the site's own jobs run: its place in the search, and its page. Its variables may be secret, and are left out. */
import { byName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { searchFor } from '../../actions/listing.ts';
import type { InventoryHost } from '../../hosts/host-inventory.ts';
import { Problem } from '../../http/problem.ts';
import {
  card,
  columns,
  definitions,
  heading,
  itemList,
  type ListItem,
  remark,
  shortened,
  verdictBadge,
} from '../parts/blocks.ts';
import type { Html } from '../parts/html.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { paged } from '../parts/lists.ts';
import { richText } from '../parts/report-lines.ts';
import { runTitle } from '../parts/run-labels.ts';
import { when } from '../parts/times.ts';
import type { ConsolePage, Visit } from '../visit.ts';

/** Notes have the subject `host NAME`. */
export const HOST_NOUN = 'host';
export const NO_INVENTORY = richText(
  'The inventories could not be read just now. If that lasts, run: nightshift hosts --no-connect',
);

const RUNS_PER_JOB = 100;

export function hostSubject(name: string): string {
  return `${HOST_NOUN} ${name}`;
}

/** Includes hosts that have runs, but have left the inventory. */
export async function searchHosts(
  { engine }: Visit,
  inventory: readonly InventoryHost[],
  search: string,
): Promise<ListItem[]> {
  const matches = searchFor(search);
  const prefix = hostSubject('');
  const noted = (await engine.runs.subjects()).filter((subject) => subject.startsWith(prefix));
  const labelsByName = new Map<string, readonly string[]>([
    ...noted.map((subject) => [subject.slice(prefix.length), []] as const),
    ...inventory.map(
      ({ name, access, groups, tags }) => [name, [access.address ?? [], groups, tags].flat()] as const,
    ),
  ]);
  return [...labelsByName]
    .filter(([name, labels]) => [name, ...labels].some(matches))
    .toSorted(([a], [b]) => Number(b === search) - Number(a === search) || byName(a, b))
    .map(([name, labels]) => ({
      name,
      detail: shortened(labels.join(', ')),
      href: withQuery('/why', { subject: hostSubject(name) }),
    }));
}

/** `status` shows the latest note about the host, if there is one. */
export async function hostPage(visit: Visit, name: string, status: Html | undefined): Promise<ConsolePage> {
  const inventory = await visit.readInventory();
  const host = inventory?.find((one) => one.name === name);
  if (inventory !== undefined && host === undefined && status === undefined)
    throw new Problem('not-found', `No inventory lists the host "${name}", and no job has run on it`);
  const title = `Host ${name}`;
  const main = [status, await runsCard(visit, name)];
  const entry = host
    ? describeEntry(host)
    : remark(inventory ? 'No inventory lists this host.' : NO_INVENTORY);
  return { title, isStatic: true, body: [heading(title), columns(main, card('Inventory', entry))] };
}

function describeEntry({ inventories, access, groups, tags, unusable }: InventoryHost): Html {
  return definitions('pairs', {
    'Listed in': inventories.join(', '),
    Address: access.address,
    'Jump host': access.jump,
    Groups: groups.join(', '),
    Tags: tags.join(', '),
    Problem: unusable ? asSentence(unusable) : access.caveat,
  });
}

/** Each run is shown with its result on this host, which may differ from that of the whole run. */
async function runsCard(visit: Visit, host: string): Promise<Html> {
  const { engine } = visit;
  const notes = await engine.runs.recentNotes(hostSubject(host), [...engine.jobs.keys()], RUNS_PER_JOB);
  const items = (await engine.runs.briefs([...notes.keys()]))
    .filter(({ acting }) => acting)
    .toSorted((a, b) => b.createdAt.localeCompare(a.createdAt))
    .map((run): ListItem => {
      const { verdict, why } = notes.get(run.id)!;
      return {
        name: runTitle(engine, run),
        href: withQuery(pathTo('runs', run.id), { host }),
        tone: verdictBadge(verdict).tone,
        aside: when(run.createdAt, visit),
        detail: shortened(why),
      };
    });
  const searched = `the last ${RUNS_PER_JOB} runs of each job`;
  if (items.length === 0) return card('Runs', remark(`This host was not a target in ${searched}.`));
  return card('Runs', [paged(visit, 'runs', items, itemList), remark(`This list covers ${searched}.`)]);
}
