/** The items under "Needs attention" for machines that stay unpatched until an operator removes an obstacle. */

import { formatList } from '../../../../common/format.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import { isUpToOperators } from '../../outlook/deadlines/deadline-outlook.ts';
import { isWaitingForOthers, mustOperatorsAct } from '../../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { needsSomebody } from '../../outlook/fleet/obstacles.ts';
import {
  briefItem,
  causeItem,
  describeAge,
  describeCause,
  describeObstacles,
  findCommonCauses,
  groupObstructed,
  nameWithState,
  type Obstructed,
} from '../../outlook/fleet/obstructed.ts';
import { manualOnObstacle } from '../obstacle-manual.ts';

/** Whether hypervisors that could otherwise wait for others will miss a deadline unless somebody acts, as mails then say. */
export function endangersDeadline(group: Obstructed, { dueMachines, now }: FleetView): boolean {
  if (!needsSomebody(group) || !isWaitingForOthers(group, now)) return false;
  return dueMachines.some((due) => group.names.includes(due.name) && isUpToOperators(due, now));
}

export function obstructedHypervisorNeeds(
  hypervisors: readonly HypervisorStatus[],
  view: FleetView,
): OperatorNeed[] {
  const { now } = view;
  const urgent = groupObstructed(hypervisors).filter(
    (group) => mustOperatorsAct(group, now) || endangersDeadline(group, view),
  );
  const needs = new Map(urgent.map((group) => [group, obstructedNeed(group, now)]));
  const { common, others } = findCommonCauses(urgent);
  const summaries = common.map((cause) => ({
    ...obstructedNeed(cause, now),
    lines: describeCause(cause).filter(({ length }) => length > 0),
    item: causeItem(cause, now),
    standsFor: cause.groups.map((group) => needs.get(group)!),
  }));
  return [...others.map((group) => needs.get(group)!), ...summaries];
}

function obstructedNeed(group: Obstructed, now: EpochMs): OperatorNeed {
  const { names, obstacles, unpatchedSince, awaitNewSystem } = group;
  const [name = ''] = names;
  return {
    tone: 'needs',
    headline: nameWithState(group),
    lines: describeObstacles(obstacles),
    otherwise: `${names.length === 1 ? name : 'These hypervisors'} will not be ${awaitNewSystem ? 'reinstalled' : 'patched'}.`,
    since: toIso(unpatchedSince ?? obstacles[0]?.since),
    command: `nightshift why ${name}`,
    item: briefItem(group, now),
    source: [name, pathTo('hypervisors', name)],
    manual: manualOnObstacle(obstacles[0]?.code),
    forms: [],
  };
}

export function obstructedControllerNeeds({ controllers, dueMachines, now }: FleetView): OperatorNeed[] {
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
      since: toIso(obstacles[0]?.since),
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
