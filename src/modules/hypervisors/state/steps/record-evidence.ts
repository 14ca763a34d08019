/**
 * Stores what a check has observed on a machine. The row has the time at which the check began, and `setUnlessOlder`
 * compares those times, so a slow check never replaces the result of one that began later.
 *
 * For `patchWithin`, each update has a "clock", which starts when the update is first on offer to the machine. The
 * update is "open" until it is in effect, and "applied" from then on.
 */

import { DAY_MS, durationMs } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Clients } from '../../../../core/context.ts';
import type { CheckScope } from '../../names/check-scope.ts';
import type { JudgedHost } from '../../probe/packages/host-packages.ts';
import { type CheckedHost, FIX_EVIDENCE, FIX_WATCHES } from '../../tables/fix-evidence.ts';
import type { FixFinding } from '../../tables/fix-verdict.ts';
import {
  type AppliedUpdate,
  appliedUpdatesTable,
  type OpenUpdate,
  RECENT_UPDATES,
  type UpdateClocks,
} from '../../tables/security-updates.ts';
import { checkedHost } from '../fixes/kept-evidence.ts';
import type { UpdatePlan } from '../fixes/plan-updates.ts';
import { unlessBeforeRule } from '../patch-verdict.ts';
import { withoutSettledRebuilds } from '../rule/earlier-clocks.ts';
import { dueDate } from '../rule/rule-status.ts';
import { advanceClocks, findRolledBack, reopenUpdate } from '../rule/update-clocks.ts';

interface EvidenceRecorder {
  /** The latest answer before this check. */
  readonly earlier: CheckedHost | undefined;
  recordAnswer(host: JudgedHost, verdicts: UpdatePlan['verdicts'], isNextKernelCurrent?: boolean): void;
  /** The earlier answer is kept, so that people can see what the host was running then. */
  recordFailure(failure: FixFinding): void;
}

/** Call it inside a step, before the machine is asked. */
export async function beginCheck(ctx: Clients, scope: CheckScope, name: string): Promise<EvidenceRecorder> {
  const { fixes = {} } = ctx;
  const rows = scope.table(FIX_EVIDENCE);
  const { answer: earlier, at: earlierAt = 0, failure: earlierFailure } = (await rows.get(name)) ?? {};
  const recentlyApplied =
    ctx.patchWithin === undefined ? undefined : await scope.table(RECENT_UPDATES).get(name);
  const now = scope.now().getTime();
  // If the system time has been set back, this check takes the stored time. Otherwise it would be dropped as older.
  const at = Math.max(earlierAt, now);
  return {
    earlier,
    recordAnswer(host, verdicts, isNextKernelCurrent = false) {
      const updates = recordUpdates(ctx, scope, {
        name,
        host,
        isNextKernelCurrent,
        open: unlessBeforeRule(earlier?.updates, { hasRule: ctx.patchWithin !== undefined })?.open,
        recentlyApplied,
      });
      rows.setUnlessOlder(name, {
        at,
        answer: { ...checkedHost(host, { fixes, verdicts, earlier, now }), updates },
      });
    },
    recordFailure(failure) {
      const afterReboot = failure.afterReboot ?? earlierFailure?.afterReboot;
      rows.setUnlessOlder(name, { at, answer: earlier, failure: { ...failure, afterReboot } });
    },
  };
}

interface CheckedUpdates {
  readonly name: string;
  readonly host: JudgedHost;
  readonly isNextKernelCurrent: boolean;
  /** The updates that were open before this check, and those that had recently been applied. */
  readonly open?: readonly OpenUpdate[];
  readonly recentlyApplied?: readonly AppliedUpdate[];
}

/** This many updates of a machine cover several months, which is longer than hosts keep their old kernels. */
const RECENT_UPDATES_KEPT = 30;

/** Records the updates that have taken effect, reopens those that were rolled back, and returns the open ones. */
function recordUpdates(
  { patchWithin }: Clients,
  { table, now }: CheckScope,
  { name, host, isNextKernelCurrent, open = [], recentlyApplied = [] }: CheckedUpdates,
): UpdateClocks {
  const rolledBack = findRolledBack(recentlyApplied, host);
  const { clocks, stopped: nowInEffect } = advanceClocks(
    [...rolledBack.map(reopenUpdate), ...withoutSettledRebuilds(open, recentlyApplied)],
    isNextKernelCurrent ? host : { ...host, nextKernel: undefined },
    now().getTime(),
  );
  if (patchWithin === undefined) return { ...clocks, isWithoutRule: true };

  const applied = nowInEffect.map((update) => ({
    ...update,
    machine: name,
    due: dueDate(update, durationMs(patchWithin)),
    runningSince: now().getTime(),
    listsAt: clocks.listsAt,
    contentAt: clocks.contentAt,
  }));
  if (rolledBack.length === 0 && applied.length === 0) return clocks;

  const toKey = (update: AppliedUpdate): string =>
    `${name} ${update.package} ${update.version} ${toIso(update.firstSeen)}`;
  const monthlyTable = (update: AppliedUpdate) => table(appliedUpdatesTable(update.runningSince));
  for (const update of rolledBack) monthlyTable(update).delete(toKey(update));
  for (const update of applied) monthlyTable(update).set(toKey(update), update);
  const kept = recentlyApplied.filter((update) => !rolledBack.includes(update));
  table(RECENT_UPDATES).set(name, [...kept, ...applied].slice(-RECENT_UPDATES_KEPT));
  return clocks;
}

export function hasPatchDeadlines({ fixes = {}, patchWithin }: Clients): boolean {
  return Object.keys(fixes).length > 0 || patchWithin !== undefined;
}

/** Nova may leave a hypervisor out of its list for a while, which must not restart the periods of its open updates. */
const KEEP_UNLISTED_MS = 30 * DAY_MS;

/** Forgets the fixes and the rule that are no longer configured, and the machines that have long been gone. */
export async function pruneEvidence(
  ctx: Clients,
  { table, now }: CheckScope,
  machines: readonly string[],
): Promise<void> {
  const { fixes = {} } = ctx;
  for (const id of (await table(FIX_WATCHES).all()).keys())
    if (!Object.hasOwn(fixes, id)) table(FIX_WATCHES).delete(id);
  const listed = new Set(machines);
  // Only the time of each row is kept, to save memory. A row without one counts as very old.
  const toCheckTime = ({ at = 0 }: { readonly at?: EpochMs }) => at;
  for (const [name, checkedAt] of await table(FIX_EVIDENCE).all(toCheckTime)) {
    const isGone = !listed.has(name) && now().getTime() - checkedAt > KEEP_UNLISTED_MS;
    if (!isGone) continue;
    table(FIX_EVIDENCE).delete(name);
    table(RECENT_UPDATES).delete(name);
  }
  if (ctx.patchWithin === undefined)
    for (const name of (await table(RECENT_UPDATES).all(() => null)).keys())
      table(RECENT_UPDATES).delete(name);
}
