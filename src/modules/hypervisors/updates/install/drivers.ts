/** Drivers that are built apart from the kernel, and whether a new kernel will get them. */
import { formatList } from '../../../../common/format.ts';
import { linesAfter } from '../../machine/probes/host-boot.ts';
import type { PendingUpdate } from '../package-managers/host-packages.ts';
import type { PackageManager } from '../package-managers/package-manager.ts';

/**
 * Shell script that prints `hand:NAME` for each module in `$1` that nothing provides, and `dkms:NAME` for those that
 * DKMS builds. It changes nothing. These modules need no provider:
 *
 * - One that is not installed for the running kernel. It is loaded from elsewhere, such as a container.
 * - One that replaces a module of the kernel itself, which `modules.order` lists.
 * - One that Red Hat's weak-modules links into each compatible kernel.
 *
 * A hook of the kernel that belongs to no package is the site's own, and may build anything.
 */
const script = (isPackaged: string) => `
k=$(uname -r)
for hook in /etc/kernel/postinst.d/* /etc/kernel/install.d/*; do
  if [ -s "$hook" ] && ! ${isPackaged} "$hook" >/dev/null 2>&1; then echo "hook:$hook"; fi
done
for m in $1; do
  name=$(echo "$m" | sed 's/_/[-_]/g')
  file=$(cat "/lib/modules/$k/modules.dep" | sed 's/:.*//' | grep "/$name[.]ko" | head -n 1)
  by=hand
  for built in /var/lib/dkms/*/*/"$k"/*/module/$name.ko*; do
    settings=$(echo "$built" | sed 's/[^/]*\\/[^/]*\\/module\\/[^/]*$/source\\/dkms.conf/')
    if [ -e "$built" ] && cat "$settings" /etc/dkms/*.conf | grep -q '^[^#]*AUTOINSTALL=.*[yY]'; then by=dkms; fi
  done
  if [ -z "$file" ] || cat "/lib/modules/$k/modules.order" | grep -q "/$name[.]ko"; then :
  elif [ $by = dkms ]; then echo "dkms:$m"
  elif [ -e /usr/sbin/weak-modules ] && echo "$file" | grep -qE '^(extra|weak-updates)/'; then :
  elif { ${isPackaged} "/lib/modules/$k/$file" || ${isPackaged} "/usr/lib/modules/$k/$file"; } >/dev/null; then :
  else echo "hand:$m"; fi
done`;

export function driversProbe({ ownerQuery }: PackageManager, drivers: readonly string[]): readonly string[] {
  return ['sh', '-c', script(ownerQuery), 'drivers', drivers.join(' ')];
}

/** Judges the output of the probe. `packages` are those that the host will have after its update. */
export function whyDriversWillBeMissing(
  stdout: string,
  kernel: string,
  packages: readonly Pick<PendingUpdate, 'name' | 'version'>[],
): string | undefined {
  if (linesAfter('hook:', stdout).length > 0) return undefined;
  const [byHand, byDkms] = [linesAfter('hand:', stdout), linesAfter('dkms:', stdout)];
  if (byHand.length > 0)
    return `nothing would build ${describeDrivers(byHand)} for kernel ${kernel}. Switch to DKMS or a package, or install that kernel and build for it by hand`;
  const hasHeaders = packages.some(
    ({ name, version }) =>
      name === `linux-headers-${kernel}` ||
      (/^kernel.*-devel$/.test(name) && kernel.startsWith(`${version}.`)),
  );
  if (byDkms.length === 0 || hasHeaders) return undefined;
  return `DKMS could not build ${describeDrivers(byDkms)} for kernel ${kernel}, because the update does not bring its headers. Install the metapackage of the headers, or kernel-devel`;
}

export function describeDrivers(names: readonly string[]): string {
  return `the ${names.length === 1 ? 'driver' : 'drivers'} ${formatList(names, 5)}`;
}
