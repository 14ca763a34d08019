/** Checks that an update has installed what it should, and applies the mitigations of the fixes that it lacks. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { runRemotely } from '../../../../../core/steps/remote-command.ts';
import { askNextKernel, whyKernelMustNotBoot } from '../../../machine/next-boot/steps/check-kernel.ts';
import type { PackageChange } from '../../../names/package-changes.ts';
import type { JudgedHost } from '../../package-managers/host-packages.ts';
import { describeNextBootProblem, findNextBootProblem } from '../../reboot-need/next-boot.ts';
import { guardUpdate } from './guard-update.ts';
import { assertInstalled, POLL_MS } from './install-updates.ts';
import {
  type HostToUpdate,
  LIST_PACKAGES,
  newestVersions,
  requirePackages,
  type UpdateContext,
} from './list-packages.ts';
import type { UpdateGoal } from './update-goal.ts';

/** Compares the versions, and applies the mitigations of the fixes that the update has not brought. */
export async function finishUpdate(
  ctx: UpdateContext,
  machine: HostToUpdate,
  goal: UpdateGoal,
): Promise<readonly PackageChange[]> {
  const { name, next } = machine;
  const options = {
    ...LIST_PACKAGES,
    label: `Compare the package versions of ${name}`,
    phase: 'reboot',
  } as const;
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
      ...guardUpdate(ctx, machine, goal.kernel),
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

/**
 * Throws a permanent error unless the update has brought what it was meant to. Other hosts would probably fare the
 * same.
 */
async function assertUpdated(
  ctx: UpdateContext,
  { signal }: StepScope,
  { name, next, goal, host }: FinishedUpdate,
): Promise<void> {
  // Nobody knows which versions the site's own command should have installed.
  const wasInstalledByNightshift = ctx.options.update === undefined;
  if (wasInstalledByNightshift && goal.updates.length === 0) return;
  const refusal = (why: string) =>
    new PermanentError(joinClauses(`${name} was updated, but must not be rebooted`, why));
  if (wasInstalledByNightshift && host.unfinished.length === 0) {
    assertInstalled(name, goal, host);
    const { kernel = next } = goal;
    const isNewKernelIgnored = kernel !== next && host.nextKernel === next;
    if (isNewKernelIgnored) {
      // dnf reports success although a script of the kernel has failed, which leaves it without an initramfs.
      const damage = await whyKernelMustNotBoot(ctx.host(name), kernel, ctx.options, signal);
      if (damage !== undefined) throw refusal(damage);
      // That is the fault of this host's boot loader, so the next step only blocks the host.
      return;
    }
  }
  const problem = findNextBootProblem(host, { fixes: ctx.fixes, intended: goal.fixes });
  // The last check before the reboot waits again for somebody else's installation.
  if (problem !== undefined && problem.kind !== 'installing') throw refusal(describeNextBootProblem(problem));
}
