/** Adds each move or stop of a server to its history, and begins to watch a server that has moved. */
import type { Context, StepScope } from '../../../../core/context.ts';
import type { StepOptions } from '../../../../core/engine/job.ts';
import { LAST_MOVES, SERVER_MOVES, type ServerMove, withMove } from '../../tables/servers.ts';
import { describeStaleVolume } from '../harm/describe-harm.ts';
import { watchServer } from '../harm/steps/find-harm.ts';
import { recordFirstGuest } from '../harm/steps/first-guest.ts';
import type { MoveDetails } from '../story-moves.ts';
import type { GuestMove } from './guest.ts';

const VERBS = { live: 'Live-migrate', cold: 'Cold-migrate', stop: 'Shut down' };

export function moveDetails({ guest: { id, name, ramMb, by }, from }: GuestMove): MoveDetails {
  return { id, name, ramMb, by, source: from };
}

/** Like `ctx.step`, for the step that moves or stops a guest. Adds what it did to the history of the server. */
export function moveStep<Ended extends { readonly how: string; readonly to?: string }>(
  ctx: Context<unknown>,
  move: GuestMove,
  options: StepOptions<Ended> & Required<Pick<StepOptions<Ended>, 'verify'>>,
  act: (scope: StepScope) => Promise<Ended>,
): Promise<Ended> {
  const { id, name, by, isStopped, wasPaused } = move.guest;
  const recordResult = async (scope: StepScope, ended: Ended): Promise<Ended> => {
    const { how, to } = ended;
    // A server that was deleted or left alone gets no entry in its history.
    const intended = by === 'stop' ? ['stopping', 'stopped'] : ['moved'];
    if (intended.includes(how)) await recordMove(ctx, scope, move, { how: by, to });
    const hasArrivedRunning = to !== undefined && !isStopped;
    if (!hasArrivedRunning) return ended;
    // The server has already moved, so the drain goes on even if Cinder cannot be asked.
    const staleVolumes = await ctx.cloud.volumesAttachedTwice(id).catch(() => []);
    for (const volume of staleVolumes) scope.log.warn(describeStaleVolume(volume, name), { server: name });
    watchServer(ctx, scope, { id, name, work: 'moved', hypervisor: to, wasPaused, staleVolumes });
    const isFirstGuest = await recordFirstGuest(scope, to);
    return isFirstGuest ? { ...ended, needsWatch: true } : ended;
  };
  const verify = async (scope: StepScope) => {
    const verdict = await options.verify(scope);
    if (verdict.happened !== 'yes') return verdict;
    return { ...verdict, value: await recordResult(scope, verdict.value) };
  };
  const display = { label: `${VERBS[by]} ${name}`, phase: 'drain', details: moveDetails(move) };
  return ctx.step<Ended>(move.key, { ...options, ...display, verify }, async (scope) =>
    recordResult(scope, await act(scope)),
  );
}

/** For use inside a step. */
export async function recordMove(
  { runId: run }: Context<unknown>,
  { table, since, now }: Pick<StepScope, 'table' | 'since' | 'now'>,
  { guest: { id, name, isStopped }, from }: GuestMove,
  result: Pick<ServerMove, 'how' | 'to'>,
): Promise<void> {
  const times = { startedAt: since.getTime(), endedAt: now().getTime() };
  if (result.to !== undefined)
    for (const host of [from, result.to]) table(LAST_MOVES).set(host, times.endedAt);
  const earlier = (await table(SERVER_MOVES).get(id)) ?? [];
  table(SERVER_MOVES).set(id, withMove(earlier, { name, from, run, isStopped, ...result, ...times }));
}

/** What became of a server that a run had asked to shut down. */
export type EndOfStop =
  | { readonly kind: 'running' | 'never stopped' }
  | { readonly kind: 'failed' | 'left'; readonly why: string };

/** Completes the entry that the run `stoppedBy` has made in the history of the server, if there is one. */
export async function recordEndOfStop(
  { table, now }: Pick<StepScope, 'table' | 'now'>,
  {
    id,
    hypervisor,
    stoppedBy,
  }: { readonly id: string; readonly hypervisor: string; readonly stoppedBy: string },
  end: EndOfStop,
): Promise<void> {
  const moves = (await table(SERVER_MOVES).get(id)) ?? [];
  const index = moves.findLastIndex(
    ({ how, from, run }) => how === 'stop' && from === hypervisor && run === stoppedBy,
  );
  if (index < 0) return;
  const at = now().getTime();
  const outcome = 'why' in end ? { notStarted: { ...end, at } } : { runningAt: at, notStarted: undefined };
  const completed =
    end.kind === 'never stopped'
      ? moves.toSpliced(index, 1)
      : moves.with(index, { ...moves[index]!, ...outcome });
  table(SERVER_MOVES).set(id, completed);
}
