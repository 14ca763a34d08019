/**
 * Finds the watched machines that have crashed, and the servers that have died with any hypervisor. It changes nothing.
 * It takes one list of the compute services, and asks a limited number of machines for their boot id.
 */
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { ListedServer } from '../../../../openstack/fleet/cloud.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import type { HostBoot } from '../../../probe/host-boot.ts';
import { type Claims, claimOn } from '../../../tables/claims.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import type { Outage, WatchedBoot } from '../../../tables/watched-machines.ts';
import type { WatchedServer } from '../../../tables/watched-servers.ts';
import {
  findChange,
  findOutage,
  hasAnswered,
  isEndedBy,
  isExpected,
  isRunning,
  type MachineSighting,
} from '../judge-machines.ts';
import { type NoticedLoss, timeOfLoss } from '../judge-servers.ts';
import { askControllers, askMachines, type MachineAskOptions } from './ask-machines.ts';

/** `ended`: somebody has taken it down or removed it. `answer` is its present boot, if it answers. */
export type MachineChange = {
  readonly name: string;
  readonly boot: WatchedBoot;
  readonly answer?: HostBoot | undefined;
} & ({ readonly kind: 'crashed'; readonly outage: Outage } | { readonly kind: 'back' | 'ended' });

export interface MachineFindings {
  readonly changes: readonly MachineChange[];
  /** The losses that were found before, and those of the outages. */
  readonly losses: readonly NoticedLoss[];
}

/** The machines that are asked although nothing points at them: those that were last asked longer than `afterMs` ago. */
interface Sample {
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

export interface InspectedServers {
  readonly servers: readonly ListedServer[];
  readonly watchList: ReadonlyMap<string, WatchedServer>;
  /** What the inspection of the servers has found. */
  readonly losses: readonly NoticedLoss[];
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
  const isKnownToBeDown = (name: string) => boots.has(name) && boots.get(name)?.bootId === undefined;
  const contradictsRecord = (name: string) => services.get(name)?.up === isKnownToBeDown(name);
  const sampled = chooseSample('hypervisor', inspection).filter((name) => !isKnownToBeDown(name));
  const asked = [...new Set([...names.filter(contradictsRecord), ...withLosses, ...sampled])];
  const answers = await askMachines(
    clients,
    asked.filter((name) => services.has(name)),
    inspection.signal,
  );

  const removed = watched.filter((name) => !services.has(name));
  const changes = removed.map((name): MachineChange => ({ kind: 'ended', name, boot: boots.get(name)! }));
  const losses = new Map(serverState.losses.map((loss) => [loss.id, loss]));
  for (const [name, answer] of answers) {
    const sighting = { answer, service: services.get(name) };
    const boot = boots.get(name);
    const outage = boot === undefined ? findOutage(sighting, now) : findChange(boot, sighting, now);
    const victims =
      outage !== undefined && outage !== 'back'
        ? await listVictims(clients, { name, outage, boot, now }, serverState)
        : [];
    const change = judgeMachine(name, sighting, inspection, victims.length > 0);
    if (change !== undefined) changes.push(change);
    // Nightshift answers for every server of a machine that has crashed, and otherwise for those that it has moved.
    const isOurs = ({ work }: NoticedLoss) => change?.kind === 'crashed' || work !== 'hosted';
    for (const victim of victims.filter(isOurs)) losses.set(victim.id, victim);
  }
  return { changes, losses: [...losses.values()] };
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

/** Undefined if the machine is not watched, or is as its row says. */
function judgeMachine(
  name: string,
  sighting: MachineSighting,
  { boots, claims, inMaintenance, sample, now }: MachineInspection,
  hasLostServers = false,
): MachineChange | undefined {
  const boot = boots.get(name);
  if (boot === undefined) return undefined;
  const change = findChange(boot, sighting, now);
  if (change === undefined) {
    sample.askedAt.set(name, now);
    return undefined;
  }
  const machine = { name, boot, answer: hasAnswered(sighting.answer) ? sighting.answer : undefined };
  if (change === 'back') return { ...machine, kind: 'back' };
  const circumstances = {
    claim: claimOn(claims, name),
    isInMaintenance: inMaintenance.has(name),
    disabled: sighting.service?.disabled,
    hasLostServers,
  };
  return isExpected(change, circumstances)
    ? { ...machine, kind: 'ended' }
    : { ...machine, kind: 'crashed', outage: change };
}

interface FailedHost {
  readonly name: string;
  readonly outage: Outage;
  /** Absent if it is not watched. Only its watched servers count then. */
  readonly boot: WatchedBoot | undefined;
  readonly now: EpochMs;
}

/** The servers that have died with the machine. */
async function listVictims(
  { cloud }: Clients,
  host: FailedHost,
  { servers, watchList, losses }: InspectedServers,
): Promise<NoticedLoss[]> {
  const { name, outage, now } = host;
  const symptom = { kind: 'host-crashed', at: outage.at } as const;
  const victims = losses
    .filter((loss) => loss.hypervisor === name)
    .flatMap((loss): NoticedLoss[] => {
      if (loss.symptom.kind === 'evacuated') return [loss];
      return isEndedBy(outage, { since: loss.since, until: timeOfLoss(loss) }) ? [{ ...loss, symptom }] : [];
    });
  for (const server of servers) {
    if (server.hypervisor !== name || losses.some(({ id }) => id === server.id)) continue;
    const stored = watchList.get(server.id);
    const watched = stored?.hypervisor === name ? stored : undefined;
    const subject = watched ?? asHostedServer(server, host);
    if (subject === undefined) continue;
    const since = watched?.since ?? Date.parse(server.createdAt);
    const until = isRunning(server) ? now : await readStopAfterBoot(cloud, server, outage);
    if (isEndedBy(outage, { since, until })) victims.push({ ...subject, symptom, noticedAt: now });
  }
  return victims;
}

/** A server that Nightshift has not touched counts only on a machine that it is watching. */
function asHostedServer({ id, name }: ListedServer, { name: hypervisor, outage, boot }: FailedHost) {
  return boot && ({ id, name, work: 'hosted', hypervisor, since: outage.at, run: boot.run } as const);
}

/** Nova stops the servers of a hypervisor when that is back, unless it resumes them. Returns 0 for any other stop. */
async function readStopAfterBoot(
  cloud: Clients['cloud'],
  { id, status }: ListedServer,
  outage: Outage,
): Promise<EpochMs> {
  if (status !== 'SHUTOFF' || outage.kind !== 'rebooted') return 0;
  const [latest] = await cloud.actions(id);
  return latest?.byNova && latest.at !== undefined ? Date.parse(latest.at) : 0;
}
