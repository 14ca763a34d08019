/** The checks of a hypervisor after its reboot: its compute service, its network agents, libvirt, its state and its CPU. */

import { messageOf } from '../../../../../common/errors.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../../../core/engine/table-name.ts';
import { withKinds } from '../../../../openstack/fleet/host-kinds.ts';
import { readTrial } from '../../../harm/breakers/steps/read-stop-facts.ts';
import { beginWatch } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import type { HostBoot } from '../../../machine/probes/host-boot.ts';
import { checkLibvirt } from '../../../machine/probes/host-capacity.ts';
import { checkState } from '../../../machine/probes/host-state.ts';
import { checkStateOfNewSystem } from '../../../machine/probes/renamed-cards.ts';
import {
  type RowReader,
  readAccepted,
  readAcceptedForKind,
} from '../../../machine/probes/steps/accepted-differences.ts';
import { askGuests } from '../../../machine/probes/steps/ask-host.ts';
import { askChecks, askState } from '../../../machine/probes/steps/ask-state.ts';
import { askMachineId, askSystem } from '../../../machine/probes/steps/ask-system.ts';
import { withKeptTrial } from '../../../names/update.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { ownReason, writeHowToEnable } from '../../../tables/disable-reason.ts';
import { ERASURES, type Erasure, isUnsettled, mayBeErased } from '../../../tables/erasures.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { readBootChange } from '../../../tables/steps/read-boot-change.ts';
import { readErasure } from '../../../tables/steps/read-erasure.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { COST_OF_LOST_FEATURE, checkCpu, describeCostOfLoss } from '../cpu-check.ts';
import {
  addAgentHeartbeats,
  addHeartbeat,
  type BootObservation,
  type BootReply,
  type ExpectedHost,
  evaluateChecks,
  hasRebooted,
  whyCloudCannotConfirm,
} from '../post-reboot-checks.ts';
import { ANY_SYSTEM, checkSystem, type ExpectedSystem } from '../system-check.ts';
import { checkCommand } from './check-command.ts';
import { type Inspection, type Verification, verifyBoot } from './verify-boot.ts';

/** Nova loads all services to show one, and by default their heartbeats come only every ten seconds. */
const ASK_NOVA_EVERY_MS = 6000;

/** Returns the checks once all have passed. Throws a permanent error with the failed ones once waiting cannot help. */
export function verifyHost(
  ctx: Context<RebootSettings>,
  name: string,
  expected: ExpectedHost,
  wait: Pick<Verification, 'backWithinMinutes' | 'sitsOutOutage'>,
): Promise<readonly HostCheck[]> {
  return verifyBoot(ctx, {
    name,
    expected,
    ...wait,
    inspector: (scope) => createInspector(ctx, { name, expected }, scope),
    async onPassed(scope, boot) {
      await recordErasureChecked(scope, name, expected);
      await beginWatchingForCrashes(ctx, scope, { name, expected, boot });
    },
  });
}

/** For the step in which the host has passed all checks of `createInspector`. Only that lets it be enabled again. */
export async function recordErasureChecked(
  scope: StepScope,
  name: string,
  expected: ExpectedHost,
): Promise<void> {
  const erasure = await readErasure(scope, name);
  if (!isUnsettled(erasure)) return;
  const passed = { ...expected, system: findExpectedSystem(expected, erasure) };
  scope.table(ERASURES).set(name, { ...erasure, expected: passed, isChecked: true });
}

/** Every way back checks the system of an erased host, whatever its caller knows. */
function findExpectedSystem(
  { system }: ExpectedHost,
  erasure: Erasure | undefined,
): ExpectedSystem | undefined {
  if (!mayBeErased(erasure) || system?.machineId !== undefined) return system;
  return (erasure!.expected as ExpectedHost | undefined)?.system ?? system ?? ANY_SYSTEM;
}

export type CheckingClients = Clients & { readonly options: RebootSettings };

export interface CheckingScope extends Pick<StepScope, 'signal'> {
  readonly table: <Row extends Json>(
    table: DeclaredTable<Row>,
  ) => { get(key: string): Promise<Row | undefined>; all(): Promise<ReadonlyMap<string, Row>> };
  /** Absent if the checks run only once. */
  readonly timers?: StepScope['timers'];
}

/** Returns the function that runs all checks once. It remembers the heartbeats that its earlier calls have seen. */
export function createInspector(
  ctx: CheckingClients,
  { name, expected }: { name: string; expected: ExpectedHost },
  scope: CheckingScope,
): (boot: BootReply) => Promise<Inspection> {
  const { pollMs } = ctx.options;
  // Each inspection asks Nova, so the polls are slowed to at most three times their interval.
  const extraPauseMs = Math.max(0, Math.min(3 * pollMs, ASK_NOVA_EVERY_MS) - pollMs);
  let seen: BootObservation | undefined;
  const inspectCpu = createCpuInspector(ctx, { name, expected }, scope);
  return async (boot) => {
    if (seen !== undefined) await scope.timers?.pause(extraPauseMs, scope.signal);
    seen = await observeCloud(ctx, { name, expected, previous: seen, boot });
    const ofHost = hasRebooted(expected, boot) ? await checkHost(ctx, { name, expected }, scope) : [];
    const checks = [...evaluateChecks(expected, seen, await readAccepted(scope, name)), ...ofHost];
    // Nova shows the CPU of the earlier boot until the compute service has reported. A single round awaits no heartbeats.
    const hasReported =
      scope.timers === undefined || checks.some((check) => check.name === 'heartbeat' && check.ok);
    const cpu = hasReported ? await inspectCpu() : { checks: [] };
    return {
      checks: [...checks, ...cpu.checks],
      outage:
        whyCloudCannotConfirm(expected, seen, ofHost) ??
        (ofHost.every(({ ok }) => ok) ? cpu.outage : undefined),
    };
  };
}

function createCpuInspector(
  ctx: CheckingClients,
  { name, expected }: { name: string; expected: ExpectedHost },
  scope: CheckingScope,
): () => Promise<Inspection> {
  const { cpuFeatures: before = [] } = expected;
  // The daemon repeats a single round for days, and must not read the whole fleet each time.
  let cost = scope.timers === undefined ? COST_OF_LOST_FEATURE : undefined;
  return async () => {
    if (before.length === 0) return { checks: [] };
    const after = await ctx.cloud.cpuFeatures(name).catch((error: unknown) => ({ away: messageOf(error) }));
    const accepted = [
      ...(await readPatterns(ctx, { name, expected }, scope)),
      ...(await readAcceptedForKind(scope, name)),
    ];
    const check = checkCpu(before, after, accepted);
    if ('away' in after) return { checks: [check], outage: after.away };
    if (check.ok) return { checks: [check] };
    cost ??= await readCostOfLoss(ctx, scope, { name, check }).catch(() => COST_OF_LOST_FEATURE);
    return { checks: [{ ...check, cost }] };
  };
}

async function readCostOfLoss(
  { cloud }: Clients,
  { table }: RowReader,
  { name, check }: { name: string; check: HostCheck },
): Promise<string> {
  // The loss may have changed the kind that the host seems to have.
  const remembered = new Map([[name, (await table(LAST_SEEN).get(name)) ?? {}]]);
  return describeCostOfLoss(withKinds(await cloud.trackedFleet(), remembered), name, check.acceptable ?? []);
}

export async function beginWatchingForCrashes(
  ctx: Context<unknown>,
  scope: StepScope,
  { name, expected, boot }: { name: string; expected: ExpectedHost; boot: HostBoot },
): Promise<void> {
  const services = ['nova-compute', ...(expected.agents ?? [])];
  const trial = await readTrial(ctx, scope, name);
  const update = { kernel: boot.running, brings: await readBootChange(ctx, scope, name, expected.brings) };
  const previous = (await scope.table(WATCHED_MACHINES).get(name))?.boot;
  await beginWatch(scope, name, {
    kind: 'hypervisor',
    kernel: update.kernel,
    brings: withKeptTrial(update, previous),
    bootId: boot.bootId,
    services,
    run: ctx.runId,
    ...trial,
  });
}

/**
 * Adds the expected state to the undo instructions on disk, so that `orphan return` makes the same checks if the run
 * is lost. For use inside a step, while the hypervisor is disabled under this run's reason.
 */
export function writeExpectedState(
  ctx: Context<unknown> & { readonly takenOver?: string | undefined },
  name: string,
  expected: ExpectedHost,
): Promise<void> {
  return writeHowToEnable(ctx.handback, name, ownReason(ctx), {
    takenOver: ctx.takenOver,
    expected: { ...expected },
  });
}

function readBootId(boot: BootReply): string | undefined {
  return 'away' in boot ? undefined : boot.bootId;
}

/** Reads what Nova and Neutron report about the host, given its current boot. */
async function observeCloud(
  ctx: Clients,
  {
    name,
    expected,
    previous,
    boot,
  }: {
    name: string;
    expected: ExpectedHost;
    previous: BootObservation | undefined;
    boot: BootReply;
  },
): Promise<BootObservation> {
  const service = await ctx.cloud.service(name).catch((error: unknown) => ({ away: messageOf(error) }));
  const isNewBoot = hasRebooted(expected, boot);
  const agents = await readAgents(ctx, name, expected);
  // Heartbeats from an earlier boot do not count.
  const isSameBoot = previous !== undefined && readBootId(previous.boot) === readBootId(boot);
  const { serviceHeartbeats = [], agentHeartbeats = {} } = isSameBoot ? previous : {};
  return {
    boot,
    service,
    serviceHeartbeats:
      isNewBoot && 'heardAt' in service
        ? addHeartbeat(serviceHeartbeats, Date.parse(service.heardAt))
        : serviceHeartbeats,
    agents,
    agentHeartbeats:
      isNewBoot && !('away' in agents)
        ? addAgentHeartbeats(agentHeartbeats, parseInstants(agents, { heardAt: true }))
        : agentHeartbeats,
  };
}

async function readAgents(
  { cloud }: Clients,
  name: string,
  { agents = [] }: ExpectedHost,
): Promise<BootObservation['agents']> {
  if (agents.length === 0) return [];
  return cloud.agents(name).catch((error: unknown) => ({ away: messageOf(error) }));
}

async function checkHost(
  ctx: CheckingClients,
  { name, expected }: { name: string; expected: ExpectedHost },
  scope: CheckingScope,
): Promise<readonly HostCheck[]> {
  const { signal } = scope;
  const { state } = expected;
  const erasure = await readErasure(scope, name);
  const system = findExpectedSystem(expected, erasure);
  const after = state && (await askState(ctx, name, signal));
  const patterns = await readPatterns(ctx, { name, expected }, scope);
  const capacity = after && 'capacity' in after ? after.capacity : undefined;
  return [
    ...checkLibvirt(await askGuests(ctx, name, ctx.options.listDomains, signal), state?.capacity, capacity),
    ...(state && after ? (system ? checkStateOfNewSystem : checkState)(state, after, patterns) : []),
    ...(await askChecks(ctx, name, patterns, signal)),
    ...(system ? [checkSystem(system, await askInstallation(ctx, name, system, signal), patterns)] : []),
    ...(isUnsettled(erasure) ? [await checkCommand(ctx, scope, name, erasure)] : []),
  ];
}

export async function askInstallation(
  ctx: Clients,
  name: string,
  expected: ExpectedSystem,
  signal: AbortSignal,
) {
  return {
    system: await askSystem(ctx, name, expected, signal),
    machineId: await askMachineId(ctx, name, signal),
  };
}

/** The differences that the site, or a person, has accepted for this host. */
async function readPatterns(
  ctx: CheckingClients,
  { name, expected: { accepted = [] } }: { name: string; expected: ExpectedHost },
  scope: RowReader,
): Promise<string[]> {
  return [...ctx.options.acceptDifferences, ...accepted, ...(await readAccepted(scope, name))];
}
