/** A step that asks EDPM nodes over SSH which updates are pending. An unreachable node is a result, not an error. */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { messageOf } from '../../../common/errors.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { Context } from '../../../core/context.ts';
import { selectNodeSets } from '../edpm.ts';
import { excludedOn } from '../exclusions.ts';
import { type NodePackages, parsePackageState, pendingPackagesProbe } from '../packages.ts';
import { readEdpmState } from './update-edpm.ts';

type Ctx = Context<{
  readonly stageWithinHours: number;
  readonly nodeSets: readonly string[];
  readonly excludePackages: readonly string[];
}>;

const AT_ONCE = 32;
/** The node downloads the metadata of its repositories. */
const NODE_MS = 5 * MINUTE_MS;
const STEP_MS = 60 * NODE_MS;

/** `since`: when the update began. */
export function checkEdpmPackages(ctx: Ctx, since: Date): Promise<readonly NodePackages[]> {
  const { nodeSets, excludePackages } = ctx.options;
  const label = 'Check that the nodes have installed their updates';
  return ctx.step('check packages', { effect: 'read', timeoutMs: STEP_MS, label }, async (scope) => {
    const { signal, now } = scope;
    const nodes = selectNodeSets(await readEdpmState(ctx, scope), nodeSets).flatMap((set) =>
      set.hosts.map((node) => ({ node, probe: pendingPackagesProbe(excludedOn(set, excludePackages)) })),
    );
    const ask = async ({ node, probe }: (typeof nodes)[number]): Promise<NodePackages> => {
      try {
        const answer = await ctx.host(node).run(probe, { timeoutMs: NODE_MS, signal });
        return { node, ...parsePackageState(answer, now().getTime() - since.getTime()) };
      } catch (error) {
        signal.throwIfAborted();
        return { node, kind: 'unknown', why: messageOf(error) };
      }
    };
    return mapWithLimit(nodes, AT_ONCE, ask);
  });
}
