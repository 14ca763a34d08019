/** Reads the QEMU in the containers of the hypervisors, as the latest answer of each has shown it. For use inside a step. */

import type { StepScope } from '../../../../core/context.ts';
import type { Image } from '../../names/update.ts';
import { FIX_EVIDENCE } from '../fix-evidence.ts';

type Scope = Pick<StepScope, 'table'>;

export async function readImage({ table }: Scope, hypervisor: string): Promise<Image | undefined> {
  return (await table(FIX_EVIDENCE).get(hypervisor))?.answer?.image;
}

/** By the name of each machine that has been checked. */
export async function readImages({ table }: Scope): Promise<Map<string, Image | undefined>> {
  const rows = await table(FIX_EVIDENCE).all(({ answer }) => ({ image: answer?.image }));
  return new Map(rows.entries().map(([name, { image }]) => [name, image]));
}
