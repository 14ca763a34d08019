/** The state of a hypervisor that waits for its checks. Each state is checked once. */

import { judgeReach, type MachineReading } from '../../machine/probes/reach.ts';

/** The id of its boot, if it answers and still has the `reason` with which it was handed over. */
export function nameHandOverState(reading: MachineReading | undefined, reason: string): string {
  if (reading?.service?.disabled !== reason) return 'changed';
  const { answer } = reading;
  return answer.kind === 'answered' && judgeReach(reading) === 'answers' ? answer.boot.bootId : 'away';
}
