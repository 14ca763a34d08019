/** Takes the readings that are due for guests whose signs of life are awaited or missing. It changes nothing. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { Cloud } from '../../../../openstack/fleet/cloud.ts';
import { listDevicesOf } from '../../../../openstack/fleet/pinned.ts';
import { type GuestStatus, isGuestRunning } from '../../../../openstack/fleet/running-guest.ts';
import type { SignCheck } from '../../../tables/signs-of-life.ts';
import type { WatchedServer } from '../../../tables/watched-servers.ts';
import { type CheckedServer, hasNotBooted } from '../../../tables/watched-servers.ts';
import type { WatchSettings } from '../../lost-servers/judge-servers.ts';
import { advanceCheck, isReadingDue } from '../judge-signs.ts';
import { readSigns } from './read-signs.ts';

/** The latest checks by server id. The daemon stores none, and a step stores its own only when it ends. */
export type KnownChecks = Map<string, SignCheck>;

interface Observation {
  /** Returns undefined if the server has been deleted. */
  readonly statusOf: (id: string) => Promise<GuestStatus | undefined>;
  readonly known?: KnownChecks;
  readonly now: EpochMs;
  readonly settings: WatchSettings;
  readonly signal: AbortSignal;
}

const AT_ONCE = 8;
/** After these actions, the signs of a guest say nothing about Nightshift's work. */
const RESTARTS = new Set(['start', 'reboot', 'rebuild', 'resize', 'unrescue', 'resume', 'unshelve']);
const ENDED = new Set(['SHUTOFF', 'ERROR', 'SHELVED', 'DELETED', 'SOFT_DELETED']);

/** Returns the servers whose check has got further than their row says. */
export async function inspectSigns(
  clients: Clients,
  servers: Iterable<WatchedServer>,
  observation: Observation,
): Promise<CheckedServer[]> {
  const { known = new Map<string, SignCheck>() } = observation;
  const open = [...servers].filter(
    (server): server is CheckedServer =>
      server.signs?.state === 'awaited' || server.signs?.state === 'missing',
  );
  for (const id of known.keys()) if (!open.some((server) => server.id === id)) known.delete(id);
  const checked = await mapWithLimit(open, AT_ONCE, async (server) => {
    const [stored, cached] = [server.signs, known.get(server.id)];
    const latest = cached?.since === stored.since && cached.readAt > stored.readAt ? cached : stored;
    const signs = isReadingDue(latest, observation)
      ? await takeReading(clients, { ...server, signs: latest }, observation)
      : latest;
    known.set(server.id, signs);
    return signs === stored ? [] : [{ ...server, signs }];
  });
  return checked.flat();
}

async function takeReading(
  clients: Clients,
  server: CheckedServer,
  observation: Observation,
): Promise<SignCheck> {
  const { signs: before } = server;
  const { statusOf, now, signal } = observation;
  const voided = { ...before, state: 'void', readAt: now } as const;
  const seen = await statusOf(server.id);
  if (seen?.hypervisor !== server.hypervisor || ENDED.has(seen.status)) return voided;
  const reading = isGuestRunning(seen) ? await readSigns(clients, server, before.lacking, signal) : {};
  const after = advanceCheck(before, reading, observation);
  // If the whole hypervisor is away, the verdict on that machine decides what stops.
  const isNewlyMissing = after.state === 'missing' && before.state !== 'missing';
  if (isNewlyMissing && !(await clients.cloud.service(server.hypervisor)).up)
    return { ...after, state: 'unknown' };
  if (isNewlyMissing && (await mayBootSlowly(clients.cloud, server)))
    return advanceCheck({ ...before, hasDevice: true }, reading, observation);
  // A guest that boots at its owner's second try does show that guests can boot there.
  const mayBeExplained = [before.state, after.state].includes('missing') && !hasNotBooted(server);
  return mayBeExplained && (await wasRestarted(clients.cloud, server)) ? voided : after;
}

async function mayBootSlowly(cloud: Cloud, { id, signs }: CheckedServer): Promise<boolean> {
  if (!signs.isRestart || signs.isRepeat || signs.hasDevice) return false;
  return listDevicesOf((await cloud.server(id)) ?? {}).length > 0;
}

async function wasRestarted(cloud: Cloud, { id, since }: WatchedServer): Promise<boolean> {
  // Nova's clock may put our own start after the beginning of the watch.
  const actions = (await cloud.actions(id)).filter(({ action, ours }) => !(ours && action === 'start'));
  return actions.some(({ action, at = '' }) => RESTARTS.has(action) && Date.parse(at) > since);
}
