/** Before a server is interrupted because its live migration keeps failing, that migration gets one last try. */

import type { Context } from '../../../../../core/context.ts';
import { decideDrain } from '../../../obstacles/servers/drain-policy.ts';
import type { Guest } from '../../steps/guest.ts';
import type { DrainStepSettings } from '../../steps/read-guests.ts';

/** The last try is made as if the migration had never failed, and nobody had allowed a restart. */
export function forLastTry(settings: DrainStepSettings): DrainStepSettings {
  return { ...settings, serversThatKeepFailing: [], agreed: undefined };
}

/** Returns the guest unchanged, unless its earlier failures are the only reason to interrupt it. */
export async function withLastTry(
  { cloud }: Context<unknown>,
  guest: Guest,
  settings: DrainStepSettings,
): Promise<Guest> {
  if (guest.by === 'live' || !settings.serversThatKeepFailing?.includes(guest.id)) return guest;
  const server = await cloud.server(guest.id);
  const mayMove = server !== undefined && decideDrain(server, forLastTry(settings)).does === 'live';
  return mayMove ? { ...guest, by: 'live', isLastTry: true } : guest;
}
