/** Reads which kernels a host could boot, and whether Nightshift can choose among them. */

import { byName } from '../../../../common/names.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { KERNEL_RELEASE } from '../../names/kernel-releases.ts';
import { BOOT_PROBE, linesAfter, parseBoot, parseLines } from '../probes/host-boot.ts';
import { describeUnexpectedOutput } from '../probes/reboot-need.ts';
import { NAMES_PROBE, whyWrongHost } from '../probes/verify-host-name.ts';
import {
  ignoresGrubby,
  listSettingsInForce,
  NEXT_KERNEL_PROBE,
  parseNextKernel,
  parseRelease,
  readGrubSetting,
} from './next-kernel.ts';
import { GRUB_MENU, GRUBBY_IS_IGNORED, PIN_MARK, type PinnableLoader } from './pin-commands.ts';

export interface BootLoader {
  readonly running: string;
  readonly next: string;
  /** The oldest first. */
  readonly installed: readonly string[];
  /** Undefined if only the option `setKernel` can change it. */
  readonly kind: PinnableLoader | undefined;
  /** Why a pin by grubby would have no effect, or would outlast the next kernel. */
  readonly flaw: string | undefined;
  /** Whatever selects `next` gives way to the next kernel that is installed. */
  readonly followsNewKernel: boolean;
}

const BOOT_LOADER_PROBE = `${BOOT_PROBE}
${NAMES_PROBE}
${NEXT_KERNEL_PROBE}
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
  const flaw = kind === 'grubby' ? findFlawOfGrubby(stdout) : undefined;
  const followsNewKernel =
    kind === 'grubby'
      ? flaw === undefined
      : listSettingsInForce(stdout).some((line) => line.endsWith(PIN_MARK));
  return {
    running: boot.running,
    next: next.kernel,
    installed: listInstalled(stdout),
    kind,
    flaw,
    followsNewKernel,
  };
}

function findKind(fields: ReadonlyMap<string, string>): PinnableLoader | undefined {
  if (fields.get('loader') === 'grubby') return 'grubby';
  return fields.get('grub_config') === GRUB_MENU ? 'grub' : undefined;
}

function findFlawOfGrubby(stdout: string): string | undefined {
  if (ignoresGrubby(stdout)) return GRUBBY_IS_IGNORED;
  if (readGrubSetting('UPDATEDEFAULT', stdout) === 'yes') return undefined;
  return 'a pin would outlast the corrected kernel, because /etc/sysconfig/kernel lacks UPDATEDEFAULT=yes';
}

/** A removed kernel may leave modules behind, so those count only on a host that keeps its images elsewhere. */
function listInstalled(stdout: string): string[] {
  const images = linesAfter('image:', stdout).map(parseRelease);
  const withModules = new Set(linesAfter('modules:', stdout).map((path) => path.split('/').at(-2) ?? ''));
  return (images.length > 0 ? images : [...withModules].toSorted(byName)).filter((kernel) =>
    KERNEL_RELEASE.test(kernel),
  );
}
