/** Waits for clustered services to be healthy. Throws a permanent error if that takes longer than `backWithinMinutes`. */

import { PermanentError } from '../../../common/errors.ts';
import { formatDuration } from '../../../common/format.ts';
import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import { beginSentence, joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { listInvocations, restartedSince, type UnitInvocations } from '../offers.ts';
import type { RollSettings } from '../roll-options.ts';
import { type ClusterState, describeUnhealthy, findUnhealthy, type RollingPlan } from '../rolling.ts';
import { inspectClusters } from './inspect-clusters.ts';

type Ctx = Context<RollSettings>;

/**
 * Resolves once all members of all clusters are healthy, with the invocations of their units. Throws a permanent error if that
 * takes longer than `backWithinMinutes`, or a service has restarted by itself since `before`.
 */
export function awaitHealthyClusters(
  ctx: Ctx,
  key: string,
  before?: UnitInvocations,
): Promise<UnitInvocations> {
  return pollClusters<UnitInvocations>(ctx, { key, why: 'all clusters to be healthy' }, async (scope) => {
    const observed = await inspectClusters(ctx, scope);
    const unexpected = before && whyUnexpectedRestarts(ctx, before, observed);
    if (unexpected !== undefined) throw new PermanentError(unexpected);
    const sick = findUnhealthy(ctx.options.clusters, observed);
    return sick.length === 0
      ? { seen: listInvocations(observed) }
      : { fault: joinClauses('no update was started', describeUnhealthy(sick)) };
  });
}

/** Explains unexpected restarts of services after all machines were offered packages at once; undefined if there were none. */
export function whyUnexpectedRestarts(
  { options }: Ctx,
  starts: UnitInvocations,
  observed: ClusterState,
): string | undefined {
  const unexpected = restartedSince(starts, observed);
  if (unexpected.length === 0) return undefined;
  const sick = findUnhealthy(options.clusters, observed);
  const now = sick.length === 0 ? 'All clusters are healthy now' : beginSentence(describeUnhealthy(sick));
  return `${reasonsByName((names) => `the update was stopped, because services restarted unexpectedly on ${names}`, unexpected)}. ${now}. The option \`before\` made new packages available to all machines at once, and something bypassed the restart guard. To update one machine at a time, use {{ machine }} in the command. When all clusters are healthy, start a new run to continue`;
}

/** Polls until `look` returns `seen`, and resolves with it. After `backWithinMinutes`, it fails with the last `fault`. */
export async function pollClusters<T extends RollingPlan | UnitInvocations | boolean>(
  ctx: Context<Pick<RollSettings, 'backWithinMinutes' | 'pollSeconds'>>,
  { key, why }: { readonly key: string; readonly why: string },
  look: (scope: StepScope) => Promise<{ readonly seen: T } | { readonly fault: string }>,
): Promise<T> {
  const { backWithinMinutes, pollSeconds } = ctx.options;
  const withinMs = backWithinMinutes * 60_000;
  const label = `Wait for ${why}`;
  // The last poll has to come before the timeout of the engine.
  const wait = { why, withinMs: 2 * withinMs + 60_000, everyMs: pollSeconds * 1000, label };
  return ctx.waitUntil(key, wait, async (scope) => {
    const result = await look(scope);
    if ('seen' in result) return result.seen;
    scope.log.info(result.fault);
    const tookMs = scope.now().getTime() - scope.since.getTime();
    if (tookMs >= withinMs)
      throw new PermanentError(
        `${result.fault}. Nightshift gave up after waiting for ${formatDuration(tookMs)}. Fix the problem, then start a new run to continue`,
      );
    return undefined;
  });
}
