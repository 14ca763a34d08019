/** Reads everything that is stored about the hypervisors, for a step or for an operator. It asks neither cloud nor hosts. */

import { BREAKERS, type Breaker } from '../../../core/breakers/breakers.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { TableName } from '../../../core/engine/table-name.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { CLAIMS, type Claim, currentClaim } from '../tables/claims.ts';
import { FORECASTS } from '../tables/forecasts.ts';
import { LAST_SEEN, type SeenHypervisor } from '../tables/last-seen.ts';
import type { Maintenance } from '../tables/maintenances.ts';
import {
  type MaintenanceNotice,
  OWNER_NOTICES,
  RESIZE_REQUESTS,
  type ResizeRequest,
} from '../tables/owner-notices.ts';
import {
  OBSTACLE_AGES,
  type ObstacleAges,
  PLAN_OBSTACLES,
  type PlanObstacle,
} from '../tables/plan-obstacles.ts';
import { REBOOTS, type RebootRecord } from '../tables/reboots.ts';
import { isReserved, RESERVED } from '../tables/reservations.ts';
import { type HypervisorLoad, LAST_MOVES, LOADS } from '../tables/servers.ts';
import { type KnownWait, WAITS } from '../tables/waits.ts';

export interface StoredFacts {
  readonly seen: SeenHypervisor;
  readonly reboot?: RebootRecord | undefined;
  /** It is read again at the end of a night, so it can be newer than `seen`. */
  readonly load?: Pick<HypervisorLoad, 'at' | 'servers'> | undefined;
  /** When a server was last moved from or to it. */
  readonly lastMove?: string | undefined;
  readonly claim?: Claim | undefined;
  readonly maintenance?: Maintenance | undefined;
  /** The run that is working on it, or waiting for its servers. */
  readonly holder?: string | undefined;
  /** Set if its holder is waiting for its servers. */
  readonly wait?: KnownWait | undefined;
  /** What owners have been told, by server id. Needed only with `wait`. */
  readonly notices?: ReadonlyMap<string, MaintenanceNotice>;
  /** By server id. */
  readonly resizeRequests?: ReadonlyMap<string, ResizeRequest>;
  /** It was emptied for a campaign, and is kept disabled for it. */
  readonly isReserved?: boolean;
  readonly obstacle?: PlanObstacle | undefined;
  readonly breakers?: ReadonlyMap<string, Breaker>;
  readonly ages?: ObstacleAges | undefined;
  /** Why the latest forecast has no date for it, if no plan says so. */
  readonly outOfReach?: string | undefined;
}

export interface TableReader {
  rows<Row extends Json>(table: TableName<Row>): Promise<ReadonlyMap<string, Row>>;
}

/** Steps and operators have different ways to find out which runs are still open. */
export interface FactSource extends TableReader {
  /** The run that is working on each of these hypervisors, in their order. */
  holders(
    hypervisors: readonly (readonly [string, SeenHypervisor])[],
  ): Promise<readonly (string | undefined)[]>;
  /** Those whose runs have not ended. */
  maintenances(): Promise<readonly Maintenance[]>;
}

/** By hypervisor. */
export async function readStoredFacts(source: FactSource, now: Date): Promise<Map<string, StoredFacts>> {
  const [seen, reboots, obstacles, ages, waits, claimRows, reservedRows, forecasts, breakers, maintenances] =
    await Promise.all([
      source.rows(LAST_SEEN),
      source.rows(REBOOTS),
      source.rows(PLAN_OBSTACLES),
      source.rows(OBSTACLE_AGES),
      source.rows(WAITS),
      source.rows(CLAIMS),
      source.rows(RESERVED),
      source.rows(FORECASTS),
      source.rows(BREAKERS),
      source.maintenances(),
    ]);
  const [loads, lastMoves] = await Promise.all([source.rows(LOADS), source.rows(LAST_MOVES)]);
  // Sorting by code units first spares callers most of the slow comparisons of the natural order.
  const hypervisors = [...seen].toSorted((a, b) => (a[0] < b[0] ? -1 : 1));
  const holders = await source.holders(hypervisors);
  const resizeRequests = await source.rows(RESIZE_REQUESTS);
  const notices = waits.size === 0 ? new Map<string, MaintenanceNotice>() : await source.rows(OWNER_NOTICES);
  const [claims, reserved] = [Object.fromEntries(claimRows), Object.fromEntries(reservedRows)];
  const outOfReach = new Map(
    forecasts.get(CAMPAIGN_JOB)?.outOfReach?.flatMap(({ names, why }) => names.map((name) => [name, why])),
  );
  return new Map(
    hypervisors.map(([name, one], i) => {
      const [holder, wait] = [holders[i], waits.get(name)];
      const facts: StoredFacts = {
        seen: one,
        reboot: reboots.get(name),
        load: loads.get(name),
        lastMove: lastMoves.get(name),
        claim: claimRows.size === 0 ? undefined : currentClaim(claims, name, now),
        maintenance: maintenances.find(({ hypervisor }) => hypervisor === name),
        holder,
        wait: wait?.run === holder ? wait : undefined,
        notices,
        resizeRequests,
        breakers,
        isReserved: isReserved(reserved, { name, disabled: one.disabled }),
        obstacle: obstacles.get(name),
        ages: ages.get(name),
        outOfReach: outOfReach.get(name),
      };
      return [name, facts];
    }),
  );
}
