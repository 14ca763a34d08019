/** Names the deadline or the outage that a freeze, a reload, a pause, a claim or an exception endangers, for the command or the form that sets it. */

import { formatDay, formatList } from '../../../common/format.ts';
import { mayBeSameHost } from '../../../common/names.ts';
import type { DescribeEndangered, OperatorStop } from '../../../core/actions/endangered.ts';
import { formatText } from '../../../core/reports/text.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { parseSite } from '../options/site.ts';
import type { DueMachine } from '../outlook/deadlines/deadline-outlook.ts';
import { describeEndangeredMachines, groupByDelay } from '../outlook/deadlines/describe-delays.ts';
import type { PatchDelay } from '../outlook/deadlines/patch-delay.ts';
import { describeMissingRoom } from '../outlook/fleet/claimed-room.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { type FleetView, readFleetView } from '../outlook/fleet/fleet-view.ts';
import { nameEndangeredOutages } from '../outlook/maintenances/outage-risks.ts';
import { HYPERVISOR_LOADS } from '../tables/servers.ts';
import { findServers, type KnownServer } from './servers.ts';

type Reload = Extract<OperatorStop, { readonly kind: 'reload' }>;
type Exception = Extract<OperatorStop, { readonly kind: 'exception' }>;
/** A freeze, a pause or a claim. With `isPlanned`, the operator has not confirmed it yet, so its end is unknown. */
type Stop =
  | Exclude<OperatorStop, Exception | Reload>
  | { readonly kind: 'claim'; readonly key: string; readonly isPlanned?: true };

/** Returns undefined if no deadline is at risk. */
export default async function nameEndangeredDeadline(
  stop: Stop | Exception | Reload,
  { engine, config, now, zone }: Parameters<DescribeEndangered>[1],
): Promise<string | undefined> {
  const view = await readFleetView(engineSource(engine, now), parseSite(config, zone), now.getTime());
  if (stop.kind === 'exception') {
    const { servers } = await findServers(
      engine.control,
      ({ id }) => Object.hasOwn(stop.until, id),
      Infinity,
    );
    return describeException(stop, servers, view);
  }
  if (stop.kind === 'reload') return nameEndangeredOutages(view, 'reload');
  const deadline = stop.isPlanned
    ? describeFirstDeadline(stop, view)
    : (describeForeseenRisk(stop, view) ?? describePauseWithoutForecast(stop, view));
  const outages = stop.kind === 'freeze' ? nameEndangeredOutages(view, 'freeze') : undefined;
  const room =
    stop.kind === 'claim'
      ? describeMissingRoom(stop.key, view.observed, await engine.control.rows(HYPERVISOR_LOADS))
      : undefined;
  return [outages, deadline, room].filter(Boolean).join(' ') || undefined;
}

function describeException(
  { until }: Exception,
  servers: readonly KnownServer[],
  view: FleetView,
): string | undefined {
  const sentences = [...Map.groupBy(servers, ({ hypervisor }) => hypervisor)].flatMap(([host, guests]) => {
    const dueAt = Math.min(...view.dueMachines.filter(({ name }) => name === host).map((due) => due.dueAt));
    if (!Number.isFinite(dueAt)) return [];
    const day = formatDay(dueAt, view.zone, view.now);
    if (dueAt < view.now)
      return `${host} was due to be patched by ${day}, and would have to wait even longer.`;
    const isInTime = guests.every(({ id }) => until[id]! < dueAt);
    return `${host} is due to be patched by ${day}, and would ${isInTime ? 'have less time for that' : 'miss that deadline'}.`;
  });
  return sentences.join(' ') || undefined;
}

function describeForeseenRisk(stop: Stop, { dueMachines, now, zone }: FleetView): string | undefined {
  const delayed = groupByDelay(dueMachines).find(({ delay }) => isCausedBy(delay, stop));
  if (delayed === undefined) return undefined;
  const risk = formatText(describeEndangeredMachines(delayed, now), zone);
  return stop.kind === 'freeze' ? `${risk} End the freeze early enough.` : risk;
}

/** A pause of the campaign makes its forecast invalid, so the risk is unknown until there is a new one. */
function describePauseWithoutForecast(stop: Stop, view: FleetView): string | undefined {
  if (stop.kind !== 'pause' || stop.job !== CAMPAIGN_JOB) return undefined;
  const lacksForecast = view.dueMachines.some(
    (machine) => wouldStop(stop, machine) && machine.estimate.kind === 'no-forecast',
  );
  if (!lacksForecast) return undefined;
  return `${describeFirstDeadline(stop, view)} To renew the forecast with this pause, run: nightshift run ${CAMPAIGN_JOB}`;
}

function describeFirstDeadline(stop: Stop, { dueMachines, zone, now }: FleetView): string | undefined {
  const stopped = dueMachines
    .filter((machine) => wouldStop(stop, machine))
    .toSorted((a, b) => a.dueAt - b.dueAt);
  const [first] = stopped;
  if (first === undefined) return undefined;
  const names = formatList([...new Set(stopped.map(({ name }) => name))], 3);
  const day = formatDay(first.dueAt, zone, now);
  return `This holds up the patching of ${names}. The first deadline ${first.dueAt < now ? 'was' : 'is'} ${day}.`;
}

function wouldStop(stop: Stop, { name, isController }: DueMachine): boolean {
  if (stop.kind === 'claim') return mayBeSameHost(name, stop.key);
  return stop.kind === 'freeze' || stop.job === (isController ? ROLL_SERVICES_JOB : CAMPAIGN_JOB);
}

function isCausedBy(delay: PatchDelay, stop: Stop): boolean {
  if (stop.kind === 'claim') return delay.kind === 'claim' && delay.key === stop.key;
  return delay.kind === stop.kind && (stop.kind === 'freeze' || delay.job === stop.job);
}
