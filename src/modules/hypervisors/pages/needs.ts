/** Lists the machines that need attention, for the console's start page and for `status`. */

import { formatList } from '../../../common/format.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import { type OperatorNeed, resumeLinks } from '../../../core/console/needs.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { describeOrphanedChange } from '../../../core/orphans/describe-orphans.ts';
import { recordedOrphans } from '../../../core/orphans/find-orphans.ts';
import { joinSentences } from '../../../core/reports/text.ts';
import { listMaintenances } from '../actions/maintenance.ts';
import { DRAIN_JOB, RETURN_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { failedChecks } from '../reboot/reboot-story.ts';
import {
  delayItem,
  describeEndangeredMachines,
  describePatchDelay,
  groupByDelay,
} from '../state/describe-delays.ts';
import { mustOperatorsAct } from '../state/fleet-outlook.ts';
import type { FleetView } from '../state/fleet-view.ts';
import type { HypervisorStatus } from '../state/hypervisor-status.ts';
import {
  briefItem,
  describeAge,
  describeObstacles,
  groupObstructed,
  nameWithState,
  obstructedItem,
} from '../state/obstructed.ts';
import type { PatchDelay } from '../state/patch-delay.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { listOrphanedChanges } from '../tables/hand-back.ts';
import { crashNeeds } from './crash-needs.ts';
import { deadlineNeeds } from './deadline-needs.ts';
import { fixNeeds } from './fix.ts';
import { lostServerNeeds } from './lost-server-needs.ts';
import { manualOnObstacle } from './obstacle-manual.ts';
import { oldContentNeeds } from './rule.ts';

export async function readHypervisorNeeds(engine: Engine, view: FleetView): Promise<OperatorNeed[]> {
  const { hypervisors, fixes } = view;
  const maintenances = await maintenanceNeeds(engine);
  const failed = hypervisors.filter(
    ({ state, run }) => state === 'failed' && maintenances.every((need) => need.run !== run),
  );
  const orphans = await orphanNeeds(engine);
  // A hypervisor gets only one card.
  const withOwnCard = new Set([
    ...[...failed, ...view.crashes].map(({ name }) => name),
    ...[...maintenances, ...orphans].map(({ source }) => source?.[0]),
  ]);
  const others = hypervisors.filter(({ name }) => !withOwnCard.has(name));
  return [
    ...(await failedRebootNeeds(engine, failed)),
    ...crashNeeds(view),
    ...(await lostServerNeeds(engine)),
    ...maintenances,
    ...orphans,
    ...delayNeeds(view),
    ...deadlineNeeds(view),
    ...oldContentNeeds(view),
    ...fixNeeds(fixes, withOwnCard),
    ...unpatchedNeeds(others, engine.clock.now()),
    ...controllerNeeds(view),
  ];
}

function delayNeeds({ dueMachines, now }: FleetView): OperatorNeed[] {
  return groupByDelay(dueMachines).map((group) => {
    const { delay } = group;
    const item = delayItem(group, now);
    return {
      tone: 'needs',
      headline: group.dueAt < now ? 'A deadline has passed' : 'A deadline is at risk',
      cause: JSON.stringify(delay),
      lines: [describePatchDelay(delay), describeEndangeredMachines(group, now)],
      otherwise: `${formatList(group.names, 3)} will ${group.dueAt < now ? 'stay unpatched' : 'not be patched in time'}.`,
      since: 'since' in delay ? toIso(delay.since) : undefined,
      command: item.actions?.[0]?.command,
      item: { ...item, subject: 'Deadline' },
      source: [delay.job, pathTo('jobs', delay.job)],
      forms: listForms(delay),
    };
  });
}

/** A run that has failed or asks a question has its own card, with its forms. */
function listForms(delay: PatchDelay): OperatorNeed['forms'] {
  if (delay.kind === 'freeze') return [{ form: 'thaw', label: 'Lift the freeze' }];
  if (delay.kind === 'pause')
    return [{ form: 'unpause', label: 'Resume the schedule', subject: { job: delay.job } }];
  if (delay.kind === 'claim')
    return [{ form: 'unclaim', label: 'End the claim', subject: { hypervisor: delay.key } }];
  return [];
}

function unpatchedNeeds(hypervisors: readonly HypervisorStatus[], now: Date): OperatorNeed[] {
  const urgent = groupObstructed(hypervisors).filter((group) => mustOperatorsAct(group, now.getTime()));
  return urgent.map((group) => {
    const { names, obstacles, unpatchedSince } = group;
    const [name = ''] = names;
    return {
      tone: 'needs',
      headline: nameWithState(group),
      lines: describeObstacles(obstacles),
      otherwise: `${names.length === 1 ? name : 'These hypervisors'} will not be patched.`,
      since: unpatchedSince ?? obstacles[0]?.since,
      command: `nightshift why ${name}`,
      item: briefItem(group, now.getTime()),
      source: [name, pathTo('hypervisors', name)],
      manual: manualOnObstacle(obstacles[0]?.code),
      forms: [],
    };
  });
}

function controllerNeeds({ controllers, dueMachines, now }: FleetView): OperatorNeed[] {
  const hasDeadline = (name: string): boolean => dueMachines.some((machine) => machine.name === name);
  const urgent = groupObstructed(controllers).filter(
    (group) => mustOperatorsAct(group, now) || group.names.some(hasDeadline),
  );
  return urgent.map((group) => {
    const { names, label, obstacles } = group;
    const lines = describeObstacles(obstacles);
    return {
      tone: label === 'failed' ? 'failed' : 'needs',
      headline: nameWithState(group),
      lines,
      otherwise: `${formatList(names)} will not be patched.`,
      since: obstacles[0]?.since,
      command: `nightshift why ${names[0]}`,
      item: {
        subject: formatList(names),
        code: obstacles[0]?.code,
        facts: { controllers: names },
        text: joinSentences([...lines, describeAge(group, now, 'controller')]),
        actions: obstacles[0]?.actions,
      },
      source: [ROLL_SERVICES_JOB, pathTo('jobs', ROLL_SERVICES_JOB)],
      manual: manualOnObstacle(obstacles[0]?.code),
      forms: [],
    };
  });
}

async function orphanNeeds(engine: Engine): Promise<OperatorNeed[]> {
  const byHypervisor = Map.groupBy(
    listOrphanedChanges(await recordedOrphans(engine)),
    ({ hypervisor }) => hypervisor,
  );
  return [...byHypervisor].map(([hypervisor, orphans]) => ({
    tone: 'failed',
    headline: `${hypervisor} was left behind by a lost or killed run`,
    lines: orphans.map(describeOrphanedChange),
    otherwise: 'These changes will stay in place.',
    command: orphans[0]?.command,
    since: orphans[0]?.since,
    source: [hypervisor, pathTo('hypervisors', hypervisor)],
    forms: [{ form: 'return-orphan', label: 'Return to service', subject: { hypervisor, job: RETURN_JOB } }],
  }));
}

async function failedRebootNeeds(
  { runs, control, clock }: Engine,
  failed: readonly HypervisorStatus[],
): Promise<OperatorNeed[]> {
  const briefs = new Map(
    (await runs.briefs(failed.flatMap(({ run }) => run ?? []))).map((run) => [run.id, run]),
  );
  const claims = Object.fromEntries(await control.rows(CLAIMS));
  const needs = failed.map(async (status): Promise<OperatorNeed> => {
    const { name, why, run = '' } = status;
    const checks = briefs.has(run) ? failedChecks(await runs.journal(run)) : [];
    const claim = currentClaim(claims, name, clock.now().getTime());
    const item = obstructedItem({ ...status, names: [name] }, clock.now().getTime());
    const claimSentence = claim ? `${quoteReason(`${claim.by} has claimed it`, claim.reason)}.` : '';
    const claimForm = { form: 'claim', label: 'Claim', subject: { hypervisor: name } };
    const resumeForms = resumeLinks(briefs.get(run));
    return {
      tone: 'failed',
      headline: `${name} failed and is out of service`,
      lines: claim ? [why, quoteReason(`Claimed by ${claim.by}`, claim.reason)] : [why],
      // The console merges the cards that have the same cause.
      cause: checks.length === 0 ? why : JSON.stringify([claim?.by, checks]),
      otherwise: `${name} will stay disabled, and no new servers will be placed on it.`,
      since: briefs.get(run)?.endedAt,
      run,
      command: `nightshift why ${name}`,
      item: {
        ...item,
        text: joinSentences([item.text, claimSentence]),
        actions: item.actions?.slice(0, 1) ?? [],
      },
      source: [name, pathTo('hypervisors', name)],
      forms: claim ? resumeForms : [...resumeForms, claimForm],
    };
  });
  return Promise.all(needs);
}

async function maintenanceNeeds(engine: Engine): Promise<OperatorNeed[]> {
  const needingAttention = (await listMaintenances(engine)).filter(({ state }) => state === NEEDS_ATTENTION);
  return needingAttention.map(({ hypervisor, run, by, reason, problem }) => ({
    tone: 'needs',
    headline: `The maintenance of ${hypervisor} needs attention`,
    lines: [problem ?? '', quoteReason(`Drained by ${by}`, reason)],
    item: {
      subject: hypervisor,
      text: `${asSentence(problem ?? '')} ${by} drained it for "${reason}".`,
      actions: [{ label: 'To end the maintenance', command: `nightshift undrain ${hypervisor}` }],
    },
    otherwise: `${hypervisor} will stay disabled, and no new servers will be placed on it.`,
    run,
    source: [hypervisor, pathTo('hypervisors', hypervisor)],
    forms: [{ form: 'undrain', label: 'End the maintenance', subject: { hypervisor, job: DRAIN_JOB } }],
  }));
}
