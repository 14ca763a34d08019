/** Finds what would make the update of a host fail, as far as that can be known before its drain. For use inside a step. */

import type { Clients } from '../../../../../core/context.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { hasOwnUpdateCommands } from '../../../options/own-update-commands.ts';
import { MISSED_DRIVERS } from '../../../tables/updates.ts';
import { PACKAGE_MANAGERS } from '../../package-managers/package-managers.ts';
import { PACKAGE_PROBE_MS } from '../../package-managers/steps/ask-packages.ts';
import { simulateTransaction } from '../../package-managers/steps/simulate-transaction.ts';
import type { CheckedPackages, KnownPackages } from '../../patched/steps/check-packages.ts';
import { whyReleaseIsIncomplete } from '../../patched/update-rules.ts';
import { describeDrivers, driversProbe, whyDriversWillBeMissing } from '../drivers.ts';
import { whyNoRoomForKernel } from '../old-kernels.ts';
import { findRemovableKernels, removesOldKernels } from './remove-old-kernels.ts';

interface ComingUpdate {
  readonly name: string;
  readonly settings: NeedSettings & PackageSettings;
  readonly checked: CheckedPackages;
  /** Also resolve the dependencies. The check just before a drain leaves that to the download. */
  readonly resolves: boolean;
}

export async function whyUpdateWouldFail(
  ctx: Clients,
  scope: CheckScope,
  update: ComingUpdate,
): Promise<string | undefined> {
  const { name, settings, checked, resolves } = update;
  const { signal } = scope;
  if (checked.kind === 'unknown') return undefined;
  const missedElsewhere = await whyDriverWasMissed(scope, { ...update, checked });
  if (missedElsewhere !== undefined) return missedElsewhere;
  // Nobody knows what the site's own commands will install, remove or build.
  if (hasOwnUpdateCommands(settings) || checked.plan.selected.length === 0) return undefined;
  const host = ctx.host(name);
  return (
    whyReleaseIsIncomplete(checked.host) ??
    (await whyNoRoom(host, checked, settings, signal)) ??
    (settings.bootFiles ? await whyDriversAreNotBuilt(host, checked, signal) : undefined) ??
    (resolves ? await whyUnresolvable(host, checked, signal) : undefined)
  );
}

async function whyDriverWasMissed(
  { table }: CheckScope,
  { name, settings, checked: { host, plan } }: ComingUpdate & { readonly checked: KnownPackages },
): Promise<string | undefined> {
  const { outOfTreeDrivers = [], nextKernel } = host;
  if (outOfTreeDrivers.length === 0) return undefined;
  for (const [other, { kernel, replaces, drivers }] of await table(MISSED_DRIVERS).all()) {
    const getsSameKernel =
      plan.kernel === kernel || (hasOwnUpdateCommands(settings) && nextKernel === replaces);
    const shared = drivers.filter((driver) => outOfTreeDrivers.includes(driver));
    if (other !== name && getsSameKernel && shared.length > 0)
      return `it uses ${describeDrivers(shared)}, which the update of ${other} did not provide for kernel ${kernel}. Repair ${other} first`;
  }
  return undefined;
}

async function whyDriversAreNotBuilt(
  host: Host,
  { host: { manager, installed, outOfTreeDrivers = [] }, plan }: KnownPackages,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (plan.kernel === undefined || outOfTreeDrivers.length === 0) return undefined;
  const probe = driversProbe(PACKAGE_MANAGERS[manager], outOfTreeDrivers);
  const { stdout } = await host.run(probe, { timeoutMs: PACKAGE_PROBE_MS, signal });
  return whyDriversWillBeMissing(stdout, plan.kernel, [...installed, ...plan.selected]);
}

async function whyNoRoom(
  host: Host,
  { host: packages, plan }: KnownPackages,
  settings: NeedSettings,
  signal: AbortSignal,
): Promise<string | undefined> {
  const hasKernel = plan.selected.some(({ kernel }) => kernel !== undefined);
  if (!hasKernel || whyNoRoomForKernel(packages, settings) === undefined) return undefined;
  const removable = removesOldKernels(settings)
    ? await findRemovableKernels(host, packages, settings, signal)
    : [];
  return whyNoRoomForKernel(packages, settings, removable.length);
}

async function whyUnresolvable(
  host: Host,
  { host: packages, plan }: KnownPackages,
  signal: AbortSignal,
): Promise<string | undefined> {
  // The other installation is changing what there is to resolve.
  if (packages.isInstalling || plan.required.length === 0) return undefined;
  const { install, program } = PACKAGE_MANAGERS[packages.manager];
  const transaction = await simulateTransaction(host, packages, install(plan.required), signal);
  if (transaction.kind !== 'unresolvable') return undefined;
  return `its updates cannot be installed, because ${program} reports "${transaction.why}". Check its repositories and holds`;
}
