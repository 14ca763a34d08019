/** Reads the view of the fleet inside a step, including what that step has recorded. */
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Incident } from '../../../harm/incidents/incidents.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { runIdInReason } from '../../../tables/disable-reason.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import { type FleetView, readFleetView } from '../fleet-view.ts';
import { readIncidents } from '../read-incidents.ts';
import type { FactSource } from '../stored-facts.ts';

export function readViewInStep(ctx: Context<unknown>, scope: StepScope): Promise<FleetView> {
  return readFleetView(stepSource(scope), readConfiguredSite(ctx), scope.now().getTime());
}

/** The incidents on these machines, for an alarm. */
export async function readIncidentsOn(
  ctx: Context<unknown>,
  scope: StepScope,
  hosts: readonly string[],
): Promise<Incident[]> {
  const incidents = await readIncidents(stepSource(scope), await readViewInStep(ctx, scope));
  return incidents.filter(({ troubles }) => troubles.some(({ host }) => hosts.includes(host)));
}

export function stepSource({ table, hasEnded, isKnownRun, activityOf }: StepScope): FactSource {
  const isOpen = async (run: string): Promise<boolean> => !(await hasEnded(run)) && isKnownRun(run);
  return {
    rows: (name) => table(name).all(),
    isOpen,
    mayResume: isKnownRun,
    activityOf,
    async activeRunsOn(hypervisors) {
      const waiting = await table(WAITING_HYPERVISORS).all();
      return Promise.all(
        hypervisors.map(async ([name, { disabled: disableReason = '' }]) => {
          // A run puts its id into the disable reason. If the fleet was checked just before that, only its own record shows it.
          const run = runIdInReason(disableReason) ?? waiting.get(name)?.run;
          return run !== undefined && (await isOpen(run)) ? run : undefined;
        }),
      );
    },
  };
}
