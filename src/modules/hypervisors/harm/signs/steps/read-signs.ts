/** Reads the signs of life of a guest from their sources. */

import { memoizeWeakly } from '../../../../../common/memoize.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients, StepScope } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { isGuestRunning } from '../../../../openstack/fleet/running-guest.ts';
import type { Sign } from '../../../tables/signs-of-life.ts';
import { listPresentSigns, type SignReading } from '../judge-signs.ts';
import { type AnySign, type ObservedGuest, SIGN_SOURCES } from './sign-sources.ts';

/** Most hypervisors that show no tunnel never will, so they are left alone until these times. */
const tunnelsIgnoredUntil = memoizeWeakly((_cloud: Cloud) => new Map<string, EpochMs>());

/** The guest must be running. An optional source that refuses or does not answer leaves its fields undefined. */
export async function readSigns(
  clients: Clients,
  guest: ObservedGuest,
  wanted: readonly AnySign[],
  signal: AbortSignal,
): Promise<SignReading> {
  const reading: SignReading = {};
  for (const source of SIGN_SOURCES.filter(({ signs }) => signs.some((sign) => wanted.includes(sign)))) {
    try {
      Object.assign(reading, await source.read(clients, guest, signal));
    } catch (error) {
      if (source.isRequired) throw error;
      signal.throwIfAborted();
    }
  }
  return reading;
}

/** The signs that the guest has just before its move or its shutdown. */
export async function readSignsBeforeWork(
  clients: Clients,
  { now, signal }: Pick<StepScope, 'now' | 'signal'>,
  id: string,
): Promise<Sign[]> {
  const server = await clients.cloud.server(id).catch(() => undefined);
  if (!isGuestRunning(server)) return [];
  const at = now().getTime();
  const read = async (...wanted: Sign[]) =>
    listPresentSigns(await readSigns(clients, server, wanted, signal), at);
  const own = await read('heartbeat', 'packets', 'ports');
  const ignoredUntil = tunnelsIgnoredUntil(clients.cloud);
  if (!own.includes('ports') || at < (ignoredUntil.get(server.hypervisor) ?? 0)) return own;
  const ofHost = await read('tunnels');
  if (ofHost.length === 0) ignoredUntil.set(server.hypervisor, at + HOUR_MS);
  return [...own, ...ofHost];
}
