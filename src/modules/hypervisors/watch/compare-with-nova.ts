/**
 * Before a run disables a hypervisor, it writes a hand-back file that says how to undo that. If the run is lost, the
 * file marks the hypervisor as an orphan. This task compares Nova's disable reasons with the runs that Redis knows, to
 * find the hypervisors whose file is lost too, and writes that file again.
 *
 * Nova is asked when a daemon starts, after a loss of data, and while there are orphaned hypervisors. Asking at other
 * times would only find the runs of other installations that work on the same cloud.
 */
import type { Engine } from '../../../core/engine/engine.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { handbackDir, handbackIn, readHandback } from '../../../core/installation/handback.ts';
import { mayDrain } from '../../openstack/clients/may-drain.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { RETURN_JOB } from '../names/jobs.ts';
import { isLossReason, runIdInReason, writeHowToEnable } from '../tables/disable-reason.ts';
import { listOrphanedChanges } from '../tables/hand-back.ts';

const EVERY_MS = 10_000;
/** A turn is one call of the periodic task. So many turns pass between two requests to Nova, and after a failed one. */
const TURNS_BETWEEN = 30;
const TURNS_AFTER_FAILURE = 3;

export function orphanWatch({ config, clientsOf, engine }: BackgroundContext): PeriodicTask {
  const dir = handbackDir(config.stateDir);
  // An epoch lasts until an operator accepts that Redis has lost data.
  let epochOfLastTry: string | undefined;
  let epochOfLastSuccess: string | undefined;
  let turnsToWait = 0;

  async function work(): Promise<void> {
    const { doubt: unacceptedDataLoss, epoch } = engine();
    const isNewEpoch = epoch !== epochOfLastTry;
    turnsToWait = isNewEpoch ? 0 : turnsToWait - 1;
    if (unacceptedDataLoss !== undefined || turnsToWait > 0) return;
    // Hypervisors whose files are lost can exist only at a site that drains.
    const mayHaveLostFiles = epoch !== epochOfLastSuccess && mayDrain(config);
    if (!mayHaveLostFiles && (await orphanedHypervisors(engine(), dir)).length === 0) return;
    epochOfLastTry = epoch;
    // This shorter pause applies if the comparison throws.
    turnsToWait = TURNS_AFTER_FAILURE;
    await compareWithNova(engine(), clientsOf(RETURN_JOB).cloud, dir);
    epochOfLastSuccess = epoch;
    turnsToWait = TURNS_BETWEEN;
  }

  return { what: "compare Nova's disable reasons with the known runs", everyMs: EVERY_MS, work };
}

/** Writes the missing hand-back files, and deletes those of orphans that somebody has enabled or taken over. */
async function compareWithNova(engine: Pick<Engine, 'runs'>, cloud: Cloud, dir: string): Promise<void> {
  // The files are read first. Otherwise a hypervisor that is returned meanwhile would seem to have lost its file.
  const existingFiles = await readFilesOfDisabled(dir);
  const reasons = await cloud.disableReasons();
  for (const { hypervisor, run, subject } of await orphanedHypervisors(engine, dir))
    if (runIdInReason(reasons.get(hypervisor) ?? '') !== run) await handbackIn(dir, run).clear(subject);
  for (const [name, reason] of reasons) {
    const run = runIdInReason(reason);
    if (run === undefined) continue;
    const hasFile = existingFiles.some((file) => file.hypervisor === name && file.run === run);
    if (!hasFile && (await engine.runs.isAbandoned(run)))
      await writeHowToEnable(handbackIn(dir, run), name, reason);
  }
}

/**
 * Returns the files of disabled hypervisors that no run will enable. Either the run was lost or killed, or it has ended
 * and left the hypervisor to an operator because a server was lost.
 */
async function orphanedHypervisors({ runs }: Pick<Engine, 'runs'>, dir: string) {
  const files = await readFilesOfDisabled(dir);
  const abandoned = await Promise.all(
    files.map(async ({ run, hold: change }) => {
      const isAfterLoss = change.kind === 'disabled' && isLossReason(change.reason);
      const state = isAfterLoss ? await runs.state(run) : undefined;
      return (state !== undefined && isOver(state)) || runs.isAbandoned(run);
    }),
  );
  return files.filter((_, index) => abandoned[index]);
}

async function readFilesOfDisabled(dir: string) {
  return listOrphanedChanges(await readHandback(dir)).filter(
    ({ hold: change }) => change.kind === 'disabled',
  );
}
