/** Checks which moves of a plan are still valid on the current fleet, up to the wave that is about to start. */
import { decideDrain } from '../hypervisors/obstacles/servers/drain-policy.ts';
import type { FleetFile, FleetHypervisor, FleetServer } from '../openstack/fleet/fleet-file.ts';
import type { PlannedMove } from './defragment-plan.ts';
import { withoutResting } from './fleet-snapshot.ts';
import { openReplay, replayWave, type WaveLimits } from './plan-replay.ts';

type RejectedMove = { readonly server: string; readonly why: string };

export type RevalidatedWave = {
  /** Moves that are still allowed, of any wave. */
  readonly moves: readonly PlannedMove[];
  /** Moves no longer needed: the server is gone, stopped, or on another hypervisor. */
  readonly dropped: readonly RejectedMove[];
  /** Moves that must not start, so the rest has to be planned again. */
  readonly misfits: readonly RejectedMove[];
};

export interface RevalidateWaveInput {
  /** Incomplete moves by wave; the last wave is about to start. */
  readonly waves: readonly (readonly PlannedMove[])[];
  /** The moves among them that are in progress and occupy both hosts. */
  readonly underWay?: readonly PlannedMove[];
  /** The following wave. */
  readonly next: readonly PlannedMove[];
  readonly limits: WaveLimits;
}

/** Checks each move by the same rules as `checkPlan`; `seen` is a fresh snapshot. */
export function revalidateWave(
  seen: FleetFile,
  { waves, underWay = [], next, limits }: RevalidateWaveInput,
): RevalidatedWave {
  const going = new Set(underWay);
  const servers = new Map(seen.servers.map((server) => [server.id, server]));
  const dropped: RejectedMove[] = [];
  const onTheWay = new Set<string>();
  let left = waves.map((wave) =>
    wave.filter((move) => {
      const { server } = move;
      // A later move of the same server cannot be checked before the earlier one has ended.
      const why = going.has(move) || onTheWay.has(server) ? undefined : whyDone(servers.get(server), move);
      if (why === undefined) onTheWay.add(server);
      else dropped.push({ server, why });
      return why === undefined;
    }),
  );
  const fleet = withoutResting(asBefore(seen, underWay));
  const misfits: RejectedMove[] = [];
  for (;;) {
    const bad = misfitsOf(fleet, left, { next, limits, going });
    if (bad.size === 0) return { moves: left.flat().filter((move) => !going.has(move)), dropped, misfits };
    misfits.push(...[...bad].map(([{ server }, why]) => ({ server, why })));
    left = left.map((wave) => wave.filter((move) => !bad.has(move)));
  }
}

/** Invalid moves of the first wave that has any. If the wave as a whole is invalid, all its waiting moves. */
function misfitsOf(
  fleet: FleetFile,
  waves: RevalidateWaveInput['waves'],
  {
    next,
    limits,
    going,
  }: Pick<RevalidateWaveInput, 'next' | 'limits'> & { readonly going: ReadonlySet<PlannedMove> },
): ReadonlyMap<PlannedMove, string> {
  const replay = openReplay(fleet);
  for (const [w, wave] of waves.entries()) {
    const complaints = replayWave(replay, wave, limits, waves[w + 1] ?? next);
    const waiting = wave.filter((move) => !going.has(move));
    const against = new Map(complaints.flatMap(({ move, why }) => (move ? [[move, why] as const] : [])));
    const general = complaints.find(({ move }) => move === undefined)?.why;
    const bad = waiting.flatMap((move) => {
      const why = against.get(move) ?? (against.size === 0 ? general : undefined);
      return why === undefined ? [] : [[move, why] as const];
    });
    if (bad.length > 0) return new Map(bad);
  }
  return new Map();
}

/** Why the move is no longer needed; undefined if it still is. */
export function whyDone(
  server: Pick<FleetServer, 'hypervisor' | 'status'> | undefined,
  { from }: PlannedMove,
): string | undefined {
  if (server === undefined) return 'the server no longer exists';
  if (server.hypervisor !== from) return `the server is now on ${server.hypervisor}`;
  const { does } = decideDrain({ status: server.status, locked: false });
  return does === 'stays' ? 'the server is no longer running' : undefined;
}

/** Puts migrating servers on their source and frees the other host: the replay occupies it again. */
function asBefore(seen: FleetFile, underWay: readonly PlannedMove[]): FleetFile {
  const moveOf = new Map(underWay.map((move) => [move.server, move]));
  const booked = new Map<string, FleetServer[]>();
  const servers = seen.servers.map((server) => {
    const move = moveOf.get(server.id);
    if (move === undefined || ![move.from, move.to].includes(server.hypervisor)) return server;
    const other = server.hypervisor === move.to ? move.from : move.to;
    booked.set(other, [...(booked.get(other) ?? []), server]);
    return { ...server, hypervisor: move.from };
  });
  const hypervisors = seen.hypervisors.map((one) => (booked.get(one.name) ?? []).reduce(unbooked, one));
  return { ...seen, servers, hypervisors };
}

/** A snapshot shows the other host of a migration as resources that are reserved there. */
function unbooked(one: FleetHypervisor, { vcpus, ramMb, diskGb, extra }: FleetServer): FleetHypervisor {
  return {
    ...one,
    reservedVcpus: Math.max(0, one.reservedVcpus - vcpus),
    reservedRamMb: Math.max(0, one.reservedRamMb - ramMb),
    reservedDiskGb: Math.max(0, one.reservedDiskGb - diskGb),
    extra: one.extra.map((total, r) => total + (extra[r] ?? 0)),
  };
}
