/** Before a server is interrupted because its live migration keeps failing, that migration gets one last try. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { decideDrain } from '../../../obstacles/servers/drain-policy.ts';
import type { Guest } from '../../steps/guest.ts';
import type { DrainStepSettings } from '../../steps/read-guests.ts';
import { chooseAnother } from '../../targets/steps/migration-target.ts';

/** The last try is made as if the migration had never failed, and nobody had allowed a restart. */
export function forLastTry(settings: DrainStepSettings): DrainStepSettings {
  return { ...settings, serversThatKeepFailing: [], agreed: undefined };
}

/** Returns the guest unchanged, unless its earlier failures are the only reason to interrupt it. */
export async function withLastTry(
  ctx: Context<unknown>,
  scope: StepScope,
  {
    guest,
    from,
    settings,
  }: { readonly guest: Guest; readonly from: string; readonly settings: DrainStepSettings },
): Promise<Guest> {
  if (guest.by === 'live' || !settings.serversThatKeepFailing?.includes(guest.id)) return guest;
  const server = await ctx.cloud.server(guest.id);
  if (server === undefined || decideDrain(server, forLastTry(settings)).does !== 'live') return guest;
  // Nova is not asked again to let a server leave a host type that it enforces.
  const mayMove =
    server.hostNeeds === undefined ||
    (await chooseAnother(ctx, scope, { guest, from, settings }, { tried: [] })) !== undefined;
  return mayMove ? { ...guest, by: 'live', isLastTry: true } : guest;
}
