/** Reads the view of the fleet inside a step, including what that step has recorded. */
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import type { Incident } from '../../../harm/incidents/incidents.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { holderOf, isBeingWorkedOn } from '../../../tables/holder.ts';
import { type HoldSource, readHolds } from '../../../tables/read-holds.ts';
import { type FleetView, readFleetView } from '../fleet-view.ts';
import { readIncidents } from '../read-incidents.ts';
import type { FactSource } from '../stored-facts.ts';

export type ViewScope = Pick<StepScope, 'table' | 'now' | 'hasEnded' | 'isKnownRun' | 'activityOf'>;

export function readViewInStep(ctx: Clients, scope: ViewScope): Promise<FleetView> {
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

export function stepSource({ table, hasEnded, isKnownRun, activityOf }: ViewScope): FactSource {
  const isOpen = async (run: string): Promise<boolean> => !(await hasEnded(run)) && isKnownRun(run);
  const source: HoldSource = { rows: (name) => table(name).all(), isOpen };
  return {
    ...source,
    mayResume: isKnownRun,
    activityOf,
    async activeRunsOn(hypervisors) {
      const holds = await readHolds(source);
      return Promise.all(
        hypervisors.map(async ([name, { disabled }]) => {
          const holder = holderOf({ name, disabled }, holds);
          return isBeingWorkedOn(holder) && (await isOpen(holder.run)) ? holder.run : undefined;
        }),
      );
    },
  };
}
