/** Recognizes kernel packages, whose updates take effect only after a reboot. */

const KERNEL = /^(?:kernel|linux)(?:$|[-_\d])/i;
/** Named like the kernel, but programs, headers or documents. */
const USER_SPACE = /-(?:headers|devel|dev|doc|tools|source|perf|pam|base|abi|macros)(?:$|-)/i;

export function isKernelPackage(name: string | undefined): boolean {
  return name !== undefined && KERNEL.test(name) && !USER_SPACE.test(name);
}
