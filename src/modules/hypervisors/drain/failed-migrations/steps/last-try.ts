/**
 * Before a server is interrupted on its hypervisor, a better way may get one last try: a live migration that keeps
 * failing, or a cold migration to an older CPU, which frees room for others. If that fails, the drain goes on.
 */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { hostTypeOf } from '../../../../openstack/fleet/host-types.ts';
import { decideDrain, findOlderTarget } from '../../../obstacles/servers/drain-policy.ts';
import type { Guest } from '../../steps/guest.ts';
import type { DrainStepSettings } from '../../steps/read-guests.ts';
import { chooseAnother } from '../../targets/steps/migration-target.ts';

/** A live migration is tried as if it had never failed, and nobody had allowed a restart. */
export function forLastTry({ by }: Pick<Guest, 'by'>, settings: DrainStepSettings): DrainStepSettings {
  return by === 'cold' ? settings : { ...settings, serversThatKeepFailing: [], agreed: undefined };
}

/** Returns the guest unchanged, unless it has such a way. */
export async function withLastTry(
  ctx: Context<unknown>,
  scope: StepScope,
  {
    guest,
    from,
    settings,
  }: { readonly guest: Guest; readonly from: string; readonly settings: DrainStepSettings },
): Promise<Guest> {
  if (settings.agreed?.[guest.id]?.coldTo !== undefined) return withOlderTarget(ctx, guest, settings);
  if (guest.by === 'live' || !settings.serversThatKeepFailing?.includes(guest.id)) return guest;
  const server = await ctx.cloud.server(guest.id);
  if (server === undefined || decideDrain(server, forLastTry({ by: 'live' }, settings)).does !== 'live')
    return guest;
  const home = (await ctx.cloud.trackedFleet()).hypervisors.find(({ name }) => name === from);
  const isTied = home !== undefined && hostTypeOf(server, home) !== undefined;
  // Nova is not asked again to let a server leave a host type that it enforces.
  const mayMove =
    !isTied || (await chooseAnother(ctx, scope, { guest, from, settings }, { tried: [] })) !== undefined;
  return mayMove ? { ...guest, by: 'live', isLastTry: true } : guest;
}

async function withOlderTarget(
  { cloud }: Context<unknown>,
  guest: Guest,
  settings: DrainStepSettings,
): Promise<Guest> {
  const server = await cloud.server(guest.id);
  const target = server && findOlderTarget(server, settings);
  return target === undefined ? guest : { ...guest, by: 'cold', target, isLastTry: true };
}
