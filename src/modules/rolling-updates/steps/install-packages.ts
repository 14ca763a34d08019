/** The option `install`: the updates of a clustered machine, found and installed as on a hypervisor. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context } from '../../../core/context.ts';
import type { NeedSettings } from '../../hypervisors/options/need-options.ts';
import {
  installCommand,
  type PlannedInstall,
} from '../../hypervisors/updates/install/steps/install-updates.ts';
import type { HostPackages } from '../../hypervisors/updates/package-managers/host-packages.ts';
import type { Refresh } from '../../hypervisors/updates/package-managers/package-probe.ts';
import {
  askPackages,
  PACKAGE_PROBE_MS,
} from '../../hypervisors/updates/package-managers/steps/ask-packages.ts';
import { selectUpdates } from '../../hypervisors/updates/patched/update-rules.ts';
import {
  describeNextBootProblem,
  findNextBootProblem,
} from '../../hypervisors/updates/reboot-need/next-boot.ts';
import { buildPackageQuestion } from '../../hypervisors/updates/reboot-need/plan-updates.ts';
import { refreshFailed } from '../../hypervisors/updates/required-fixes/missing-fix.ts';
import { type ClusteredServices, listClusterMembers } from '../rolling.ts';

type Ctx = Context<NeedSettings & { readonly clusters: ClusteredServices }>;

export type MachineUpdates =
  | ({ readonly kind: 'known'; readonly packages: HostPackages } & PlannedInstall)
  | { readonly kind: 'unknown'; readonly why: string };

export async function askUpdates(
  ctx: Ctx,
  name: string,
  signal: AbortSignal,
  refresh: Refresh = false,
): Promise<MachineUpdates> {
  const question = { ...buildPackageQuestion(ctx.fixes), refresh, install: ctx.options.install };
  const answer = await askPackages(ctx, name, question, signal);
  if (answer.kind === 'unknown') return { kind: 'unknown', why: answer.why };
  const { packages } = answer;
  const { repositories, manager, unfinished } = packages;
  if (repositories.kind === 'unknown') return repositories;
  const failure = repositories.refreshFailure ?? repositories.otherFailure;
  if (failure !== undefined) return { kind: 'unknown', why: refreshFailed(failure) };
  const shortfall = unfinished.length > 0 && findNextBootProblem({ ...packages, nextKernel: '' }, {});
  if (shortfall) return { kind: 'unknown', why: describeNextBootProblem(shortfall) };
  return {
    kind: 'known',
    packages,
    manager,
    updates: selectUpdates(packages, { ...ctx.options, fixes: ctx.fixes }),
  };
}

/** Throws a permanent error before anything is installed if a machine cannot read its repositories. */
export async function refreshPackageLists(ctx: Ctx): Promise<void> {
  if (ctx.options.install === undefined) return;
  await ctx.step(
    'refresh the package lists',
    { effect: 'idempotent', timeoutMs: 2 * PACKAGE_PROBE_MS },
    async ({ signal }) => {
      await Promise.all(
        listClusterMembers(ctx.options.clusters).map(async (name) =>
          requireKnown(name, await askUpdates(ctx, name, signal, true)),
        ),
      );
    },
  );
}

/** The site's own command, or else the one that installs the machine's pending updates. */
export async function updateCommand(
  ctx: Ctx,
  name: string,
  key: string,
): Promise<ReturnType<typeof installCommand>> {
  const { update } = ctx.options;
  if (update !== undefined) return { argv: ['sh', '-c', update], called: update };
  const label = `List the updates of ${name}`;
  const options = { effect: 'read', timeoutMs: 2 * PACKAGE_PROBE_MS, label } as const;
  return installCommand(
    await ctx.step(`list packages to ${key}`, options, async ({ signal }) =>
      requireKnown(name, await askUpdates(ctx, name, signal)),
    ),
  );
}

function requireKnown(name: string, found: MachineUpdates): PlannedInstall {
  if (found.kind === 'known') return { manager: found.manager, updates: found.updates };
  throw new PermanentError(joinClauses(`the updates of ${name} are unknown`, found.why));
}
