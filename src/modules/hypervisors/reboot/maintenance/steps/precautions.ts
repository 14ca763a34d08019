/** Keeps what has been paused for a host in the row of its maintenance, so that a later run can undo it. */

import { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import type { Maintenance, Precautions } from '../../../tables/maintenances.ts';
import type { PausedSystems } from '../../hold-off/steps/pause-other-systems.ts';

export function toPrecautions({ roles, silenced, commands, until, pending }: PausedSystems): Precautions {
  // A command that is tried again is listed again.
  const distinct = [...new Map(commands.map((command) => [command.name, command])).values()];
  return { ...roles.stored, silenced, commands: distinct, until, pending };
}

export function toPausedSystems(
  ctx: Ctx,
  { outage, until }: Maintenance,
  name: string,
  precautions: Precautions,
): PausedSystems {
  return {
    roles: RolePrecautions.restore(ctx, name, precautions, { isUnavoidable: outage !== undefined }),
    silenced: precautions.silenced,
    commands: [...precautions.commands],
    until: until ?? undefined,
  };
}
