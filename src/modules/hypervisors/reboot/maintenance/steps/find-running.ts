/** Finds the servers of an outage that run although Nightshift has not started them: Nova resumes guests, and owners start theirs. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { findStartTime } from '../../../drain/stop-and-start/acted-since-stop.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { askBoot, askGuests } from '../../../machine/probes/steps/ask-host.ts';
import {
  listMaintainedServers,
  type MaintainedServer,
  type Maintenance,
} from '../../../tables/maintenances.ts';
import type { CheckingClients } from '../../boot-checks/steps/verify-host.ts';

/** Since when each of them runs, by id. Nova also calls a server ACTIVE that has lost power, so the host must agree. */
export async function findRunningServers(
  clients: CheckingClients,
  row: Maintenance,
  name: string,
  { now, signal }: { readonly now: EpochMs; readonly signal: AbortSignal },
): Promise<Record<string, EpochMs> | undefined> {
  const open = listMaintainedServers(row).filter(({ host, end }) => host === name && end === undefined);
  if (open.length === 0) return undefined;
  const active = (await clients.cloud.occupancy(name)).servers.filter(({ status }) => status === 'ACTIVE');
  const running = open.filter(({ id }) => active.some((server) => server.id === id));
  if (running.length === 0) return undefined;
  const guests = await askGuests(clients, name, clients.options.listDomains, signal);
  if (!guests.known || Math.max(guests.domains.length, guests.processes) < active.length) return undefined;
  const boot = await askBoot(clients, name, signal);
  const bootedAt = 'away' in boot ? undefined : parseBootTime(boot);
  const since: Record<string, EpochMs> = {};
  for (const { id, off } of running)
    since[id] = off === undefined ? now : await readStartTime(clients, id, off, { bootedAt, now });
  return since;
}

/** A downtime ends with Nova's record of the start, whoever has asked for it. A guest that Nova resumes at the boot has none. */
export async function readStartTime(
  { cloud }: Pick<Clients, 'cloud'>,
  id: string,
  off: NonNullable<MaintainedServer['off']>,
  { bootedAt = 0, now }: { readonly bootedAt: EpochMs | undefined; readonly now: EpochMs },
): Promise<EpochMs> {
  const actions = await cloud.actions(id).catch(() => undefined);
  const resumedAt = bootedAt > off.at ? bootedAt : undefined;
  const startedAt = (actions && (findStartTime(actions, off.action) ?? resumedAt)) ?? now;
  // Nova's clock may differ from ours, and a host that dies during a start finishes it at its next boot.
  return Math.min(now, Math.max(startedAt, off.at, bootedAt));
}
