/** Checks that migrations are still valid just before they start, and collects the server details that they need. */

import { formatInstant } from '../../../common/format.ts';
import { serverName } from '../../../common/names.ts';
import type { StepScope } from '../../../core/context.ts';
import type { Guest } from '../../hypervisors/drain/steps/guest.ts';
import { clusterOf } from '../../hypervisors/obstacles/servers/cluster-members.ts';
import { type Exclusions, whyNothingMayMove } from '../../hypervisors/planner/exclusions.ts';
import { readExclusions } from '../../hypervisors/planner/steps/read-exclusions.ts';
import { BANDWIDTH } from '../../hypervisors/tables/bandwidth.ts';
import { usualSpeed } from '../../openstack/fleet/bandwidth.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { PlannedMove } from '../defragment-plan.ts';
import {
  type RevalidatedWave,
  type RevalidateWaveInput,
  revalidateWave,
  whyDone,
} from '../revalidate-wave.ts';
import type { DefragmentContext } from './defragment-options.ts';
import type { NightResult } from './night-result.ts';
import { readSnapshot } from './read-snapshot.ts';

type RejectedServer = { readonly id: string; readonly name: string; readonly why: string };

export type CheckedMoves = {
  readonly guests: readonly Guest[];
  /** Servers that no longer have to move. */
  readonly dropped: readonly RejectedServer[];
  /** Servers whose moves must not start. */
  readonly misfits: readonly RejectedServer[];
  /** Why no move is started at all, or null. */
  readonly stopped: string | null;
  /** ISO 8601 in UTC. */
  readonly at: string;
};

export interface CheckMovesInput {
  /** Names this group of moves in the step key, as in `turn 1.3`. */
  readonly turn: string;
  /** The moves that may start now according to their order. */
  readonly moves: readonly PlannedMove[];
  /** Remaining moves up to the current wave. If given, the whole fleet is checked, else only each server. */
  readonly fleetCheck?: Pick<RevalidateWaveInput, 'waves' | 'underWay' | 'next'>;
  /** When all hypervisors must be back in service. */
  readonly until: string;
}

const CHECK_TIMEOUT_MS = 15 * 60_000;

/** Checks the moves against the current state of the cloud. */
export async function checkMoves(
  ctx: DefragmentContext,
  { turn, moves, fleetCheck, until }: CheckMovesInput,
  night: Pick<NightResult, 'reasonsToStay'>,
): Promise<CheckedMoves> {
  return ctx.step<CheckedMoves>(
    `check ${turn}`,
    { effect: 'read', timeoutMs: CHECK_TIMEOUT_MS, label: 'Check that the next migrations are still valid' },
    async (scope) => {
      const { servers, exclusions, dropped, misfits } =
        fleetCheck === undefined
          ? await checkEachServer(ctx, scope, moves)
          : await checkFleet(ctx, scope, { fleetCheck, night });
      const rejectedIds = new Set([...dropped, ...misfits].map(({ id }) => id));
      const speeds = new Map(await scope.table(BANDWIDTH).all());
      const guests = [];
      for (const { server, from, to } of moves.filter(({ server }) => !rejectedIds.has(server))) {
        const speed = usualSpeed(speeds.get(from) ?? [], ctx.options.mbPerSecond);
        guests.push(await asGuest(ctx, servers.get(server)!, { to, speed }));
      }
      const whyTooLate = `all hypervisors had to be back in service by ${formatInstant(new Date(until), ctx.zone ?? 'UTC')}`;
      const stopped = scope.now() < new Date(until) ? (whyNothingMayMove(exclusions) ?? null) : whyTooLate;
      return { guests, dropped, misfits, stopped, at: scope.now().toISOString() };
    },
  );
}

interface CheckedState extends Pick<CheckedMoves, 'dropped' | 'misfits'> {
  readonly servers: ReadonlyMap<string, Server>;
  readonly exclusions: Exclusions;
}

async function checkFleet(
  ctx: DefragmentContext,
  scope: StepScope,
  {
    fleetCheck,
    night,
  }: {
    readonly fleetCheck: NonNullable<CheckMovesInput['fleetCheck']>;
    readonly night: Pick<NightResult, 'reasonsToStay'>;
  },
): Promise<CheckedState> {
  const sources = [...new Set(fleetCheck.waves.flat().map(({ from }) => from))];
  const { fleet, file, exclusions } = await readSnapshot(ctx, scope, {
    stay: night.reasonsToStay(),
    sources,
  });
  const { parallel, outPerHypervisor, inPerHypervisor, coolDownHours } = ctx.options;
  const limits = { parallel, outPerHypervisor, inPerHypervisor, coolDownHours };
  const { dropped, misfits } = revalidateWave(file, { ...fleetCheck, limits });
  const servers = new Map(fleet.servers.map((server) => [server.id, server]));
  return {
    servers,
    exclusions,
    dropped: withServerNames(dropped, servers),
    misfits: withServerNames(misfits, servers),
  };
}

/** Room was checked before; this checks only that the servers still exist and run on their source. */
async function checkEachServer(
  ctx: DefragmentContext,
  scope: StepScope,
  moves: readonly PlannedMove[],
): Promise<CheckedState> {
  const exclusions = await readExclusions(ctx, scope);
  const servers = new Map<string, Server>();
  const dropped: RevalidatedWave['dropped'][number][] = [];
  for (const move of moves) {
    const server = await ctx.cloud.server(move.server);
    if (server !== undefined) servers.set(server.id, server);
    const why = whyDone(server, move);
    if (why !== undefined) dropped.push({ server: move.server, why });
  }
  return { servers, exclusions, dropped: withServerNames(dropped, servers), misfits: [] };
}

function withServerNames(
  rejected: RevalidatedWave['dropped'],
  servers: ReadonlyMap<string, Server>,
): RejectedServer[] {
  return rejected.map(({ server, why }) => {
    const known = servers.get(server);
    return { id: server, name: known === undefined ? server : serverName(known), why };
  });
}

async function asGuest(
  { cloud, options }: DefragmentContext,
  server: Server,
  { to, speed }: { readonly to: string; readonly speed: number },
): Promise<Guest> {
  const { id, name, size } = server;
  const [latest] = await cloud.migrations(id);
  return {
    id,
    name,
    ramMb: size.ramMb,
    diskGb: size.diskGb,
    newest: latest?.id ?? null,
    by: 'live',
    wasPaused: server.isGuestPaused,
    action: null,
    cluster: clusterOf(server, options.classes) ?? null,
    target: to,
    mbPerSecond: speed,
  };
}
