/** Reads how urgent the reboot of each hypervisor is. For use inside a step. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { LAST_SEEN } from '../../tables/last-seen.ts';
import { earliestDueDates } from '../deadline-outlook.ts';
import type { Urgencies, Urgency } from '../urgency.ts';
import { readViewInStep } from './read-view.ts';

const NO_DEADLINE: EpochMs = Infinity;

/** `ownDeadline` comes from the run's option `by`, and may not be stored yet. */
export async function readUrgencies(
  ctx: Context<unknown>,
  scope: StepScope,
  ownDeadline = NO_DEADLINE,
): Promise<Urgencies> {
  const { dueMachines, fixes, manualDeadlines } = await readViewInStep(ctx, scope);
  // An update that no reboot can bring about is no reason to hurry, or to restart a server.
  const dueDates = earliestDueDates(dueMachines.filter((machine) => !machine.needsMoreThanReboot));
  const urgentMachines = [
    ...fixes.flatMap((fix) => fix.dueMachines),
    ...manualDeadlines.flatMap(({ dueMachines }) => dueMachines),
  ];
  const urgentNames = new Set(
    urgentMachines.flatMap(({ name, needsMoreThanReboot }) => (needsMoreThanReboot ? [] : [name])),
  );
  const urgencies: Record<string, Urgency> = {};
  for (const [name, { unpatched }] of await scope.table(LAST_SEEN).all()) {
    const dueAt = Math.min(dueDates[name] ?? NO_DEADLINE, ownDeadline);
    const hasDeadline = dueAt !== NO_DEADLINE;
    const isDueOnlyByRule = hasDeadline && ownDeadline === NO_DEADLINE && !urgentNames.has(name);
    urgencies[name] = {
      dueAt: hasDeadline ? dueAt : undefined,
      mayWait: isDueOnlyByRule || undefined,
      pendingSince: unpatched?.since,
    };
  }
  return urgencies;
}
