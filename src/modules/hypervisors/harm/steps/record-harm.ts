/** Stores what an inspection has found, and opens the breakers if Nightshift's work is blamed. For use inside a step. */

import { BREAKERS } from '../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../core/context.ts';
import { ALL_REBOOTS } from '../../names/breakers.ts';
import { Verdict } from '../../names/verdict.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { addServerEvent } from '../../tables/steps/record-events.ts';
import { isWatched, RECENT_REBOOT_MS, WATCHED_MACHINES } from '../../tables/watched-machines.ts';
import {
  INTERRUPTED_SERVERS,
  isHostFailure,
  isSuspect,
  LOST_SERVERS,
  type LostServer,
  type NoticedLoss,
  WATCHED_SERVERS,
} from '../../tables/watched-servers.ts';
import { errorCause } from '../breakers/causes.ts';
import { withExplanation } from '../breakers/explained-harm.ts';
import { endCause, openBreaker } from '../breakers/steps/change-breakers.ts';
import type { MachineCrash } from '../crashed-machines/crashes.ts';
import { changeBoot, readMachines, recordChanges } from '../crashed-machines/steps/watch-machine.ts';
import { judgeLosses, listUpdateBreakersOf, timeOfLoss } from '../lost-servers/blame-losses.ts';
import { describeLosses } from '../lost-servers/describe-losses.ts';
import { isStillDown } from '../lost-servers/still-down.ts';
import { recordSigns } from '../signs/steps/record-signs.ts';
import { suspectCause } from '../signs/suspects.ts';
import { type UpdateOnHost } from '../trial/stage.ts';
import { chooseSuspected } from '../trial/suspected-updates.ts';
import type { Findings } from './inspect.ts';

type Scope = Pick<StepScope, 'table' | 'now' | 'log'>;

/** Returns the new losses with their verdicts. */
export async function recordFindings(scope: Scope, findings: Findings): Promise<LostServer[]> {
  const watchList = scope.table(WATCHED_SERVERS);
  for (const id of findings.changedByUsers) {
    // Whoever has heard of a suspicion must first hear of its end.
    const { told = 'end' } = (await watchList.get(id))?.suspicion ?? {};
    if (told === 'end') watchList.delete(id);
  }
  for (const { id, name, hypervisor, noticedAt } of findings.interruptedByReboot)
    scope.table(INTERRUPTED_SERVERS).set(id, { id, name, hypervisor, noticedAt });
  for (const id of findings.deleted) {
    const watched = await watchList.get(id);
    if (watched !== undefined) watchList.set(id, { ...watched, isDeleted: true });
  }
  for (const loss of findings.updatedLosses) {
    scope.table(LOST_SERVERS).set(loss.id, loss);
    if (loss.isTolerated && !isStillDown(loss)) await endCause(scope, errorCause(loss.id));
  }
  for (const { name, change } of findings.trialChanges) await changeBoot(scope, name, change);
  const crashes = await recordChanges(scope, findings.changes);
  await recordSigns(scope, findings.checked);
  return findings.losses.length === 0 ? [] : recordLosses(scope, findings, crashes);
}

/** Stores the losses, and opens the breakers if a move or restart is blamed. */
async function recordLosses(
  scope: Scope,
  { losses, watchedCount }: Findings,
  crashes: readonly MachineCrash[],
): Promise<LostServer[]> {
  const { table, log } = scope;
  const earlier = await table(LOST_SERVERS).all();
  const machines = await readMachines(scope);
  const lost: LostServer[] = [];
  for (const judged of judgeLosses(losses, { earlier: [...earlier.values()], watchedCount, machines })) {
    // Another run may have noticed and reported it a moment ago.
    const stored = await table(LOST_SERVERS).get(judged.id);
    const loss =
      !isHostFailure(judged) && hasDiedWithHost(judged, stored)
        ? stored
        : withExplanation(await withUpdate(scope, judged, { crashes, stored }), await table(BREAKERS).all());
    lost.push(loss);
    // The verdict on the loss replaces a suspicion.
    if (isSuspect(await table(WATCHED_SERVERS).get(loss.id))) await endCause(scope, suspectCause(loss));
    table(WATCHED_SERVERS).delete(loss.id);
    if (stored?.since !== loss.since) table(LOST_SERVERS).set(loss.id, loss);
    const { id, noticedAt: at, since, symptom, hypervisor } = loss;
    await addServerEvent(scope, id, {
      at,
      key: String(since),
      code: 'harmed',
      facts: { symptom, hypervisor },
    });
  }
  log.warn(describeLosses(lost));
  const blamed = lost.filter((loss) => loss.isBlamed && !isHostFailure(loss) && !loss.isTolerated);
  const ofMoves = blamed.filter(({ stopsOnlyUpdate }) => !stopsOnlyUpdate);
  if (ofMoves.length > 0) await openBreaker(scope, ALL_REBOOTS, { why: describeLosses(ofMoves) });
  for (const name of new Set(blamed.flatMap(listUpdateBreakersOf))) {
    const ofUpdate = blamed.filter((loss) => listUpdateBreakersOf(loss).includes(name));
    await openBreaker(scope, name, { why: describeLosses(ofUpdate) });
    // The losses are forgotten after some days, but such an update must get no guests for as long as it is stopped.
    if (ofUpdate.some(({ work }) => work === 'moved'))
      await table(BREAKERS).update(name, (breaker) => breaker && { ...breaker, isStrict: true });
  }
  return lost;
}

/** Whether the failure of its hypervisor is already recorded as the cause, so that the move is not to blame. */
function hasDiedWithHost(loss: NoticedLoss, stored: LostServer | undefined): stored is LostServer {
  return stored?.hypervisor === loss.hypervisor && isHostFailure(stored) && stored.noticedAt >= loss.since;
}

/** The loss of a server that has died with its hypervisor takes the verdict on that crash. */
async function withUpdate(
  scope: Scope,
  loss: LostServer,
  { crashes, stored }: { readonly crashes: readonly MachineCrash[]; readonly stored: LostServer | undefined },
): Promise<LostServer> {
  if (!isHostFailure(loss)) {
    const recent = { boot: await readRecentUpdate(scope, loss), image: loss.image };
    const { boot, image } = chooseSuspected(recent, await readMachines(scope), timeOfLoss(loss));
    return { ...loss, image, ...(boot && { kernel: boot.kernel, brings: boot.brings }) };
  }
  const crash = crashes.find(({ name }) => name === loss.hypervisor);
  const isRecurring = stored?.hypervisor === loss.hypervisor ? crash?.isRecurring : undefined;
  return {
    ...loss,
    isBlamed: crash?.isBlamed ?? false,
    kernel: crash?.kernel,
    brings: crash?.brings,
    image: undefined,
    isRecurring,
  };
}

/** Returns the update into which the server's hypervisor was recently rebooted, if any. */
async function readRecentUpdate(
  { table, now }: Scope,
  { hypervisor, work }: NoticedLoss,
): Promise<UpdateOnHost | undefined> {
  const boot = (await table(WATCHED_MACHINES).get(hypervisor))?.boot;
  if (work !== 'stayed' && isWatched(boot, now().getTime())) return boot;
  // The watch may have ended early.
  const reboot = await table(REBOOTS).get(hypervisor);
  const isLostInFailedMigration = work === 'stayed';
  if (isLostInFailedMigration || reboot?.verdict !== Verdict.rebooted) return undefined;
  return now().getTime() - reboot.at < RECENT_REBOOT_MS
    ? { kernel: reboot.kernel, brings: reboot.brings }
    : undefined;
}
