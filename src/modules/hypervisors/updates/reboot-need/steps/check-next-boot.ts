/** Asks a host, just before its reboot, what that boot would achieve. For use inside a step. */
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import { whyKernelChanged } from '../../../machine/probes/steps/ask-host.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import {
  type CheckedPackages,
  checkPackages,
  type PackageCheck,
} from '../../patched/steps/check-packages.ts';
import { describeNextBootProblem, findNextBootProblem } from '../next-boot.ts';

export interface PlannedBoot {
  readonly name: string;
  /** The boot that the reboot is to end. */
  readonly bootId: string;
  /** The kernel that was to boot next when the host was last checked. */
  readonly next: string;
  /** The required fixes that the reboot is meant to meet. */
  readonly fixes?: readonly string[];
}

const INSTALLATION_WAIT = { everyMs: 10_000, withinMs: 5 * MINUTE_MS };

/** Why the host must not be rebooted now. An unattended upgrade may have changed it since it was checked. */
export async function whyNextBootIsUnsafe(
  ctx: Context<NeedSettings>,
  scope: StepScope,
  { name, bootId, next, fixes: intended }: PlannedBoot,
): Promise<string | undefined> {
  const checked = await checkIdlePackages(ctx, scope, { name, nextKernel: next, settings: ctx.options });
  const kernelChange = await whyKernelChanged(ctx, name, { bootId, next }, scope.signal);
  if (kernelChange !== undefined) return kernelChange;
  if (checked.kind === 'unknown') return checked.hasNoManager ? undefined : checked.why;
  // The request itself handles a host that has rebooted in the meantime.
  if (checked.host.bootId !== bootId) return undefined;
  const problem = findNextBootProblem(checked.host, { fixes: ctx.fixes, intended });
  return problem && describeNextBootProblem(problem);
}

/** Gives a running installation a few minutes to end, because timers and configuration management start one at any time. */
export async function checkIdlePackages(
  ctx: Context<unknown>,
  scope: StepScope,
  check: PackageCheck,
): Promise<CheckedPackages> {
  const checkIfIdle = async (): Promise<CheckedPackages | undefined> => {
    const checked = await checkPackages(ctx, scope, check);
    return checked.kind === 'known' && checked.host.isInstalling ? undefined : checked;
  };
  return (await poll(checkIfIdle, { ...scope, ...INSTALLATION_WAIT })) ?? checkPackages(ctx, scope, check);
}
