/** Turns reasons into obstacles, each with its cause, its age, who can remove it and the next step. */

import { asSentence } from '../../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { Reason } from '../../names/reason.ts';
import { startOfReason, startOfRestarts } from '../../names/reason-times.ts';
import { findKind, isAboutServers, needsPlan } from '../../obstacles/kinds/index.ts';
import { byOperator } from '../../obstacles/kinds/obstacle-kind.ts';
import type { HypervisorObstacle, UndatedObstacle } from '../../obstacles/obstacle-types.ts';
import type { PlannedRestarts } from '../../obstacles/servers/describe-restarts.ts';
import { causeOf } from '../../obstacles/unchecked.ts';
import { resizeObstacle, serverObstacles } from './server-obstacles.ts';
import type { ObstacleFacts } from './stored-facts.ts';

/** No operation of Nova takes this long. */
export const STUCK_OPERATION_MS = 12 * HOUR_MS;

const OUTDATED = {
  isOutdated: true,
  nextStep: 'The configuration has changed since this was found, so it may no longer be in the way.',
  sharedNextStep: undefined,
  actions: [{ label: 'To check again', command: `nightshift run ${CAMPAIGN_JOB}` }],
};

/** An obstacle whose beginning has not been recorded counts from `firstSeen`. */
export function listObstacles(
  name: string,
  reasons: readonly Reason[],
  facts: ObstacleFacts,
  firstSeen: EpochMs,
): HypervisorObstacle[] {
  return reasons.flatMap((reason) => {
    const plan = needsPlan(reason) ? facts.plan : undefined;
    return expandReason(name, reason, facts).map((undated) => {
      const since = undated.since ?? findRecordedStart(undated, facts) ?? firstSeen;
      const obstacle = escalateIfStuck(
        { ...undated, since, checkedAt: plan?.checkedAt ?? facts.seen.at },
        facts.seen.at,
      );
      return plan?.isOutdated ? { ...obstacle, ...OUTDATED } : obstacle;
    });
  });
}

/** Each server that is in the way is an obstacle of its own, because each has its own owner. */
function expandReason(name: string, reason: Reason, facts: ObstacleFacts): UndatedObstacle[] {
  if (reason.code === 'servers-block') return serverObstacles(reason.facts.servers, facts);
  if (reason.code === 'resized-away')
    return reason.facts.servers.map((server) => resizeObstacle(server, facts));
  // A refusal is part of the obstacle of its server.
  if (reason.code === 'stop-refused') return [];

  const kind = findKind(reason);
  const cause = toSentences(kind.describe(reason.facts));
  const { answer } = facts.seen;
  const sharedCause = reason.code === 'need-unclear' && answer ? asSentence(causeOf(answer)) : undefined;
  const restarts = reason.code === 'restart-planned' ? countRestarts(reason.facts) : undefined;
  const since = reason.code === 'claimed' ? facts.claim?.since : startOfReason(reason);
  return [{ code: reason.code, cause, sharedCause, restarts, since, ...kind.advise(reason.facts, name) }];
}

/** A hypervisor above its capacity has a remedy of its own, and a postponed restart has no date, so neither is counted. */
function countRestarts(planned: PlannedRestarts) {
  const { servers, isAboveCapacity, isPostponed } = planned;
  const lacksRoom = planned.lacksRoom === true && planned.lostFeatures === undefined;
  const unnotified = servers.filter(({ notifiedAt }) => notifiedAt === undefined).length;
  return isAboveCapacity || isPostponed
    ? undefined
    : { from: startOfRestarts(planned), servers: servers.length, unnotified, lacksRoom };
}

/** A time from before the present need belongs to an earlier round of patching, and does not count. */
function findRecordedStart(
  obstacle: UndatedObstacle,
  { obstacleAges, seen }: ObstacleFacts,
): EpochMs | undefined {
  const recorded = obstacleAges?.since[obstacleKey(obstacle)];
  return recorded !== undefined && recorded >= (seen.unpatched?.since ?? 0) ? recorded : undefined;
}

/** An operation on a server that was still in progress half a day later will not end by itself. */
function escalateIfStuck(obstacle: HypervisorObstacle, seenAt: EpochMs): HypervisorObstacle {
  const { code, server, since } = obstacle;
  if (code !== 'busy' || seenAt - since < STUCK_OPERATION_MS) return obstacle;
  const listEvents = { label: 'See its operations', command: `openstack server event list ${server?.id}` };
  return { ...obstacle, ...byOperator('The operation seems to be stuck, so repair the server.', listEvents) };
}

/** The first reason decides the label. Returns undefined if the next campaign will take the hypervisor. */
export function chooseLabel([first]: readonly Reason[]): 'blocked' | 'skipped' | undefined {
  if (first === undefined) return undefined;
  if (first.code === 'drain-failed' && !first.facts.isRepeated) return undefined;
  return isAboutServers(first) ? 'blocked' : findKind(first).label;
}

/** Identifies an obstacle from one night to the next. */
export function obstacleKey({ code, server }: UndatedObstacle): string {
  return server === undefined ? code : `${code} ${server.id}`;
}

/** Whether the machine stays unpatched until a person acts. */
export function needsSomebody({ obstacles }: { readonly obstacles: readonly HypervisorObstacle[] }): boolean {
  return obstacles.some(({ who }) => who !== 'nobody');
}
