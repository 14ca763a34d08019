/**
 * Whether a machine may go down, be it a hypervisor or a controller. Fleet checks, `check-config --connect`, the start
 * of a drain and the moment before a reboot all ask here, and an unknown answer always blocks. For use inside a step.
 *
 * The answer is stored in the machine's `RebootNeed`. A failed check turns the need 'yes' into 'unclear' with `unfit`
 * set, and a role that objects sets `blockedByRole`. `whyNotReady` reads both.
 */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { asTyped } from '../../../../../common/text/shell-quote.ts';
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import { withOneLogin } from '../../../../../core/engine/one-login.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import { isAtRest } from '../../../machine/is-empty.ts';
import { bootFilesProbe } from '../../../machine/next-boot/boot-files.ts';
import { guestsProbe } from '../../../machine/probes/host-guests.ts';
import type { Probe } from '../../../machine/probes/several-probes.ts';
import { askingAhead } from '../../../machine/probes/steps/ask-ahead.ts';
import { askGuests, whyOf } from '../../../machine/probes/steps/ask-host.ts';
import { askState, type StateSettings } from '../../../machine/probes/steps/ask-state.ts';
import { assessRoles, type RoleOptions, whyNewRole } from '../../../machine/roles/steps/assess-roles.ts';
import type { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import type { NeedSettings } from '../../../options/need-options.ts';
import { REBOOT_COMMAND as DEFAULT_REBOOT_COMMAND } from '../../../options/reboot-options.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import type { FirmDate } from '../../../updates/firm-dates/choose-versions.ts';
import {
  askRightToInstall,
  askRightToReboot,
  listRightToInstallProbes,
  RIGHT_TO_REBOOT_PROBE,
} from '../../../updates/install/steps/ask-rights.ts';
import type { Refresh } from '../../../updates/package-managers/package-probe.ts';
import type { DueHost } from '../../../updates/reboot-need/steps/add-updates.ts';
import { type PlannedBoot, whyNextBootIsUnsafe } from '../../../updates/reboot-need/steps/check-next-boot.ts';
import { findNeed } from '../../../updates/reboot-need/steps/find-need.ts';
import { addReinstallation } from '../../reinstall/steps/add-reinstallation.ts';
import { readErasableTest } from '../../reinstall/steps/read-grant.ts';

export interface ReadinessSettings extends NeedSettings, RoleOptions, StateSettings {
  readonly listDomains: string;
  readonly listAllDomains?: string | undefined;
  /** Only a campaign has it. */
  readonly reinstall?: Reinstall | undefined;
}

interface Examination {
  readonly names: readonly string[];
  readonly settings: ReadinessSettings;
  /** Which package lists of a machine are refreshed first. By default, none. */
  readonly refreshOf?: (name: string) => Refresh;
  /** The hypervisors that get older versions if the newest would cost them their date. */
  readonly dates?: ReadonlyMap<string, FirmDate>;
  /** The kernel to assume for a machine whose boot loader is yet to be changed. Never for a check before a reboot. */
  readonly foreseeKernel?: (name: string) => Promise<string | undefined>;
}

const AT_ONCE = 16;

/** Returns the need of each machine, by name. */
export async function examineMachines(
  ctx: Clients,
  scope: CheckScope,
  { names, settings, refreshOf, dates, foreseeKernel }: Examination,
): Promise<Record<string, RebootNeed>> {
  const isErasable = await readErasableTest(ctx, settings.reinstall);
  const needs = await mapWithLimit(names, AT_ONCE, (name) =>
    withOneLogin(async () => {
      const kernel = await foreseeKernel?.(name);
      const foreseen =
        kernel === undefined ? settings : { ...settings, nextKernel: asTyped(['echo', kernel]) };
      const { clients, askAhead } = askingAhead(ctx, name);
      const reported = await findNeed(clients, name, scope, {
        settings: foreseen,
        refresh: refreshOf?.(name),
        date: dates?.get(name),
        onDue: (host) => askAhead(listProbesFor(host, settings)),
      });
      const need = await addReinstallation(clients, scope, {
        name,
        need: reported,
        settings,
        isListed: isErasable(name),
      });
      return [name, await checkPrerequisites(clients, scope, { name, need, settings })] as const;
    }),
  );
  return assessRoles(ctx, scope, Object.fromEntries(needs), settings);
}

/** What the checks below and that of the next kernel will ask. A probe that is missing here only costs a command. */
function listProbesFor({ next, manager }: DueHost, settings: ReadinessSettings): Probe[] {
  const { bootFiles, isPolling, listDomains, reboot, install, update } = settings;
  const usesManager = manager !== undefined && install !== undefined && update === undefined;
  return [
    ...(bootFiles ? [bootFilesProbe(next, { unpack: !isPolling })] : []),
    guestsProbe(listDomains),
    ...(DEFAULT_REBOOT_COMMAND === reboot ? [RIGHT_TO_REBOOT_PROBE] : []),
    ...(usesManager ? listRightToInstallProbes(manager) : []),
  ];
}

export async function examineMachine(
  ctx: Context<ReadinessSettings>,
  scope: CheckScope,
  name: string,
): Promise<RebootNeed> {
  return (await examineMachines(ctx, scope, { names: [name], settings: ctx.options }))[name]!;
}

interface MachineWithNeed {
  readonly name: string;
  readonly need: RebootNeed;
  readonly settings: ReadinessSettings;
}

/** Does what `examineMachines` does, for one machine whose need is already known. */
export async function checkReadiness(
  ctx: Clients,
  scope: CheckScope,
  machine: MachineWithNeed,
): Promise<RebootNeed> {
  const { name, settings } = machine;
  const need = await checkPrerequisites(ctx, scope, machine);
  return (await assessRoles(ctx, scope, { [name]: need }, settings))[name]!;
}

export function whyNotReady(need: RebootNeed): string | undefined {
  return need.need === 'unclear' ? need.why : need.blockedByRole;
}

interface ImminentBoot extends PlannedBoot {
  readonly roles: Pick<RolePrecautions, 'known' | 'whyNotNow'>;
}

/**
 * Asks again once the roles are prepared, because a drain, an update or a wait may have taken hours. The guests are
 * left to the reboot itself, which looks for them last.
 */
export async function whyNotReadyNow(
  ctx: Context<ReadinessSettings>,
  scope: StepScope,
  { roles, ...boot }: ImminentBoot,
): Promise<string | undefined> {
  return (
    (await whyNextBootIsUnsafe(ctx, scope, boot)) ??
    (await whySudoRefuses(ctx.host(boot.name), { reboot: ctx.options.reboot }, scope.signal)) ??
    (await whyNewRole(ctx, scope, boot.name, roles.known)) ??
    roles.whyNotNow(scope)
  );
}

/** A machine that is to go down must show its guests, and accept the commands that follow the drain. */
async function checkPrerequisites(
  ctx: Clients,
  { signal }: CheckScope,
  { name, need, settings }: MachineWithNeed,
): Promise<RebootNeed> {
  if (need.need !== 'yes') return need;
  const { running, bootedAt } = need;
  const notReady = (why: string): RebootNeed => ({ need: 'unclear', why, unfit: true, running, bootedAt });
  const guests = await askGuests(ctx, name, settings.listDomains, signal);
  if (!guests.known) return notReady(guests.why);
  const { reboot, install, update: ownUpdateCommand } = settings;
  const usesPackageManager = install !== undefined && ownUpdateCommand === undefined;
  const willBeUpdated = need.kernelAfterUpdate !== undefined;
  const willInstall = usesPackageManager && willBeUpdated;
  const why =
    (await whySudoRefuses(ctx.host(name), { reboot, willInstall }, signal)) ??
    (await whyDevicesUnknown(ctx, { name, need, settings }, signal));
  if (why !== undefined) return notReady(why);
  return { ...need, guests: Math.max(guests.domains.length, guests.processes) };
}

/** Tries the site's command `devices`, without which the reboot could not be verified. */
async function whyDevicesUnknown(
  ctx: Clients,
  { name, settings }: MachineWithNeed,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (settings.devices === undefined) return undefined;
  const state = await askState({ ...ctx, options: settings }, name, signal);
  if (!('unknown' in state)) return undefined;
  // A command such as nvidia-smi fails while guests have all the devices, and works again after the drain.
  const { servers } = await ctx.cloud.trackedFleet();
  const isDeviceInUse = servers.some(
    (server) => server.hypervisor === name && server.pinned !== undefined && !isAtRest(server),
  );
  return isDeviceInUse ? undefined : state.unknown;
}

async function whySudoRefuses(
  host: Host,
  { reboot, willInstall }: { readonly reboot?: string; readonly willInstall?: boolean },
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const rights = [
      // A site's own command cannot be tested without rebooting the host.
      reboot === DEFAULT_REBOOT_COMMAND ? await askRightToReboot(host, signal) : undefined,
      willInstall ? await askRightToInstall(host, signal) : undefined,
    ];
    const missing = rights.flatMap((right) => (right?.isAllowed === false ? [right.rule] : []));
    return missing.length === 0
      ? undefined
      : `the SSH user lacks the sudo rule \`NOPASSWD: ${missing.join(', ')}\``;
  } catch (error) {
    signal.throwIfAborted();
    return joinClauses('the sudo rules of the SSH user cannot be read', whyOf(error));
  }
}
