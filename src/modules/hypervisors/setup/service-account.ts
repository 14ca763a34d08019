/** The account under which Nightshift runs as a system service. */

import { ownerOf } from '../../../core/config/state.ts';

/** It cannot use root's keys and files. Undefined if the installation is for the user who sets it up. */
export type ServiceAccount = ReturnType<typeof ownerOf>;

export const SYSTEM_STATE = '/var/lib/nightshift';

/** Returns undefined unless root sets up an installation whose state directory belongs to another user. */
export function findServiceAccount(stateDir: string): ServiceAccount {
  const owner = ownerOf(stateDir);
  return process.getuid?.() === 0 && owner?.uid !== 0 ? owner : undefined;
}
