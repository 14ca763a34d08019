/** Updates for the tests of trials. */

import { type Update } from '../../../../src/modules/hypervisors/names/update.ts';
import { KERNEL } from './watched-machines.ts';

export function newKernel(added: readonly string[] = [], kept: readonly string[] = []): Update {
  return { kernel: KERNEL, brings: { previousKernel: '6.1.0-18', added, kept } };
}

export function sameKernel(added: readonly string[], kept: readonly string[] = []): Update {
  return { kernel: KERNEL, brings: { previousKernel: KERNEL, added, kept } };
}
