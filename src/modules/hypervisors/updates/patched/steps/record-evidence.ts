/**
 * Stores what a check has observed on a machine. The row has the time at which the check began, and `setUnlessOlder`
 * compares those times, so a slow check never replaces the result of one that began later.
 */

import { durationMs } from '../../../../../common/time/duration.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { type CheckedHost, FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import type { FixFinding } from '../../../tables/fix-verdict.ts';
import { RECENT_UPDATES } from '../../../tables/security-updates.ts';
import { advanceRecords } from '../../clocks/records.ts';
import { recordUpdates } from '../../clocks/steps/record-updates.ts';
import { storeEndedRecords } from '../../clocks/steps/store-records.ts';
import type { JudgedHost } from '../../package-managers/host-packages.ts';
import type { UpdatePlan } from '../../reboot-need/plan-updates.ts';
import { findImage } from '../boot-versions.ts';
import { checkKernels } from '../checked-kernels.ts';
import { checkedHost } from '../kept-evidence.ts';
import { unlessBeforeRule } from '../patch-verdict.ts';
import { findReopened } from '../reopened.ts';

interface EvidenceRecorder {
  /** The latest answer before this check. */
  readonly earlier: CheckedHost | undefined;
  recordAnswer(host: JudgedHost, verdicts: UpdatePlan['verdicts'], hasReadBootLoader?: boolean): void;
  /** The earlier answer is kept, so that people can see what the host was running then. */
  recordFailure(failure: FixFinding): void;
}

/** Call it inside a step, before the machine is asked. */
export async function beginCheck(ctx: Clients, scope: CheckScope, name: string): Promise<EvidenceRecorder> {
  const { fixes = {}, zone = 'UTC', patchWithin } = ctx;
  const patchWithinMs = patchWithin === undefined ? undefined : durationMs(patchWithin);
  const rows = scope.table(FIX_EVIDENCE);
  const {
    answer: earlier,
    at: earlierAt = 0,
    failure: earlierFailure,
    records,
  } = (await rows.get(name)) ?? {};
  const recentlyApplied =
    ctx.patchWithin === undefined ? undefined : await scope.table(RECENT_UPDATES).get(name);
  const now = scope.now().getTime();
  // If the system time has been set back, this check takes the stored time. Otherwise it would be dropped as older.
  const at = Math.max(earlierAt, now);
  return {
    earlier,
    recordAnswer(host, verdicts, hasReadBootLoader = false) {
      const { clocks: updates, stopped } = recordUpdates(ctx, scope, {
        name,
        host,
        hasReadBootLoader,
        open: unlessBeforeRule(earlier?.updates, { hasRule: ctx.patchWithin !== undefined })?.open,
        recentlyApplied,
      });
      const image = findImage(host);
      const since = earlier?.image && earlier.image.version === image?.version ? earlier.image.since : now;
      const answer = {
        ...checkedHost(host, { fixes, verdicts, earlier, now }),
        updates,
        image: image && { ...image, since },
        kernels: checkKernels(host, earlier?.kernels),
        reopened: findReopened(host, {
          fixes,
          applied: recentlyApplied ?? [],
          since: earlier?.reopened?.firstSeen ?? now,
        }),
      };
      // Only a check of the fleet finds out whether the machine is in service.
      const service = records?.some(({ isOutOfService }) => isOutOfService) ? 'out-of-service' : 'in-service';
      const evidence = { answer, records, runsRejectedKernel: answer.reopened && (true as const) };
      const { open, ended } = advanceRecords(
        { name, evidence, service, stopped },
        { fixes, zone, patchWithinMs },
        scope.now().getTime(),
      );
      rows.setUnlessOlder(name, { at, answer, records: open });
      storeEndedRecords(scope, ended);
    },
    recordFailure(failure) {
      const afterReboot = failure.afterReboot ?? earlierFailure?.afterReboot;
      rows.setUnlessOlder(name, { at, answer: earlier, records, failure: { ...failure, afterReboot } });
    },
  };
}

export function hasPatchDeadlines({ fixes = {}, patchWithin }: Clients): boolean {
  return Object.keys(fixes).length > 0 || patchWithin !== undefined;
}
