/** Reads how urgent the reboot of each hypervisor is. For use inside a step. */
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { alignDates, type Urgencies, type Urgency } from '../../../planner/urgency.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { leavesRejectedKernel } from '../../../tables/reboot-need.ts';
import { readViewInStep, type ViewScope } from '../../fleet/steps/read-view.ts';
import { type DueMachine, earliestDueDates } from '../deadline-outlook.ts';

/** `ownDeadline` comes from the run's option `by`, and may not be stored yet. */
export async function readUrgencies(
  ctx: Clients,
  scope: ViewScope,
  ownDeadline?: EpochMs,
): Promise<Urgencies> {
  const { dueMachines, fixes, manualDeadlines, now } = await readViewInStep(ctx, scope);
  const dueDates = alignDates(earliestDueDates(dueMachines.filter(isHelpedByReboot)));
  const dueByFixOrOption = [...fixes, ...manualDeadlines].flatMap((source) => source.dueMachines);
  const urgentNames = new Set(dueByFixOrOption.filter(isHelpedByReboot).map(({ name }) => name));
  const lastSeen = await scope.table(LAST_SEEN).all();
  const unpatchedSince = [...lastSeen].flatMap(([name, { unpatched }]) =>
    unpatched ? [[name, unpatched.since] as const] : [],
  );
  const pendingSince = alignDates(Object.fromEntries(unpatchedSince));
  const urgencies: Record<string, Urgency> = {};
  for (const name of lastSeen.keys()) {
    // The way back from a rejected kernel is due at once.
    const goesBack = leavesRejectedKernel(lastSeen.get(name)?.answer);
    if (goesBack) urgentNames.add(name);
    const deadlines = [dueDates[name], ownDeadline, goesBack ? now : undefined].filter(
      (deadline) => deadline !== undefined,
    );
    const hasDeadline = deadlines.length > 0;
    const isDueOnlyByRule = hasDeadline && ownDeadline === undefined && !urgentNames.has(name);
    urgencies[name] = {
      dueAt: hasDeadline ? Math.min(...deadlines) : undefined,
      mayWait: isDueOnlyByRule || undefined,
      pendingSince: pendingSince[name],
    };
  }
  return urgencies;
}

/** An update that no reboot can bring about is no reason to hurry, or to restart a server. */
function isHelpedByReboot({ needsMoreThanReboot }: DueMachine): boolean {
  return !needsMoreThanReboot;
}
