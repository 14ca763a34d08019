/** Finds ended runs that have left hypervisors disabled. */
import type { StepScope } from '../../../../../core/context.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import { runIdInReason } from '../../../tables/disable-reason.ts';

export async function readEndedRuns({ hasEnded }: StepScope, { hypervisors }: Fleet): Promise<string[]> {
  const runs = hypervisors.flatMap(({ disabled = '' }) => runIdInReason(disabled) ?? []);
  const over = await Promise.all(runs.map(hasEnded));
  return runs.filter((_, index) => over[index]);
}
