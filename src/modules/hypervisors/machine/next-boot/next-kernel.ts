/** Reads which kernel a host boots next from whatever decides that: ostree (bootc), grubby or GRUB. */
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { ASK_BOOT_LOADER } from '../../options/need-options.ts';
import { linesAfter, parseLines } from '../probes/host-boot.ts';
import type { SudoCommand } from '../probes/sudo-rules.ts';
import {
  defaultImage,
  type GrubEnvironment,
  MENU_LINES,
  splitGrubWords,
  splitSelection,
} from './grub-menu.ts';
import { PIN_MARK } from './pin-commands.ts';

export type NextKernel =
  | {
      readonly kernel: string;
      /** The boot loader's menu could not be read, so this is merely the newest kernel in /boot. */
      readonly isAssumed?: true;
      /** This is grubby's answer, but GRUB starts a fixed position of its menu, whatever grubby has saved. */
      readonly ignoresGrubby?: true;
      /** An image-based host boots another image than the one that is running, possibly with the same kernel. */
      readonly isOtherImage?: true;
    }
  | { readonly unknown: string };

/**
 * Shell script that prints what `parseNextKernel` needs. `$1` is the option `nextKernel`. Changes nothing.
 *
 * ostree comes first, because a staged image gets its boot entry only during the shutdown; until then grubby names the
 * old kernel. bootc keeps its images in ostree, and `bootc status` would need root.
 */
export const NEXT_KERNEL_PROBE = `
if [ "$(id -u)" = 0 ]; then as_root=; else as_root='sudo -n'; fi
if [ "$1" != ${ASK_BOOT_LOADER} ]; then
  next=$(sh -c "$1") || echo "next_failed=$?"
  echo "next=$next"
elif [ -e /run/ostree-booted ]; then
  echo "loader=ostree"
  { ostree admin status 2>/dev/null || $as_root ostree admin status; } | sed 's/^/ostree:/'
  if [ -e /run/ostree/staged-deployment-locked ]; then echo "staged_locked=yes"; fi
  ls /ostree/deploy/*/deploy/*/usr/lib/modules/*/vmlinuz | sed 's/^/installed:/'
elif command -v grubby >/dev/null 2>&1; then
  echo "loader=grubby"
  cat /etc/default/grub /etc/sysconfig/kernel 2>/dev/null | grep -E 'GRUB_|UPDATEDEFAULT' | sed 's/^/grub_setting:/'
  next=$($as_root grubby --default-kernel) || echo "next_failed=$?"
  echo "next=$next"
else
  echo "loader=grub"
  for d in /boot/grub /boot/grub2; do
    if [ -e "$d/grub.cfg" ]; then
      echo "grub_config=$d/grub.cfg"
      { cat "$d/grub.cfg" || $as_root cat "$d/grub.cfg" && cat "$d/custom.cfg"; } 2>/dev/null |
        grep -E '${MENU_LINES}' | sed 's/^/grub_menu:/'
      cat "$d/grubenv" 2>/dev/null | grep _entry= | sed 's/^/grub_env:/'
      cat /etc/default/grub /etc/default/grub.d/*.cfg 2>/dev/null | grep GRUB_ | sed 's/^/grub_setting:/'
    fi
  done
  ls /boot/vmlinuz-* 2>/dev/null | grep -v rescue | sort -V | sed 's/^/installed:/'
fi`;

const FIRST_ENTRY = '0';
const UNKNOWN = 'the kernel that will boot next is unknown';

/** Parses the probe's output, which may contain other lines. */
export function parseNextKernel({ stdout, stderr }: CommandResult): NextKernel {
  const next = fromLoader(stdout);
  if (next !== undefined) return next;
  const [complaint] = stderr.trim().split('\n');
  return {
    unknown: joinClauses(
      UNKNOWN,
      complaint && `The host answered "${complaint}"`,
      'See the option nextKernel',
    ),
  };
}

function fromLoader(stdout: string): NextKernel | undefined {
  const fields = parseLines(stdout);
  if (fields.get('loader') === 'ostree') return fromOstree(stdout);
  if (fields.get('loader') === 'grub') return fromGrub(stdout);
  const next = fromCommand(fields);
  return next && ignoresGrubby(stdout) ? { ...next, ignoresGrubby: true } : next;
}

/** The images of diskimage-builder and others lack the setting. A host without any settings of GRUB has another loader. */
export function ignoresGrubby(stdout: string): boolean {
  const hasGrub = linesAfter('grub_setting:', stdout).some((line) => line.includes('GRUB_'));
  return (
    parseLines(stdout).get('loader') === 'grubby' &&
    hasGrub &&
    readGrubSetting('GRUB_DEFAULT', stdout) !== 'saved'
  );
}

/** grubby and the commands of sites print a version or the path of an image. */
function fromCommand(fields: ReadonlyMap<string, string>): NextKernel | undefined {
  if (fields.has('next_failed')) return undefined;
  const kernel = parseRelease(fields.get('next') ?? '');
  const isOneWord = /^\S+$/.test(kernel);
  return isOneWord ? { kernel } : undefined;
}

/** ostree lists its deployments in boot order. A reboot discards one that is locked (bootc: "download only"). */
function fromOstree(stdout: string): NextKernel | undefined {
  const isLocked = parseLines(stdout).has('staged_locked');
  const [, marker, stateroot, deployment] =
    linesAfter('ostree:', stdout)
      .filter((line) => !line.includes('(finalization locked)') && !(isLocked && line.includes('(staged)')))
      .map((line) => /^([* ]) (\S+) ([0-9a-f]{64}\.\d+)/.exec(line))
      .find((match) => match !== null) ?? [];
  const image = linesAfter('installed:', stdout).find((path) =>
    path.includes(`/deploy/${stateroot}/deploy/${deployment}/`),
  );
  const kernel = image?.split('/').at(-2);
  if (kernel === undefined) return undefined;
  const isBooted = marker === '*';
  return isBooted ? { kernel } : { kernel, isOtherImage: true };
}

function fromGrub(stdout: string): NextKernel | undefined {
  const menu = linesAfter('grub_menu:', stdout);
  const environment = parseLines(linesAfter('grub_env:', stdout).join('\n'));
  // With blscfg, the entries are in files of their own, which only grubby reads for us.
  if (menu.length === 0 || menu.some((line) => splitGrubWords(line)[0] === 'blscfg'))
    return fromGrubSettings(stdout, environment);
  const image = defaultImage(menu, environment);
  if (image !== undefined && /\/vmlinu[xz]-./.test(image)) return { kernel: parseRelease(image) };
  return {
    unknown: `${UNKNOWN}. The default GRUB entry does not contain a kernel version. See the option nextKernel`,
  };
}

/**
 * On new installations of Debian and Ubuntu only root may read grub.cfg. Everybody may read the settings that it was
 * made from, and they show whether a kernel is pinned.
 */
function fromGrubSettings(stdout: string, environment: GrubEnvironment): NextKernel | undefined {
  const installed = linesAfter('installed:', stdout).map(parseRelease);
  const selection = findGrubSelection(readGrubSetting('GRUB_DEFAULT', stdout), environment);
  const isFirstEntry = selection === FIRST_ENTRY || selection.startsWith('gnulinux-simple-');
  if (isFirstEntry) {
    const topLevel = readGrubSetting('GRUB_TOP_LEVEL', stdout);
    if (topLevel) return { kernel: parseRelease(topLevel) };
    const newest = installed.at(-1);
    return newest === undefined ? undefined : { kernel: newest, isAssumed: true };
  }
  const kernel = installed.find((version) => selectsKernel(version, selection));
  if (kernel !== undefined) return { kernel };
  const config = parseLines(stdout).get('grub_config');
  const remedy = `Allow "cat ${config}" in sudoers, or set option nextKernel`;
  return {
    unknown: `${UNKNOWN}. The default GRUB entry is "${selection}", and the GRUB menu cannot be read. ${remedy}`,
  };
}

export function readGrubSetting(name: string, stdout: string): string | undefined {
  const words = listSettingsInForce(stdout).flatMap(splitGrubWords);
  return words.findLast((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** The line of our pin stays in its file, but its condition fails once another kernel is the newest. */
export function listSettingsInForce(stdout: string): string[] {
  const condition = `= ${linesAfter('installed:', stdout).at(-1)} ]`;
  return linesAfter('grub_setting:', stdout).filter(
    (line) => !line.endsWith(PIN_MARK) || line.includes(condition),
  );
}

/** An entry that was selected for one boot comes before the default one. */
function findGrubSelection(grubDefault: string | undefined, environment: GrubEnvironment): string {
  const usual = grubDefault === 'saved' ? environment.get('saved_entry') : grubDefault;
  return environment.get('next_entry') || usual || FIRST_ENTRY;
}

/** Whether a selection names the entry of this kernel: by title or id in a submenu, or by the id of a blscfg entry. */
function selectsKernel(version: string, selection: string): boolean {
  const [first = '', inSubmenu] = splitSelection(selection);
  if (inSubmenu === undefined) return /^[0-9a-f]{32}-(.+)$/.exec(first)?.[1] === version;
  return inSubmenu.endsWith(` ${version}`) || inSubmenu.startsWith(`gnulinux-${version}-advanced-`);
}

/** The version of a kernel that is named by its version or by the path of its image. */
export function parseRelease(versionOrPath: string): string {
  return versionOrPath
    .replace(/^.*\/vmlinu[xz]-/, '')
    .replace(/\/linux$/, '')
    .replace(/^.*\//, '');
}

/** The command that the probe runs with sudo on this host, for a probe that has asked the boot loader. */
export function sudoCommandOf({ stdout }: CommandResult): SudoCommand | undefined {
  const fields = parseLines(stdout);
  if (fields.get('loader') === 'ostree') return ['ostree', 'admin status'];
  if (fields.has('next_failed')) return ['grubby', '--default-kernel'];
  const config = fields.get('grub_config');
  const isMenuUnreadable = config !== undefined && linesAfter('grub_menu:', stdout).length === 0;
  return isMenuUnreadable ? ['cat', config] : undefined;
}
