/** Adds events to the histories of hypervisors and servers, together with the step or the look that brings them about. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StepScope } from '../../../../core/context.ts';
import { HOST_HISTORIES, type HostEvent, hostEventTable } from '../host-events.ts';
import { KEPT_SERVER_EVENTS, SERVER_EVENTS, type StoredServerEvent } from '../server-events.ts';

type Scope = Pick<StepScope, 'table'>;
type CountedEvent = HostEvent<'moved-away' | 'shut-down' | 'started'>;

/** A maintenance keeps its run for days, and each of its nights gets an event of its own. */
const ONE_GO_MS = 12 * HOUR_MS;

/** `key` tells the event from others of its code. A repetition uses it again, and so adds nothing. */
export async function addHostEvent(
  scope: Scope,
  host: string,
  key: string | number,
  event: HostEvent,
): Promise<void> {
  const isKnown = await hasHostEvent(scope, host, event.code, key);
  if (!isKnown) await setHostEvent(scope, host, `${event.code} ${key}`, event);
}

export async function hasHostEvent(
  scope: Scope,
  host: string,
  code: HostEvent['code'],
  key: string | number,
): Promise<boolean> {
  return (await scope.table(hostEventTable(host)).get(`${code} ${key}`)) !== undefined;
}

/** For an event that a second look may correct. */
export async function setHostEvent(scope: Scope, host: string, key: string, event: HostEvent): Promise<void> {
  scope.table(hostEventTable(host)).set(key, event);
  await listHistory(scope, host, event.at);
}

/** Adds to the count of the event that the run has with this code, which keeps the time of its first server. */
export async function countHostEvent(scope: Scope, host: string, event: CountedEvent): Promise<void> {
  const [events, key] = [scope.table(hostEventTable(host)), `${event.code} ${event.run}`];
  const isOver = (earlier: HostEvent): boolean => event.at - earlier.at > ONE_GO_MS && event.facts.count > 0;
  const last = await events.get(key);
  if (last !== undefined && isOver(last)) events.set(`${key} ${last.at}`, last);
  await events.update(key, (stored) => {
    const earlier = stored === undefined || isOver(stored) ? undefined : (stored as CountedEvent);
    const count = (earlier?.facts.count ?? 0) + event.facts.count;
    return count > 0 ? { ...(earlier ?? event), facts: { count } } : undefined;
  });
  await listHistory(scope, host, event.at);
}

async function listHistory({ table }: Scope, host: string, at: EpochMs): Promise<void> {
  if (at < ((await table(HOST_HISTORIES).get(host)) ?? Infinity)) table(HOST_HISTORIES).set(host, at);
}

export async function deleteHostEvents({ table }: Scope, before: EpochMs, mostHosts: number): Promise<void> {
  const due = [...(await table(HOST_HISTORIES).all())].filter(([, oldest]) => oldest < before);
  for (const [host] of due.toSorted(([, a], [, b]) => a - b).slice(0, mostHosts)) {
    const events = table(hostEventTable(host));
    const times = await events.all(({ at }) => at);
    for (const [key, at] of times) if (at < before) events.delete(key);
    const oldest = times
      .values()
      .reduce((least, at) => (at < before ? least : Math.min(least, at)), Infinity);
    if (oldest === Infinity) table(HOST_HISTORIES).delete(host);
    else table(HOST_HISTORIES).set(host, oldest);
  }
}

export function addServerEvent({ table }: Scope, id: string, event: StoredServerEvent): Promise<void> {
  return table(SERVER_EVENTS).update(id, (events = []) =>
    events.some(({ code, key }) => code === event.code && key === event.key)
      ? events
      : [...events, event].slice(-KEPT_SERVER_EVENTS),
  );
}

/** A maintenance and the look at Nova may both find it out. */
export async function addEvacuation(
  scope: Scope,
  id: string,
  event: Omit<StoredServerEvent & { code: 'evacuated' }, 'key'>,
): Promise<void> {
  const last = (await scope.table(SERVER_EVENTS).get(id))?.findLast((one) => one.code === 'evacuated');
  const isKnown = last?.facts.from === event.facts.from && event.at - last.at < 7 * 24 * HOUR_MS;
  if (!isKnown) await addServerEvent(scope, id, { ...event, key: String(event.at) });
}
