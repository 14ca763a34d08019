/** Compares kernels by their releases, as `uname -r` prints them. */

import { byName } from '../../../common/names.ts';

/** The release becomes part of commands, so it can be neither a flag nor shell syntax. */
export const KERNEL_RELEASE = /^\d[\w.+~-]{0,99}$/;

/** A kernel of another flavour, such as `-rt-amd64`, does not take the place of this one. */
export function isNewerKernel(kernel: string, than: string): boolean {
  const flavourOf = (release: string) => release.replaceAll(/[^a-z]/gi, '');
  return flavourOf(kernel) === flavourOf(than) && byName(kernel, than) > 0;
}
