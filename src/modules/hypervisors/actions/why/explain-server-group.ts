/** Answers `why` for a project or an owner: what is planned for their servers, and what Nightshift has lately done to them. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { asTyped } from '../../../../common/text/shell-quote.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { type ExplainEngine, noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { firstItems } from '../../../../core/reports/summarize.ts';
import { formatText, reportText } from '../../../../core/reports/text.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { type CurrentEntry, readLists } from '../../notices/clients/read-lists.ts';
import { describeList } from '../../notices/mails/describe-list.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { readServerHistories } from '../../outlook/history/clients/read-history.ts';
import { describeServerEvent } from '../../outlook/history/describe-server-event.ts';
import { sortEvents, toHistory } from '../../outlook/history/event.ts';
import { describePlanFor, type KnownServer } from '../servers.ts';

const MAX_ITEMS = 10;
const MAX_NAMES = 5;

export async function whyProject(
  engine: ExplainEngine,
  servers: readonly KnownServer[],
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const [first] = servers;
  if (first === undefined) return undefined;
  const name = plainName(first.project ?? first.projectId);
  const hosts = formatCount(new Set(servers.map(({ hypervisor }) => hypervisor)).size, 'hypervisor');
  const why = `The project ${name} has ${formatCount(servers.length, 'server')} on ${hosts}.`;
  const ids = new Set(servers.map(({ id }) => id));
  const list = await readLists(engine, (_, id) => ids.has(id), view.now, view.site);
  const sections = describeWork(servers, list, view, ['project', first.projectId]);
  const note = noteOf(
    { run: '', at: toIso(first.seenAt ?? view.now) },
    { subject: `project ${name}`, verdict: 'found', why },
  );
  return {
    ...withReport(note, { headline: why, sections }, view.zone),
    history: await readHistory(engine, servers, view.zone),
  };
}

/** Undefined if nothing is planned for her servers, and nothing has happened to them. */
export async function whyOwner(
  engine: ExplainEngine,
  address: string,
  servers: readonly KnownServer[],
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const list = await readLists(engine, (email) => mailKey(email) === mailKey(address), view.now, view.site);
  const affected = servers.filter((server) => server.moves.length > 0 || describePlanFor(server, view));
  const { size } = new Set([...affected, ...list.map(({ entry }) => entry.server)].map(({ id }) => id));
  if (size === 0) return undefined;
  const why = `Recent or planned maintenance affects ${formatCount(size, 'server')} of ${address}.`;
  const sections = describeWork(servers, list, view, ['owner', address]);
  const note = noteOf(
    { run: '', at: toIso(view.now) },
    { subject: `owner ${address}`, verdict: 'found', why },
  );
  return {
    ...withReport(note, { headline: why, sections }, view.zone),
    history: await readHistory(engine, servers, view.zone),
  };
}

/** `subject` has the words with which `why` is asked about these servers. */
function describeWork(
  servers: readonly KnownServer[],
  list: readonly CurrentEntry[],
  view: FleetView,
  subject: readonly string[],
): ReportSection[] {
  const items = listPlans(servers, view);
  const announced = describeList(
    list.map(({ entry }) => entry),
    view.zone,
  ).map((section) => {
    const names = section.servers.map(({ name }) => name);
    return {
      subject: formatList(names, MAX_NAMES),
      code: section.kind,
      facts: { servers: names },
      text: `${section.heading}.`,
    };
  });
  return [
    {
      key: 'planned',
      title: 'Planned',
      text: items.length + announced.length === 0 ? 'No reboot of their hypervisors has a date.' : '',
      items,
      summary: firstItems(items, MAX_ITEMS, {
        command: asTyped(['nightshift', 'why', ...subject, '--json']),
      }),
    },
    { key: 'owner', title: 'What owners see', items: announced },
  ];
}

/** Notes are left out, because their subject is a name, which servers of several projects can share. */
async function readHistory(
  engine: ExplainEngine,
  servers: readonly KnownServer[],
  zone: string,
): Promise<SubjectNote['history']> {
  const events = (await readServerHistories(engine, servers)).flatMap((history, i) =>
    history
      .filter(({ code }) => code !== 'noted')
      .toReversed()
      .map((event) => ({ ...event, server: servers[i]!.name })),
  );
  const latest = sortEvents(events)
    .slice(0, MAX_ITEMS)
    .map((event) => {
      const described = describeServerEvent(event);
      return { ...described, text: reportText`${plainName(event.server)}: ${described.text}` };
    });
  return toHistory(latest, zone);
}

/** The earliest comes first. Servers with the same plan share an item. */
function listPlans(servers: readonly KnownServer[], view: FleetView): ReportItem[] {
  const plans = servers
    .flatMap((server) => {
      const plan = describePlanFor(server, view);
      return plan === undefined ? [] : [{ ...plan, name: plainName(server.name) }];
    })
    .toSorted((a, b) => a.at - b.at);
  return Array.from(Map.groupBy(plans, ({ text }) => formatText(text, view.zone)).values(), (alike) => {
    const names = alike.map(({ name }) => name);
    return { subject: formatList(names, MAX_NAMES), facts: { servers: names }, text: alike[0]!.text };
  });
}
