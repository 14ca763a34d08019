/** Reads which kernels a host could boot, and whether Nightshift can choose among them. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import { compareReleases, KERNEL_RELEASE } from '../../names/kernel-releases.ts';
import { BOOT_PROBE, linesAfter, parseBoot, parseLines } from '../probes/host-boot.ts';
import { describeUnexpectedOutput } from '../probes/reboot-need.ts';
import { NAMES_PROBE, whyWrongHost } from '../probes/verify-host-name.ts';
import { EFI_MENU_PROBE, findMenuIgnoringPin, replaceEfiMenuCommand } from './efi-menu.ts';
import {
  ignoresGrubby,
  listSettingsInForce,
  NEXT_KERNEL_PROBE,
  parseNextKernel,
  parseRelease,
  readGrubSetting,
} from './next-kernel.ts';
import {
  followGrubbyCommand,
  GRUB_MENU,
  GRUBBY_IS_IGNORED,
  PIN_MARK,
  type PinnableLoader,
  pinCommand,
} from './pin-commands.ts';

export interface BootLoader {
  readonly running: string;
  readonly next: string;
  /** The oldest first, as the package manager sees it. */
  readonly installed: readonly string[];
  /** The kernel that `sort -V` puts last, which is how our pin for GRUB notices a new one. */
  readonly lastImage: string;
  /** Undefined if only the option `setKernel` can change it. */
  readonly kind: PinnableLoader | undefined;
  /** Why a pin would have no effect, or would outlast the next kernel. */
  readonly flaw: string | undefined;
  /** The path of a menu on the EFI partition that ignores pins. */
  readonly efiMenu: string | undefined;
  /** Whatever selects `next` gives way to the next kernel that is installed. */
  readonly followsNewKernel: boolean;
}

const BOOT_LOADER_PROBE = `${BOOT_PROBE}
${NAMES_PROBE}
${NEXT_KERNEL_PROBE}
${EFI_MENU_PROBE}
ls /boot/vmlinuz-* 2>/dev/null | grep -v rescue | sort -V | sed 's/^/image:/'
ls /lib/modules/*/modules.dep /ostree/deploy/*/deploy/*/usr/lib/modules/*/modules.dep 2>/dev/null | sed 's/^/modules:/'`;

/** Changes nothing. */
export function bootLoaderProbe(nextKernel: string): readonly string[] {
  return ['sh', '-c', BOOT_LOADER_PROBE, 'boot-loader', nextKernel];
}

export function parseBootLoader(
  answer: CommandResult,
  name: string,
): BootLoader | { readonly unknown: string } {
  const { stdout } = answer;
  const boot = parseBoot(answer);
  if (boot === undefined) return { unknown: describeUnexpectedOutput(answer) };
  const wrongHost = whyWrongHost(answer, name);
  if (wrongHost !== undefined) return { unknown: wrongHost };
  const next = parseNextKernel(answer);
  if ('unknown' in next) return next;

  const kind = findKind(parseLines(stdout));
  const efiMenu = kind && findMenuIgnoringPin(stdout, kind);
  const flaw = findFlaw(stdout, { kind, efiMenu });
  const followsNewKernel =
    flaw === undefined &&
    (kind === 'grubby' || listSettingsInForce(stdout).some((line) => line.endsWith(PIN_MARK)));
  const installed = listInstalled(stdout);
  return {
    running: boot.running,
    next: next.kernel,
    installed: installed.toSorted(compareReleases),
    lastImage: installed.at(-1) ?? next.kernel,
    kind,
    flaw,
    efiMenu,
    followsNewKernel,
  };
}

/** The command with which an operator removes the flaw, and pins `kernel` if that is given. */
export function cureFlawCommand({ kind, running, efiMenu, lastImage }: BootLoader, kernel?: string): string {
  if (kind === undefined || efiMenu === undefined) return followGrubbyCommand(kernel);
  const cure = replaceEfiMenuCommand({ kind, running, efiMenu }, kernel);
  return kind === 'grub' && kernel !== undefined ? `${cure} && ${pinCommand(kind, kernel, lastImage)}` : cure;
}

function findKind(fields: ReadonlyMap<string, string>): PinnableLoader | undefined {
  if (fields.get('loader') === 'grubby') return 'grubby';
  return fields.get('grub_config') === GRUB_MENU ? 'grub' : undefined;
}

function findFlaw(
  stdout: string,
  { kind, efiMenu }: Pick<BootLoader, 'kind' | 'efiMenu'>,
): string | undefined {
  if (efiMenu !== undefined)
    return `the firmware loads a separate GRUB menu, ${efiMenu}, which would ignore a pin`;
  if (kind !== 'grubby') return undefined;
  if (ignoresGrubby(stdout)) return GRUBBY_IS_IGNORED;
  if (readGrubSetting('UPDATEDEFAULT', stdout) === 'yes') return undefined;
  return 'a pin would outlast the corrected kernel, because /etc/sysconfig/kernel lacks UPDATEDEFAULT=yes';
}

/** A removed kernel may leave modules behind, so those count only on a host that keeps its images elsewhere. */
function listInstalled(stdout: string): string[] {
  const images = linesAfter('image:', stdout).map(parseRelease);
  const withModules = new Set(linesAfter('modules:', stdout).map((path) => path.split('/').at(-2) ?? ''));
  return (images.length > 0 ? images : [...withModules]).filter((kernel) => KERNEL_RELEASE.test(kernel));
}
