/**
 * The steps around the update of a drained host. They decide which updates and required fixes it should get, check
 * that it has got them, and verify after the reboot that it is protected.
 */

import { CallError, PermanentError } from '../../../../common/errors.ts';
import { formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { runRemotely } from '../../../../core/steps/remote-command.ts';
import type { PackageChange } from '../../names/package-changes.ts';
import type { HostCheck } from '../../probe/check.ts';
import type { JudgedHost } from '../../probe/packages/host-packages.ts';
import { PACKAGE_MANAGERS } from '../../probe/packages/package-managers.ts';
import { PACKAGE_PROBE_MS } from '../../probe/steps/ask-host.ts';
import { askNextKernel, whyKernelMustNotBoot } from '../../probe/steps/check-kernel.ts';
import { describeEvidence } from '../../state/fixes/fix-report.ts';
import { describeNextBootProblem, findNextBootProblem, mayBeProtected } from '../../state/next-boot.ts';
import { checkIdlePackages } from '../../state/steps/check-next-boot.ts';
import { isProtected } from '../../tables/fix-verdict.ts';
import { UPDATED_HOSTS } from '../../tables/updates.ts';
import { needsEmptyHost } from '../install-order.ts';
import { assertInstalled, type InstallSettings, type PlannedInstall, POLL_MS } from './install-updates.ts';

type Ctx = Context<InstallSettings & { readonly devices?: string }>;

export interface HostToUpdate {
  readonly name: string;
  readonly bootId: string;
  /** The kernel that boots next before the update. */
  readonly next: string;
}

export type UpdateGoal = PlannedInstall & {
  /** The newest installed version of each package that is of interest. */
  readonly versions: Readonly<Record<string, string>>;
  /** The required fixes that this reboot is meant to meet. */
  readonly fixes: readonly string[];
  /** The kernel that the updates are meant to make the next one. */
  readonly kernel?: string;
};

const READ = { effect: 'read', timeoutMs: 6 * PACKAGE_PROBE_MS } as const;

/**
 * Decides what to install, and which fixes the reboot has to meet. Returns null if there is neither the option
 * `install` nor a required fix. Pass `refresh` if the repositories have just changed. With `hasGuests`, it also returns
 * null if the update needs an empty host.
 */
export async function setUpdateGoal(
  ctx: Ctx,
  { name, bootId, next }: HostToUpdate,
  { refresh = false, hasGuests = false } = {},
): Promise<UpdateGoal | null> {
  const { install } = ctx.options;
  if (install === undefined && Object.keys(ctx.fixes ?? {}).length === 0) return null;
  const label = `List the updates and open fixes of ${name}`;
  const key = `plan the update of ${name}${hasGuests ? ' before stopping servers' : ''}`;
  return ctx.step<UpdateGoal | null>(key, { ...READ, label }, async (scope) => {
    const mustRefresh = refresh && install !== undefined;
    const check = { name, nextKernel: next, settings: ctx.options, refresh: mustRefresh };
    const checked = await checkIdlePackages(ctx, scope, check);
    if (checked.kind === 'unknown' && install === undefined) return null;
    if (checked.kind === 'unknown') throw unknownPackagesError(name, checked.why);
    const { host, plan } = checked;
    // It is too late for a goal if the host has already rebooted. This happens if a fix is configured before a resume.
    if (host.bootId !== bootId) return null;
    if (install !== undefined) assertListsUsable(name, host, { mustRefresh });
    if (hasGuests && needsEmptyHost(host, plan, ctx.options)) return null;

    const names = plan.selected.map((update) => update.name);
    const versions = await readVersionsBefore(ctx, scope, { name, next, host, names });
    if (names.length > 0)
      scope.table(UPDATED_HOSTS).set(name, { bootId, run: ctx.runId, kernel: plan.kernel ?? next });
    return {
      manager: host.manager,
      updates: plan.selected,
      versions,
      fixes: Object.keys(plan.remedies),
      kernel: plan.kernel,
    };
  });
}

function assertListsUsable(
  name: string,
  { repositories }: JudgedHost,
  { mustRefresh }: { mustRefresh: boolean },
): void {
  if (repositories.kind === 'unknown') throw unknownPackagesError(name, repositories.why);
  const { refreshFailure } = repositories;
  if (mustRefresh && refreshFailure !== undefined)
    throw new PermanentError(`the package lists of ${name} could not be refreshed: ${refreshFailure}`);
}

/** The report needs the old version of every updated package, but the usual check lists only some packages. */
async function readVersionsBefore(
  ctx: Ctx,
  scope: StepScope,
  {
    host,
    ...asked
  }: Omit<HostToUpdate, 'bootId'> & { readonly host: JudgedHost; readonly names: readonly string[] },
): Promise<Record<string, string>> {
  const listed = new Set(host.installed.map(({ name }) => name));
  const areAllListed = asked.names.every((name) => listed.has(name));
  return newestVersions(areAllListed ? host : (await requirePackages(ctx, scope, asked)).host);
}

/** Compares the versions, and applies the mitigations of the fixes that the update has not brought. */
export async function finishUpdate(
  ctx: Ctx,
  { name, next }: HostToUpdate,
  goal: UpdateGoal,
): Promise<readonly PackageChange[]> {
  const options = { ...READ, label: `Compare the package versions of ${name}`, phase: 'reboot' } as const;
  const { changes, mitigations } = await ctx.step(`check the update of ${name}`, options, async (scope) => {
    const names = goal.updates.map((update) => update.name);
    const boot = await askNextKernel(ctx.host(name), { nextKernel: ctx.options.nextKernel }, scope.signal);
    const { host, plan } = await requirePackages(ctx, scope, {
      name,
      next: 'next' in boot ? boot.next : next,
      names,
    });
    await assertUpdated(ctx, scope, { name, next, goal, host });
    const fixesToMitigate = goal.fixes.filter((id) => plan.remedies[id] === 'mitigate');
    return {
      changes: Object.entries(newestVersions(host))
        .map(([changed, to]): PackageChange => ({ name: changed, from: goal.versions[changed], to }))
        .filter(({ from, to }) => from !== to),
      mitigations: fixesToMitigate.map((id) => ({ id, apply: ctx.fixes?.[id]?.mitigation?.apply ?? '' })),
    };
  });
  const { updateWithinMinutes: withinMinutes = 60 } = ctx.options;
  for (const { id, apply } of mitigations)
    await runRemotely(ctx, `mitigate ${id} on ${name}`, {
      label: `Apply the mitigation for ${id}`,
      phase: 'reboot',
      host: name,
      argv: ['sh', '-c', apply],
      called: apply,
      withinMinutes,
      pollMs: POLL_MS,
      orPlainly: true,
    });
  return changes;
}

interface FinishedUpdate {
  readonly name: string;
  /** The kernel that was to boot next before the update. */
  readonly next: string;
  readonly goal: UpdateGoal;
  readonly host: JudgedHost;
}

/** Throws a permanent error unless the update has brought what it was meant to. Other hosts would probably fare the same. */
async function assertUpdated(
  ctx: Ctx,
  { signal }: StepScope,
  { name, next, goal, host }: FinishedUpdate,
): Promise<void> {
  // Nightshift knows which versions to expect only if it has installed them itself, and not the site's `update` command.
  const isOwnInstallation = ctx.options.update === undefined;
  if (isOwnInstallation && goal.updates.length === 0) return;
  const refusal = (why: string) =>
    new PermanentError(joinClauses(`${name} was updated, but must not be rebooted`, why));
  if (isOwnInstallation && host.unfinished.length === 0) {
    assertInstalled(name, goal, host);
    const { kernel = next } = goal;
    const isNewKernelIgnored = kernel !== next && host.nextKernel === next;
    if (isNewKernelIgnored) {
      // dnf reports success although a script of the kernel has failed, which leaves it without an initramfs.
      const damage = await whyKernelMustNotBoot(ctx.host(name), kernel, ctx.options, signal);
      throw refusal(
        damage ??
          `kernel ${kernel} is installed, but the boot loader still starts ${next}. Make the new kernel its default`,
      );
    }
  }
  const shortfall = findNextBootProblem(host, { fixes: ctx.fixes, intended: goal.fixes });
  // The last check before the reboot waits again for somebody else's installation.
  if (shortfall !== undefined && shortfall.kind !== 'installing')
    throw refusal(describeNextBootProblem(shortfall));
}

/**
 * Throws a permanent error unless the rebooted host has these fixes. Other open fixes do not count. A fix is also left
 * out if the host runs a newer series of the package, for which the configuration lists no fixed version.
 */
export async function verifyFixes(
  ctx: Ctx,
  { name, next }: Omit<HostToUpdate, 'bootId'>,
  fixes: readonly string[],
): Promise<readonly HostCheck[]> {
  if (fixes.length === 0) return [];
  const label = `Check the required fixes on ${name}`;
  return ctx.step(`verify the fixes of ${name}`, { ...READ, label, phase: 'fixes' }, async (scope) => {
    const { plan } = await requirePackages(ctx, scope, { name, next, names: [] });
    const checks = Object.entries(plan.verdicts)
      .filter(([id]) => fixes.includes(id))
      .filter(([, { state, findings }]) => {
        const isUndecidable = !isProtected(state) && findings.every(mayBeProtected);
        return !isUndecidable;
      })
      .map(([id, verdict]) => ({ name: id, ok: isProtected(verdict.state), saw: describeEvidence(verdict) }));
    const failed = checks.filter(({ ok }) => !ok);
    if (failed.length === 0) return checks.map((check) => ({ ...check, saw: check.saw.replace(/\.$/, '') }));
    scope.describe({ checks });
    const evidence = failed.map(({ saw }) => saw).join(' ');
    throw new PermanentError(
      `the hypervisor is still not patched against ${formatList(failed.map((check) => check.name))} after its reboot. ${evidence.replace(/\.$/, '')}`,
    );
  });
}

/** Throws an error that can be retried if the host does not list its packages. */
async function requirePackages(
  ctx: Ctx,
  scope: StepScope,
  { name, next, names }: Omit<HostToUpdate, 'bootId'> & { readonly names: readonly string[] },
) {
  const plainNames = names.map((packageName) => packageName.replace(/:.*/, ''));
  const checked = await checkIdlePackages(ctx, scope, {
    name,
    nextKernel: next,
    settings: ctx.options,
    names: plainNames,
  });
  if (checked.kind === 'known') return checked;
  throw unknownPackagesError(name, checked.why);
}

function unknownPackagesError(name: string, why: string): Error {
  return new CallError(joinClauses(`the packages of ${name} are unknown`, why), {
    retryable: true,
    sent: true,
  });
}

function newestVersions({ installed, manager }: JudgedHost): Record<string, string> {
  const oldestFirst = installed.toSorted((a, b) => PACKAGE_MANAGERS[manager].compare(a.version, b.version));
  return Object.fromEntries(oldestFirst.map(({ name, version }) => [name, version]));
}
