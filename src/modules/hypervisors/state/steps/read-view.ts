/** Reads the view of the fleet inside a step, including what that step has recorded. */
import type { Context, StepScope } from '../../../../core/context.ts';
import { runIdInReason } from '../../compute-service/disable-reason.ts';
import { WAITING_HYPERVISORS } from '../../tables/waiting-hypervisors.ts';
import { type FleetView, readFleetView } from '../fleet-view.ts';
import { readConfiguredSite } from '../site.ts';
import type { FactSource } from '../stored-facts.ts';

export function readViewInStep(ctx: Context<unknown>, scope: StepScope): Promise<FleetView> {
  return readFleetView(stepSource(scope), readConfiguredSite(ctx), scope.now().getTime());
}

/**
 * A step cannot see leases, but a run that works on a hypervisor has put its id into the disable reason. A fleet check that
 * overlapped the start of a wait has not seen that reason, so the record of the wait counts as well.
 */
export function stepSource({ table, hasEnded, isKnownRun, activityOf }: StepScope): FactSource {
  const isOpen = async (run: string): Promise<boolean> => !(await hasEnded(run)) && isKnownRun(run);
  const ifOpen = async (run: string | undefined) =>
    run !== undefined && (await isOpen(run)) ? run : undefined;
  return {
    rows: (name) => table(name).all(),
    isOpen,
    activityOf,
    async activeRunsOn(hypervisors) {
      const waits = await table(WAITING_HYPERVISORS).all();
      return Promise.all(
        hypervisors.map(([name, { disabled = '' }]) =>
          ifOpen(runIdInReason(disabled) ?? waits.get(name)?.run),
        ),
      );
    },
  };
}
