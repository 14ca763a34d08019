/** Reads the cloud and its hosts and runs the audit on them. Changes nothing. */

import { type EpochMs, formatInstants } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { ORPHANS } from '../../../../core/engine/runs/orphan.ts';
import type { Cloud, Fleet } from '../../../openstack/fleet/cloud.ts';
import {
  classifyOrphan,
  type OrphanedAllocation,
  possibleOrphans,
} from '../../../openstack/fleet/orphaned-allocations.ts';
import { lastUpdateOf } from '../../../openstack/fleet/record-times.ts';
import { reviewHypervisors } from '../../campaign/planning/steps/review-hypervisors.ts';
import { cloudForRules } from '../../options/rule-references.ts';
import { armedAsInDryRun } from '../../options/settings-fingerprints.ts';
import { readCampaignSite } from '../../options/site-rules.ts';
import { describeMismatches } from '../../options/steps/warn-of-mismatches.ts';
import { needsSomebody } from '../../outlook/fleet/obstacles.ts';
import { groupObstructed, OBSTRUCTED_INSTANTS, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import { readViewInStep } from '../../outlook/fleet/steps/read-view.ts';
import { CLAIMS } from '../../tables/claims.ts';
import { listOrphanedChanges } from '../../tables/hand-back.ts';
import { holdSource, readHolds } from '../../tables/read-holds.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { auditCloud, cellDownFinding, listUncheckedKinds, uncheckedWithoutCell } from '../audit.ts';
import type { AuditFinding } from '../audit-finding.ts';
import type { AuditInput } from '../audit-input.ts';
import type { Audit } from '../compare-audits.ts';

const AUDITOR = import.meta.resolve('../audit.ts');
const AUDIT_TIMEOUT_MS = 60 * 60_000;

/** An audit before it has been compared with the previous one. */
export type UndatedAudit = Omit<Audit, 'findings' | 'gone'> & { readonly findings: readonly AuditFinding[] };

export type HostAnswers = Pick<AuditInput, 'needs' | 'whyHostsUnchecked'>;

/** If a cell does not respond, that is the only finding. */
export async function runAudit(ctx: Context<unknown>, answers: HostAnswers): Promise<UndatedAudit> {
  const site = readCampaignSite(ctx);
  const cloud = cloudForRules(ctx.cloud, site.options);
  const { projects, classes, allow, movable, owners, waitDays, self } = site.options;
  const policy = { projects, classes, allow, movable, owners, waitDays, self, ownServer: ctx.ownServer };
  const options = { effect: 'read', timeoutMs: AUDIT_TIMEOUT_MS, label: 'Audit the cloud' } as const;
  return ctx.step<UndatedAudit>('look', options, async (scope) => {
    const at = scope.now().toISOString();
    const fleet = await tryReadFleet(cloud);
    if ('silentHosts' in fleet) {
      const findings = [cellDownFinding(fleet.silentHosts)];
      return { at, hypervisors: 0, servers: 0, findings, unasked: uncheckedWithoutCell() };
    }
    const input = { fleet, policy, ...answers, ...(await readAuditFacts(cloud, scope, fleet)) };
    const obstructed = await findObstructed(ctx, scope, answers);
    return {
      at,
      hypervisors: fleet.hypervisors.length,
      servers: fleet.servers.length,
      findings: await scope.compute(AUDITOR, auditCloud, input),
      unasked: listUncheckedKinds(input),
      unpatched: formatInstants(obstructed.filter(needsSomebody), OBSTRUCTED_INSTANTS),
      mismatches: await describeMismatches({ ...site, cloud }, fleet),
    };
  });
}

async function readAuditFacts(cloud: Cloud, scope: StepScope, fleet: Fleet) {
  const { table } = scope;
  return {
    fleetReadAt: Date.parse(fleet.takenAt),
    orphanedAllocations: await readOrphanedAllocations(cloud, fleet),
    resizedAt: await readResizeTimes(cloud, fleet),
    migrationUpdatedAt: await readMigrationTimes(cloud, fleet),
    reboots: Object.fromEntries(await table(REBOOTS).all()),
    ...(await readHolds(holdSource(scope), fleet.hypervisors)),
    orphanedHypervisors: listOrphanedChanges((await table(ORPHANS).all()).values()).map(
      ({ hypervisor }) => hypervisor,
    ),
    claims: Object.fromEntries(await table(CLAIMS).all()),
  };
}

/** Finds the hypervisors with obstacles as a dry run would. Without answers of the hosts, the stored obstacles count. */
async function findObstructed(
  ctx: Context<unknown>,
  scope: StepScope,
  { needs, whyHostsUnchecked }: HostAnswers,
): Promise<readonly Obstructed[]> {
  if (whyHostsUnchecked !== undefined) return groupObstructed((await readViewInStep(ctx, scope)).hypervisors);
  const site = readCampaignSite(ctx);
  return reviewHypervisors(ctx, scope, { site: { ...site, armed: armedAsInDryRun(site.armed) }, needs });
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
async function readResizeTimes(cloud: Cloud, { servers }: Fleet): Promise<Record<string, EpochMs>> {
  const since: Record<string, EpochMs> = {};
  for (const { id, status, createdAt } of servers) {
    if (status !== 'VERIFY_RESIZE') continue;
    const [resize] = (await cloud.migrations(id)).filter((migration) => migration.status === 'finished');
    since[id] = Date.parse(resize?.updatedAt ?? createdAt);
  }
  return since;
}

async function readMigrationTimes(cloud: Cloud, { servers }: Fleet): Promise<Record<string, EpochMs>> {
  const updated: Record<string, EpochMs> = {};
  for (const { id, status } of servers) {
    if (status !== 'MIGRATING' && status !== 'RESIZE') continue;
    const times = (await cloud.migrations(id)).map(lastUpdateOf);
    if (times.length > 0) updated[id] = Math.max(...times);
  }
  return updated;
}
