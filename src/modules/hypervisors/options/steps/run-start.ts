/** When the present run began. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StepScope } from '../../../../core/context.ts';

/** Returns the start of its first step. For use inside a step. */
export function readRunStart({ journal }: Pick<StepScope, 'journal'>): EpochMs {
  const [firstStep] = journal();
  return firstStep === undefined ? 0 : Date.parse(firstStep.startedAt);
}
