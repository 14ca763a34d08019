/** Keeps what has been paused for a host in the row of its maintenance, so that a later run can extend or undo it. */

import { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  type HostUpdate,
  type Maintenance,
  type Precautions,
  withHostUpdates,
} from '../../../tables/maintenances.ts';
import { extendPauses, type PausedSystems } from '../../hold-off/steps/pause-other-systems.ts';
import { changeRow } from './stored-row.ts';

export function toPrecautions({ roles, silenced, commands, until }: PausedSystems): Precautions {
  // A command that is tried again is listed again.
  const distinct = [...new Map(commands.map((command) => [command.name, command])).values()];
  return { ...roles.stored, silenced, commands: distinct, until };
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

/** After a change of the end. */
export async function extendPrecautions(ctx: Ctx, row: Maintenance): Promise<Maintenance> {
  const until = row.until ?? undefined;
  const outdated = Object.entries(row.hosts).filter(
    ([, { precautions }]) => precautions !== undefined && precautions.until !== until,
  );
  if (outdated.length === 0) return row;
  return changeRow(ctx, 'extend the precautions', async (current, scope) => {
    const updates: HostUpdate[] = [];
    for (const [name, { precautions }] of outdated) {
      const paused = toPausedSystems(ctx, current, name, precautions!);
      const why = await extendPauses(ctx, name, { paused, scope });
      if (why === undefined) updates.push([name, { precautions: toPrecautions(paused) }]);
      else scope.log.warn(why);
    }
    return withHostUpdates(current, updates);
  });
}
