/** What this module adds to `status` and to every page of the console. */

import type { OverviewSource } from '../../../core/console/overview.ts';
import { readView } from '../actions/read-view.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import { readHypervisorNeeds } from './needs/needs.ts';
import { fleetStatusSections, isWaitingForPeople } from './status.ts';

declare module '../../../core/console/overview.ts' {
  interface ModuleOverview extends FleetView {}
}

export default {
  overview: (engine, config) => readView(engine, { config, now: engine.clock.now() }),
  needs: readHypervisorNeeds,
  status: fleetStatusSections,
  isWaitingForPeople,
  backgroundLines: ['Last check', 'Rollout', 'Last night'],
} satisfies OverviewSource;
