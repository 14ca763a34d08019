/**
 * Nightshift watches a machine for a week after its reboot. This file records the start and the end of that watch and
 * every crash, and opens the circuit breaker of an update that causes crashes, so that no further machine gets it. A silent
 * machine holds its update back in the same way, but only until it shows that it has stayed up, or was rebooted on purpose.
 *
 * A rebooted hypervisor also has to prove itself with one server, its first guest, before others may be migrated to it.
 * Its row has `hasKeptFirstGuest` once that server has stayed well. All of this is for use inside a step.
 */

import { mayBeSameHost } from '../../../../../common/names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { hasUpdate, type Update } from '../../../names/update.ts';
import { nameInOwnStop, updateBreaker } from '../../../tables/reboot-breakers.ts';
import { recordHostBoot } from '../../../tables/steps/record-boot.ts';
import { addHostEvent } from '../../../tables/steps/record-events.ts';
import { recordHypervisorChange } from '../../../tables/steps/record-seen.ts';
import {
  type Crash,
  isWatched,
  type Silence,
  WATCHED_MACHINES,
  type WatchedBoot,
  type WatchedMachine,
  type WatchedMachines,
} from '../../../tables/watched-machines.ts';
import { causedBy, isSinceLastReset, silenceCause } from '../../breakers/causes.ts';
import { endCause, openBreaker } from '../../breakers/steps/change-breakers.ts';
import { isOnTrial } from '../../trial/stage.ts';
import { stageOn } from '../../trial/watched-boots.ts';
import {
  keepsCrashing,
  listCrashes,
  listSilences,
  type MachineCrash,
  stateOfMachine,
  stopsRollout,
} from '../crashes.ts';
import { describeCrashes } from '../describe-crashes.ts';
import { describeSilences } from '../describe-silences.ts';
import type { MachineChange } from '../machine-change.ts';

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

export async function changeSilence(scope: Scope, name: string, change: Partial<Silence>): Promise<void> {
  const row = await scope.table(WATCHED_MACHINES).get(name);
  if (row?.silence !== undefined) write(scope, name, { ...row, silence: { ...row.silence, ...change } });
}

/** Call it when a machine has passed its checks after Nightshift rebooted it. */
export async function beginWatch(
  scope: Scope,
  name: string,
  boot: Pick<WatchedBoot, 'kind' | keyof Update | 'bootId' | 'services' | 'run' | 'trial' | 'siteRings'>,
): Promise<void> {
  const needsFirstGuest = boot.kind === 'hypervisor';
  write(scope, name, {
    imageDrain: (await scope.table(WATCHED_MACHINES).get(name))?.imageDrain,
    hasKeptFirstGuest: needsFirstGuest ? undefined : true,
    boot: { ...boot, since: scope.now().getTime(), crashes: [] },
  });
}

/** After a maintenance, the hypervisor needs a first guest again. Its watch ends if the operator has rebooted it. */
export async function resumeWatch(scope: Scope, name: string, bootId: string): Promise<void> {
  const { boot, silence, imageDrain } = (await scope.table(WATCHED_MACHINES).get(name)) ?? {};
  const wasRebooted = boot?.bootId !== bootId;
  const endedAt = boot?.endedAt ?? (wasRebooted ? scope.now().getTime() : undefined);
  write(scope, name, {
    hasKeptFirstGuest: undefined,
    boot: boot && { ...boot, endedAt },
    silence,
    imageDrain,
  });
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
  const recorded: MachineChange[] = [];
  for (const change of changes) if (await recordMachineChange(scope, change)) recorded.push(change);
  const crashed = recorded.filter(
    (change) =>
      change.boot !== undefined && (change.kind === 'crashed' || (hasLostExcuse(change) && !change.silence)),
  );
  const crashes = await judgeCrashes(
    scope,
    crashed.map(({ name }) => name),
  );
  if (crashes.length > 0) scope.log.warn(describeCrashes(crashes));
  const blamed = crashes.filter(({ isBlamed }) => isBlamed);
  for (const [breaker, ofUpdate] of Map.groupBy(blamed, updateBreaker))
    await openBreaker(scope, breaker, { why: describeCrashes(ofUpdate) });
  // The verdict on a crash replaces the suspicion.
  for (const { name, silence } of crashed)
    if (silence !== undefined) await endCause(scope, silenceCause(name));
  if (recorded.some((change) => 'outage' in change || hasLostExcuse(change))) await holdBackUpdates(scope);
  return crashes;
}

function hasLostExcuse(change: MachineChange): boolean {
  return change.kind === 'witnesses-answered' && !change.isShared;
}

/** Returns false if another run has recorded the change, or has begun a reboot, while the machines were being asked. */
async function recordMachineChange(scope: Scope, change: MachineChange): Promise<boolean> {
  const { name, run } = change;
  const noticedAt = scope.now().getTime();
  // A hypervisor that Nightshift has not rebooted needs no first guest.
  const row = (await scope.table(WATCHED_MACHINES).get(name)) ?? { hasKeptFirstGuest: true };
  const silence = stateOfMachine(row, noticedAt) === 'silent' ? row.silence : undefined;
  const boot = change.boot && row.boot;
  const isOvertaken =
    silence?.noticedAt !== change.silence?.noticedAt ||
    boot?.bootId !== change.boot?.bootId ||
    boot?.endedAt !== change.boot?.endedAt;
  if (isOvertaken) return false;
  await recordEventOf(scope, change);

  if (change.kind === 'fell-silent') {
    const { outage, guests, isShared, witnesses, hasCompany } = change;
    const suspicion = {
      at: outage.at,
      noticedAt,
      isBlamed: false,
      isShared,
      witnesses,
      run,
      bootId: boot?.bootId,
    };
    write(scope, name, { ...row, silence: { ...suspicion, guests, told: 'nobody' } });
    if (boot !== undefined && !hasCompany) await recordStall(scope, name, { boot, noticedAt });
  } else if (change.kind === 'witnesses-answered') {
    const verdict = { isShared: change.isShared, witnesses: undefined };
    const crash = boot?.crashes.at(-1);
    if (silence !== undefined) await changeSilence(scope, name, verdict);
    // Operators were told that the kernel is not the cause.
    else if (crash?.witnesses)
      await changeCrash(
        scope,
        { ...crash, name },
        { ...verdict, isReported: change.isShared && crash.isReported },
      );
  } else if (change.kind === 'stayed-up') {
    await changeSilence(scope, name, {
      endedAt: noticedAt,
      isServiceDown: change.isServiceDown,
      hasCrashed: undefined,
    });
    if (change.isServiceDown) await recordHypervisorChange(scope, name, { up: false });
    if (boot !== undefined && silence?.isRepeated) await stopAfterSecondStall(scope, { name, boot, silence });
  } else if (change.kind === 'rebooted-on-purpose') {
    const stalledAt = boot?.stalledAt === silence?.noticedAt ? undefined : boot?.stalledAt;
    write(scope, name, {
      ...row,
      boot: boot ? afterChange({ ...boot, stalledAt }, change, noticedAt) : row.boot,
      silence: silence
        ? { ...silence, endedAt: noticedAt, wasRebooted: true, isRepeated: undefined }
        : row.silence,
    });
  } else
    write(scope, name, {
      ...row,
      boot: boot ? afterChange(boot, change, noticedAt) : row.boot,
      silence:
        change.kind === 'crashed' && !boot ? afterUnwatchedCrash(silence, change, noticedAt) : undefined,
    });
  return true;
}

async function recordEventOf(scope: Scope, change: MachineChange): Promise<void> {
  const { name, presentBoot, silence } = change;
  const now = scope.now().getTime();
  if (change.kind === 'fell-silent')
    await addHostEvent(scope, name, change.outage.at, {
      at: change.outage.at,
      code: 'fell-silent',
      facts: {},
    });
  if (change.kind === 'stayed-up')
    await addHostEvent(scope, name, silence?.at ?? now, { at: now, code: 'answered', facts: {} });
  if (change.kind === 'crashed') {
    const { outage, isUncertain } = change;
    await addHostEvent(scope, name, outage.at, {
      at: outage.at,
      code: 'crashed',
      facts: { kind: outage.kind, isUncertain },
    });
  }
  if (presentBoot !== undefined) await recordHostBoot(scope, name, presentBoot, { isUp: change.isServiceUp });
}

/** The silence lasts until the host is back. Operators hear of its end, unless they hear of its lost servers just then. */
function afterUnwatchedCrash(
  silence: Silence | undefined,
  { presentBoot }: MachineChange,
  noticedAt: EpochMs,
): Silence | undefined {
  if (silence === undefined || (presentBoot !== undefined && silence.guests.length > 0)) return undefined;
  return { ...silence, guests: [], hasCrashed: true, endedAt: presentBoot && noticedAt };
}

/** One silence may be the network's fault. The second of a machine whose neighbours answer stops an update on trial. */
async function recordStall(
  scope: Scope,
  name: string,
  { boot, noticedAt }: { readonly boot: WatchedBoot; readonly noticedAt: EpochMs },
): Promise<void> {
  const { stalledAt } = boot;
  const isRepeated =
    stalledAt !== undefined &&
    isSinceLastReset(await scope.table(BREAKERS).get(updateBreaker(boot)), stalledAt) &&
    isOnTrial(stageOn(name, await readMachines(scope), stalledAt));
  if (isRepeated) await changeSilence(scope, name, { isRepeated });
  else await changeBoot(scope, name, { stalledAt: noticedAt });
}

/** Until the machine answers, its silence holds the update back, and may still turn out to be somebody's reboot. */
async function stopAfterSecondStall(
  scope: Scope,
  { name, boot, silence }: { readonly name: string; readonly boot: WatchedBoot; readonly silence: Silence },
): Promise<void> {
  const breaker = updateBreaker(boot);
  if (!isSinceLastReset(await scope.table(BREAKERS).get(breaker), silence.noticedAt)) return;
  await openBreaker(scope, breaker, {
    why: `${name} has fallen silent twice on ${nameInOwnStop(boot)}, while the other machines answered`,
  });
}

function afterChange(boot: WatchedBoot, change: MachineChange, noticedAt: EpochMs): WatchedBoot {
  const { presentBoot } = change;
  const runsOtherKernel = presentBoot !== undefined && presentBoot.running !== boot.kernel;
  const endsWatch = change.kind === 'taken-down' || runsOtherKernel;
  const isRecurring = keepsCrashing(boot.crashes, noticedAt) || undefined;
  const crash =
    change.kind === 'crashed'
      ? [
          {
            ...change.outage,
            noticedAt,
            isBlamed: false,
            isUncertain: change.isUncertain,
            isShared: change.isShared,
            witnesses: change.witnesses,
            isRecurring,
          },
        ]
      : [];
  return {
    ...boot,
    bootId: presentBoot?.bootId,
    bootIdSince: presentBoot && noticedAt,
    crashes: [...boot.crashes, ...crash],
    endedAt: boot.endedAt ?? (endsWatch ? noticedAt : undefined),
  };
}

/** Opens the breaker of each update that would be stopped if its silent machines had crashed. */
async function holdBackUpdates(scope: Scope): Promise<void> {
  const machines = await readMachines(scope);
  const silences = listSilences(machines, scope.now().getTime());
  for (const [stop, ofUpdate] of Map.groupBy(silences.filter(hasUpdate), updateBreaker)) {
    const breaker = await scope.table(BREAKERS).get(stop);
    const blamed = ofUpdate.filter((silence) => stopsRollout(silence, machines, breaker, silences));
    if (blamed.length === 0) continue;
    for (const { name } of blamed) await changeSilence(scope, name, { isBlamed: true });
    await openBreaker(scope, stop, {
      why: joinClauses(describeSilences(blamed), 'the stop ends by itself if that was no crash'),
      causes: causedBy(blamed.map(({ name }) => silenceCause(name))),
    });
  }
}

/** Judges the latest crash of each machine. They are all recorded first, because two together may stop a kernel. */
async function judgeCrashes(scope: Scope, names: readonly string[]): Promise<MachineCrash[]> {
  if (names.length === 0) return [];
  const machines = await readMachines(scope);
  const latest = new Map(listCrashes(machines).map((crash) => [crash.name, crash]));
  const judged: MachineCrash[] = [];
  for (const crash of names.map((name) => latest.get(name)!)) {
    const breaker = await scope.table(BREAKERS).get(updateBreaker(crash));
    const isBlamed = stopsRollout(crash, machines, breaker);
    await changeCrash(scope, crash, { isBlamed });
    judged.push({ ...crash, isBlamed });
  }
  return judged;
}

export async function changeCrash(
  scope: Scope,
  { name, noticedAt }: Pick<MachineCrash, 'name' | 'noticedAt'>,
  change: Partial<Crash>,
): Promise<void> {
  const { crashes = [] } = (await scope.table(WATCHED_MACHINES).get(name))?.boot ?? {};
  await changeBoot(scope, name, {
    crashes: crashes.map((crash) => (crash.noticedAt === noticedAt ? { ...crash, ...change } : crash)),
  });
}
