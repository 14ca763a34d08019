/** The page of one hypervisor: its state with the reason, its servers, the owners it waits for, and what has happened to it. */

import { restartQuestionKey } from '../actions/restart-questions.ts';
import { byName, shortName } from '../../../common/names.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import { LIST_ACTIVITY } from '../../../core/actions/activity.ts';
import { confirmButton, jobButton, whoMay } from '../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  capitalised,
  captioned,
  card,
  columns,
  definitions,
  heading,
  itemList,
  link,
  remark,
  shortened,
} from '../../../core/console/parts/blocks.ts';
import { type DatedEvent, eventList } from '../../../core/console/parts/events.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { needsSection } from '../../../core/console/parts/need-cards.ts';
import { reportDetails, sheetTable } from '../../../core/console/parts/report.ts';
import { richText } from '../../../core/console/parts/report-lines.ts';
import { runList } from '../../../core/console/parts/run-lists.ts';
import { when } from '../../../core/console/parts/times.ts';
import { noteCard } from '../../../core/console/views/why.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import type { Note } from '../../../core/engine/job.ts';
import type { SubjectNote } from '../../../core/engine/runs/runs.ts';
import { Problem } from '../../../core/http/problem.ts';
import { OWNER_QUESTIONS } from '../../openstack/owners/tables.ts';
import { listClaims, type ShownClaim } from '../actions/claims.ts';
import { whyHypervisor } from '../actions/explain-hypervisor.ts';
import { type KnownServer, serversListedOn } from '../actions/servers.ts';
import { obstacleSections } from '../history/explain-state.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../names/jobs.ts';
import type { DetectedRole, RoleName } from '../names/roles.ts';
import { Verdict } from '../names/verdict.ts';
import { HYPERVISOR_LOADS } from '../tables/servers.ts';
import { feedFindingsCard, hypervisorFixesCard } from './fix.ts';
import { type FleetTile, fleetTiles } from './fleet-tiles.ts';
import { capacityCard, serverCards } from './hypervisor-servers.ts';
import { serverLink } from './links.ts';
import { readNextSteps } from './next-step.ts';
import { withReadMore } from './obstacle-manual.ts';

const REBOOT_TONES = {
  [Verdict.rebooted]: 'done',
  [Verdict.failed]: 'failed',
  [Verdict.returnedToService]: 'held',
} as const;

export async function hypervisorPage(visit: Visit): Promise<ConsolePage> {
  const { engine, overview, control, now } = visit;
  const { name = '' } = visit.params;
  const tile = findTile(visit, name);
  const explanation = await whyHypervisor(engine, `hypervisor ${name}`, overview);
  const seen = overview.observed.get(name)?.seen;
  const load = await control.row(HYPERVISOR_LOADS, name);
  const servers = load === undefined ? [] : await serversListedOn(control, name, load);
  const claims = await listClaims(control, now.getTime());
  const claim = claims.find(({ hypervisor }) => hypervisor === name || hypervisor === shortName(name));
  const run = overview.open.get(tile.run ?? '');
  const needs = overview.needs.filter((need) => need.run !== undefined && need.run === tile.run);
  const askedOwnersCard = run && (await ownersCard(visit, run.id, { servers, explanation }));
  // Notes of other runs may be out of date, so they are only part of the history.
  const isNoteShown =
    !askedOwnersCard &&
    explanation &&
    explanation.run === tile.run &&
    (hasDetails(explanation.note) || visit.overview.open.has(explanation.run));
  const main = [
    await nextStepCard(visit, tile),
    isNoteShown && (await noteCard(visit, explanation)),
    load && serverCards(visit, name, servers),
    await historyCard(visit, name, explanation),
  ];
  const body = [
    heading(name, {
      trail: link('/hypervisors', 'Hypervisors'),
      lead: html`${badge(tile)} ${needs.length === 0 && richText(asSentence(tile.why))}`,
      aside: actionButtons(visit, tile, claim),
    }),
    needsSection(visit, needs),
    load && capacityCard(visit, load, servers),
    askedOwnersCard,
    columns(main, [
      hypervisorFixesCard(visit, name),
      await feedFindingsCard(visit, name),
      rolesCard(seen?.roles),
      aboutCard(visit, tile, claim),
    ]),
  ];
  return { title: name, body };
}

function findTile({ overview }: Visit, name: string): FleetTile {
  const tile = fleetTiles(overview).find((candidate) => candidate.name === name);
  if (tile !== undefined) return tile;
  const suggestion = didYouMean(name, [...overview.observed.keys()]);
  const hint = suggestion ? `. Did you mean ${suggestion}?` : '';
  throw new Problem('not-found', `No job has seen a hypervisor named ${name}${hint}`);
}

function actionButtons(
  visit: Visit,
  tile: FleetTile,
  claim: { readonly hypervisor: string } | undefined,
): HtmlContent {
  const { name } = tile;
  const run = visit.overview.open.get(tile.run ?? '');
  return buttons(
    claim
      ? confirmButton(visit, {
          form: 'unclaim',
          label: 'End the claim',
          subject: { hypervisor: claim.hypervisor },
        })
      : confirmButton(visit, { form: 'claim', label: 'Claim', subject: { hypervisor: name } }),
    run?.job === DRAIN_JOB &&
      confirmButton(visit, {
        form: 'undrain',
        label: 'End the maintenance',
        subject: { hypervisor: name, job: DRAIN_JOB },
      }),
    !run && [
      jobButton(visit, DRAIN_JOB, 'Drain', { hypervisor: name }),
      // A reboot goes through the campaign, whose configuration has the site's window, checks and gates.
      jobButton(visit, CAMPAIGN_JOB, 'Reboot', { hosts: name }),
    ],
    whoMay(visit),
  );
}

function aboutCard(visit: Visit, tile: FleetTile, claim: ShownClaim | undefined): Html {
  const seen = visit.overview.observed.get(tile.name)?.seen;
  const facts = definitions('pairs', {
    Claimed: claim && quoteReason(`by ${claim.by} until ${when(claim.until, visit)}`, claim.reason),
    Zone: tile.zone,
    Aggregates: tile.aggregates.join(', '),
    'Running kernel': tile.kernel ?? 'Unknown',
    'Next kernel': seen?.answer?.need === 'yes' && seen.answer.next !== tile.kernel && seen.answer.next,
    'In Nova': seen?.disabled === undefined ? 'Enabled' : 'Disabled',
    'Last boot': tile.bootedAt && when(tile.bootedAt, visit),
    'Last seen': when(tile.seenAt, visit),
  });
  return card('About this hypervisor', facts);
}

/** The heading already gives the state, and the reason with which a run has ended. */
function hasDetails({ until, sheet, lines = [], evidence }: Note): boolean {
  return [until, sheet, lines[0], evidence].some((part) => part !== undefined);
}

async function nextStepCard(visit: Visit, tile: FleetTile): Promise<HtmlContent> {
  if (tile.state === 'up-to-date' && tile.obstacles.length === 0) return undefined;
  const run = visit.overview.open.get(tile.run ?? '');
  const describeNextStep = await readNextSteps(visit);
  const showsObstacles =
    tile.obstacles.length > 0 && tile.label !== 'failed' && tile.label !== 'in-maintenance';
  const next = showsObstacles
    ? reportDetails(visit, { sections: obstacleSections(tile, visit.now.getTime()).map(withReadMore) })
    : html`<p class="body">${describeNextStep(tile)}</p>`;
  return card(
    'What happens next',
    [next, run && runList(visit, [run])],
    run && confirmButton(visit, { form: 'stop', label: 'Stop the run', subject: { run: run.id } }),
  );
}

/** The owners whom `run` has asked for permission to shut down their servers, with the answers that the run has seen. */
async function ownersCard(
  visit: Visit,
  run: string,
  {
    servers,
    explanation,
  }: { readonly servers: readonly KnownServer[]; readonly explanation: SubjectNote | undefined },
): Promise<HtmlContent> {
  const requests = [...(await visit.control.rows(OWNER_QUESTIONS))].filter(
    ([, request]) => request.run === run,
  );
  if (requests.length === 0) return undefined;
  const asked = requests
    .map(([server]) => ({ server, name: servers.find(({ id }) => id === server)?.name || server }))
    .toSorted((a, b) => byName(a.name, b.name));
  const answers = asked.map(async ({ server, name }) => {
    const recorded = await visit.control.answerTo(run, restartQuestionKey(server));
    return recorded
      ? html`<p>${recorded.by} recorded the answer "${recorded.answer}" for ${serverLink({ id: server, name })}.</p>`
      : confirmButton(visit, {
          form: 'consent',
          label: `Record an answer for ${name}`,
          subject: { run, server },
        });
  });
  const deadline = new Date(Math.min(...requests.map(([, request]) => request.deadline)));
  const sheet = explanation?.run === run && explanation.note.sheet;
  return card(captioned('Owners asked to allow a shutdown', `Answers are due by ${when(deadline, visit)}.`), [
    sheet && sheetTable(visit, sheet, 'owners'),
    html`<div class="body">${buttons(await Promise.all(answers), whoMay(visit, { run }))}</div>`,
  ]);
}

async function historyCard(visit: Visit, name: string, explanation: SubjectNote | undefined): Promise<Html> {
  const reboot = visit.overview.observed.get(name)?.reboot;
  const { entries } = await LIST_ACTIVITY.run({ search: name, all: false, limit: 20 }, visit);
  const byPeople = entries
    // The search for hv1 also finds hv10.
    .filter(({ what, run }) => `${what} ${run}`.split(/[\s~"]/).includes(name))
    .map(
      ({ at, by, what, why }): DatedEvent => ({
        at,
        tone: 'fine',
        text: quoteReason(`${by} ${what}`, shortened(why)),
      }),
    );
  const byRuns = (explanation?.history ?? []).map(
    ({ at, text, run }): DatedEvent => ({
      at,
      tone: reboot !== undefined && at === toIso(reboot.at) ? REBOOT_TONES[reboot.verdict] : 'fine',
      text: html`${richText(shortened(text, 400))} ${run && link(pathTo('runs', run), 'View run')}`,
    }),
  );
  const events = [...byPeople, ...byRuns];
  return card(
    'History',
    events.length === 0 ? remark('No events have been recorded yet.') : eventList(visit, events),
  );
}

const CLUSTER_MEMBER =
  'Nightshift reboots this host only if it can confirm that the cluster stays available.';

const HANDLING: Readonly<Record<RoleName, string>> = {
  ceph: 'Nightshift reboots this host only while Ceph is fully redundant, and sets the noout flag during the reboot.',
  routers: 'Nightshift reboots this host only if its routers keep working on another host.',
  masakari: 'Nightshift puts this host into maintenance mode in Masakari during the reboot.',
  'cinder-volume':
    'Nightshift does not reboot this host, because it may serve disks to other hosts. To allow reboots, add cinder-volume to hostRoles.handledBySite.',
  database: CLUSTER_MEMBER,
  'message-queue': CLUSTER_MEMBER,
  kubernetes: CLUSTER_MEMBER,
};

const LEFT_TO_SITE: Readonly<Record<NonNullable<DetectedRole['leftToSite']>, string>> = {
  declared: 'Nightshift does not check this role, because it is listed in hostRoles.handledBySite.',
  assumed: 'Nightshift does not check this role. It assumes that your holdOff or gate commands handle it.',
};

/** What else runs on a hypervisor, and what Nightshift does about it when the hypervisor has to go down. */
function rolesCard(roles: readonly DetectedRole[] = []): HtmlContent {
  const items = roles.map(({ name, label, leftToSite }) => ({
    name: capitalised(label),
    detail: leftToSite ? LEFT_TO_SITE[leftToSite] : HANDLING[name],
    tone: leftToSite === 'assumed' ? ('needs' as const) : undefined,
  }));
  return items.length > 0 && card('Also on this hypervisor', itemList(items));
}
