/** The option `removeOldKernels`: makes room in /boot before an update, where the package manager does not. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context } from '../../../../../core/context.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import { runRemotely } from '../../../../../core/steps/remote-command.ts';
import { askNextKernel } from '../../../machine/next-boot/steps/check-kernel.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import { readKernelHistory } from '../../../tables/steps/kernel-history.ts';
import type { JudgedHost, PackageManagerName } from '../../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS, packageCommandAsRoot } from '../../package-managers/package-managers.ts';
import { askPackages, PACKAGE_PROBE_MS } from '../../package-managers/steps/ask-packages.ts';
import { simulateTransaction } from '../../package-managers/steps/simulate-transaction.ts';
import { listOldKernels, listPackagesOfKernel } from '../old-kernels.ts';
import { whyBootFilesMustStay } from './guard-update.ts';

const POLL_MS = 5000;

/** Only where Nightshift itself installs, because only then is the sudo rule for the package manager checked. */
export function removesOldKernels({ removeOldKernels, install, update }: NeedSettings): boolean {
  return removeOldKernels === true && install !== undefined && update === undefined;
}

/** Returns the packages of each old kernel that is unneeded, and that would take no other package with it. */
export async function findRemovableKernels(
  host: Host,
  packages: JudgedHost,
  settings: NeedSettings,
  signal: AbortSignal,
): Promise<string[][]> {
  const { removal } = PACKAGE_MANAGERS[packages.manager];
  const old = listOldKernels(packages, settings);
  if (removal === undefined || old.length === 0 || packages.unfinished.length > 0) return [];
  const unneeded = await simulateTransaction(host, packages, removal.ofUnneeded, signal);
  if (unneeded.kind !== 'resolved') return [];
  const removable: string[][] = [];
  for (const release of old) {
    const names = listPackagesOfKernel(release, unneeded.packages);
    if (names.length === 0) continue;
    const effect = await simulateTransaction(host, packages, removal.of(names), signal);
    if (effect.kind === 'resolved' && effect.packages.every((name) => names.includes(name)))
      removable.push(names);
  }
  return removable;
}

type Removal = { readonly manager: PackageManagerName; readonly names: readonly string[] };

/** Throws if the removal fails. `keySuffix` keeps the steps of several updates of one machine apart. */
export async function removeOldKernels(
  ctx: Context<NeedSettings>,
  name: string,
  keySuffix = '',
): Promise<void> {
  if (!removesOldKernels(ctx.options)) return;
  const options = {
    effect: 'read',
    timeoutMs: 3 * PACKAGE_PROBE_MS,
    label: `List the old kernels of ${name}`,
  } as const;
  const { manager: managerName, names } = await ctx.step(
    `list old kernels of ${name}${keySuffix}`,
    options,
    (scope) => planRemoval(ctx, name, scope),
  );
  const manager = PACKAGE_MANAGERS[managerName];
  if (manager.removal === undefined || names.length === 0) return;
  await runRemotely(ctx, `remove old kernels from ${name}${keySuffix}`, {
    label: `Remove the old kernels of ${name}`,
    host: name,
    argv: packageCommandAsRoot(manager, manager.removal.of(names)),
    called: manager.program,
    withinMinutes: ctx.options.updateWithinMinutes ?? 60,
    pollMs: POLL_MS,
    whyNot: (scope) => whyBootFilesMustStay(ctx, scope, name),
  });
}

async function planRemoval(ctx: Context<NeedSettings>, name: string, scope: StepScope): Promise<Removal> {
  const { signal } = scope;
  const host = ctx.host(name);
  const answer = await askPackages(ctx, name, { names: [], checks: [], refresh: false }, signal);
  if (answer.kind === 'unknown')
    throw new PermanentError(joinClauses(`the kernels of ${name} are unknown`, answer.why));
  const boot = await askNextKernel(host, { nextKernel: ctx.options.nextKernel }, signal);
  // An unknown next kernel counts as a pin.
  const packages = {
    ...answer.packages,
    nextKernel: 'next' in boot ? boot.next : '',
    history: await readKernelHistory(scope, name),
  };
  const removable = await findRemovableKernels(host, packages, ctx.options, signal);
  return { manager: packages.manager, names: removable.flat() };
}
