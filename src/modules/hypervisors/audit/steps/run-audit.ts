/** Reads the cloud and its hosts and runs the audit on them. Changes nothing. */

import type { Context } from '../../../../core/context.ts';
import { ORPHANS } from '../../../../core/engine/runs/orphan.ts';
import type { Cloud, Fleet } from '../../../openstack/fleet/cloud.ts';
import {
  classifyOrphan,
  type OrphanedAllocation,
  possibleOrphans,
} from '../../../openstack/fleet/orphaned-allocations.ts';
import { reviewHypervisors } from '../../campaign/steps/review-hypervisors.ts';
import { readEndedRuns } from '../../compute-service/steps/ended-runs.ts';
import { cloudForRules } from '../../options/rule-references.ts';
import { readCampaignSite } from '../../options/site-rules.ts';
import { describeMismatches } from '../../options/steps/warn-of-mismatches.ts';
import { needsSomebody } from '../../state/obstacles.ts';
import { groupObstructed, type Obstructed } from '../../state/obstructed.ts';
import { armedAsInDryRun } from '../../state/settings-fingerprints.ts';
import { readViewInStep } from '../../state/steps/read-view.ts';
import { listOrphanedChanges } from '../../tables/hand-back.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { RESERVATIONS } from '../../tables/reservations.ts';
import {
  type AuditFinding,
  type AuditInput,
  auditCloud,
  cellDownFinding,
  listUncheckedKinds,
  type UncheckedKinds,
  uncheckedWithoutCell,
} from '../audit.ts';

const AUDITOR = import.meta.resolve('../audit.ts');
const AUDIT_TIMEOUT_MS = 60 * 60_000;

export type AuditState = {
  readonly at: string;
  readonly hypervisors: number;
  readonly servers: number;
  readonly findings: readonly AuditFinding[];
  readonly unasked: UncheckedKinds;
  /** The hypervisors that stay unpatched until somebody acts. Absent in journals of earlier releases. */
  readonly unpatched?: readonly Obstructed[];
  /** A sentence for each name in the site's rules that the cloud does not have. */
  readonly mismatches?: readonly string[];
};

/** What each host has answered about its reboot, or why there are no answers. */
export interface HostAnswers {
  readonly needs: Readonly<Record<string, RebootNeed>>;
  readonly whyNoNeeds?: string;
}

/** If a cell does not respond, that is the only finding. */
export async function runAudit(ctx: Context<unknown>, answers: HostAnswers): Promise<AuditState> {
  const site = readCampaignSite(ctx);
  const cloud = cloudForRules(ctx.cloud, site.options);
  const { projects, classes, allow, movable, owners, self } = site.options;
  const options = { effect: 'read', timeoutMs: AUDIT_TIMEOUT_MS, label: 'Audit the cloud' } as const;
  return ctx.step<AuditState>('look', options, async (scope) => {
    const { now, table, compute } = scope;
    const at = now().toISOString();
    const fleet = await tryReadFleet(cloud);
    if ('silentHosts' in fleet) {
      const findings = [cellDownFinding(fleet.silentHosts)];
      return { at, hypervisors: 0, servers: 0, findings, unasked: uncheckedWithoutCell() };
    }
    const input: AuditInput = {
      fleet,
      ...answers,
      orphanedAllocations: await readOrphanedAllocations(cloud, fleet),
      resizedAt: await readResizeTimes(cloud, fleet),
      migrationUpdatedAt: await readMigrationTimes(cloud, fleet),
      policy: { projects, classes, allow, movable, owners, self, ownServer: ctx.ownServer },
      reboots: Object.fromEntries(await table(REBOOTS).all()),
      ended: await readEndedRuns(scope, fleet),
      orphaned: listOrphanedChanges((await table(ORPHANS).all()).values()).map(
        ({ hypervisor }) => hypervisor,
      ),
      reserved: Object.fromEntries(await table(RESERVATIONS).all()),
    };
    const review = { site: { ...site, armed: armedAsInDryRun(site.armed) }, needs: input.needs };
    const obstructed =
      input.whyNoNeeds === undefined
        ? await reviewHypervisors(ctx, scope, review)
        : groupObstructed((await readViewInStep(ctx, scope)).hypervisors);
    return {
      at,
      hypervisors: fleet.hypervisors.length,
      servers: fleet.servers.length,
      findings: await compute(AUDITOR, auditCloud, input),
      unasked: listUncheckedKinds(input),
      unpatched: obstructed.filter(needsSomebody),
      mismatches: await describeMismatches({ ...site, cloud }, fleet),
    };
  });
}

/** Returns the fleet or, if a cell does not respond, the names of that cell's hosts. */
async function tryReadFleet(cloud: Cloud): Promise<Fleet | { readonly silentHosts: readonly string[] }> {
  try {
    return await cloud.fleet();
  } catch (error) {
    if (error instanceof Error && 'silentHosts' in error && Array.isArray(error.silentHosts))
      return { silentHosts: error.silentHosts as string[] };
    throw error;
  }
}

async function readOrphanedAllocations(cloud: Cloud, fleet: Fleet): Promise<OrphanedAllocation[]> {
  const suspects = Map.groupBy(
    possibleOrphans(fleet, await cloud.bookings()),
    ({ hypervisor }) => hypervisor,
  );
  const found: OrphanedAllocation[] = [];
  for (const [name, suspectsOnHost] of suspects) {
    const servers = new Map<string, Awaited<ReturnType<Cloud['server']>>>();
    for (const { consumer } of suspectsOnHost) servers.set(consumer, await cloud.server(consumer));
    const occupancy = await cloud.occupancy(name);
    for (const suspect of suspectsOnHost) {
      const orphan = classifyOrphan(suspect, servers.get(suspect.consumer), occupancy);
      if (orphan !== undefined) found.push(orphan);
    }
  }
  return found;
}

/** Since when each resize has been waiting; the creation time of the server if Nova has no record of the resize. */
async function readResizeTimes(cloud: Cloud, { servers }: Fleet): Promise<Record<string, string>> {
  const since: Record<string, string> = {};
  for (const { id, status, createdAt } of servers) {
    if (status !== 'VERIFY_RESIZE') continue;
    const [resize] = (await cloud.migrations(id)).filter((migration) => migration.status === 'finished');
    since[id] = resize?.updatedAt ?? createdAt;
  }
  return since;
}

async function readMigrationTimes(cloud: Cloud, { servers }: Fleet): Promise<Record<string, string>> {
  const updated: Record<string, string> = {};
  for (const { id, status } of servers) {
    if (status !== 'MIGRATING' && status !== 'RESIZE') continue;
    const times = (await cloud.migrations(id)).map(({ updatedAt }) => Date.parse(updatedAt));
    if (times.length > 0) updated[id] = new Date(Math.max(...times)).toISOString();
  }
  return updated;
}
