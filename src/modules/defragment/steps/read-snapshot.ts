/**
 * Reads the fleet for a defragmentation run, and applies claims, reservations and the constraints learned from past
 * refusals.
 */

import { whyNotArmed } from '../../../common/dry-run.ts';
import { PermanentError } from '../../../common/errors.ts';
import { formatCount } from '../../../common/format.ts';
import type { StepScope } from '../../../core/context.ts';
import { keepEnabled } from '../../hypervisors/drain/targets/avoided-targets.ts';
import { readFailingTargets } from '../../hypervisors/drain/targets/steps/record-arrivals.ts';
import { findTrialTargets } from '../../hypervisors/drain/targets/trial-targets.ts';
import { readStoppedTargets } from '../../hypervisors/harm/breakers/steps/stopped-kernels.ts';
import { readMachines } from '../../hypervisors/harm/crashed-machines/steps/watch-machine.ts';
import { readReservations } from '../../hypervisors/machine/compute-service/steps/reserve.ts';
import { describeStop } from '../../hypervisors/names/breakers.ts';
import { canMoveOnlyOnce, type DrainPolicy } from '../../hypervisors/obstacles/servers/drain-policy.ts';
import type { Exclusions } from '../../hypervisors/planner/exclusions.ts';
import { listTrialGuests } from '../../hypervisors/planner/rings/trial-guests.ts';
import { readExclusions } from '../../hypervisors/planner/steps/read-exclusions.ts';
import { whyClaimed } from '../../hypervisors/tables/claims.ts';
import { isReserved, withoutReservations } from '../../hypervisors/tables/reservations.ts';
import { withRememberedKinds } from '../../hypervisors/tables/steps/read-kinds.ts';
import { readPlannedOutages } from '../../hypervisors/tables/steps/read-planned-outages.ts';
import { readUnrepaired } from '../../hypervisors/tables/steps/read-unrepaired.ts';
import type { Fleet, Hypervisor } from '../../openstack/fleet/cloud.ts';
import { tiedByAffinity } from '../../openstack/fleet/find-room.ts';
import type { FleetFile } from '../../openstack/fleet/fleet-file.ts';
import { snapshotOf, withinPhysicalMemory } from '../fleet-snapshot.ts';
import { type LearnedConstraints, learnConstraints } from '../learned-constraints.ts';
import { type DefragmentContext, snapshotRules } from './defragment-options.ts';
import { readKeptForImage } from './new-images.ts';
import { readPastMoves } from './past-moves.ts';

export interface FleetState {
  /** Hypervisors that this run has disabled count as enabled. */
  readonly fleet: Fleet;
  /** The same fleet in the format of the planner, with all constraints applied. */
  readonly file: FleetFile;
  readonly exclusions: Exclusions;
  /** Hypervisors that other runs keep empty for the campaign. */
  readonly keptByOthers: number;
  /** Aggregates and hypervisors that Nova keeps servers out of, learned from its refusals. */
  readonly avoided: readonly Avoided[];
}

/** `name` includes the type, as in `aggregate gpu`. */
type Avoided = { readonly name: string; readonly why: string };

/**
 * Call it inside a step. `stay`: reasons, by id, for further servers to stay, on top of the rules of the site, owners'
 * preferences and past refusals. With `sources`, only the servers on those hypervisors are listed again, and the others
 * only if they have changed. Throws a permanent error while Nova cannot tell where some servers are.
 */
export async function readSnapshot(
  ctx: DefragmentContext,
  scope: Pick<StepScope, 'now' | 'table'>,
  {
    stay = {},
    sources,
  }: { readonly stay?: Readonly<Record<string, string>>; readonly sources?: readonly string[] } = {},
): Promise<FleetState> {
  const exclusions = await readExclusions(ctx, scope);
  const liveFleet = await (sources === undefined ? ctx.cloud.fleet() : ctx.cloud.trackedFleet(sources));
  const unknownCount = liveFleet.servers.filter(({ status }) => status === 'UNKNOWN').length;
  if (unknownCount > 0)
    throw new PermanentError(
      `the state of ${formatCount(unknownCount, 'server')} is unknown, because a Nova cell is down. Run the job again when the cell is back`,
    );
  const reservations = await readReservations(scope);
  const isOurs = ({ name }: Hypervisor): boolean => reservations[name]?.run === ctx.runId;
  const reservedByOthers = liveFleet.hypervisors.filter(
    (host) => isReserved(reservations, host) && !isOurs(host) && !reservations[host.name]?.forRestarts,
  );
  const ownReservations = Object.fromEntries(
    Object.entries(reservations).filter(([, { run }]) => run === ctx.runId),
  );
  const fleet = await withRememberedKinds(scope, withoutReservations(liveFleet, ownReservations));
  // A job that is not armed at all still plans for all hypervisors, to show what it would do.
  const isUnarmedDryRun = !ctx.acting && ctx.armed === false;
  const armed = isUnarmedDryRun ? true : ctx.armed;
  const pastMoves = await readPastMoves(ctx, scope);
  const successfulMoves = pastMoves.filter(({ refused }) => refused === undefined);
  // Uses the same clock as the recorded moves.
  const datedFleet = { ...fleet, takenAt: scope.now().toISOString() };
  const rules = snapshotRules(ctx.options);
  const failing = ctx.options.coolDownHours > 0 ? await readFailingTargets(scope) : [];
  const learned = learnConstraints(pastMoves, { ...rules, hypervisors: liveFleet.hypervisors, failing });
  const held = await readHeldByRollout(scope, fleet);
  const keptForTrial = await readKeptForTrial(scope, fleet);
  const outages = await readPlannedOutages(scope);
  const limitedFleet = withinPhysicalMemory(datedFleet);
  const toFile = (keptForImage: Readonly<Record<string, string>>): FleetFile =>
    snapshotOf(limitedFleet, 'fleet', {
      ...rules,
      isolatedAggregates: [...rules.isolatedAggregates, ...Object.keys(learned.isolated)],
      whyLeft: ({ name, aggregates }) =>
        whyNotArmed(armed, aggregates) ??
        whyClaimed(exclusions.claims, name, exclusions) ??
        (outages.has(name) ? 'an outage is planned for it' : undefined) ??
        held.get(name) ??
        learned.closed[name],
      lastMoved: Object.fromEntries(successfulMoves.map(({ server, at }) => [server, at])),
      stay: {
        ...tiedByAffinity(liveFleet),
        ...keptForDrain(liveFleet, rules.policy),
        ...learned.stay,
        ...keptForTrial,
        ...keptForImage,
        ...stay,
      },
    }).fleet;
  const unlimited = toFile({});
  const keptForImage = await readKeptForImage(ctx, scope, { fleet, file: unlimited, exclusions });
  const file = Object.keys(keptForImage).length === 0 ? unlimited : toFile(keptForImage);
  return { fleet, file, exclusions, keptByOthers: reservedByOthers.length, avoided: avoidedBy(learned) };
}

/** The hypervisors that must get no further servers because of what they have done or may do, each with the reason. */
async function readHeldByRollout(
  scope: Pick<StepScope, 'now' | 'table'>,
  { hypervisors }: Fleet,
): Promise<Map<string, string>> {
  const { beyondRing } = findTrialTargets(await readMachines(scope), scope.now().getTime());
  const held = new Map(beyondRing.map((name) => [name, 'its kernel is still on trial on other hypervisors']));
  for (const [name, stop] of Object.entries(await readStoppedTargets(scope)))
    held.set(name, 'breaker' in stop && stop.breaker ? describeStop(stop.breaker) : 'its update is stopped');
  for (const name of keepEnabled(await readUnrepaired(scope), hypervisors))
    held.set(name, 'it has failed, and its checks have not shown a repair');
  return held;
}

async function readKeptForTrial(
  scope: Pick<StepScope, 'now' | 'table'>,
  fleet: Fleet,
): Promise<Record<string, string>> {
  const guests = listTrialGuests(fleet, await readMachines(scope), scope.now().getTime());
  return Object.fromEntries(
    guests.map(({ id }) => [id, 'the trial of a new kernel needs it on its hypervisor']),
  );
}

function keptForDrain({ servers }: Fleet, policy: DrainPolicy): Record<string, string> {
  const paused = servers.filter((server) => canMoveOnlyOnce(server, policy));
  return Object.fromEntries(
    paused.map(({ id }) => [id, 'is paused, and its only safe migration is kept for a drain']),
  );
}

function avoidedBy({ isolated, closed }: LearnedConstraints): Avoided[] {
  const named = (kind: string, reasons: Readonly<Record<string, string>>): Avoided[] =>
    Object.entries(reasons).map(([name, why]) => ({ name: `${kind} ${name}`, why }));
  return [...named('aggregate', isolated), ...named('hypervisor', closed)];
}
