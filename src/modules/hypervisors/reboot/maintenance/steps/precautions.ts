/** Keeps what has been paused for a host in the row of its maintenance, so that a later run can undo it. */

import type { Json } from '../../../../../core/engine/job.ts';
import { ROLES } from '../../../machine/roles/steps/role-list.ts';
import { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import type { RoleName } from '../../../names/roles.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { type OrphanedChange, roleSubject } from '../../../tables/hand-back.ts';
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

export const NO_PRECAUTIONS: Precautions = { roles: [], prepared: [], silenced: false, commands: [] };

/**
 * The precautions of a host of an outage, with the roles that a run has prepared without living to record that. Only their
 * hand-back files know them. Without these, a flag such as `noout` would be taken for somebody else's, and never cleared.
 */
export async function recallPrecautions(
  ctx: Ctx,
  row: Maintenance,
  name: string,
): Promise<Precautions | undefined> {
  const recorded = row.hosts[name]!.precautions;
  if (row.outage === undefined) return recorded;
  const { roles, prepared } = recorded ?? NO_PRECAUTIONS;
  const options = { effect: 'read', label: `Find the prepared roles of ${name}` } as const;
  const found = await ctx.step(`prepared roles of ${name}`, options, async () => {
    const states: [RoleName, Json][] = [];
    for (const role of new Set(Object.keys(ROLES) as RoleName[]).difference(new Map(prepared))) {
      const file = await ctx.handback.read(roleSubject(role, name));
      const { hold } = (file?.run === row.run ? file.undo : {}) as Partial<OrphanedChange>;
      if (hold?.kind === 'role') states.push([role, hold.state]);
    }
    return states;
  });
  if (found.length === 0) return recorded;
  return {
    ...(recorded ?? NO_PRECAUTIONS),
    roles: [...new Set([...roles, ...found.map(([role]) => role)])],
    prepared: [...prepared, ...found],
  };
}
