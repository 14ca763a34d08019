/** Finds out what the machines of clustered services need, with the same checks as for hypervisors. */

import { formatCount } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import {
  updateOfController,
  whyUpdateIsStopped,
} from '../../hypervisors/harm/breakers/steps/stopped-kernels.ts';
import { isStandIn } from '../../hypervisors/names/stand-ins.ts';
import { asKernelVersion } from '../../hypervisors/names/update.ts';
import { UNKNOWN_CHANGE } from '../../hypervisors/planner/cluster-trial.ts';
import {
  controllerSettings,
  foreseeControllerUpdate,
  hasConfiguredOptions,
  recordController,
} from '../../hypervisors/reboot/steps/controllers/check-controllers.ts';
import { whyNotWithoutDrain } from '../../hypervisors/reboot/steps/controllers/reboot-controller.ts';
import { examineMachines } from '../../hypervisors/reboot/steps/readiness/readiness.ts';
import type { KnownNeed, RebootNeed } from '../../hypervisors/tables/reboot-need.ts';
import { findLeftOut } from '../../hypervisors/updates/install/left-out.ts';
import type { PlannedInstall } from '../../hypervisors/updates/install/steps/install-updates.ts';
import { isDriver, packageRole } from '../../hypervisors/updates/package-managers/package-roles.ts';
import { findBootVersions } from '../../hypervisors/updates/patched/boot-versions.ts';
import { describeUpdates } from '../../hypervisors/updates/patched/describe-updates.ts';
import { findOldLists } from '../../hypervisors/updates/patched/old-lists.ts';
import { asKernelPackages } from '../first-member.ts';
import type { RollSettings } from '../roll-options.ts';
import { type ClusterState, findUnhealthy, type MachineNeed } from '../rolling.ts';
import { isUpdated, mapByName } from './inspect-clusters.ts';
import { askUpdates, chooseRefresh, type MachineUpdates, type WithPrepared } from './install-packages.ts';

type Ctx = Context<RollSettings> & WithPrepared;

/**
 * Checks the named machines that are responding, and returns `observed` with their needs. Whether they need a reboot is
 * also stored for `status` and the console, unless this run has other options than the configured job.
 */
export async function checkMemberNeeds(
  ctx: Ctx,
  scope: StepScope,
  observed: ClusterState,
  machines: readonly string[],
): Promise<ClusterState> {
  const { clusters, restartsOnly, install } = ctx.options;
  const at = scope.now().getTime();
  const names = machines.filter((name) => observed.needs[name]?.bootId !== undefined);
  const settings = {
    ...controllerSettings(ctx.options),
    // While a member is unhealthy, the callers repeat this every few seconds, so slow checks are left out.
    isPolling: findUnhealthy(clusters, observed).length > 0,
  };
  const rebootNeeds = restartsOnly
    ? {}
    : await examineMachines(ctx, scope, { names, settings, refreshOf: (name) => chooseRefresh(ctx, name) });
  const machineNeeds = await mapByName(names, async (name): Promise<MachineNeed> => {
    const rebootNeed = rebootNeeds[name];
    const goesBack = rebootNeed?.need === 'yes' && rebootNeed.goesBack !== undefined;
    const pending = install === undefined || goesBack ? undefined : await askUpdates(ctx, name, scope.signal);
    const whyUpdateFails = await foreseeUpdate(ctx, scope, name, pending);
    if (rebootNeed !== undefined && hasConfiguredOptions(ctx))
      await recordController(scope, { name, need: rebootNeed, at, whyUpdateFails });
    const machineNeed =
      (goesBack ? undefined : await findUpdate(ctx, scope, name, pending)) ??
      (await toMachineNeed(ctx, scope, name, rebootNeed));
    return {
      ...machineNeed,
      goesBack: goesBack || undefined,
      obstacle: machineNeed.obstacle ?? whyUpdateFails,
      ...(pending?.kind === 'known' && {
        oldLists: findOldLists(pending.packages),
        leftOut: findLeftOut(pending.packages, { ...ctx.options, fixes: ctx.fixes }),
      }),
      bootId: observed.needs[name]?.bootId,
    };
  });
  return { ...observed, needs: { ...observed.needs, ...machineNeeds } };
}

/** Returns why the update would fail. */
async function foreseeUpdate(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  pending: MachineUpdates | undefined,
): Promise<string | undefined> {
  if (pending?.kind !== 'known' || pending.updates.length === 0) return undefined;
  const update = { name, settings: ctx.options, packages: pending.packages };
  return (await foreseeControllerUpdate(ctx, scope, update)) ?? ctx.prepared?.[name]?.whyUnprepared;
}

/** Returns undefined if this job has nothing to install on the machine. `pending` is absent without the option `install`. */
async function findUpdate(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  pending: MachineUpdates | undefined,
): Promise<MachineNeed | undefined> {
  const { signal } = scope;
  const { update } = ctx.options;
  if (pending?.kind === 'unknown') return { needs: 'unclear', why: pending.why };
  if (pending !== undefined && pending.updates.length > 0) {
    const kernel = pending.updates.findLast((one) => one.kernel !== undefined)?.kernel;
    const { added, isKernelRebuilt } = findBootVersions(pending.packages, pending.updates);
    const versions = added.length > 0 ? added : undefined;
    return {
      needs: 'update',
      why: `${formatCount(pending.updates.length, 'update is', 'updates are')} pending`,
      kernel,
      versions,
      brings: listInstalledVersions(pending, isKernelRebuilt ? undefined : kernel),
      obstacle: await whyUpdateIsStopped(ctx, scope, updateOfController({ kernel, versions })),
    };
  }
  if (update !== undefined && !(await isUpdated(ctx, name, signal)))
    return { needs: 'update', why: 'updateProbe reports a pending update' };
  return undefined;
}

/** The packages of a new kernel count as one, because hypervisors may speak for that kernel. */
function listInstalledVersions({ manager, updates }: PlannedInstall, kernel: string | undefined): string[] {
  const build = updates.findLast((update) => update.kernel === kernel)?.version;
  const versions = updates.map(({ name, version }) => {
    const isOfKernel = kernel !== undefined && packageRole(manager, name) === 'kernel' && !isDriver(name);
    if (isOfKernel) return asKernelPackages(kernel, build);
    return version === undefined ? UNKNOWN_CHANGE : `${name} ${version}`;
  });
  return [...new Set(versions)];
}

/** A reboot into the same kernel, as for a mitigation, has no version that another member could have tried. */
function listBootVersions({ running, next, brings }: KnownNeed): Pick<MachineNeed, 'kernel' | 'brings'> {
  // A batch is named after its night, which differs between the first member and its followers.
  const added = brings?.added.filter((version) => !isStandIn(version)) ?? [];
  return next === running ? { brings: added } : { kernel: next, brings: [asKernelVersion(next), ...added] };
}

async function toMachineNeed(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  rebootNeed: RebootNeed | undefined,
): Promise<MachineNeed> {
  if (rebootNeed === undefined)
    return { needs: 'nothing', why: 'not checked for a reboot, because restartsOnly is set' };
  const { why } = rebootNeed;
  if (rebootNeed.need === 'unclear') return { needs: 'unclear', why };
  if (rebootNeed.need === 'yes')
    return {
      needs: 'reboot',
      why,
      signs: rebootNeed.signs,
      ...listBootVersions(rebootNeed),
      obstacle: await whyNotWithoutDrain(ctx, scope, name, rebootNeed),
    };
  const unpatchedReason = whyUnpatched(ctx.options, rebootNeed);
  return unpatchedReason === undefined
    ? { needs: 'nothing', why }
    : { needs: 'unclear', why: unpatchedReason };
}

/** Why a machine for which the job has nothing to do cannot be called up to date. */
function whyUnpatched({ install, update, before }: RollSettings, { updates }: KnownNeed): string | undefined {
  if (updates === undefined || updates.kind === 'none') return undefined;
  if (updates.kind === 'unknown') return describeUpdates(updates);
  if (updates.pinnedKernel !== undefined || updates.unfinished !== undefined) return describeUpdates(updates);
  if (updates.avoidedKernel !== undefined && updates.roles === undefined) return undefined;
  // The commands in `before` provide packages, which the machines then install by themselves.
  const providesPackages = before.length > 0;
  if (install === undefined && update === undefined && !providesPackages)
    return joinClauses(describeUpdates(updates), 'To let this job install updates, set its option install');
  // A package role is a kind of important package, such as the kernel or QEMU.
  const { fixes: openFixes = [], roles: pendingRoles = [], held: heldBackRoles = [] } = updates;
  // Provided packages may still be on their way, and late-machines.ts reports those. Held-back ones will never arrive.
  const unpatchedRoles = providesPackages ? heldBackRoles : pendingRoles;
  return openFixes.length + unpatchedRoles.length > 0 ? describeUpdates(updates) : undefined;
}
