/**
 * Nova does not show whether guests use a CPU feature. Once its loss is accepted, one failed migration shows that, and
 * plans then treat the feature like a trait.
 */

import { formatList } from '../../../../../common/format.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Hypervisor } from '../../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../../openstack/fleet/host-kinds.ts';
import { lacksFeature } from '../../../../openstack/fleet/migration-compatibility.ts';
import { countArrivals } from '../../../harm/doubts/failed-moves.ts';
import { isAccepted, LOST_CPU_FEATURE } from '../../../machine/probes/differences.ts';
import { readAccepted, readAcceptedForKind } from '../../../machine/probes/steps/accepted-differences.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import { confirmCpuFeature } from './confirm-host-types.ts';

interface FailedMove {
  readonly source: Hypervisor;
  readonly target: Hypervisor;
  readonly hypervisors: readonly Hypervisor[];
  /** The number of migrations to the target that have failed in a row, with this one. */
  readonly failures: number;
}

type Scope = Pick<StepScope, 'table' | 'now' | 'log'>;

async function readAllAccepted(ctx: Context<unknown>, scope: Scope, name: string): Promise<string[]> {
  return [
    ...readSiteRules(ctx).acceptDifferences,
    ...(await readAccepted(scope, name)),
    ...(await readAcceptedForKind(scope, name)),
  ];
}

/** Spares a look at the fleet if the hypervisor cannot have an accepted loss. A pattern may begin with a wildcard. */
export async function hasAcceptedCpuLoss(
  ctx: Context<unknown>,
  scope: Scope,
  name: string,
): Promise<boolean> {
  const accepted = await readAllAccepted(ctx, scope, name);
  return accepted.some((pattern) => pattern.startsWith(LOST_CPU_FEATURE) || pattern.includes('*'));
}

/** Returns whether an accepted loss explains the failure. */
export async function bindLostFeatures(
  ctx: Context<unknown>,
  scope: Scope,
  { source, target, hypervisors, failures }: FailedMove,
): Promise<boolean> {
  const missing = source.cpuInfo?.features.filter((feature) => lacksFeature(source, target, feature)) ?? [];
  if (missing.length === 0 || kindOf(source) !== kindOf(target)) return false;
  const accepted = await readAllAccepted(ctx, scope, target.name);
  const lost = missing.filter((feature) => isAccepted(LOST_CPU_FEATURE + feature, accepted));
  if (lost.length === 0) return false;

  const losers = hypervisors.filter(
    (host) => kindOf(host) === kindOf(target) && lost.every((feature) => lacksFeature(source, host, feature)),
  );
  const reboots = await scope.table(REBOOTS).all();
  const lostAt = new Map(losers.map(({ name }) => [name, reboots.get(name)?.at ?? 0]));
  const moves = [...(await scope.table(SERVER_MOVES).all()).values()].flat();
  // Guests with a custom CPU model do arrive, and one stray failure must not have them all restarted.
  if (countArrivals(moves, lostAt) >= failures) return false;
  for (const feature of lost) confirmCpuFeature(scope, feature);
  scope.log.info(
    `${target.name} has lost ${formatList(lost)}, so plans now keep servers with that off all such hypervisors.`,
  );
  return true;
}
