/** The page of one hypervisor: its state with the reason, its servers, the owners it waits for, and what has happened to it. */

import { shortName } from '../../../../common/names.ts';
import { didYouMean } from '../../../../common/text/did-you-mean.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { Overview } from '../../../../core/console/overview.ts';
import { confirmButton, instantButton, whoMay } from '../../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  card,
  columns,
  definitions,
  heading,
  link,
} from '../../../../core/console/parts/blocks.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { needsSection } from '../../../../core/console/parts/need-cards.ts';
import { reportDetails } from '../../../../core/console/parts/report.ts';
import { richText } from '../../../../core/console/parts/report-lines.ts';
import { runList } from '../../../../core/console/parts/run-lists.ts';
import { when } from '../../../../core/console/parts/times.ts';
import { noteCard } from '../../../../core/console/views/why.ts';
import type { ConsolePage, Visit } from '../../../../core/console/visit.ts';
import type { RunBrief, SubjectNote } from '../../../../core/engine/runs/runs.ts';
import { Problem } from '../../../../core/http/problem.ts';
import { listClaims, type ShownClaim } from '../../actions/claims.ts';
import { describeUnseen, listFormerHosts } from '../../actions/former-hosts.ts';
import { isSilent, readListTime } from '../../actions/list-age.ts';
import { explainPresent } from '../../actions/why/explain-hypervisor.ts';
import { obstacleSections } from '../../actions/why/present-state.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../../names/jobs.ts';
import { Verdict } from '../../names/verdict.ts';
import { campaignWork, WORDS } from '../../names/work.ts';
import { namesInItem } from '../../outlook/fleet/obstructed.ts';
import { readHostEvents } from '../../outlook/history/clients/read-history.ts';
import { describeHostEvents } from '../../outlook/history/describe-host-event.ts';
import { listHostsInTrouble, listMaintenancesOf } from '../../outlook/maintenances/maintenance-state.ts';
import type { Maintenance } from '../../tables/maintenances.ts';
import { hasMissedUpdate } from '../../tables/reboots.ts';
import { HYPERVISOR_LOADS, SERVER_LISTS } from '../../tables/servers.ts';
import { type FleetTile, fleetTiles } from '../fleet-tiles.ts';
import { historyCard } from '../history-card.ts';
import { maintenanceButtons, maintenancesCard, planOutageButton } from '../maintenances/maintenance-cards.ts';
import { withReadMore } from '../obstacle-manual.ts';
import { askedOwnersCard } from './asked-owners-card.ts';
import { feedFindingsCard, hypervisorFixesCard } from './hypervisor-findings.ts';
import { capacityCard, type HostServers, serverCard } from './hypervisor-servers.ts';
import { doObstaclesGiveNextStep, readNextSteps } from './next-step.ts';
import { rolesCard } from './roles-card.ts';

export async function hypervisorPage(visit: Visit): Promise<ConsolePage> {
  const { engine, overview, control, now } = visit;
  const { name = '' } = visit.params;
  const tile = fleetTiles(overview).find((candidate) => candidate.name === name);
  if (tile === undefined) return unseenPage(visit, name);
  const explanation = await explainPresent(engine, name, overview);
  const seen = overview.observed.get(name)?.seen;
  const load = await control.row(HYPERVISOR_LOADS, name);
  const maintenances = listMaintenancesOf(name, overview);
  const [maintenance] = maintenances;
  const listed = await readServers(visit, name);
  const claims = await listClaims(control, now.getTime());
  const claim = claims.find(({ hypervisor }) => hypervisor === name || hypervisor === shortName(name));
  // The hypervisors of an outage share its run, even once they are back, but not its troubles.
  const shared = overview.maintenances?.find(({ run }) => run === tile.run);
  const isOnlyNeighbour = shared !== undefined && !listHostsInTrouble(shared, now.getTime()).includes(name);
  const needs = overview.needs.filter(({ run, item, explains }) =>
    explains && item
      ? namesInItem(item).includes(name)
      : run !== undefined && run === tile.run && !(isOnlyNeighbour && !overview.open.has(run)),
  );
  const ownersCard =
    tile.run && (await askedOwnersCard(visit, tile.run, { servers: listed?.servers ?? [], explanation }));
  // The card of the owners shows the same note in its own form.
  const isNoteShown = !ownersCard && explanation && isNoteWorthShowing(explanation, tile, overview);
  const main = [
    !(
      tile.state === 'failed' &&
      needs.some(({ item }) => item?.subject === name && item.code === 'reboot-failed')
    ) && (await nextStepCard(visit, tile)),
    isNoteShown && (await noteCard(visit, explanation)),
    listed && serverCard(visit, listed),
    await historyCard(visit, describeHostEvents(await readHostEvents(engine, name), tile.why)),
  ];
  const body = [
    heading(name, {
      trail: link('/hypervisors', 'Hypervisors'),
      lead: html`${badge(tile)} ${needs.length === 0 && richText(asSentence(tile.why))}`,
      aside: actionButtons(visit, tile, claim, maintenance),
    }),
    needsSection(visit, needs),
    maintenancesCard(visit, maintenances),
    load && listed && capacityCard(visit, load, listed),
    ownersCard,
    columns(main, [
      hypervisorFixesCard(visit, name),
      await feedFindingsCard(visit, name),
      rolesCard(seen?.roles),
      aboutCard(visit, tile, claim),
    ]),
  ];
  return { title: name, body };
}

async function readServers({ control, now }: Visit, name: string): Promise<HostServers | undefined> {
  const at = await readListTime(control, name);
  if (at === undefined) return undefined;
  const servers = (await control.row(SERVER_LISTS, name)) ?? [];
  return { servers, at, isHostSilent: await isSilent(control, name, now.getTime()) };
}

/** A hypervisor that has left Nova keeps its page, and one that no job has checked may be in a maintenance already. */
async function unseenPage(visit: Visit, name: string): Promise<ConsolePage> {
  const { engine, control, overview } = visit;
  if (!(await listFormerHosts(control, overview)).includes(name)) {
    const suggestion = didYouMean(name, [...overview.observed.keys()]);
    const hint = suggestion ? `. Did you mean ${suggestion}?` : '';
    throw new Problem('not-found', `No job has seen a hypervisor named ${name}${hint}`);
  }
  const [events, listed] = [await readHostEvents(engine, name), await readServers(visit, name)];
  const body = [
    heading(name, { trail: link('/hypervisors', 'Hypervisors'), lead: describeUnseen(name, events) }),
    maintenancesCard(visit, listMaintenancesOf(name, overview)),
    listed && serverCard(visit, listed),
    await historyCard(visit, describeHostEvents(events)),
  ];
  return { title: name, body };
}

function actionButtons(
  visit: Visit,
  tile: FleetTile,
  claim: { readonly hypervisor: string } | undefined,
  maintenance: Maintenance | undefined,
): HtmlContent {
  const { name } = tile;
  const run = findOpenRun(visit, tile);
  // An outage that is only planned does not count.
  const isInMaintenance = visit.overview.observed.get(name)?.maintenance !== undefined;
  return buttons(
    claim
      ? confirmButton(visit, {
          form: 'unclaim',
          label: 'Unclaim',
          subject: { hypervisor: claim.hypervisor },
        })
      : confirmButton(visit, { form: 'claim', label: 'Claim', subject: { hypervisor: name } }),
    maintenance && maintenanceButtons(visit, maintenance, name),
    !run &&
      !isInMaintenance && [
        visit.engine.jobs.has(DRAIN_JOB) &&
          confirmButton(visit, {
            form: 'drain',
            label: 'Drain',
            subject: { hypervisor: name, job: DRAIN_JOB },
          }),
        planOutageButton(visit, name),
      ],
    // A reboot goes through the campaign, whose configuration has the site's window and health checks.
    !run &&
      !isInMaintenance &&
      visit.engine.jobs.has(CAMPAIGN_JOB) &&
      instantButton(visit, {
        form: 'reboot',
        label: `${WORDS[campaignWork(tile.newSystem)].begin}…`,
        subject: { hosts: name, job: CAMPAIGN_JOB },
      }),
    whoMay(visit),
  );
}

function aboutCard(visit: Visit, tile: FleetTile, claim: ShownClaim | undefined): Html {
  const { seen, reboot } = visit.overview.observed.get(tile.name) ?? {};
  const failure = tile.state === 'failed' && reboot?.verdict === Verdict.failed ? reboot : undefined;
  // An answer from before the latest reboot does not know what that has installed.
  const answer =
    (seen?.answer?.at ?? 0) > (reboot?.requestedAt ?? failure?.at ?? 0) ? seen?.answer : undefined;
  const facts = definitions('pairs', {
    Claimed: claim && quoteReason(`by ${claim.by} until ${when(claim.until, visit)}`, claim.reason),
    Zone: tile.zone,
    Aggregates: tile.aggregates.join(', '),
    'Running kernel': tile.kernel ?? 'Unknown',
    'Rebooted into': failure?.requestedAt !== undefined && !hasMissedUpdate(failure) && failure.kernel,
    'Next kernel': answer?.need === 'yes' && answer.next !== tile.kernel && answer.next,
    'In Nova': seen?.disabled === undefined ? 'Enabled' : 'Disabled',
    'Last boot': tile.bootedAt && when(tile.bootedAt, visit),
    'Last checked': when(tile.seenAt, visit),
  });
  return card('About this hypervisor', facts);
}

/**
 * Notes of other runs may be out of date, so they are only part of the history. If the run has ended, the heading
 * already gives the reason, so its note must have more details than that.
 */
function isNoteWorthShowing(
  { run, note }: SubjectNote,
  tile: FleetTile,
  { open: openRuns, observed }: Overview,
): boolean {
  // The dates of a maintenance may have changed since its first run.
  if (run !== tile.run || observed.get(tile.name)?.maintenance !== undefined) return false;
  const hasDetails = [note.until, note.sheet, note.lines?.[0], note.evidence].some(
    (part) => part !== undefined,
  );
  return hasDetails || openRuns.has(run);
}

function findOpenRun({ overview }: Visit, { run }: FleetTile): RunBrief | undefined {
  return run === undefined ? undefined : overview.open.get(run);
}

async function nextStepCard(visit: Visit, tile: FleetTile): Promise<HtmlContent> {
  if (tile.state === 'up-to-date' && tile.obstacles.length === 0) return undefined;
  const run = findOpenRun(visit, tile);
  // The card of the maintenance has its dates.
  if (visit.overview.observed.get(tile.name)?.maintenance !== undefined && run === undefined)
    return undefined;
  const describeNextStep = await readNextSteps(visit);
  const next = doObstaclesGiveNextStep(tile)
    ? reportDetails(visit, { sections: obstacleSections(tile, visit.now.getTime()).map(withReadMore) })
    : html`<p class="body">${describeNextStep(tile)}</p>`;
  return card(
    'What happens next',
    [next, run && runList(visit, [run])],
    run && confirmButton(visit, { form: 'stop', label: 'Cancel the run', subject: { run: run.id } }),
  );
}
