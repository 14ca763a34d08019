/** Compares kernels by their releases, as `uname -r` prints them, in the order of the package manager. */

import { compareDebVersions, compareRpmVersions } from './versions.ts';

/** The release becomes part of commands, so it can be neither a flag nor shell syntax. */
export const KERNEL_RELEASE = /^\d[\w.+~-]{0,99}$/;

/** Red Hat's releases end with the architecture, and perhaps a variant such as `+debug`. */
const RPM_ENDING = /\.(?:x86_64|aarch64|ppc64le|s390x|riscv64)(?:\+\w+)?$/;

/** Negative if `a` is the older one. Flavours are ignored. */
export function compareReleases(a: string, b: string): number {
  return RPM_ENDING.test(a) && RPM_ENDING.test(b)
    ? compareRpmVersions(a.replace(RPM_ENDING, ''), b.replace(RPM_ENDING, ''))
    : compareDebVersions(splitRelease(a)[0], splitRelease(b)[0]);
}

/** A kernel of another flavour, such as `-rt-amd64`, does not take the place of this one. */
export function isNewerKernel(kernel: string, than: string): boolean {
  return flavourOf(kernel) === flavourOf(than) && compareReleases(kernel, than) > 0;
}

/** The newest of `kernels` that could take the place of this one, or else this one. */
export function findNewestLike(kernel: string, kernels: readonly string[]): string {
  return kernels.reduce((newest, other) => (isNewerKernel(other, newest) ? other : newest), kernel);
}

/** `6.8.0-31` and `generic`, or `6.12.38+deb13` and `cloud-amd64`. */
export function splitRelease(release: string): [abi: string, flavour: string] {
  const [, abi = release, flavour = ''] = /^(.+?)-([a-z].*)$/.exec(release) ?? [];
  return [abi, flavour];
}

/** Other releases than Debian's have their flavour among the numbers, such as `rt14` or `el9uek`. */
function flavourOf(release: string): string {
  return splitRelease(release)[1] || release.replaceAll(/[^a-z]/gi, '');
}
