/** Queries to a host over SSH. An unreachable host is a result, not an error. */

import { CallError, messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients, Context } from '../../../../../core/context.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import { askNextKernel } from '../../next-boot/steps/check-kernel.ts';
import { BOOT_PROBE, type HostBoot, parseBoot } from '../host-boot.ts';
import { guestsProbe, type HostGuests, parseHostGuests } from '../host-guests.ts';

/** A probe may have to start libvirt or dnf on a busy host, or query package mirrors. */
export const PROBE_MS = 120_000;

/** Shorter, because this probe only reads /proc, and is repeated while a host goes down and comes back. */
const BOOT_PROBE_MS = 30_000;

/** The exit code of the site's firmware probe: 0 if no firmware is staged, or if the site has no such probe. */
export async function askFirmware(
  ctx: Clients,
  name: string,
  { firmwareProbe }: NeedSettings,
  signal: AbortSignal,
): Promise<number> {
  if (firmwareProbe === undefined) return 0;
  const options = { timeoutMs: PROBE_MS, signal };
  return (await ctx.host(name).run(['sh', '-c', firmwareProbe], options)).exit;
}

/**
 * Reads the next kernel again just before a reboot out of the boot `bootId`, because an unattended upgrade may have
 * installed or damaged one since the host was checked. Returns why the host must not be rebooted.
 */
export async function whyKernelChanged(
  ctx: Context<NeedSettings>,
  name: string,
  expected: { readonly bootId: string; readonly next?: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const found = await askNextKernel(ctx.host(name), ctx.options, signal);
    // The request for the reboot handles this case itself.
    const hasRebootedMeanwhile = found.bootId !== undefined && found.bootId !== expected.bootId;
    if (hasRebootedMeanwhile) return undefined;
    if ('unfit' in found) return found.unfit;
    if (expected.next === undefined || found.next === expected.next) return undefined;
    return `the next kernel has changed from ${expected.next} to ${found.next} since the host was checked`;
  } catch (error) {
    signal.throwIfAborted();
    return describeNoAnswer(name, error);
  }
}

/** Asks which guests are running on the host. */
export async function askGuests(
  ctx: Clients,
  name: string,
  listDomains: string,
  signal: AbortSignal,
): Promise<HostGuests> {
  try {
    return parseHostGuests(
      await ctx.host(name).run(guestsProbe(listDomains), { timeoutMs: PROBE_MS, signal }),
    );
  } catch (error) {
    signal.throwIfAborted();
    return { known: false, why: describeNoAnswer(name, error) };
  }
}

/** Asks for the current boot. `away` says why the host has not answered. */
export async function askBoot(
  ctx: Clients,
  name: string,
  signal: AbortSignal,
): Promise<HostBoot | { readonly away: string }> {
  try {
    return (await readBoot(ctx, name, signal)) ?? { away: 'the host returned unexpected output' };
  } catch (error) {
    signal.throwIfAborted();
    return { away: whyOf(error) };
  }
}

/** Throws if the host cannot be reached. Undefined if its answer is not understood. */
export async function readBoot(
  ctx: Clients,
  name: string,
  signal: AbortSignal,
): Promise<HostBoot | undefined> {
  return parseBoot(await ctx.host(name).run(['sh', '-c', BOOT_PROBE], { timeoutMs: BOOT_PROBE_MS, signal }));
}

/** An error with a `fault` is about the connection to this host, and its message names the host. */
export function describeNoAnswer(name: string, error: unknown): string {
  if (error instanceof CallError && error.fault !== undefined) return error.message;
  return joinClauses(`${name} did not respond over SSH`, whyOf(error));
}

/** Leaves out the name of the host, so that hosts with the same fault share a line. */
export function describeSharedCause(error: unknown): string {
  return (error instanceof CallError ? error.fault : undefined) ?? describeNoAnswer('the host', error);
}

/** Why a host did not answer. It leaves out the command line, which would be a long script of Nightshift's. */
export function whyOf(error: unknown): string {
  return error instanceof CallError ? (error.why ?? error.message) : messageOf(error);
}
