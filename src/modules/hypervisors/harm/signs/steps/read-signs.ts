/** Reads the signs of life of a guest from Nova, Neutron and its hypervisor. Nothing is sent to the guest. */

import { memoizeWeakly } from '../../../../../common/memoize.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients, StepScope } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { isGuestRunning } from '../../../../openstack/fleet/running-guest.ts';
import { isAnyTunnelUp, TUNNELS_PROBE } from '../../../machine/probes/tunnels.ts';
import type { Sign } from '../../../tables/signs-of-life.ts';
import type { WatchedServer } from '../../../tables/watched-servers.ts';
import { listPresentSigns, type SignReading } from '../judge-signs.ts';

type Located = Pick<WatchedServer, 'id' | 'hypervisor'>;

interface SignSource {
  readonly signs: readonly Sign[];
  read(clients: Clients, guest: Located, signal: AbortSignal): Promise<SignReading>;
}

const PROBE_MS = 15_000;

const SOURCES: readonly SignSource[] = [
  { signs: ['heartbeat', 'packets'], read: ({ cloud }, { id }) => cloud.diagnostics(id) },
  {
    signs: ['ports'],
    read: async ({ cloud }, { id }) => ({ arePortsActive: await cloud.arePortsActive(id) }),
  },
  {
    signs: ['tunnels'],
    async read(clients, { hypervisor }, signal) {
      const answer = await clients.host(hypervisor).run(TUNNELS_PROBE, { timeoutMs: PROBE_MS, signal });
      return { isAnyTunnelUp: isAnyTunnelUp(answer) };
    },
  },
];

/** Most hypervisors that show no tunnel never will, so they are left alone until these times. */
const tunnelsIgnoredUntil = memoizeWeakly((_cloud: Cloud) => new Map<string, EpochMs>());

/** The guest must be running. A source that refuses or does not answer leaves its fields undefined. */
export async function readSigns(
  clients: Clients,
  guest: Located,
  wanted: readonly Sign[],
  signal: AbortSignal,
): Promise<SignReading> {
  const reading: SignReading = {};
  for (const source of SOURCES.filter(({ signs }) => signs.some((sign) => wanted.includes(sign))))
    Object.assign(reading, await source.read(clients, guest, signal).catch(() => signal.throwIfAborted()));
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
