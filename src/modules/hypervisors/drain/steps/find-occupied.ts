/**
 * Finds the hypervisors that would not be empty after a drain, because of a stuck migration or a guest that Nova does not
 * know. The check is the one with which a drain begins. It takes several calls, so it is applied only to suspects.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Clients, StepScope } from '../../../../core/context.ts';
import type { Fleet, Migration } from '../../../openstack/fleet/cloud.ts';
import { isAtRest, outlastsDrain, whyCannotBeEmptied } from '../../machine/is-empty.ts';
import { askGuests } from '../../machine/probes/steps/ask-host.ts';
import type { Reason } from '../../names/reason.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { readStaleRecords } from './check-stale-records.ts';

type Needs = Readonly<Record<string, RebootNeed>>;

interface Search {
  readonly fleet: Fleet;
  readonly listDomains: string;
}

/** Returns the needs with `wasOccupied` set on those hypervisors. Asks Nova for the open migrations of the cloud. */
export async function markOccupied(
  ctx: Clients,
  scope: StepScope,
  { needs, ...search }: Search & { readonly needs: Needs },
): Promise<Needs> {
  const { fleet } = search;
  const needingReboot = inService(fleet).filter((name) => needs[name]?.need === 'yes');
  if (needingReboot.length === 0) return needs;
  const withStuckMigration = await readHostsOfStuckMigrations(ctx, fleet, scope.now().getTime());
  const runningByHost = Map.groupBy(
    fleet.servers.filter((server) => !isAtRest(server)),
    ({ hypervisor }) => hypervisor,
  );
  const hasUnknownGuest = (name: string) =>
    countGuestsOnHost(needs[name]) > (runningByHost.get(name)?.length ?? 0);
  const suspects = needingReboot.filter((name) => withStuckMigration.has(name) || hasUnknownGuest(name));
  const found = await findOccupied(ctx, scope, { ...search, suspects });
  const marked = Object.entries(needs).map(([name, need]) => [
    name,
    name in found ? { ...need, wasOccupied: true } : need,
  ]);
  return Object.fromEntries(marked);
}

async function readHostsOfStuckMigrations({ cloud }: Clients, fleet: Fleet, now: EpochMs) {
  // An error is ignored here, because the drain repeats this check and reports it.
  const open = await cloud.openMigrations().catch(() => []);
  const stuck = withoutResizes(open, fleet).filter((migration) => outlastsDrain(migration, now));
  return new Set(stuck.flatMap(({ from, to }) => [from, to]));
}

/** The number that the host itself has given, when it was asked whether it needs a reboot. */
function countGuestsOnHost(need: RebootNeed | undefined): number {
  return need?.need === 'yes' ? (need.guests ?? 0) : 0;
}

/** Returns the reason for each of the suspects that would stay occupied. */
export async function findOccupied(
  ctx: Clients,
  { signal }: StepScope,
  { suspects, ...search }: Search & { readonly suspects: readonly string[] },
): Promise<Record<string, Reason>> {
  const found: Record<string, Reason> = {};
  for (const name of new Set(suspects).intersection(new Set(inService(search.fleet)))) {
    // One hypervisor must not prevent the plan. Its drain applies the same check, and reports the error.
    const seen = await readOccupation(ctx, name, { ...search, signal }).catch(() => undefined);
    signal.throwIfAborted();
    // A host that does not answer has shown no guest.
    const finding = seen?.hasAnswered ? seen.finding : undefined;
    if (finding !== undefined) found[name] = { code: 'occupied', facts: { finding } };
  }
  return found;
}

/** Leaves out disabled hypervisors, because they may be in the middle of a drain. */
function inService({ hypervisors }: Fleet): string[] {
  return hypervisors.flatMap(({ name, up, disabled }) => (up && disabled === undefined ? [name] : []));
}

interface Question {
  readonly fleet: Pick<Fleet, 'servers'>;
  readonly listDomains: string;
  readonly signal: AbortSignal;
}

export async function whyOccupied(
  ctx: Clients,
  name: string,
  question: Question,
): Promise<string | undefined> {
  return (await readOccupation(ctx, name, question)).finding;
}

async function readOccupation(
  ctx: Clients,
  name: string,
  { fleet, listDomains, signal }: Question,
): Promise<{ finding: string | undefined; hasAnswered: boolean }> {
  const staleRecords = (await readStaleRecords(ctx.cloud, name)).map(({ key }) => key);
  const reported = await ctx.cloud.occupancy(name);
  const occupancy = { ...reported, migrations: withoutResizes(reported.migrations, fleet) };
  const host = await askGuests(ctx, name, listDomains, signal);
  const finding = whyCannotBeEmptied(
    { occupancy, host, staleRecords },
    reported.servers.filter((row) => !isAtRest(row)),
  );
  return { finding, hasAnswered: host.known };
}

/** A resize that is waiting for its owner is an obstacle of its own. */
function withoutResizes(migrations: readonly Migration[], { servers }: Pick<Fleet, 'servers'>): Migration[] {
  const unconfirmed = new Set(servers.flatMap(({ id, status }) => (status === 'VERIFY_RESIZE' ? [id] : [])));
  return migrations.filter(({ serverId, status }) => status !== 'finished' || !unconfirmed.has(serverId));
}
