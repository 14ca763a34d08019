/** Checks over SSH that the kernel which boots next is allowed and can boot. Throws if the host does not answer. */

import { matchesWildcard } from '../../../../../common/text/wildcard.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import type { KnownNeed } from '../../../tables/reboot-need.ts';
import { parseBoot } from '../../probes/host-boot.ts';
import { describeUnexpectedOutput, needProbe } from '../../probes/reboot-need.ts';
import { bootFilesProbe, listMissingOutOfTreeDrivers, whyUnbootable } from '../boot-files.ts';
import { parseNextKernel } from '../next-kernel.ts';
import { whyNoFullReboot } from '../reboot-command.ts';

/** Long enough to unpack a large initramfs on a busy host. */
const PROBE_MS = 120_000;

/** Why the kernel `next` must not be booted; undefined when it may be. */
export async function whyKernelMustNotBoot(
  host: Host,
  next: string,
  {
    kernels = [],
    bootFiles = false,
    bootFreeMb = 0,
    isPolling = false,
    expectsNewKernel = false,
  }: NeedSettings,
  signal: AbortSignal,
): Promise<string | undefined> {
  const isAllowed = kernels.length === 0 || kernels.some((pattern) => matchesWildcard(next, pattern));
  if (!isAllowed && !expectsNewKernel)
    return `the next kernel, ${next}, is not on the list of allowed kernels (option kernels)`;
  if (!bootFiles) return undefined;
  const { stdout } = await host.run(bootFilesProbe(next, { unpack: !isPolling }), {
    timeoutMs: PROBE_MS,
    signal,
  });
  return whyUnbootable(stdout, next, bootFreeMb, { checksDrivers: !expectsNewKernel });
}

/** Returns undefined unless out-of-tree drivers are all that is wrong with the kernel that boots next. */
export async function askMissingDrivers(
  host: Host,
  settings: NeedSettings,
  signal: AbortSignal,
): Promise<{ readonly kernel: string; readonly drivers: readonly string[] } | undefined> {
  if (!settings.bootFiles) return undefined;
  const otherwise = await askNextKernel(host, { ...settings, expectsNewKernel: true }, signal);
  if ('unfit' in otherwise) return undefined;
  const kernel = otherwise.next;
  const { stdout } = await host.run(bootFilesProbe(kernel, { unpack: false }), {
    timeoutMs: PROBE_MS,
    signal,
  });
  const drivers = listMissingOutOfTreeDrivers(stdout, kernel);
  return drivers.length === 0 ? undefined : { kernel, drivers };
}

/** The kernel that boots next, or why the host must not be rebooted, and the boot in which that was seen. */
export async function askNextKernel(
  host: Host,
  settings: NeedSettings,
  signal: AbortSignal,
): Promise<
  { readonly bootId?: string } & (Pick<KnownNeed, 'next' | 'ignoresGrubby'> | { readonly unfit: string })
> {
  const answer = await host.run(needProbe(settings.nextKernel), { timeoutMs: PROBE_MS, signal });
  const bootId = parseBoot(answer)?.bootId;
  if (bootId === undefined) return { unfit: describeUnexpectedOutput(answer) };
  const next = parseNextKernel(answer);
  if ('unknown' in next) return { bootId, unfit: next.unknown };
  const unfit =
    whyNoFullReboot(answer.stdout, settings.reboot) ??
    (await whyKernelMustNotBoot(host, next.kernel, settings, signal));
  return unfit === undefined
    ? { bootId, next: next.kernel, ignoresGrubby: next.ignoresGrubby }
    : { bootId, unfit };
}
