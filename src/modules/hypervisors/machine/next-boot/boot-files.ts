/** Checks that a host can boot its next kernel: image, initramfs, modules and drivers are there, and /boot is not full. */
import { formatList } from '../../../../common/format.ts';
import { linesAfter, parseLines } from '../probes/host-boot.ts';

// In the following paths, K stands for the release of a kernel.

/** ostree copies a kernel from here to /boot, for a staged image only during the shutdown. */
const IN_OSTREE = '/ostree/deploy/*/deploy/*/usr/lib/modules/K';
const IMAGES = [
  '/boot/vmlinuz-K',
  '/boot/*/K/linux',
  '/boot/efi/*/K/linux',
  '/efi/*/K/linux',
  `${IN_OSTREE}/vmlinuz`,
];
const INITRAMFS = [
  '/boot/initrd.img-K',
  '/boot/initramfs-K.img',
  '/boot/initrd-K',
  '/boot/*/K/initrd*',
  '/boot/efi/*/K/initrd*',
  '/efi/*/K/initrd*',
  `${IN_OSTREE}/initramfs.img`,
];
/** These files have the image and the initramfs in one. */
const UNIFIED = ['/boot/efi/EFI/Linux/*-K.efi', '/boot/EFI/Linux/*-K.efi', '/efi/EFI/Linux/*-K.efi'];

/** Paths for the kernel in the shell variable `$k`, and for any kernel. */
const forNextKernel = (paths: readonly string[]): string => paths.join(' ').replaceAll('K', '"$k"');
const forAnyKernel = (paths: readonly string[]): string => paths.join(' ').replaceAll('K', '*');

/**
 * Prints the loaded modules that the kernel in `$modules` lacks, and marks those that are not out-of-tree (flag O). Live
 * patches (flag K) belong to one kernel. A module that is not installed for the running kernel either is loaded from
 * elsewhere, such as a container.
 */
const MISSING_DRIVERS = `
echo "running=$(uname -r)"
available=$(cat "$modules/modules.dep" "$modules/modules.builtin" 2>/dev/null | sed 's/:.*//' | tr - _)
for m in $(cat /proc/modules 2>/dev/null | grep -v 'K[A-Z]*)$' | sed 's/ .*//'); do
  if echo "$available" | grep -q "/$m[.]ko"; then :
  elif cat /lib/modules/"$(uname -r)"/modules.dep | tr - _ | grep -q "/$m[.]ko"; then
    echo "driver:$m"
    cat /proc/modules | grep "^$m " | grep -q '([A-Z]*O[A-Z]*)$' || echo "in_tree:$m"
  fi 2>/dev/null
done`;

/**
 * Shell script that looks for the files of the kernel whose version is `$1`. Unless `$2` is empty, it also lists the
 * contents of the initramfs, if this user may read it. Reports directories that it may not list, because it cannot find
 * files in them. Changes nothing.
 */
export const BOOT_FILES_PROBE = `
k=$1
images=no
for f in ${forAnyKernel(IMAGES)} ${forAnyKernel(UNIFIED)}; do if [ -e "$f" ]; then images=yes; fi; done
echo "images=$images"
for d in /boot /boot/efi /efi; do
  if [ -d "$d" ]; then if [ -r "$d" ]; then :; else echo "hidden=$d"; fi; fi
done
for f in ${forNextKernel(IMAGES)} ${forNextKernel(UNIFIED)}; do if [ -s "$f" ]; then echo "image=$f"; image=$f; fi; done
for f in ${forNextKernel(INITRAMFS)} ${forNextKernel(UNIFIED)}; do
  if [ -s "$f" ]; then echo "initramfs=$f"; elif [ -e "$f" ]; then echo "initramfs_empty=$f"; fi
done
for d in /lib/modules/"$k" /usr/lib/modules/"$k" ${forNextKernel([IN_OSTREE])}; do
  if [ -s "$d/modules.dep" ]; then echo "modules=$d"; modules=$d; fi
done${MISSING_DRIVERS}
lister=
for program in lsinitrd lsinitramfs; do
  if [ -n "$2" ] && command -v $program >/dev/null 2>&1; then lister=$program; fi
done
for f in ${forNextKernel(INITRAMFS)}; do
  if [ -n "$lister" ] && [ -s "$f" ] && [ -r "$f" ]; then
    complaint=$($lister "$f" 2>&1 >/dev/null) || echo "damaged=$lister $f: $(echo "$complaint" | tail -n 1)"
  fi
done
if [ -e /run/ostree-booted ]; then image=/boot; fi
echo "boot_df=$(df -Pk "$image" 2>/dev/null | tail -n 1)"`;

/** The command line of the probe. Unpacking an initramfs takes the host several seconds. */
export function bootFilesProbe(kernel: string, { unpack }: { readonly unpack: boolean }): readonly string[] {
  return ['sh', '-c', BOOT_FILES_PROBE, 'boot-files', kernel, unpack ? 'unpack' : ''];
}

/**
 * What the kernel `next` lacks, according to the probe; undefined when nothing is missing. A host without any kernel
 * image boots from elsewhere (over the network, or as a container) and always passes.
 */
export function whyUnbootable(
  stdout: string,
  next: string,
  requiredFreeMb: number,
  { checksDrivers = true } = {},
): string | undefined {
  const fields = parseLines(stdout);
  const hasImages = fields.get('images');
  if (hasImages === 'no') return whyImagesMayBeHidden(fields);
  if (hasImages !== 'yes')
    return `the files of the next kernel, ${next}, cannot be checked, ${UNKNOWN_IF_COMPLETE}`;
  return (
    whyFilesAreMissing(fields, next) ??
    (checksDrivers ? whyDriversAreMissing(stdout, next) : undefined) ??
    whyInitramfsIsDamaged(fields, next) ??
    whyBootIsFull(fields, requiredFreeMb)
  );
}

type Fields = ReadonlyMap<string, string>;

const UNKNOWN_IF_COMPLETE = 'so it is unknown whether the boot files are complete (option bootFiles)';

function whyImagesMayBeHidden(fields: Fields): string | undefined {
  const unreadableDirectory = fields.get('hidden');
  return unreadableDirectory === undefined
    ? undefined
    : `${unreadableDirectory} cannot be listed, ${UNKNOWN_IF_COMPLETE}`;
}

function whyFilesAreMissing(fields: Fields, next: string): string | undefined {
  const missingParts: string[] = [];
  const emptyFile = fields.get('initramfs_empty');
  if (!fields.has('image')) missingParts.push('its image');
  if (!fields.has('initramfs'))
    missingParts.push(emptyFile === undefined ? 'its initramfs' : `its initramfs (${emptyFile} is empty)`);
  if (!fields.has('modules')) missingParts.push('its modules');
  if (missingParts.length > 0) return `the next kernel, ${next}, is missing ${formatList(missingParts)}`;
  return undefined;
}

/** The drivers that the kernel `next` lacks. Empty if any of them is one that the kernel itself should have. */
export function listMissingOutOfTreeDrivers(stdout: string, next: string): string[] {
  const drivers = listMissingDrivers(stdout, next);
  return drivers.some((name) => linesAfter('in_tree:', stdout).includes(name)) ? [] : drivers;
}

function listMissingDrivers(stdout: string, next: string): string[] {
  const fields = parseLines(stdout);
  // From one series to the next, the kernel's own modules are renamed, merged and removed.
  const isSameSeries = seriesOf(fields.get('running') ?? next) === seriesOf(next);
  const mayBeRenamed = isSameSeries ? [] : linesAfter('in_tree:', stdout);
  return linesAfter('driver:', stdout).filter((name) => !mayBeRenamed.includes(name));
}

function whyDriversAreMissing(stdout: string, next: string): string | undefined {
  const drivers = listMissingDrivers(stdout, next);
  if (drivers.length > 0)
    return `the next kernel, ${next}, lacks drivers that the host is using: ${formatList(drivers, 5)}. Install them for that kernel, or unload them if they are not needed`;
  return undefined;
}

function whyInitramfsIsDamaged(fields: Fields, next: string): string | undefined {
  const damaged = fields.get('damaged');
  if (damaged !== undefined)
    return `the initramfs of the next kernel, ${next}, cannot be unpacked and may have to be rebuilt. The error was "${damaged}"`;
  return undefined;
}

function whyBootIsFull(fields: Fields, requiredFreeMb: number): string | undefined {
  const free = parseFreeMb(fields.get('boot_df') ?? '');
  if (free === undefined) return `the free space of /boot cannot be read, ${UNKNOWN_IF_COMPLETE}`;
  if (free >= requiredFreeMb) return undefined;
  return `/boot has only ${free} MiB free, less than the required ${requiredFreeMb} MiB (option bootFreeMb), so recently written files may be truncated`;
}

/** `6.8` for `6.8.0-49-generic`. Red Hat backports whole subsystems, so each of its minor releases is a series. */
function seriesOf(release: string): string {
  return [/^\d+\.\d+/, /\.el\d+_\d+/].map((part) => part.exec(release)?.[0]).join('');
}

/** The fourth column of `df -Pk` has the free space in KiB. */
function parseFreeMb(row: string): number | undefined {
  const [, , , kib = ''] = row.split(/\s+/);
  return /^\d+$/.test(kib) ? Math.floor(Number(kib) / 1024) : undefined;
}
