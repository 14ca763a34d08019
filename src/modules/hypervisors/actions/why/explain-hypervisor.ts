/** Answers `why` for a hypervisor that a job has seen or a person has claimed. */

import { toIso } from '../../../../common/time/instant.ts';
import { type ExplainEngine, noteOf, withReport, withRunNote } from '../../../../core/actions/explain.ts';
import { presentReport } from '../../../../core/actions/why-report.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, reportText, toSentences } from '../../../../core/reports/text.ts';
import { OWNER_REPLIES } from '../../../openstack/owners/tables.ts';
import { listTroubledHosts } from '../../harm/incidents/incidents.ts';
import { findHypervisor } from '../../names/find-hypervisor.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeNotified, describePlannedRestarts } from '../../obstacles/servers/describe-restarts.ts';
import { earliestDueDates } from '../../outlook/deadlines/deadline-outlook.ts';
import { describeDateCondition } from '../../outlook/fleet/date-condition.ts';
import { engineSource } from '../../outlook/fleet/engine-source.ts';
import { expectedBy } from '../../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { readIncidents } from '../../outlook/fleet/read-incidents.ts';
import { explainWayBack } from '../../outlook/fleet/way-back.ts';
import { readHostEvents } from '../../outlook/history/clients/read-history.ts';
import { describeHostEvents } from '../../outlook/history/describe-host-event.ts';
import { toHistory } from '../../outlook/history/event.ts';
import {
  describeHostMaintenance,
  describeHostState,
  describeServers,
} from '../../outlook/maintenances/describe-maintenance.ts';
import { describeAllStaying, describeRetirement } from '../../outlook/maintenances/describe-retirement.ts';
import { hostMaintenanceAt, listMaintenancesOf } from '../../outlook/maintenances/maintenance-state.ts';
import { describeClaim } from '../../tables/claims.ts';
import { parseForecastTimes } from '../../tables/forecasts.ts';
import type { HostEvent } from '../../tables/host-events.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';
import { listClaims, type ShownClaim } from '../claims.ts';
import { describeUnseen, listFormerHosts } from '../former-hosts.ts';
import { readServersOf } from '../maintenance-servers.ts';
import { restartQuestionKey } from '../restart-questions.ts';
import { explainHypervisor } from './explain-state.ts';
import { withStoredAnswers } from './owner-answers.ts';

/** Explains `hypervisor hv19`, or its name alone. */
export async function whyHypervisor(
  engine: ExplainEngine,
  words: string,
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const typed = words.trim().replace(/^hypervisor\s+/, '');
  const found = findHypervisor(typed, [...view.observed.keys()]);
  const former =
    typeof found === 'string' ? found : findHypervisor(typed, await listFormerHosts(engine.control, view));
  const name = typeof former === 'string' ? former : typed;
  const present = await explainPresent(engine, name, view);
  if (present === undefined && typeof former !== 'string') return undefined;
  const events = await readHostEvents(engine, name);
  const { why } = view.hypervisors.find((host) => host.name === name) ?? {};
  const history = toHistory(describeHostEvents(events, why), view.zone);
  return { ...(present ?? explainUnseen(name, events, view)), history };
}

function explainUnseen(name: string, events: readonly HostEvent[], { now, zone }: FleetView): SubjectNote {
  const why = describeUnseen(name, events);
  const note = noteOf({ run: '', at: toIso(now) }, { subject: `hypervisor ${name}`, verdict: 'found', why });
  return withReport(note, { headline: why, sections: [] }, zone);
}

/** The answer without its history. */
export async function explainPresent(
  engine: ExplainEngine,
  name: string,
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const subject = `hypervisor ${name}`;
  const latestNote = await engine.runs.why(subject);
  const status = view.hypervisors.find((candidate) => candidate.name === name);
  const claim = (await listClaims(engine.control, view.now)).find(({ hypervisor }) => hypervisor === name);
  // If no job has seen the hypervisor, a claim is all that is known.
  if (status === undefined) return claim && withRunNote(toClaimNote(claim), latestNote);

  const { seen, failedMoves, wait } = view.observed.get(name)!;
  const incidents = await readIncidents(engineSource(engine, new Date(view.now)), view);
  const detailed =
    latestNote &&
    (wait !== undefined && status.label === 'blocked'
      ? await readNoteOfWait(engine, wait, latestNote)
      : await readDetailedNote(engine, status, latestNote));
  const ofState = explainHypervisor({
    incidents: incidents.filter(({ troubles, waiting = [] }) =>
      [...listTroubledHosts(troubles), ...waiting].includes(name),
    ),
    status,
    seen,
    failedMoves,
    latestNote: detailed && (await addAnswers(engine, status, detailed, view.zone)),
    expectedBy: expectedBy(status, view.forecast && parseForecastTimes(view.forecast), view.now),
    wayBack: explainWayBack(status, view.observed.get(name)!),
    dateCondition: describeDateCondition(view),
    dueAt: earliestDueDates(view.dueMachines)[name],
    now: view.now,
    zone: view.zone,
  });
  const explanation = await withMaintenance(engine, ofState, status, view);
  if (claim === undefined) return withComingRestarts(explanation, status, view);
  // The state is another one if something more urgent than the claim is the matter.
  if (status.state === 'claimed') return { ...explanation, ...toClaimNote(claim), isCurrent: true };
  const text = reportText`It is ${describeClaim(claim)}.`;
  return withSection(explanation, { key: 'claim', text }, view.zone);
}

async function addAnswers(
  { control }: ExplainEngine,
  { obstacles }: HypervisorStatus,
  known: SubjectNote,
  zone: string,
): Promise<SubjectNote> {
  if (known.note.verdict !== 'waits') return known;
  const servers = await Promise.all(
    obstacles
      .flatMap(({ server }) => server ?? [])
      .map(async ({ id, name }) => ({
        id,
        name,
        recorded: await control.answerTo(known.run, restartQuestionKey(id)),
      })),
  );
  const replies = [...(await control.rows(OWNER_REPLIES)).values()];
  return { ...known, note: withStoredAnswers(known.note, { run: known.run, servers, replies, zone }) };
}

function toClaimNote({ hypervisor, by, reason, since, until }: ShownClaim): SubjectNote {
  const subject = `hypervisor ${hypervisor}`;
  // A claim has no run, so its operator is shown as the author of the note.
  return noteOf({ run: by, at: since }, { subject, verdict: 'claimed', why: reason, since, until });
}

function withSection(explanation: SubjectNote, section: ReportSection, zone: string): SubjectNote {
  const { headline, sections } = presentReport(explanation);
  return withReport(explanation, { headline, sections: [...sections, section] }, zone);
}

/** The headline gives the state of a maintenance that has begun, unless the hypervisor has obstacles. */
async function withMaintenance(
  { control }: ExplainEngine,
  explanation: SubjectNote,
  { name, obstacles }: HypervisorStatus,
  view: FleetView,
): Promise<SubjectNote> {
  const [row, ...later] = listMaintenancesOf(name, view);
  if (row === undefined) return explanation;
  const isInHeadline = view.observed.get(name)?.maintenance !== undefined && obstacles.length === 0;
  // The obstacle gives the end and the reason, but not the start.
  const maintenance = hostMaintenanceAt(row, name, view.now);
  const isInObstacle =
    obstacles.some(({ code }) => code === 'in-maintenance') &&
    (maintenance.isRetirement || view.now >= (maintenance.from ?? 0));
  const servers = (await readServersOf(control, row)).filter(({ host }) => host === name);
  const staying = servers.filter(({ state }) => maintenance.isRetirement && state === 'left-to-you');
  const text = joinSentences([
    isInHeadline ? '' : (isInObstacle ? describeHostState : describeHostMaintenance)(maintenance),
    maintenance.isRetirement && isInObstacle ? describeRetirement(row, view.now) : '',
    describeServers(servers.filter((server) => !staying.includes(server))),
    ...describeAllStaying(staying.map(({ id }) => row.servers[id]!)),
    ...later.map((next) => describeHostMaintenance(hostMaintenanceAt(next, name, view.now))),
  ]);
  return text === '' ? explanation : withSection(explanation, { key: 'maintenance', text }, view.zone);
}

/** Names the servers that will be restarted, unless an obstacle does. They stop being one once their time has come. */
function withComingRestarts(
  explanation: SubjectNote,
  { name, obstacles }: HypervisorStatus,
  { restarts, zone }: FleetView,
): SubjectNote {
  const coming = restarts.find(({ hypervisor }) => hypervisor === name);
  if (coming === undefined || obstacles.some(({ code }) => code === 'restart-planned')) return explanation;
  const text = toSentences(describePlannedRestarts(coming), describeNotified(coming));
  return withSection(explanation, { key: 'restarts', text }, zone);
}

/** Any run may have written the latest note, but the hypervisor and the questions belong to the one that has begun the wait. */
async function readNoteOfWait(
  { runs }: ExplainEngine,
  { run, since }: WaitingHypervisor,
  latest: SubjectNote,
): Promise<SubjectNote> {
  const first = latest.note.verdict === 'waits' ? undefined : await runs.noteOf(run, latest.note.subject);
  const held = latest.held ?? { run, why: 'it is waiting for its servers', since: toIso(since) };
  return { ...latest, run, note: first ?? latest.note, held };
}

/**
 * Prefers the note of the run that has failed on the hypervisor, because that note has the details.
 * The latest note may be a shorter one that a campaign has written since.
 */
async function readDetailedNote(
  { runs }: ExplainEngine,
  { label, run }: HypervisorStatus,
  latest: SubjectNote,
): Promise<SubjectNote> {
  const mayBeShortened = label === 'failed' && latest.note.verdict === NEEDS_ATTENTION;
  if (run === undefined || !mayBeShortened) return latest;
  const notes = (await runs.getWithoutChildren(run))?.notes ?? [];
  const note = notes.find(({ subject }) => subject === latest.note.subject);
  return note === undefined ? latest : { ...latest, run, note };
}
