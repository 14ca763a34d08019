/** Asks a host over SSH whether it needs a reboot, and whether it is ready for one. */

import type { Clients } from '../../../../../core/context.ts';
import { type CommandResult, HIGHEST_ORDINARY_EXIT, type Host } from '../../../../../core/hosts/host.ts';
import { whyNoFullReboot } from '../../../machine/next-boot/reboot-command.ts';
import { whyKernelMustNotBoot } from '../../../machine/next-boot/steps/check-kernel.ts';
import type { ExternalRebootReasons } from '../../../machine/probes/external-signs.ts';
import { needProbe, parseNeed } from '../../../machine/probes/reboot-need.ts';
import {
  askFirmware,
  describeNoAnswer,
  describeSharedCause,
  PROBE_MS,
} from '../../../machine/probes/steps/ask-host.ts';
import { whyWrongHost } from '../../../machine/probes/verify-host-name.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { hasOwnUpdateCommands } from '../../../options/own-update-commands.ts';
import {
  expectsNewKernel,
  type KnownNeed,
  notReadyForReboot,
  type RebootNeed,
  SITE_UPDATE_SIGN,
} from '../../../tables/reboot-need.ts';
import { askSnapshot } from '../../snapshots/steps/ask-snapshot.ts';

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
  // The caller checks the packages here, and has to do so even for a host that must not be rebooted.
  const need = await addOtherReasons(
    needsOnlySnapshot
      ? { ...reported, need: 'yes', why: snapshotMismatch.why, signs: [SITE_UPDATE_SIGN] }
      : reported,
  );
  if (snapshotMismatch?.refused && !(need.need === 'yes' && need.goesBack))
    return notReadyForReboot(snapshotMismatch.why);
  // With only a snapshot to select, `whyKernelChanged` checks the next kernel just before the reboot.
  if (need.need !== 'yes' || needsOnlySnapshot) return need;
  const kernelRules = kernelRulesBeforeUpdate(need, settings, packages);
  const whyNotReady =
    whyNoFullReboot(answer.stdout, settings.reboot) ??
    (await whyKernelMustNotBoot(host, need.next, kernelRules, signal));
  return whyNotReady === undefined ? need : notReadyForReboot(whyNotReady);
}

function isUpdatedBySite({ update }: NeedSettings, { before }: PackageSettings): boolean {
  return hasOwnUpdateCommands({ update, before });
}

/** If an update may replace the next kernel, the list of allowed kernels is applied only after the update. */
function kernelRulesBeforeUpdate(
  need: KnownNeed,
  settings: NeedSettings,
  packages: PackageSettings,
): NeedSettings {
  // The room for a new kernel has been checked already, and that check counts the old kernels that go first.
  const hasCheckedRoom = settings.install !== undefined && !isUpdatedBySite(settings, packages);
  if (expectsNewKernel(need))
    return { ...settings, expectsNewKernel: true, bootFreeMb: hasCheckedRoom ? 0 : settings.bootFreeMb };
  return isUpdatedBySite(settings, packages) ? { ...settings, kernels: ANY_KERNEL } : settings;
}
