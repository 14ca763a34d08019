/** Reads whose servers are on the silent hypervisors, for the alarm. For use inside a step. */

import { messageOf } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { MachineSilence } from '../crashes.ts';
import type { SilentGuest } from '../describe-silences.ts';

/** A failed switch can hide thousands of servers. */
const MOST_READ = 100;

/** Empty if the cloud no longer answers, because the alarm must go out all the same. */
export async function readSilentGuests(
  ctx: Context<unknown>,
  scope: StepScope,
  silences: readonly MachineSilence[],
): Promise<SilentGuest[]> {
  const guests = silences.flatMap((silence) => silence.guests).slice(0, MOST_READ);
  const ids = new Set(guests.map(({ id }) => id));
  if (ids.size === 0) return [];
  try {
    const servers = (await ctx.cloud.trackedServers()).filter(({ id }) => ids.has(id));
    const projects = await ctx.cloud.projectNames([...new Set(servers.map(({ projectId }) => projectId))]);
    const owners = await responsibleOwners(ctx, scope, servers);
    return servers.map(({ id, name, projectId }) => ({
      name,
      project: projects[projectId] ?? projectId,
      owner: owners[id]?.email,
    }));
  } catch (error) {
    scope.log.warn(`The alarm does not say whose servers are affected: ${messageOf(error)}`);
    return [];
  }
}
