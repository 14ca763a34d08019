/**
 * Finds the machines that have crashed or fallen silent, and the servers that have died with any hypervisor. It changes
 * nothing. It takes one list of the compute services, and asks a limited number of machines for their boot id.
 */

import { type EpochMs, parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { ServiceState } from '../../../../openstack/fleet/cloud.ts';
import { judgeReach, type MachineReading } from '../../../machine/probes/reach.ts';
import { probeMachines } from '../../../machine/probes/steps/probe-machines.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { claimOn } from '../../../tables/claims.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import type { Outage, Silence, WatchedBoot } from '../../../tables/watched-machines.ts';
import type { NoticedLoss } from '../../../tables/watched-servers.ts';
import { type DownFacts, isOutOfUse, listUnexpectedlyDown } from '../dead-hosts.ts';
import {
  findNewOutage,
  findOutage,
  hasStayedUp,
  isExpected,
  isExplainedByShutdown,
  isFenced,
  isRunning,
} from '../judge-machines.ts';
import type { MachineChange } from '../machine-change.ts';
import { askControllers, type MachineAskOptions } from './ask-controllers.ts';
import { askShutdown } from './ask-shutdown.ts';
import { type InspectedServers, listVictims, readDepartures, wereGuestsShutDown } from './list-victims.ts';
import { markSharedOutages, reviewSharedOutages } from './shared-outages.ts';

export interface MachineFindings {
  readonly changes: readonly MachineChange[];
  /** The losses that were found before, and those of the outages. */
  readonly losses: readonly NoticedLoss[];
}

interface HypervisorFindings extends MachineFindings {
  /** The ids of the watched servers that went down in somebody's orderly reboot of their hypervisor. */
  readonly interrupted: ReadonlySet<string>;
}

/** Which machines are asked although nothing points at them. */
interface Sample {
  /** A machine is left alone for this long after it was found unchanged. */
  readonly afterMs: number;
  readonly atMost: number;
  /** Silent hypervisors are asked too. Each may take a whole timeout, for which a drain must not wait. */
  readonly includesSilent?: boolean;
  /** When each machine was last found unchanged. */
  readonly askedAt: Map<string, EpochMs>;
}

export interface MachineInspection extends MachineAskOptions, DownFacts {
  /** The run that is looking. */
  readonly run: string;
  /** Every hypervisor that is down in Nova is asked, and not only the watched ones. */
  readonly coversEveryHost: boolean;
  readonly idleSince: Map<string, string>;
  /** The machines that are being watched, by name. */
  readonly boots: ReadonlyMap<string, WatchedBoot>;
  /** The machines that are silent, whether or not Nightshift has rebooted them. */
  readonly silences: ReadonlyMap<string, Silence>;
  /** Reads the kernel that each hypervisor was last seen running. */
  readonly readKernels: () => Promise<ReadonlyMap<string, string | undefined>>;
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
  const changes: MachineChange[] = [];
  for (const [name, reading] of answers) {
    const evidence = { reading, outage: findUnexplainedOutage(name, reading, inspection), victims: [] };
    const change = judgeMachine(name, await withShutdown(clients, name, evidence, inspection), inspection);
    if (change !== undefined) changes.push(change);
  }
  return changes;
}

/** Those that are being watched or are silent. */
export function listInspectedHypervisors({ boots, silences }: MachineInspection): string[] {
  const names = new Set([...boots.keys(), ...silences.keys()]);
  return [...names].filter((name) => boots.get(name)?.kind !== 'controller');
}

export async function inspectHypervisors(
  clients: Clients,
  inspection: MachineInspection,
  serverState: InspectedServers,
): Promise<HypervisorFindings> {
  const { boots, silences, coversEveryHost } = inspection;
  const watched = listInspectedHypervisors(inspection);
  const withLosses = serverState.losses.map(({ hypervisor }) => hypervisor);
  const names = [...new Set([...watched, ...withLosses, ...listHostsOfWatchedServers(serverState)])];
  const interrupted = new Set<string>();
  if (names.length === 0 && !coversEveryHost) return { changes: [], losses: [], interrupted };

  const services = await clients.cloud.serviceStates(names, { withDown: coversEveryHost });
  const unwatchedDown = coversEveryHost ? chooseUnwatchedDown(services, serverState, inspection) : [];
  const toAsk = chooseHypervisorsToAsk(
    { names: [...names, ...unwatchedDown], withLosses, services },
    inspection,
  );
  const readings = await probeMachines(clients, toAsk, { services, signal: inspection.signal });

  const changes = watched
    .filter((name) => !services.has(name))
    .map((name): MachineChange => {
      const [boot, silence] = [boots.get(name), silences.get(name)];
      return { kind: 'taken-down', name, boot, silence, run: (boot ?? silence)!.run };
    });
  const losses = new Map(serverState.losses.map((loss) => [loss.id, loss]));
  for (const [name, service] of services) {
    // Nova alone can show that a silent hypervisor has crashed.
    const answer =
      readings.get(name)?.answer ?? (silences.has(name) ? ({ kind: 'silent' } as const) : undefined);
    if (answer === undefined) continue;
    const reading = { answer, service: parseInstants(service, { heardAt: true }) };
    const ofNova = await gatherEvidence(clients, { name, reading, serverState }, inspection);
    const evidence = await withShutdown(clients, name, ofNova, inspection);
    const change =
      unwatchedDown.includes(name) && evidence.outage?.kind === 'down'
        ? beginSilence(name, { ...evidence, outage: evidence.outage }, inspection)
        : judgeMachine(name, evidence, inspection);
    if (change !== undefined) changes.push(change);
    // Nightshift answers for every server of a machine that has crashed, and otherwise for those that it has moved.
    // An evacuation leaves no doubt, so that loss does not wait for the next look.
    const isOurs = ({ work, symptom }: NoticedLoss) =>
      change?.kind === 'crashed' ||
      work !== 'hosted' ||
      (change?.kind === 'fell-silent' && symptom.kind === 'evacuated');
    for (const victim of hasGoneDown(evidence) ? evidence.victims.filter(isOurs) : []) {
      losses.set(victim.id, victim);
      if (evidence.wasShutDown) interrupted.add(victim.id);
    }
  }
  const reviewed = await reviewSharedOutages(clients, changes, inspection);
  return {
    changes: await markSharedOutages(clients, reviewed, inspection),
    losses: [...losses.values()],
    interrupted,
  };
}

/** The hypervisors that are down in Nova while they are in use, and of which nothing is on record. */
function chooseUnwatchedDown(
  services: ReadonlyMap<string, ServiceState>,
  { servers }: InspectedServers,
  inspection: MachineInspection,
): string[] {
  const { boots, silences, idleSince } = inspection;
  const down = listUnexpectedlyDown(services, inspection);
  const idle = down.filter((name) => isOutOfUse(name, services.get(name)!, servers));
  for (const name of idle) idleSince.set(name, services.get(name)!.heardAt);
  return down.filter((name) => !idle.includes(name) && !boots.has(name) && !silences.has(name));
}

/** Even a host that is known to be dead is recorded as silent, because Nightshift has no boot of it to hold a crash. */
function beginSilence(
  name: string,
  { outage, victims }: Evidence & { readonly outage: Outage },
  inspection: MachineInspection,
): MachineChange {
  const run = findMovedServer(victims)?.run ?? inspection.run;
  return { kind: 'fell-silent', name, run, boot: undefined, silence: undefined, outage, guests: victims };
}

function findMovedServer(victims: readonly NoticedLoss[]): NoticedLoss | undefined {
  return victims.find(({ work }) => work !== 'hosted');
}

/** What is known about a machine that may have gone down. */
interface Evidence {
  readonly reading: MachineReading;
  readonly outage: Outage | undefined;
  /** The servers that the outage has killed, if it was real. */
  readonly victims: readonly NoticedLoss[];
  /** One of them has been evacuated, or shows harm of its own. */
  readonly isHarmVisible?: boolean;
  readonly wereGuestsShutDown?: boolean;
  /** The machine itself shows that the outage was an orderly shutdown. */
  readonly wasShutDown?: boolean;
  /** Nothing shows whether the outage was a crash or an orderly shutdown. */
  readonly isUncertain?: true | undefined;
}

/** Silence alone shows nothing, because the management network may have failed. */
function hasGoneDown({ reading: { answer, service }, outage, isHarmVisible = false }: Evidence): boolean {
  return outage !== undefined && (answer.kind === 'answered' || isFenced(service?.disabled) || isHarmVisible);
}

/** Undefined if the machine is running in the boot on record, or if its crash is on record. */
function findUnexplainedOutage(
  name: string,
  reading: MachineReading,
  { boots, silences, now }: MachineInspection,
): Outage | undefined {
  const [boot, silence] = [boots.get(name), silences.get(name)];
  if (silence !== undefined)
    return hasStayedUp(silence, reading.answer) ? undefined : { kind: 'down', at: silence.at };
  if (boot === undefined) return findOutage(reading, now);
  return boot.bootId === undefined ? undefined : findNewOutage(boot, reading, now);
}

async function gatherEvidence(
  clients: Clients,
  { name, reading, serverState }: { name: string; reading: MachineReading; serverState: InspectedServers },
  inspection: MachineInspection,
): Promise<Evidence> {
  const { boots, silences, run, now } = inspection;
  const outage = findUnexplainedOutage(name, reading, inspection);
  if (outage === undefined) return { reading, outage, victims: [] };
  const host = { name, outage, boot: boots.get(name), run, now };
  const silence = silences.get(name);
  // The guests of a silent hypervisor were listed when it fell silent.
  const found = await listVictims(clients, host, silence ? { ...serverState, servers: [] } : serverState);
  const mayBePrepared = silence === undefined && (host.boot ?? findMovedServer(found)) !== undefined;
  if (mayBePrepared && (await wereGuestsShutDown(clients, host, serverState)))
    return { reading, outage, victims: [], wereGuestsShutDown: true };

  const guests = silence?.guests.map((guest) => ({ ...guest, noticedAt: now })) ?? [];
  const departures = await readDepartures(clients, { ...host, guests }, serverState);
  const stayed = guests.filter(({ id }) => departures.get(id) !== 'migrated');
  const victims = new Map([...stayed, ...found].map((victim) => [victim.id, victim]));
  // The loss of the network alone can leave a migrating server in ERROR.
  const isHarmVisible =
    departures.values().some((how) => how === 'evacuated') ||
    found.some(({ symptom }) => symptom.kind === 'evacuated') ||
    serverState.losses.some(
      ({ id, symptom }) => symptom.kind !== 'error' && found.some((one) => one.id === id),
    );
  return { reading, outage, victims: [...victims.values()], isHarmVisible };
}

/** Asks a machine that has booted how its earlier boot has ended, if anything depends on that. */
async function withShutdown(
  clients: Clients,
  name: string,
  evidence: Evidence,
  { boots, silences, signal }: MachineInspection,
): Promise<Evidence> {
  const { reading, outage, victims } = evidence;
  const boot = boots.get(name);
  const runningAt = boot ? (boot.bootIdSince ?? boot.since) : (victims[0]?.since ?? silences.get(name)?.at);
  if (outage === undefined || runningAt === undefined || reading.answer.kind !== 'answered') return evidence;
  const end = await askShutdown(clients, { name, bootId: boot?.bootId, runningAt }, signal);
  return {
    ...evidence,
    wasShutDown: end.kind === 'shutdown' && isExplainedByShutdown(outage, end.at),
    isUncertain: (end.kind === 'unknown' && !isFenced(reading.service?.disabled)) || undefined,
  };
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
  const wasDown = (name: string): boolean =>
    inspection.silences.has(name) || isDownAfterCrash(name, inspection);
  const isDownInNova = (name: string): boolean => !services.get(name)?.up;
  const changed = names.filter((name) => isDownInNova(name) !== wasDown(name));
  const sampled = chooseSample('hypervisor', inspection).filter((name) => !wasDown(name));
  // SSH may return without the compute service.
  const silent = inspection.sample.includesSilent ? inspection.silences.keys() : [];
  return [...new Set([...changed, ...withLosses, ...sampled, ...silent])].filter((name) =>
    services.has(name),
  );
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

function isDownAfterCrash(name: string, { boots }: MachineInspection): boolean {
  return boots.has(name) && boots.get(name)?.bootId === undefined;
}

/** Returns undefined if nothing has changed that has to be recorded. */
function judgeMachine(
  name: string,
  evidence: Evidence,
  inspection: MachineInspection,
): MachineChange | undefined {
  const { boots, silences, claims, inMaintenance, sample, now } = inspection;
  const { reading, outage, victims, isUncertain } = evidence;
  const [boot, silence] = [boots.get(name), silences.get(name)];
  const run = (boot ?? silence ?? findMovedServer(victims))?.run;
  if (run === undefined) return undefined;
  const presentBoot = reading.answer.kind === 'answered' ? reading.answer.boot : undefined;
  const machine = { name, run, boot, silence, presentBoot, isServiceUp: reading.service?.up };
  if (silence !== undefined) {
    if (evidence.wasShutDown) return { ...machine, kind: 'rebooted-on-purpose' };
    const isServiceDown = judgeReach(reading) === 'only-ssh' || undefined;
    if (outage === undefined) return { ...machine, kind: 'stayed-up', isServiceDown };
    if (silence.hasCrashed && presentBoot === undefined) return undefined;
    return hasGoneDown(evidence)
      ? {
          ...machine,
          kind: 'crashed',
          outage,
          isUncertain,
          isShared: silence.isShared,
          witnesses: silence.witnesses,
        }
      : undefined;
  }
  if (isDownAfterCrash(name, inspection) && presentBoot !== undefined)
    return { ...machine, kind: 'back-after-crash' };
  if (outage === undefined) {
    sample.askedAt.set(name, now);
    return undefined;
  }
  const circumstances = {
    claim: claimOn(claims, name),
    isInMaintenance: inMaintenance.has(name),
    disableReason: reading.service?.disabled,
    hasLostServers: victims.length > 0,
  };
  if (isExpected(outage, circumstances)) return boot && { ...machine, kind: 'taken-down' };
  if (evidence.wasShutDown) return boot && { ...machine, kind: 'rebooted-on-purpose' };
  if (evidence.wereGuestsShutDown) return boot && { ...machine, kind: 'taken-down' };
  if (!hasGoneDown(evidence)) return { ...machine, kind: 'fell-silent', outage, guests: victims };
  return boot && { ...machine, kind: 'crashed', outage, isUncertain };
}
