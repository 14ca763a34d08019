/** Queries to a host over SSH. An unreachable host is a result, not an error. */

import { CallError, messageOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Clients, Context } from '../../../../core/context.ts';
import type { CommandResult, Host } from '../../../../core/hosts/host.ts';
import type { NeedSettings, PackageSettings } from '../../options/need-options.ts';
import {
  expectsNewKernel,
  type KnownNeed,
  notReadyForReboot,
  type RebootNeed,
  SITE_UPDATE_SIGN,
} from '../../tables/reboot-need.ts';
import type { ExternalRebootReasons } from '../external-signs.ts';
import { BOOT_PROBE, type HostBoot, parseBoot } from '../host-boot.ts';
import { guestsProbe, type HostGuests, parseHostGuests } from '../host-guests.ts';
import { type PackageQuestion, packageProbe } from '../packages/package-probe.ts';
import { type PackageAnswer, parsePackages } from '../packages/parse-packages.ts';
import { whyNoFullReboot } from '../reboot-command.ts';
import { HIGHEST_ORDINARY_EXIT, needProbe, parseNeed } from '../reboot-need.ts';
import { whyWrongHost } from '../verify-host-name.ts';
import { askSnapshot } from './ask-snapshot.ts';
import { askNextKernel, whyKernelMustNotBoot } from './check-kernel.ts';

/** A probe may have to start libvirt or dnf on a busy host, or query package mirrors. */
const PROBE_MS = 120_000;
/** dnf is started several times, and may have to download its lists. */
export const PACKAGE_PROBE_MS = 240_000;
/** Shorter, because this probe only reads /proc, and is repeated while a host goes down and comes back. */
const BOOT_PROBE_MS = 30_000;

/** The value of the option `kernels` that allows all of them. */
const ANY_KERNEL: string[] = [];

interface NeedQuery {
  readonly signal: AbortSignal;
  readonly externalReasons?: Omit<ExternalRebootReasons, 'hasStagedFirmware'>;
  readonly packages?: PackageSettings;
  /** Adds further reasons, once it is certain which host has answered. */
  readonly addOtherReasons?: (need: KnownNeed) => Promise<RebootNeed>;
}

/** Asks whether the host needs a reboot. The need is unclear if the host cannot be reached, or must not boot its next kernel. */
export async function askNeed(
  ctx: Clients,
  name: string,
  settings: NeedSettings,
  query: NeedQuery,
): Promise<RebootNeed> {
  const { signal, packages = {} } = query;
  const updateProbe = isUpdatedBySite(settings, packages) ? settings.updateProbe : undefined;
  try {
    const host = ctx.host(name);
    const answer = await host.run(needProbe(settings.nextKernel, updateProbe), {
      timeoutMs: PROBE_MS,
      signal,
    });
    const firmwareExit = await askFirmware(ctx, name, settings, signal);
    const reported = parseReportedNeed({ name, answer, firmwareExit }, query);
    return reported.need === 'unclear'
      ? reported
      : await completeNeed({ host, answer, reported }, settings, query);
  } catch (error) {
    signal.throwIfAborted();
    return { need: 'unclear', why: describeNoAnswer(name, error), cause: describeSharedCause(error) };
  }
}

interface ProbeResults {
  readonly name: string;
  readonly answer: CommandResult;
  readonly firmwareExit: number;
}

function parseReportedNeed(
  { name, answer, firmwareExit }: ProbeResults,
  { externalReasons }: NeedQuery,
): RebootNeed {
  if (firmwareExit > HIGHEST_ORDINARY_EXIT)
    return { need: 'unclear', why: `firmwareProbe failed (exit ${firmwareExit})` };
  const hasStagedFirmware = firmwareExit > 0;
  const reported = parseNeed(answer, externalReasons && { ...externalReasons, hasStagedFirmware });
  if (reported.need === 'unclear') return reported;
  // Later steps require the boot id that is read here, so they need not check the name of the machine again.
  const wrongHost = whyWrongHost(answer, name);
  if (wrongHost !== undefined) return { need: 'unclear', why: wrongHost };
  return reported;
}

interface AnsweringHost {
  readonly host: Host;
  readonly answer: CommandResult;
  readonly reported: KnownNeed;
}

/** Adds the snapshot of the package repositories and the caller's reasons, and checks that a reboot would be safe. */
async function completeNeed(
  { host, answer, reported }: AnsweringHost,
  settings: NeedSettings,
  { signal, packages = {}, addOtherReasons = async (need) => need }: NeedQuery,
): Promise<RebootNeed> {
  const snapshotMismatch = await askSnapshot(host, packages, signal);
  const needsOnlySnapshot = snapshotMismatch !== undefined && reported.need === 'no';
  // This precedes a refusal too, so that the caller still learns of the answer and checks the packages.
  const need = await addOtherReasons(
    needsOnlySnapshot
      ? { ...reported, need: 'yes', why: snapshotMismatch.why, signs: [SITE_UPDATE_SIGN] }
      : reported,
  );
  if (snapshotMismatch?.refused) return notReadyForReboot(snapshotMismatch.why);
  // With only a snapshot to select, `whyKernelChanged` checks the next kernel just before the reboot.
  if (need.need !== 'yes' || needsOnlySnapshot) return need;
  const kernelRules = kernelRulesBeforeUpdate(need, settings, packages);
  const whyNotReady =
    whyNoFullReboot(answer.stdout, settings.reboot) ??
    (await whyKernelMustNotBoot(host, need.next, kernelRules, signal));
  return whyNotReady === undefined ? need : notReadyForReboot(whyNotReady);
}

/** Whether the site updates its hosts with a command of its own, or with commands that offer them new packages. */
function isUpdatedBySite({ update }: NeedSettings, { before: offerCommands = [] }: PackageSettings): boolean {
  return update !== undefined || offerCommands.length > 0;
}

/** If an update may replace the next kernel, the list of allowed kernels is applied only after the update. */
function kernelRulesBeforeUpdate(
  need: KnownNeed,
  settings: NeedSettings,
  packages: PackageSettings,
): NeedSettings {
  if (expectsNewKernel(need)) return { ...settings, expectsNewKernel: true };
  return isUpdatedBySite(settings, packages) ? { ...settings, kernels: ANY_KERNEL } : settings;
}

/** Asks for the installed packages and the pending updates. */
export async function askPackages(
  ctx: Clients,
  name: string,
  query: PackageQuestion,
  signal: AbortSignal,
): Promise<PackageAnswer> {
  try {
    const options = { timeoutMs: PACKAGE_PROBE_MS, signal };
    return parsePackages(await ctx.host(name).run(packageProbe(query), options), query);
  } catch (error) {
    signal.throwIfAborted();
    return {
      kind: 'unknown',
      why: joinClauses('the host did not list its packages', describeSharedCause(error)),
    };
  }
}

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
function describeNoAnswer(name: string, error: unknown): string {
  if (error instanceof CallError && error.fault !== undefined) return error.message;
  return joinClauses(`${name} did not respond over SSH`, whyOf(error));
}

/** Leaves out the name of the host, so that hosts with the same fault share a line. */
function describeSharedCause(error: unknown): string {
  return (error instanceof CallError ? error.fault : undefined) ?? describeNoAnswer('the host', error);
}

/** Why a host did not answer. It leaves out the command line, which would be a long script of Nightshift's. */
export function whyOf(error: unknown): string {
  return error instanceof CallError ? (error.why ?? error.message) : messageOf(error);
}
