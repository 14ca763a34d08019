/**
 * Finds the watched machines that have crashed, and the servers that have died with any hypervisor. It changes nothing.
 * It takes one list of the compute services, and asks a limited number of machines for their boot id.
 */

import { type EpochMs, parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { ServiceState } from '../../../../openstack/fleet/cloud.ts';
import type { HostBoot } from '../../../machine/probes/host-boot.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { type Claims, claimOn } from '../../../tables/claims.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import type { Outage, WatchedBoot } from '../../../tables/watched-machines.ts';
import type { NoticedLoss } from '../../../tables/watched-servers.ts';
import {
  findNewOutage,
  findOutage,
  isExpected,
  isRecordedAsDown,
  isRunning,
  type MachineReading,
} from '../judge-machines.ts';
import { askControllers, askMachines, type MachineAskOptions } from './ask-machines.ts';
import { type InspectedServers, listVictims } from './list-victims.ts';

export type MachineChange = {
  readonly name: string;
  /** What was recorded about the machine. */
  readonly boot: WatchedBoot;
  /** Absent if the machine does not answer. */
  readonly presentBoot?: HostBoot | undefined;
} & (
  | { readonly kind: 'crashed'; readonly outage: Outage }
  | { readonly kind: 'answers-again' }
  /** Somebody has taken it down on purpose, or removed it from Nova. */
  | { readonly kind: 'taken-down' }
);

export interface MachineFindings {
  readonly changes: readonly MachineChange[];
  /** The losses that were found before, and those of the outages. */
  readonly losses: readonly NoticedLoss[];
}

/** Which machines are asked although nothing points at them. */
interface Sample {
  /** A machine is left alone for this long after it was found unchanged. */
  readonly afterMs: number;
  readonly atMost: number;
  /** When each machine was last found unchanged. */
  readonly askedAt: Map<string, EpochMs>;
}

export interface MachineInspection extends MachineAskOptions {
  readonly now: EpochMs;
  /** The machines that are being watched, by name. */
  readonly boots: ReadonlyMap<string, WatchedBoot>;
  readonly claims: Claims;
  readonly inMaintenance: ReadonlySet<string>;
  readonly sample: Sample;
}

export async function inspectControllers(
  clients: Clients,
  inspection: MachineInspection,
): Promise<MachineChange[]> {
  const names = chooseSample('controller', inspection);
  if (names.length === 0) return [];
  const others = [
    ...new Set([...controllersOf(clients.optionsOf?.(ROLL_SERVICES_JOB), []), ...inspection.boots.keys()]),
  ];
  const answers = await askControllers(clients, { names, others }, inspection);
  return [...answers].flatMap(([name, answer]) => judgeMachine(name, { answer }, inspection) ?? []);
}

export async function inspectHypervisors(
  clients: Clients,
  inspection: MachineInspection,
  serverState: InspectedServers,
): Promise<MachineFindings> {
  const { boots, now } = inspection;
  const watched = [...boots].flatMap(([name, { kind }]) => (kind === 'hypervisor' ? [name] : []));
  const withLosses = serverState.losses.map(({ hypervisor }) => hypervisor);
  const names = [...new Set([...watched, ...withLosses, ...listHostsOfWatchedServers(serverState)])];
  if (names.length === 0) return { changes: [], losses: [] };

  const services = await clients.cloud.serviceStates(names);
  const toAsk = chooseHypervisorsToAsk({ names, withLosses, services }, inspection);
  const answers = await askMachines(clients, toAsk, inspection.signal);

  const removed = watched.filter((name) => !services.has(name));
  const changes = removed.map(
    (name): MachineChange => ({ kind: 'taken-down', name, boot: boots.get(name)! }),
  );
  const losses = new Map(serverState.losses.map((loss) => [loss.id, loss]));
  for (const [name, answer] of answers) {
    const reading = { answer, service: parseInstants(services.get(name)!, { heardAt: true }) };
    const boot = boots.get(name);
    const outage = boot === undefined ? findOutage(reading, now) : findNewOutage(boot, reading, now);
    const victims =
      outage === undefined ? [] : await listVictims(clients, { name, outage, boot, now }, serverState);
    const change = judgeMachine(name, reading, inspection, { hasLostServers: victims.length > 0 });
    if (change !== undefined) changes.push(change);
    // Nightshift answers for every server of a machine that has crashed, and otherwise for those that it has moved.
    const isOurs = ({ work }: NoticedLoss) => change?.kind === 'crashed' || work !== 'hosted';
    for (const victim of victims.filter(isOurs)) losses.set(victim.id, victim);
  }
  return { changes, losses: [...losses.values()] };
}

interface Candidates {
  readonly names: readonly string[];
  readonly withLosses: readonly string[];
  readonly services: ReadonlyMap<string, ServiceState>;
}

/** Chooses the hypervisors that have gone down or come up in Nova, those that have lost a server, and a sample. */
function chooseHypervisorsToAsk(
  { names, withLosses, services }: Candidates,
  inspection: MachineInspection,
): string[] {
  const wasDown = (name: string): boolean => {
    const boot = inspection.boots.get(name);
    return boot !== undefined && isRecordedAsDown(boot);
  };
  const isDownInNova = (name: string): boolean => !services.get(name)?.up;
  const changed = names.filter((name) => isDownInNova(name) !== wasDown(name));
  const sampled = chooseSample('hypervisor', inspection).filter((name) => !wasDown(name));
  return [...new Set([...changed, ...withLosses, ...sampled])].filter((name) => services.has(name));
}

function listHostsOfWatchedServers({ servers, watchList }: InspectedServers): string[] {
  return servers
    .filter((server) => isRunning(server) && watchList.get(server.id)?.hypervisor === server.hypervisor)
    .map(({ hypervisor }) => hypervisor);
}

/** Those that were asked longest ago go first, and among them those that have had guests longest. */
function chooseSample(kind: WatchedBoot['kind'], { boots, sample, now }: MachineInspection): string[] {
  const lastAsked = (name: string) => sample.askedAt.get(name) ?? 0;
  const guestsSince = (name: string) => boots.get(name)?.guestsSince ?? now;
  return [...boots.keys()]
    .filter((name) => boots.get(name)?.kind === kind && Math.abs(now - lastAsked(name)) >= sample.afterMs)
    .toSorted((a, b) => lastAsked(a) - lastAsked(b) || guestsSince(a) - guestsSince(b))
    .slice(0, sample.atMost);
}

/** Returns undefined if the machine is not watched or has not changed. */
function judgeMachine(
  name: string,
  reading: MachineReading,
  { boots, claims, inMaintenance, sample, now }: MachineInspection,
  { hasLostServers = false } = {},
): MachineChange | undefined {
  const boot = boots.get(name);
  if (boot === undefined) return undefined;
  const presentBoot = reading.answer.kind === 'answered' ? reading.answer.boot : undefined;
  const machine = { name, boot, presentBoot };
  if (isRecordedAsDown(boot) && presentBoot !== undefined) return { ...machine, kind: 'answers-again' };
  const outage = findNewOutage(boot, reading, now);
  if (outage === undefined) {
    sample.askedAt.set(name, now);
    return undefined;
  }
  const circumstances = {
    claim: claimOn(claims, name),
    isInMaintenance: inMaintenance.has(name),
    disableReason: reading.service?.disabled,
    hasLostServers,
  };
  return isExpected(outage, circumstances)
    ? { ...machine, kind: 'taken-down' }
    : { ...machine, kind: 'crashed', outage };
}
