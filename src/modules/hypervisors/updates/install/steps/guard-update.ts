/** The last checks before a command that updates a host. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { RemoteCommand } from '../../../../../core/steps/remote-command.ts';
import type { HostToUpdate } from './list-packages.ts';

/** The code of a step that a breaker has kept from touching its host. */
export const UPDATE_STOPPED = 'update-stopped';

export function guardUpdate(
  { whyNotInstall, whyStopped }: Pick<HostToUpdate, 'whyNotInstall' | 'whyStopped'>,
  kernel?: string,
): Pick<RemoteCommand, 'whyNot' | 'hasPointOfNoReturn'> {
  return {
    hasPointOfNoReturn: true,
    async whyNot(scope) {
      const whyNot = await whyNotInstall?.(scope);
      // A step that a person has had repeated may have left the update half done, and has to complete it.
      const stop =
        whyNot === undefined && scope.attempt === 1 ? await whyStopped?.(scope, kernel) : undefined;
      if (stop !== undefined) throw new PermanentError(stop, { code: UPDATE_STOPPED });
      return whyNot;
    },
  };
}
