/** Inspects the machines of clustered services: their current boot, and the health of the cluster members on them. */

import { PermanentError } from '../../../common/errors.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { askBoot } from '../../hypervisors/machine/probes/steps/ask-host.ts';
import { unknownMember } from '../../hypervisors/machine/roles/clusters/cluster-member-probe.ts';
import { askMember } from '../../hypervisors/machine/roles/clusters/steps/ask-member.ts';
import { ROLL_SERVICES_JOB } from '../../hypervisors/names/jobs.ts';
import { RollOptions, type RollSettings } from '../roll-options.ts';
import {
  type ClusteredServices,
  type ClusterState,
  findBystanders,
  listClusterMembers,
  type MachineNeed,
  toClusters,
} from '../rolling.ts';

type Ctx = Context<RollSettings>;

/** A site's probe may ask its package mirrors. */
const UPDATE_PROBE_MS = 120_000;
/** Higher exit codes of a shell mean that the command could not be run, or was killed. */
const MAX_ORDINARY_EXIT_CODE = 125;

/** An unreachable machine is a result, not an error. `checkMemberNeeds` adds what the machines need. */
export async function inspectClusters(
  ctx: Ctx,
  { signal }: Pick<StepScope, 'signal'>,
): Promise<ClusterState> {
  const { clusters } = ctx.options;
  const configured = RollOptions.shape.clusters.optional().parse(ctx.optionsOf?.(ROLL_SERVICES_JOB).clusters);
  const others = findBystanders(configured ?? {}, clusters);
  const [own, ofOthers] = await Promise.all([inspect(ctx, clusters, signal), inspect(ctx, others, signal)]);
  return { ...own, bystanders: toClusters(others, ofOthers) };
}

async function inspect(ctx: Ctx, clusters: ClusteredServices, signal: AbortSignal): Promise<ClusterState> {
  const needs = await mapByName(listClusterMembers(clusters), (name) => askMachine(ctx, name, signal));
  const members = await mapByName(Object.keys(clusters), (cluster) => {
    const service = clusters[cluster]!;
    return mapByName(service.members, async (name) => {
      const { away } = needs[name]!;
      return away === undefined ? askMember(ctx, name, { service, signal }) : unknownMember(away);
    });
  });
  return { needs, members };
}

async function askMachine(
  ctx: Ctx,
  name: string,
  signal: AbortSignal,
): Promise<MachineNeed & { readonly away?: string }> {
  const boot = await askBoot(ctx, name, signal);
  if ('away' in boot) return { needs: 'unclear', why: `it is not responding: ${boot.away}`, away: boot.away };
  return { needs: 'unclear', why: 'it has not been surveyed', bootId: boot.bootId };
}

/** Whether a machine has its packages, by the probe of the site. Throws a permanent error if the probe fails. */
export async function isUpdated(ctx: Ctx, name: string, signal: AbortSignal): Promise<boolean> {
  const argv = ['sh', '-c', ctx.options.updateProbe ?? 'exit 0'];
  const { exit, stderr } = await ctx.host(name).run(argv, { timeoutMs: UPDATE_PROBE_MS, signal });
  if (exit <= MAX_ORDINARY_EXIT_CODE) return exit === 0;
  throw new PermanentError(
    `updateProbe failed on ${name} with exit code ${exit}: ${stderr.trim() || 'no error output'}`,
  );
}

export async function mapByName<T>(
  names: readonly string[],
  ask: (name: string) => Promise<T>,
): Promise<Record<string, T>> {
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await ask(name)] as const)));
}
