/** Chooses targets for migrations where the scheduler should not, and makes cluster members wait for each other. */
import type { Context } from '../../../context.ts';
import type { Fleet } from '../../fleet/cloud.ts';
import { findRoom } from '../../fleet/find-room.ts';
import type { MigrationRules } from '../../fleet/migration-compatibility.ts';
import { whyMustWait } from '../cluster-members.ts';
import type { DrainPolicy } from '../drain-policy.ts';
import type { Guest, MoveScope } from './guest.ts';

export interface TargetSettings extends DrainPolicy, MigrationRules {
  /** Hypervisors about to be drained themselves. Guests sent there would move twice. */
  readonly avoid: readonly string[];
}

/**
 * Targets by server id, chosen so that no guest moves twice: for all of them together if they fit on hypervisors that
 * are not about to be drained, otherwise for those that fit. The scheduler chooses for the rest. Reads the fleet once,
 * or not at all if there is nothing to avoid.
 */
export async function chooseTargets(
  { cloud, options }: Context<TargetSettings>,
  ids: readonly string[],
  from: string,
): Promise<ReadonlyMap<string, string>> {
  if (options.avoid.length === 0 || ids.length === 0) return new Map();
  const fleet = await cloud.fleet();
  const not = soonDrained(fleet, options.avoid);
  if (not.length === 0) return new Map();
  const question = { from, not, reach: options };
  const together = placesFor(fleet, ids, question);
  if (together.size > 0) return together;
  return new Map(ids.flatMap((id) => [...placesFor(fleet, [id], question)]));
}

/** A hypervisor with room for it, excluding `tried`, and if possible those about to be drained. */
export async function chooseAnother(
  { cloud, options }: Context<TargetSettings>,
  { id }: Pick<Guest, 'id'>,
  { from, tried }: { readonly from: string; readonly tried: readonly string[] },
): Promise<string | undefined> {
  const fleet = await cloud.fleet();
  const soon = soonDrained(fleet, options.avoid);
  const place = (not: readonly string[]) => placesFor(fleet, [id], { from, not, reach: options }).get(id);
  return place([...tried, ...soon]) ?? place(tried);
}

function soonDrained({ hypervisors }: Fleet, avoid: readonly string[]): string[] {
  return hypervisors
    .filter(({ name, up, disabled }) => avoid.includes(name) && up && disabled === undefined)
    .map(({ name }) => name);
}

/** Empty unless all of them fit. */
function placesFor(
  fleet: Fleet,
  ids: readonly string[],
  {
    from,
    not,
    reach,
  }: { readonly from: string; readonly not: readonly string[]; readonly reach: MigrationRules },
): ReadonlyMap<string, string> {
  const servers = fleet.servers.filter(({ id }) => ids.includes(id));
  const source = fleet.hypervisors.find(({ name }) => name === from);
  if (source === undefined) return new Map();
  const hypervisors = fleet.hypervisors.filter(({ name }) => !not.includes(name));
  const room = findRoom({ ...fleet, hypervisors }, source, servers, reach);
  return room.found ? room.places : new Map();
}

/** The whole fleet is read once per this many polls of a single server. */
const POLLS_PER_FLEET_READ = 15;

/**
 * Returns a function that says why the guest must wait for other members of its cluster; undefined when it may go. A
 * refusal is cached for a while, because checking reads all servers.
 */
export function turnOf(
  { cloud, options }: Context<DrainPolicy & { readonly pollMs: number }>,
  { id, cluster }: Pick<Guest, 'id' | 'cluster'>,
  scope: Pick<MoveScope, 'now'>,
): () => Promise<string | undefined> {
  let refusal: { readonly why: string; readonly untilMs: number } | undefined;
  return async () => {
    if (cluster === null) return undefined;
    const nowMs = scope.now().getTime();
    if (refusal !== undefined && nowMs < refusal.untilMs) return refusal.why;
    const { servers } = await cloud.fleet();
    const server = servers.find((each) => each.id === id);
    const why = server && whyMustWait(server, servers, options.classes);
    refusal = why === undefined ? undefined : { why, untilMs: nowMs + POLLS_PER_FLEET_READ * options.pollMs };
    return why;
  };
}
