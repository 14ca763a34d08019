/** Downloads the newest kernel to a host with a date, and removes the files that it no longer needs. For use inside a step. */

import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { whyBootFilesMustStay } from '../../install/steps/guard-update.ts';
import type { InstallSettings } from '../../install/steps/list-packages.ts';
import { dropKernelsCommand, keepKernelCommand } from '../../package-managers/dnf-kept-kernels.ts';
import { firstError } from '../../package-managers/parse-packages.ts';
import { checkPackages } from '../../patched/steps/check-packages.ts';
import { judgeKernelFiles } from '../kernels-to-keep.ts';

export const KEEP_KERNEL_MS = 15 * MINUTE_MS;

/** Returns why the host lacks the files that it should have, or undefined. Throws if it does not answer. */
export async function keepKernel(
  ctx: Context<InstallSettings>,
  scope: StepScope,
  { name, next, hasDate }: { readonly name: string; readonly next: string; readonly hasDate: boolean },
): Promise<string | undefined> {
  const checked = await checkPackages(ctx, scope, { name, nextKernel: next, settings: ctx.options });
  if (checked.kind === 'unknown') return checked.why;
  const { missing, obsolete } = judgeKernelFiles(checked.host, checked.plan);
  const refusal = await whyBootFilesMustStay(ctx, scope, name);
  if (refusal !== undefined) return refusal;

  const [host, limits] = [ctx.host(name), { timeoutMs: KEEP_KERNEL_MS, signal: scope.signal }];
  if (obsolete.length > 0) await host.run(dropKernelsCommand(obsolete), limits);
  if (missing === undefined || !hasDate) return undefined;
  const { exit, stdout, stderr } = await host.run(
    keepKernelCommand(missing.version, missing.packages),
    limits,
  );
  return exit === 0
    ? undefined
    : `the download failed with "${firstError(`${stdout}\n${stderr}`.split('\n'))}"`;
}
