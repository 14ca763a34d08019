/** The option `install`: the updates of a clustered machine, found and installed as on a hypervisor. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context } from '../../../core/context.ts';
import type { NeedSettings } from '../../hypervisors/options/need-options.ts';
import { hasOwnUpdateCommands } from '../../hypervisors/options/own-update-commands.ts';
import type { LeftOut } from '../../hypervisors/tables/reboot-need.ts';
import {
  installCommand,
  type PlannedInstall,
} from '../../hypervisors/updates/install/steps/install-updates.ts';
import type {
  HostPackages,
  PendingUpdate,
} from '../../hypervisors/updates/package-managers/host-packages.ts';
import type { Refresh } from '../../hypervisors/updates/package-managers/package-probe.ts';
import {
  askPackages,
  PACKAGE_PROBE_MS,
} from '../../hypervisors/updates/package-managers/steps/ask-packages.ts';
import { markKernelPullers } from '../../hypervisors/updates/package-managers/steps/kernel-pullers.ts';
import { selectRequired, selectUpdates } from '../../hypervisors/updates/patched/update-rules.ts';
import {
  describeNextBootProblem,
  findNextBootProblem,
} from '../../hypervisors/updates/reboot-need/next-boot.ts';
import { buildPackageQuestion } from '../../hypervisors/updates/reboot-need/plan-updates.ts';
import { refreshFailed } from '../../hypervisors/updates/required-fixes/missing-fix.ts';

/** What a real run has learned about a machine before its first turn. */
export type PreparedMachine = {
  readonly leftOut?: LeftOut | undefined;
  /** The updates that could not be downloaded, and are not needed. */
  readonly unfetched?: readonly string[] | undefined;
  /** Set if a needed update could not be downloaded. */
  readonly whyUnprepared?: string;
};

export type WithPrepared = { readonly prepared?: Readonly<Record<string, PreparedMachine>> };

type Ctx = Context<NeedSettings> & WithPrepared;

export type MachineUpdates =
  | ({ readonly kind: 'known'; readonly packages: HostPackages } & PlannedInstall)
  | { readonly kind: 'unknown'; readonly why: string; readonly isUnanswered?: boolean | undefined };

/** A real run has refreshed the machines' own lists. They keep no trace of a failure, so only another refresh shows that. */
export function chooseRefresh({ options, acting, prepared }: Ctx, name: string): Refresh {
  if (options.install === undefined) return false;
  return acting ? prepared?.[name]?.leftOut?.repository !== undefined : 'private';
}

export async function askUpdates(
  ctx: Ctx,
  name: string,
  signal: AbortSignal,
  refresh: Refresh = chooseRefresh(ctx, name),
): Promise<MachineUpdates> {
  const question = { ...buildPackageQuestion(ctx.fixes), refresh, install: ctx.options.install };
  const answer = await askPackages(ctx, name, question, signal);
  if (answer.kind === 'unknown')
    return { kind: 'unknown', why: answer.why, isUnanswered: answer.isUnanswered };
  const rules = { ...ctx.options, fixes: ctx.fixes };
  const selected = selectUpdates(answer.packages, rules);
  const packages = await markKernelPullers(ctx.host(name), answer.packages, { selected }, signal);
  const { repositories, manager, unfinished } = packages;
  if (repositories.kind === 'unknown') return repositories;
  const failure = repositories.refreshFailure ?? repositories.otherFailure;
  // Nobody knows what the site's own commands need from that repository.
  if (failure !== undefined && hasOwnUpdateCommands(ctx.options))
    return { kind: 'unknown', why: refreshFailed(failure) };
  const shortfall = unfinished.length > 0 && findNextBootProblem({ ...packages, nextKernel: '' }, {});
  if (shortfall) return { kind: 'unknown', why: describeNextBootProblem(shortfall) };
  const required = selectRequired(packages, rules);
  const { unfetched = [] } = ctx.prepared?.[name] ?? {};
  // New packages come with the updates that depend on them.
  const isLeftOut = (update: PendingUpdate) =>
    update.isNew ? unfetched.length > 0 : unfetched.includes(update.name);
  const updates = selectUpdates(packages, rules).filter(
    (update) => required.includes(update) || !isLeftOut(update),
  );
  return { kind: 'known', packages, manager, updates };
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
    await ctx.step(`list packages to ${key}`, options, async ({ signal }) => {
      const { manager, updates } = requireKnown(name, await askUpdates(ctx, name, signal));
      return { manager, updates };
    }),
  );
}

export function requireKnown(name: string, found: MachineUpdates): MachineUpdates & { kind: 'known' } {
  if (found.kind === 'known') return found;
  const { why, isUnanswered } = found;
  throw new PermanentError(joinClauses(`the updates of ${name} are unknown`, why), { isUnanswered });
}
