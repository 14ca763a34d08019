/** Recognizes kernel packages, whose updates take effect only after a reboot. */
import type { Finding } from '../polls/patch-feed.ts';

const KERNEL = /^(?:kernel|linux)(?:$|[-_\d])/i;
/** Named like the kernel, but programs, headers or documents. */
const USER_SPACE = /-(?:headers|devel|dev|doc|tools|source|perf|pam|base|abi|macros)(?:$|-)/i;
/** `linux-image-6.8.0-88-generic`, or `linux-image-6.12.48+deb13-amd64`. */
const RELEASE_IN_NAME = /-(\d+\.\d+\.\d+(?:-\d+|\+deb\d+))/;
/** `5.14.0-570.12.1.el9_6`, perhaps after an epoch. */
const RPM_RELEASE = /^(?:\d+:)?(\d+\.\d+\.\d+-[\d.]+(?:el|fc|amzn)\w+)/;

export function isKernelPackage(name: string | undefined): boolean {
  return name !== undefined && KERNEL.test(name) && !USER_SPACE.test(name);
}

/** The package whose update fixes the finding. All kernel packages count as one, because their names change with each version. */
export function packageToUpdate({
  package: name,
  packages,
}: Pick<Finding, 'package' | 'packages'>): string | undefined {
  if (isKernelPackage(name) || packages?.some(isKernelPackage)) return 'kernel';
  return packages?.toSorted()[0] ?? name;
}

/**
 * Whether the package belongs to a kernel that is installed, but not running. `running` is what `uname -r` prints. Debian
 * and Ubuntu have that release in the names of their packages, and Red Hat's family as their version. False if in doubt.
 */
export function isSpareKernel({
  name = '',
  version = '',
  running = '',
}: Record<'name' | 'version' | 'running', string | undefined>): boolean {
  if (!KERNEL.test(name) || !/^\d+\.\d+\.\d+/.test(running)) return false;
  const release =
    RELEASE_IN_NAME.exec(name)?.[1] ?? (isKernelPackage(name) ? RPM_RELEASE.exec(version)?.[1] : undefined);
  return (
    release !== undefined &&
    !(running.startsWith(release) && /^(?:$|[-.+])/.test(running.slice(release.length)))
  );
}
