/** The page of a run of `drain-hypervisor`: how its maintenance stands now, and the migrations of this run. */

import type { RunView } from '../../../../core/console/console-module.ts';
import { MOVES_VIEW } from '../moves-card.ts';
import { maintenancesCard } from './maintenance-cards.ts';

export const DRAIN_VIEW: RunView = {
  async sections(visit, run, journal) {
    const { maintenance = run.id } = run.options as { readonly maintenance?: string };
    const rows = visit.overview.maintenances?.filter((row) => row.run === maintenance) ?? [];
    const moves = await MOVES_VIEW.sections?.(visit, run, journal);
    return { wide: [maintenancesCard(visit, rows), moves?.wide] };
  },
};
