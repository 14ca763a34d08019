/**
 * Compares what ended runs have left behind with what Nova shows now: hand-back files, failures under "Needs attention",
 * and hypervisors that the views call disabled. Whatever a person has put right since then is no longer shown.
 */

import { memoize } from '../../../common/memoize.ts';
import { timestampForId } from '../../../common/run-names.ts';
import { DAY_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { Orphan } from '../../../core/engine/runs/orphan.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { handbackDir, readHandback } from '../../../core/installation/handback.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { mayDrain } from '../../openstack/fleet/may-drain.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { DRAIN_JOB, RESET_JOB, RETURN_JOB, WATCH_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import type { PrecautionDetails } from '../names/precaution.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { CONTROLLERS } from '../tables/controllers.ts';
import { erasureInFile, isDisabledBy } from '../tables/disable-reason.ts';
import { ERASURES, mayBeErased } from '../tables/erasures.ts';
import { listOrphanedChanges, type OrphanedChange, PIN_SUBJECT } from '../tables/hand-back.ts';
import { holderOf } from '../tables/holder.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';
import { MAINTENANCES } from '../tables/maintenances.ts';
import { type HoldSource, isHeldByRow, isStillHeld, readHolds } from '../tables/read-holds.ts';
import { REBOOTS } from '../tables/reboots.ts';
import { isLeftOffBy, SERVER_MOVES } from '../tables/servers.ts';
import { isCampaignScheduled } from './arming.ts';
import type { Due, Watch } from './watch-loop.ts';

/** Nova's disable reasons, by hypervisor. One that has left Nova has none, like one in service. */
type AskReasons = () => ReturnType<Cloud['disableReasons']>;

/** These jobs work on one hypervisor on request, so no later run ends their failures. */
const JOBS_ON_REQUEST = new Set([DRAIN_JOB, RETURN_JOB, RESET_JOB]);
/** Somebody may be counting on a drain that has not happened, although its hypervisor needs no repair. */
const UNDONE_DRAIN_SHOWN_MS = DAY_MS;

export function leftoverWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  /** An epoch lasts until an operator accepts that Redis has lost data. */
  let searchedEpoch: string | undefined;

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const { epoch } = engine();
    let reasons: ReturnType<AskReasons> | undefined;
    const askReasons = () => (reasons ??= clientsOf(RETURN_JOB).cloud.disableReasons());
    // These are read first. Otherwise a hypervisor that a run changes meanwhile would seem to disagree with them.
    const allFiles = await readHandback(handbackDir(config.stateDir));
    yield* findEndedPins(engine(), allFiles);
    const files = listOrphanedChanges(allFiles);
    const leftovers: OrphanedChange[] = [];
    for (const file of files)
      if (await hasLeftBehind(engine(), file.run, file.hypervisor)) leftovers.push(file);
    const failures = await listFailures(engine(), now);
    const disabled = isCampaignScheduled(config) ? await listLeftDisabled(engine()) : [];

    // Files get lost only with a machine. Searching at other times would find the runs of other installations.
    if (epoch !== searchedEpoch && (mayDrain(config) || (await hasEverDrained(engine()))))
      yield* findLostFiles(files, askReasons);
    searchedEpoch = epoch;
    for (const file of leftovers)
      if (await isUndone(file, askReasons))
        yield { kind: 'delete-file', run: file.run, subject: file.subject };
    for (const { run, hypervisor } of failures) {
      const isDisabled = typeof findHypervisor(hypervisor, [...(await askReasons()).keys()]) === 'string';
      if (!isDisabled && (await hasCleanedUp(run)))
        yield { kind: 'dismiss', run, why: `${hypervisor} is no longer disabled in Nova` };
    }
    for (const { name, reason, at } of disabled) {
      if ((await askReasons()).get(name) === reason) continue;
      const key = `${timestampForId(new Date(at))}-again`;
      yield { kind: 'new-run', job: WATCH_JOB, key, options: {}, trigger: { kind: 'cron' } };
    }
  }

  /** An orphan is known by its hand-back file. If that is lost together with the run, only Nova still knows. */
  async function* findLostFiles(
    files: readonly OrphanedChange[],
    askReasons: AskReasons,
  ): AsyncIterable<Due> {
    const holds = await readHolds(sourceOf(engine()));
    for (const [hypervisor, reason] of await askReasons()) {
      const run = holderOf({ name: hypervisor, disabled: reason }, holds)?.run;
      const hasFile = files.some(
        (file) => file.hold.kind === 'disabled' && file.hypervisor === hypervisor && file.run === run,
      );
      if (run !== undefined && !hasFile && (await engine().runs.isAbandoned(run)))
        yield { kind: 'write-file', run, hypervisor, reason };
    }
  }

  /** Nova knows nothing about silences, roles and the site's commands. */
  async function isUndone(file: OrphanedChange, askReasons: AskReasons) {
    const { hold: change, hypervisor, run } = file;
    // Enabling a host does not undo its erasure.
    if (mayBeErased(erasureInFile(file))) {
      const row = await engine().control.row(ERASURES, hypervisor);
      if (row === undefined ? await engine().runs.isAbandoned(run) : mayBeErased(row)) return false;
    }
    if (change.kind === 'disabled') return !isDisabledBy(run, (await askReasons()).get(hypervisor));
    if (change.kind === 'unpaused server') {
      const server = await clientsOf(RETURN_JOB).cloud.server(change.id);
      return server?.status !== 'ACTIVE' && server?.task === undefined;
    }
    return change.kind === 'stopped server' && !(await isOff(change.id));
  }

  /** A run that could not undo a precaution, or whose stopped servers are still off, is worth resuming. */
  async function hasCleanedUp(run: string): Promise<boolean> {
    const { control } = engine();
    if (!(await hasUndonePrecautions(engine(), run))) return false;
    for (const [id, moves] of await control.rows(SERVER_MOVES))
      if (isLeftOffBy(run, moves) && moves.at(-1)?.notStarted?.kind !== 'left' && (await isOff(id)))
        return false;
    return true;
  }

  /** A server that is still ACTIVE may be shutting down. */
  async function isOff(id: string): Promise<boolean> {
    const server = await clientsOf(RETURN_JOB).cloud.server(id);
    return server !== undefined && (server.status !== 'ACTIVE' || server.task !== undefined);
  }

  return { what: 'compare what ended runs have left behind with Nova', everyMs: 5 * MINUTE_MS, findDue };
}

/** The daemon of another machine may have ended a pin, and cannot delete the file here. */
async function* findEndedPins({ runs, control }: Engine, files: readonly Orphan[]): AsyncIterable<Due> {
  for (const { run, subject } of files.filter((file) => file.subject.startsWith(PIN_SUBJECT))) {
    if (!isOver((await runs.state(run)) ?? 'running') || (await runs.isAbandoned(run))) continue;
    const name = subject.slice(PIN_SUBJECT.length);
    const { pin, pinFailure } =
      (await control.row(LAST_SEEN, name)) ?? (await control.row(CONTROLLERS, name)) ?? {};
    if (pin === undefined && pinFailure === undefined) yield { kind: 'delete-file', run, subject };
  }
}

export async function hasUndonePrecautions({ runs }: Engine, run: string): Promise<boolean> {
  return (await runs.journal(run)).every(
    ({ state, details }) =>
      state === 'done' || state === 'skipped' || (details as PrecautionDetails | undefined)?.does !== 'undo',
  );
}

async function hasEverDrained({ control }: Engine): Promise<boolean> {
  return (await control.rows(REBOOTS)).size + (await control.rows(MAINTENANCES)).size > 0;
}

function sourceOf(engine: Engine): HoldSource {
  return engineSource(engine, engine.clock.now());
}

/** Whether nothing will undo the changes of the run. Without a hypervisor, no row can have taken over from it. */
async function hasLeftBehind(engine: Engine, run: string, hypervisor = ''): Promise<boolean> {
  return !(await isStillHeld(sourceOf(engine), hypervisor, run)) || engine.runs.isAbandoned(run);
}

/** The failures that end once their hypervisor, which may have its short name here, is no longer disabled. */
async function listFailures(engine: Engine, now: EpochMs) {
  const open = (await engine.failures()).flatMap((job) => (JOBS_ON_REQUEST.has(job.job) ? job.open : []));
  const failures: { readonly run: string; readonly hypervisor: string }[] = [];
  for (const { run } of open) {
    if (!(await hasLeftBehind(engine, run))) continue;
    const { job, options, notes = [], steps = [] } = (await engine.runs.getWithoutChildren(run)) ?? {};
    const { hypervisor } = (options ?? {}) as { readonly hypervisor?: string };
    const isUndoneDrain = job === DRAIN_JOB && notes.every(({ verdict }) => verdict !== NEEDS_ATTENTION);
    const isRecent = steps.some(({ startedAt }) => now - Date.parse(startedAt) < UNDONE_DRAIN_SHOWN_MS);
    if (hypervisor !== undefined && !(isUndoneDrain && isRecent)) failures.push({ run, hypervisor });
  }
  return failures;
}

/** The hypervisors that were last seen disabled by a run that has ended. */
async function listLeftDisabled(engine: Engine) {
  const disabled: { readonly name: string; readonly reason: string; readonly at: EpochMs }[] = [];
  const holds = await readHolds(sourceOf(engine));
  // One run may have disabled hundreds of hosts.
  const isAbandoned = memoize((run: string) => engine.runs.isAbandoned(run));
  for (const [name, { disabled: reason = '', at }] of await engine.control.rows(LAST_SEEN)) {
    const run = holderOf({ name, disabled: reason }, holds)?.run;
    if (run === undefined) continue;
    const isLeft = isHeldByRow(holds, name, run) ? isAbandoned(run) : hasLeftBehind(engine, run, name);
    if (await isLeft) disabled.push({ name, reason, at });
  }
  return disabled;
}
