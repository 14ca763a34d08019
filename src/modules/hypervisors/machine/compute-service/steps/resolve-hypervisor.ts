/** The full name of the hypervisor that an option names. */
import { PermanentError } from '../../../../../common/errors.ts';
import type { Context } from '../../../../../core/context.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';

/** For use inside a step. Permanent error unless exactly one matches. */
export async function resolveHypervisor({ cloud }: Context<unknown>, typed: string): Promise<string> {
  const names = await cloud.hypervisorNames();
  const found = findHypervisor(typed, names);
  if (typeof found !== 'string') throw new PermanentError(found.fault);
  return found;
}
