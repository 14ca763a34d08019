/** Adds each move or stop of a server to its history, and begins to watch a server that has moved. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { StepOptions } from '../../../../core/engine/job.ts';
import { describeStaleVolume } from '../../harm/describe-harm.ts';
import { recordFirstGuest } from '../../harm/lost-servers/steps/first-guest.ts';
import { beginSignCheck } from '../../harm/signs/steps/check-signs.ts';
import { readSignsBeforeWork } from '../../harm/signs/steps/read-signs.ts';
import { watchServer } from '../../harm/steps/find-harm.ts';
import { readComingImage, recordImageArrival } from '../../harm/trial/steps/record-image.ts';
import { patienceOf } from '../../names/patience.ts';
import { purposeOfRun } from '../../names/purpose.ts';
import { type ActScope, recordAct } from '../../obstacles/steps/record-act.ts';
import type { MoveDetails } from '../../tables/journaled-moves.ts';
import { SERVER_MOVES, type ServerMove, withMove } from '../../tables/servers.ts';
import type { Sign } from '../../tables/signs-of-life.ts';
import { changeServer } from '../../tables/steps/change-servers.ts';
import { countHostEvent } from '../../tables/steps/record-events.ts';
import type { GuestMove } from './guest.ts';

const VERBS = { live: 'Live-migrate', cold: 'Cold-migrate', stop: 'Shut down' };

export function moveDetails({ guest: { id, name, ramMb, by, isStopped }, from }: GuestMove): MoveDetails {
  return { id, name, ramMb, by, isStopped, source: from };
}

type StepResult = {
  readonly how: string;
  /** The hypervisor on which the server has arrived. */
  readonly to?: string;
  readonly inError?: true;
  readonly needsWatch?: true;
};

interface EndOfStep<Result> {
  readonly result: Result;
  readonly arrivedAt?: EpochMs | undefined;
  readonly signsBefore: readonly Sign[];
}

/**
 * Like `ctx.step`, for the step that moves or stops a guest. Adds what it did to the history of the server. `act` must
 * call `pointOfNoReturn` before each request.
 */
export function moveStep<Result extends StepResult>(
  ctx: Context<unknown>,
  move: GuestMove,
  options: StepOptions<Result> & Required<Pick<StepOptions<Result>, 'verify'>>,
  act: (scope: StepScope) => Promise<Result>,
): Promise<Result> {
  const verify = async (scope: StepScope) => {
    const verdict = await options.verify(scope);
    if (verdict.happened !== 'yes') return verdict;
    const result = verdict.value;
    const arrivedAt = result.to === undefined ? undefined : await readArrivalTime(ctx, scope, move);
    const signsBefore = await scope.baseline<Sign[]>(async () => []);
    return { ...verdict, value: await recordResult(ctx, scope, move, { result, arrivedAt, signsBefore }) };
  };
  const display = {
    label: `${VERBS[move.guest.by]} ${move.guest.name}`,
    phase: 'drain',
    details: moveDetails(move),
  };
  const patienceMs = patienceOf(ctx.runId);
  const stepOptions = { ...options, ...display, verify, patienceMs, hasPointOfNoReturn: true };
  return ctx.step<Result>(move.key, stepOptions, async (scope) => {
    const { guest, settings } = move;
    const signsBefore = await scope.baseline(async () =>
      settings.monitor === false || guest.isStopped ? [] : readSignsBeforeWork(ctx, scope, guest.id),
    );
    return recordResult(ctx, scope, move, { result: await act(scope), signsBefore });
  });
}

/** After an interruption, the server may have arrived hours ago. Its watch has to cover what has happened to it since. */
async function readArrivalTime(
  { cloud }: Context<unknown>,
  { since, now }: StepScope,
  { guest }: GuestMove,
): Promise<EpochMs | undefined> {
  const [latest] = await cloud.migrations(guest.id);
  if (latest === undefined) return undefined;
  // Nova's clock can differ from ours.
  return Math.min(Math.max(Date.parse(latest.updatedAt), since.getTime()), now().getTime());
}

/** Returns the result, with `needsWatch` set if the server must prove to be well before others follow it. */
async function recordResult<Result extends StepResult>(
  ctx: Context<unknown>,
  scope: StepScope,
  move: GuestMove,
  { result, arrivedAt, signsBefore }: EndOfStep<Result>,
): Promise<Result> {
  const { id, name, by, isStopped, wasPaused } = move.guest;
  const { how, to } = result;
  const isAsIntended = by === 'stop' ? how === 'stopping' || how === 'stopped' : how === 'moved';
  const ofStop = by === 'stop' ? { signsBefore, comingImage: await readComingImage(scope, move.from) } : {};
  if (isAsIntended) {
    await recordMove(ctx, scope, move, { how: by, to, endedAt: arrivedAt, ...ofStop });
    await changeServer(scope, id, { from: move.from, to }, ({ status }) => ({
      status: statusAfter(move, result, status),
      diskGb: move.guest.diskGb,
    }));
  }
  const hasArrivedRunning = to !== undefined && !isStopped;
  if (!hasArrivedRunning) return result;

  // The server has already moved, so the drain goes on even if Cinder cannot be asked.
  const staleVolumes = await ctx.cloud.volumesAttachedTwice(id).catch(() => []);
  for (const volume of staleVolumes) scope.log.warn(describeStaleVolume(volume, name), { server: name });
  const image = await recordImageArrival(ctx, scope, { from: move.from, to });
  const watched = { id, name, work: 'moved', hypervisor: to, image, wasPaused, staleVolumes } as const;
  watchServer(ctx, scope, watched, arrivedAt);
  const isFirstGuest = await recordFirstGuest(scope, to);
  const isRunning = !result.inError && !result.needsWatch && arrivedAt === undefined;
  const arrival = { id, isRestart: by === 'cold', isRunning, before: signsBefore };
  const mustAwaitSigns = await beginSignCheck(ctx, scope, move.settings, arrival);
  return isFirstGuest || mustAwaitSigns ? { ...result, needsWatch: true } : result;
}

/** The daemon's look may have stored the status that the server had during its move. */
function statusAfter({ guest }: GuestMove, { inError }: StepResult, before: string): string {
  if (inError) return 'ERROR';
  if (guest.by === 'stop' || guest.isStopped) return before === 'ERROR' ? before : 'SHUTOFF';
  return before === 'PAUSED' && guest.by === 'live' ? before : 'ACTIVE';
}

/** For use inside a step. */
export async function recordMove(
  ctx: Context<unknown>,
  scope: ActScope,
  { guest, from, forDrainOf = from }: GuestMove,
  {
    endedAt,
    ...result
  }: Pick<ServerMove, 'how' | 'to' | 'failedTo' | 'signsBefore' | 'comingImage'> & {
    readonly endedAt?: EpochMs | undefined;
  },
): Promise<void> {
  const { table, since, now } = scope;
  const times = { startedAt: since.getTime(), endedAt: endedAt ?? now().getTime() };
  const { id, name, isStopped } = guest;
  const [run, purpose] = [ctx.runId, purposeOfRun(ctx, forDrainOf)];
  const earlier = (await table(SERVER_MOVES).get(id)) ?? [];
  // A resumed run verifies its later moves again.
  const isKnown = earlier.some(
    (one) => one.run === run && one.how === result.how && one.startedAt === times.startedAt,
  );
  if (isKnown) return;
  table(SERVER_MOVES).set(
    id,
    withMove(earlier, { name, from, run, purpose, isStopped, ...result, ...times }),
  );
  const code = result.how === 'stop' ? 'shut-down' : 'moved-away';
  if (result.how !== 'failed') await recordAct(ctx, scope, from, { code, facts: { count: 1 }, purpose });
}

/** What became of a server that a run had asked to shut down. */
export type EndOfStop =
  /** `at` is Nova's time of the start. */
  | { readonly kind: 'running'; readonly at?: EpochMs | undefined }
  | { readonly kind: 'never stopped' }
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
  if (!('why' in end))
    await changeServer({ table, now }, id, { from: hypervisor }, () => ({ status: 'ACTIVE' }));
  const moves = (await table(SERVER_MOVES).get(id)) ?? [];
  const index = moves.findLastIndex(
    ({ how, from, run }) => how === 'stop' && from === hypervisor && run === stoppedBy,
  );
  // A server that has run again can lose power, and be started once more. That does not change its shutdown.
  if (index < 0 || moves[index]!.runningAt !== undefined) return;
  const at = now().getTime();
  table(SERVER_MOVES).set(id, completeStop(moves, index, end, at));
  if (end.kind === 'never stopped')
    await countHostEvent({ table }, hypervisor, {
      at,
      run: stoppedBy,
      code: 'shut-down',
      facts: { count: -1 },
    });
}

function completeStop(
  moves: readonly ServerMove[],
  index: number,
  end: EndOfStop,
  at: EpochMs,
): ServerMove[] {
  if (end.kind === 'never stopped') return moves.toSpliced(index, 1);
  if ('why' in end) return moves.with(index, { ...moves[index]!, notStarted: { ...end, at } });
  // Nova's clock may differ from ours.
  const runningAt = Math.min(at, Math.max(end.at ?? at, moves[index]!.endedAt));
  return moves.with(index, { ...moves[index]!, runningAt, notStarted: undefined });
}
