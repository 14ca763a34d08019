/** Checks that a hypervisor must pass after its reboot before it takes guests again. */

import { formatList } from '../../../../common/format.ts';
import { beginSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ComputeService, NetworkAgent } from '../../../openstack/fleet/cloud.ts';
import { followGrubbyCommand, GRUBBY_IS_IGNORED } from '../../machine/next-boot/pin-commands.ts';
import type { HostCheck } from '../../machine/probes/check.ts';
import { isAccepted } from '../../machine/probes/differences.ts';
import type { HostBoot } from '../../machine/probes/host-boot.ts';
import type { HostState } from '../../machine/probes/host-state.ts';
import { shortRelease, type Update } from '../../names/update.ts';
import type { CheckFindings } from '../../tables/reboots.ts';
import type { LastBoot } from './new-boot.ts';
import type { ExpectedSystem } from './system-check.ts';

export interface ExpectedBoot {
  /** Id of the old boot, which must have ended. Absent after a maintenance, which need not include a reboot. */
  readonly bootId?: string;
  /** The kernel that must be running. Default: any. */
  readonly next?: string;
  readonly brings?: Update['brings'];
  readonly ignoresGrubby?: true | undefined;
  /** Set once the command of a reinstallation has started. */
  readonly system?: ExpectedSystem | undefined;
}

/** What was recorded of a hypervisor before its reboot, to compare with. */
export interface ExpectedHost extends ExpectedBoot {
  readonly serviceId: string;
  /** Nova's id of the hypervisor. If absent, it is not compared. */
  readonly hypervisorId?: string;
  /** Its CPU features and traits. If absent, they are not compared. */
  readonly cpuFeatures?: readonly string[];
  /** Binaries of the network agents that were alive on it. */
  readonly agents?: readonly string[];
  /** The state of the host before the reboot. If absent, its state is not compared. */
  readonly state?: HostState;
  /** For a maintenance, in which anybody may boot the host into anything. */
  readonly lastBoot?: LastBoot | undefined;
  /** Patterns of the differences that a person has accepted for this verification. */
  readonly accepted?: readonly string[];
}

/** `away` gives the reason why the host does not answer. */
export type BootReply = HostBoot | { readonly away: string };

/** One observation of the hypervisor, with the heartbeats collected by earlier ones. */
export interface BootObservation {
  readonly boot: BootReply;
  readonly service: ComputeService | { readonly away: string };
  /**
   * Heartbeats of its compute service seen since the new boot: distinct, oldest first. The first may be from
   * before the reboot.
   */
  readonly serviceHeartbeats: readonly EpochMs[];
  /** Empty if none are expected. */
  readonly agents: readonly NetworkAgent[] | { readonly away: string };
  /** The same for each agent, by binary. */
  readonly agentHeartbeats: Readonly<Record<string, readonly EpochMs[]>>;
}

/** A single newer time may come from an edit of the service's record, which Nova dates like a heartbeat. */
const REQUIRED_HEARTBEATS = 2;

/**
 * Evaluates one observation. The service counts as alive after two heartbeats that are both newer than one already
 * read in the new boot: Nova reports a dead service as up for a while, and its last heartbeat before the reboot may
 * be newer than any that was read. `accepted` is what a person has accepted for this host.
 */
export function evaluateChecks(
  expected: ExpectedHost,
  seen: BootObservation,
  accepted: readonly string[] = [],
): readonly HostCheck[] {
  const { boot, service, serviceHeartbeats } = seen;
  return [
    ...checkBoot(expected, boot),
    ...checkService(expected, service, serviceHeartbeats).map((check) =>
      'away' in service ? check : judgeIdentity(check, expected, accepted),
    ),
    ...checkAgents(expected, seen),
  ];
}

/** Appends the heartbeat that Nova or Neutron has reported, if it is newer than the last one. */
export function addHeartbeat(heartbeats: readonly EpochMs[], heardAt: EpochMs): readonly EpochMs[] {
  const last = heartbeats.at(-1);
  return last === undefined || heardAt > last ? [...heartbeats, heardAt] : heartbeats;
}

/** Applies `addHeartbeat` to each agent. */
export function addAgentHeartbeats(
  heartbeats: BootObservation['agentHeartbeats'],
  agents: readonly { readonly binary: string; readonly heardAt: EpochMs }[],
): BootObservation['agentHeartbeats'] {
  const updated = agents.map(({ binary, heardAt }) => [
    binary,
    addHeartbeat(heartbeats[binary] ?? [], heardAt),
  ]);
  return { ...heartbeats, ...Object.fromEntries(updated) };
}

/** Why waiting cannot help: the host has rebooted, but into another kernel. Undefined otherwise. */
export function whyWontRecover(
  expected: ExpectedBoot,
  seen: Pick<BootObservation, 'boot'>,
): string | undefined {
  const kernels = findWrongKernel(expected, seen);
  return kernels && describeWrongKernel(kernels.running, kernels.next);
}

/** Why the checks cannot be completed, if the host itself is well and only Nova or Neutron does not answer. */
export function whyCloudCannotConfirm(
  expected: ExpectedHost,
  { boot, service, agents }: BootObservation,
  hostChecks: readonly HostCheck[],
): string | undefined {
  if (![...checkBoot(expected, boot), ...hostChecks].every(({ ok }) => ok)) return undefined;
  return [service, agents].find((answer) => 'away' in answer)?.away;
}

/** `remarks` follow what the checks have seen. Only a host that was rebooted has differences to accept. */
export function summarizeFailedChecks(
  failed: readonly HostCheck[],
  { wasRebooted, remarks = [] }: { readonly wasRebooted: boolean; readonly remarks?: readonly string[] },
): CheckFindings {
  // A service that is down has sent no heartbeat either.
  const isServiceDown = failed.some(({ name }) => name === 'service up');
  const seen = failed.flatMap(({ name, saw }) => (isServiceDown && name === 'heartbeat' ? [] : saw));
  const faults = joinClauses(...new Set(seen), ...remarks);
  if (!wasRebooted || failed.length === 0 || failed.some(({ acceptable }) => !acceptable)) return { faults };
  return {
    faults: joinClauses(faults, ...new Set(failed.map(({ cost }) => cost))),
    acceptable: failed.flatMap(({ acceptable = [] }) => acceptable),
  };
}

/** The error of a verification. `faults`: what the failed checks have seen. */
export function describeFailedChecks(
  name: string,
  expected: ExpectedBoot,
  seen: Pick<BootObservation, 'boot'> | undefined,
  faults: string,
): string {
  const kernels = seen && findWrongKernel(expected, seen);
  if (kernels === undefined) return `${name} failed its checks. ${beginSentence(faults)}`;
  const cure = `${GRUBBY_IS_IGNORED}. On the host, run \`${followGrubbyCommand(kernels.next)}\``;
  return joinClauses(
    `${name} came back with kernel ${shortRelease(kernels.running)} instead of ${shortRelease(kernels.next)}`,
    expected.ignoresGrubby && cure,
  );
}

function findWrongKernel({ bootId, next }: ExpectedBoot, { boot }: Pick<BootObservation, 'boot'>) {
  if ('away' in boot || next === undefined || boot.bootId === bootId || boot.running === next)
    return undefined;
  return { running: boot.running, next };
}

export function hasRebooted({ bootId }: ExpectedBoot, boot: BootReply): boolean {
  return !('away' in boot) && boot.bootId !== bootId;
}

export function checkBoot({ bootId, next }: ExpectedBoot, boot: BootReply): HostCheck[] {
  if ('away' in boot) {
    const saw = `the host is not responding: ${boot.away}`;
    return ['answers', 'new boot', 'kernel'].map((name) => ({ name, ok: false, saw }));
  }
  if (next === undefined) return [{ name: 'answers', ok: true, saw: 'the host is responding' }];
  const isNewBoot = boot.bootId !== bootId;
  const isExpectedKernel = boot.running === next;
  return [
    { name: 'answers', ok: true, saw: 'the host is responding' },
    {
      name: 'new boot',
      ok: isNewBoot,
      saw: isNewBoot ? `boot id ${boot.bootId}` : 'the host has not rebooted yet',
    },
    {
      name: 'kernel',
      ok: isExpectedKernel,
      saw: isExpectedKernel ? boot.running : describeWrongKernel(boot.running, next),
    },
  ];
}

/** The names under which a person accepts a new ID, which no repair can change back. */
const NEW_IDS: Readonly<Record<string, string>> = {
  'same service': 'nova:service',
  'same hypervisor': 'nova:hypervisor',
};
const NEW_RECORDS = 'Before you accept a new ID, check that the host is in its aggregates again';
const LOST_COMPUTE_ID = "The likely cause is that the reinstallation has not kept Nova's file compute_id";

function judgeIdentity(check: HostCheck, { system }: ExpectedHost, accepted: readonly string[]): HostCheck {
  if (check.ok) return check;
  const id = NEW_IDS[check.name];
  if (id !== undefined && isAccepted(id, accepted))
    return { ...check, ok: true, saw: `${check.saw} (accepted)` };
  // A compute service refuses to start without the file, and registers anew once it is deleted.
  const isOfFile = system !== undefined && (check.name === 'same service' || check.name === 'service up');
  const saw = joinClauses(check.saw, isOfFile ? LOST_COMPUTE_ID : undefined);
  return id === undefined ? { ...check, saw } : { ...check, saw, acceptable: [id], cost: NEW_RECORDS };
}

function checkService(
  { bootId, serviceId, hypervisorId }: ExpectedHost,
  service: BootObservation['service'],
  serviceHeartbeats: readonly EpochMs[],
): HostCheck[] {
  if ('away' in service) {
    const saw = joinClauses('its compute service cannot be read', service.away);
    return ['same service', 'heartbeat', 'service up'].map((name) => ({ name, ok: false, saw }));
  }
  const isSameService = service.id === serviceId;
  const isSameHypervisor = service.hypervisorId === hypervisorId;
  const hypervisor = {
    name: 'same hypervisor',
    ok: isSameHypervisor,
    saw: isSameHypervisor
      ? `hypervisor ${hypervisorId}`
      : `the hypervisor ID in Nova has changed from ${hypervisorId} to ${service.hypervisorId}`,
  };
  // The first may be from before the reboot.
  const heartbeats = serviceHeartbeats.slice(1);
  const isAlive = heartbeats.length >= REQUIRED_HEARTBEATS;
  const isUp = service.up && !service.forcedDown;
  return [
    {
      name: 'same service',
      ok: isSameService,
      saw: isSameService
        ? `service ${serviceId}`
        : `the ID of its compute service has changed from ${serviceId} to ${service.id}`,
    },
    ...(hypervisorId === undefined ? [] : [hypervisor]),
    {
      name: 'heartbeat',
      ok: isAlive,
      saw: isAlive
        ? `received ${REQUIRED_HEARTBEATS} times ${describePeriod(bootId)}`
        : whyNotHeard(heartbeats, describePeriod(bootId)),
    },
    {
      name: 'service up',
      ok: isUp,
      saw: isUp ? 'up' : `its compute service, nova-compute, is ${service.forcedDown ? 'forced ' : ''}down`,
    },
  ];
}

/** One heartbeat is enough here: edits of an agent's record are not dated like one. */
function checkAgents(
  { bootId, agents: expected = [] }: ExpectedHost,
  { agents, agentHeartbeats }: BootObservation,
): HostCheck[] {
  const name = 'network agents';
  if (expected.length === 0) return [];
  if ('away' in agents)
    return [{ name, ok: false, saw: joinClauses('its network agents cannot be read', agents.away) }];
  const faults = expected.flatMap((binary) => {
    const agent = agents.find((candidate) => candidate.binary === binary);
    if (agent === undefined) return [`${binary} (not listed in Neutron)`];
    if (!agent.alive) return [`${binary} (not alive)`];
    return (agentHeartbeats[binary] ?? []).length > 1
      ? []
      : [`${binary} (no heartbeat ${describePeriod(bootId)})`];
  });
  const saw =
    faults.length === 0
      ? `${formatList(expected)} sent a new heartbeat`
      : `network agents that were alive before are missing: ${formatList(faults)}`;
  return [{ name, ok: faults.length === 0, saw }];
}

function describePeriod(bootId: string | undefined): string {
  return bootId === undefined ? 'since the checks began' : 'since the reboot';
}

function whyNotHeard([onlyHeartbeat]: readonly EpochMs[], period: string): string {
  return onlyHeartbeat === undefined
    ? `its compute service has not sent a heartbeat ${period}`
    : `only one heartbeat of its compute service was seen ${period}, and an edit of the service record can look like a heartbeat`;
}

export function describeWrongKernel(running: string, next: string): string {
  return `the host is running kernel ${running} instead of ${next}`;
}
