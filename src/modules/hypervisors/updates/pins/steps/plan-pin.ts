/** Asks a machine which kernel it could go back to, and whether Nightshift can pin that. Changes nothing. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import {
  type BootLoader,
  bootLoaderProbe,
  cureFlawCommand,
  parseBootLoader,
} from '../../../machine/next-boot/boot-loader.ts';
import { warnOfEfiCure } from '../../../machine/next-boot/efi-menu.ts';
import { PIN_RIGHTS, pinCommand } from '../../../machine/next-boot/pin-commands.ts';
import { whyKernelMustNotBoot } from '../../../machine/next-boot/steps/check-kernel.ts';
import { findNewestLike } from '../../../names/kernel-releases.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import type { KernelHistory } from '../../../tables/bad-kernels.ts';
import type { KernelPin, PinFailure } from '../../../tables/last-seen.ts';
import { askSudo } from '../../install/steps/ask-rights.ts';
import { listFallbacks } from '../pin-rules.ts';

const PROBE_MS = 120_000;

export type PinPlan =
  | { readonly kind: 'possible'; readonly pin: KernelPin }
  | { readonly kind: 'blocked'; readonly failure: PinFailure };

/** Throws if the host does not answer, or if its next kernel is unknown. */
export async function askBootLoader(
  ctx: Pick<Clients, 'host'>,
  name: string,
  { nextKernel }: NeedSettings,
  signal: AbortSignal,
): Promise<BootLoader> {
  const loader = parseBootLoader(
    await ctx.host(name).run(bootLoaderProbe(nextKernel), { timeoutMs: PROBE_MS, signal }),
    name,
  );
  if ('unknown' in loader) throw new PermanentError(loader.unknown);
  return loader;
}

interface Subject {
  readonly loader: BootLoader;
  readonly settings: NeedSettings;
}

/** The pin that would replace the kernel which boots next. */
export async function planPin(
  host: Host,
  subject: Subject & { readonly history: KernelHistory },
  signal: AbortSignal,
): Promise<PinPlan> {
  const { loader, settings, history } = subject;
  let whyUnfit: string | undefined;
  for (const kernel of listFallbacks(loader, history)) {
    const unfit = await whyKernelMustNotBoot(host, kernel, settings, signal);
    whyUnfit ??= unfit;
    if (unfit !== undefined) continue;
    const pin = { kernel, insteadOf: loader.next, newest: findNewestLike(loader.next, loader.installed) };
    const why = await whyCannotPin(host, subject, signal);
    if (why === undefined) return { kind: 'possible', pin };
    const failure = { why: joinClauses(why, warnOfEfiCure(loader)), command: pinByHand(subject, pin) };
    return { kind: 'blocked', failure };
  }
  const why =
    whyUnfit === undefined
      ? 'it has no older kernel to go back to, so install one'
      : `none of its older kernels is fit to boot. If it went back, ${whyUnfit}`;
  return { kind: 'blocked', failure: { why } };
}

/** A site's own commands cannot be tested without running them. */
export async function whyCannotPin(
  host: Host,
  { loader: { kind, flaw }, settings }: Subject,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (settings.setKernel !== undefined) return undefined;
  if (kind === undefined) return 'only the option setKernel can change its boot loader';
  if (flaw !== undefined) return flaw;
  const missing: string[] = [];
  for (const command of PIN_RIGHTS[kind]) {
    const { isAllowed, rule } = await askSudo(host, command, signal);
    if (!isAllowed) missing.push(rule.trim());
  }
  return missing.length === 0
    ? undefined
    : `the SSH user lacks the sudo rule \`NOPASSWD: ${missing.join(', ')}\``;
}

export function pinByHand({ loader, settings }: Subject, { kernel }: KernelPin): string | undefined {
  const { kind, flaw, lastImage } = loader;
  if (kind === undefined || settings.setKernel !== undefined) return undefined;
  return flaw === undefined ? pinCommand(kind, kernel, lastImage) : cureFlawCommand(loader, kernel);
}
