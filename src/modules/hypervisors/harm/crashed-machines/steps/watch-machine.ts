/**
 * Nightshift watches a machine for a week after its reboot. This file records the start and the end of that watch and
 * every crash, and opens the circuit breaker of a kernel that causes crashes, so that no further machine gets it.
 *
 * A rebooted hypervisor also has to prove itself with one server, its first guest, before others may be migrated to it.
 * Its row has `isTried` once that server has stayed well. All of this is for use inside a step.
 */
import { mayBeSameHost } from '../../../../../common/names.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import {
  type Crash,
  WATCHED_MACHINES,
  type WatchedBoot,
  type WatchedMachine,
  type WatchedMachines,
} from '../../../tables/watched-machines.ts';
import { kernelBreaker } from '../../breakers/reboot-breakers.ts';
import { isWatched, keepsCrashing, listCrashes, type MachineCrash, stopsRollout } from '../crashes.ts';
import { describeCrashes } from '../describe-crashes.ts';
import type { MachineChange } from './inspect-machines.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

export async function readMachines({ table }: Pick<Scope, 'table'>): Promise<WatchedMachines> {
  return Object.fromEntries(await table(WATCHED_MACHINES).all());
}

/**
 * A step's writes are stored only when it ends, which may be after a long migration. If another step has stored a row
 * with a later `at` by then, this one is dropped.
 */
function write({ table, now }: Scope, name: string, row: WatchedMachine): void {
  table(WATCHED_MACHINES).setUnlessOlder(name, { ...row, at: now().getTime() });
}

/** Changes nothing if the machine has no row. */
export async function changeMachine(scope: Scope, name: string, change: WatchedMachine): Promise<void> {
  const row = await scope.table(WATCHED_MACHINES).get(name);
  if (row !== undefined) write(scope, name, { ...row, ...change });
}

export async function changeBoot(scope: Scope, name: string, change: Partial<WatchedBoot>): Promise<void> {
  const row = await scope.table(WATCHED_MACHINES).get(name);
  if (row?.boot !== undefined) write(scope, name, { ...row, boot: { ...row.boot, ...change } });
}

/** Call it when a machine has passed its checks after Nightshift rebooted it. */
export function beginWatch(
  scope: Scope,
  name: string,
  boot: Pick<WatchedBoot, 'kind' | 'kernel' | 'bootId' | 'services' | 'run'>,
): void {
  const needsFirstGuest = boot.kind === 'hypervisor';
  write(scope, name, {
    isTried: needsFirstGuest ? undefined : true,
    boot: { ...boot, since: scope.now().getTime(), crashes: [] },
  });
}

/** After a maintenance, the hypervisor needs a first guest again. Its watch ends if the operator has rebooted it. */
export async function resumeWatch(scope: Scope, name: string, bootId: string): Promise<void> {
  const { boot } = (await scope.table(WATCHED_MACHINES).get(name)) ?? {};
  const wasRebooted = boot?.bootId !== bootId;
  const endedAt = boot?.endedAt ?? (wasRebooted ? scope.now().getTime() : undefined);
  write(scope, name, { isTried: undefined, boot: boot && { ...boot, endedAt } });
}

/** Call it before Nightshift takes a machine down. It may be known by another name as a member of a cluster. */
export async function endWatch(scope: Scope, machine: string): Promise<void> {
  for (const [name, { boot }] of await scope.table(WATCHED_MACHINES).all())
    if (mayBeSameHost(name, machine) && isWatched(boot, scope.now().getTime()))
      await changeBoot(scope, name, { endedAt: scope.now().getTime() });
}

/** Returns the crashes among the changes, with their verdicts. */
export async function recordChanges(
  scope: Scope & Pick<StepScope, 'log'>,
  changes: readonly MachineChange[],
): Promise<MachineCrash[]> {
  const noticedAt = scope.now().getTime();
  const crashed: string[] = [];
  for (const change of changes) {
    const isRecorded = await recordMachineChange(scope, change, noticedAt);
    if (isRecorded && change.kind === 'crashed') crashed.push(change.name);
  }
  if (crashed.length === 0) return [];
  const crashes = await judgeCrashes(scope, crashed);
  scope.log.warn(describeCrashes(crashes));
  const blamed = crashes.filter(({ isBlamed }) => isBlamed);
  for (const [kernel, ofKernel] of Map.groupBy(blamed, (crash) => crash.kernel))
    await openBreaker(scope, kernelBreaker(kernel), describeCrashes(ofKernel));
  return crashes;
}

/** Returns false if another run has recorded the change, or has begun a reboot, while the machines were being asked. */
async function recordMachineChange(
  scope: Scope,
  change: MachineChange,
  noticedAt: EpochMs,
): Promise<boolean> {
  const { name, presentBoot } = change;
  const boot = (await scope.table(WATCHED_MACHINES).get(name))?.boot;
  if (boot === undefined || boot.bootId !== change.boot.bootId || boot.endedAt !== undefined) return false;
  const runsOtherKernel = presentBoot !== undefined && presentBoot.running !== boot.kernel;
  const endsWatch = change.kind === 'taken-down' || runsOtherKernel;
  const isRecurring = keepsCrashing(boot.crashes, noticedAt) || undefined;
  const crash =
    change.kind === 'crashed' ? [{ ...change.outage, noticedAt, isBlamed: false, isRecurring }] : [];
  await changeBoot(scope, name, {
    // A machine that is down has no boot id, so the old one is erased.
    bootId: presentBoot?.bootId,
    crashes: [...boot.crashes, ...crash],
    endedAt: endsWatch ? noticedAt : undefined,
  });
  return true;
}

/** Judges the latest crash of each machine. They are all recorded first, because two together may stop a kernel. */
async function judgeCrashes(scope: Scope, names: readonly string[]): Promise<MachineCrash[]> {
  const machines = await readMachines(scope);
  const latest = new Map(listCrashes(machines).map((crash) => [crash.name, crash]));
  const judged: MachineCrash[] = [];
  for (const crash of names.map((name) => latest.get(name)!)) {
    const isBlamed = stopsRollout(
      crash,
      machines,
      await scope.table(BREAKERS).get(kernelBreaker(crash.kernel)),
    );
    await changeCrash(scope, crash, { isBlamed });
    judged.push({ ...crash, isBlamed });
  }
  return judged;
}

export async function changeCrash(
  scope: Scope,
  { name, noticedAt }: MachineCrash,
  change: Partial<Crash>,
): Promise<void> {
  const { crashes = [] } = (await scope.table(WATCHED_MACHINES).get(name))?.boot ?? {};
  await changeBoot(scope, name, {
    crashes: crashes.map((crash) => (crash.noticedAt === noticedAt ? { ...crash, ...change } : crash)),
  });
}

export async function openBreaker({ table, now }: Scope, name: string, why: string): Promise<void> {
  if ((await table(BREAKERS).get(name))?.state === 'open') return;
  table(BREAKERS).set(name, { state: 'open', since: now().getTime(), why });
}
