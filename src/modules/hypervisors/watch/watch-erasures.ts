/** Looks at the hypervisors that may be erased, in case somebody enables one or its run is killed or lost. */

import { timestampForId } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { handbackDir, readHandback } from '../../../core/installation/handback.ts';
import { recordedOrphans } from '../../../core/orphans/find-orphans.ts';
import { lacksMark } from '../machine/compute-service/steps/publish-erasure.ts';
import { unlessCloudIsAway } from '../machine/probes/steps/probe-machines.ts';
import { CHECK_JOB } from '../names/jobs.ts';
import { askCommand } from '../reboot/boot-checks/steps/check-command.ts';
import { lacksOutcome } from '../reboot/reinstall/steps/guard-erased-hosts.ts';
import { isDisabledBy } from '../tables/disable-reason.ts';
import { type Erasure, mayBeErased } from '../tables/erasures.ts';
import { listOrphanedChanges } from '../tables/hand-back.ts';
import { REBOOTS } from '../tables/reboots.ts';
import { readErasures } from '../tables/steps/read-erasure.ts';
import type { Due, Watch } from './watch-loop.ts';

/** It asks for no arming, and a freeze does not hold it, because it only upholds what an armed run has done. */
export function erasureWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: number): AsyncIterable<Due> {
    const { control } = engine();
    const erasures = await readErasures({ table: (table) => ({ all: () => control.rows(table) }) });
    if (erasures.size === 0 || config.dryRun) return;
    const services = await unlessCloudIsAway(() =>
      clientsOf(CHECK_JOB).cloud.serviceStates([...erasures.keys()]),
    );
    const due: string[] = [];
    for (const [name, erasure] of erasures) {
      const service = services?.get(name);
      const isEnabled = service !== undefined && service.disabled === undefined;
      const isGone = await isRunGone(engine(), erasure.run);
      if (!mayBeErased(erasure)) {
        if (isGone && service !== undefined && !isDisabledBy(erasure.run, service.disabled))
          yield { kind: 'forget-erasure', hypervisor: name };
      } else if (isEnabled && (await isFromBackup(name, erasure)))
        yield { kind: 'forget-erasure', hypervisor: name };
      else if (
        service &&
        lacksMark(erasure, service.disabled) &&
        (isGone || (await mayHaveStarted(engine(), erasure)))
      )
        due.push(name);
      else if (isGone && lacksOutcome(erasure, await control.row(REBOOTS, name))) due.push(name);
    }
    if (due.length === 0) return;
    // Somebody may enable a host again at once, so each minute can have a run.
    const key = `${timestampForId(new Date(now - (now % MINUTE_MS)))}-erased`;
    yield {
      kind: 'new-run',
      job: CHECK_JOB,
      key,
      options: { erased: due },
      trigger: { kind: 'run', by: erasures.get(due[0]!)!.run },
    };
  }

  /** A restored backup may have the row of a host that has since passed its checks, which has removed its file. */
  async function isFromBackup(name: string, erasure: Erasure): Promise<boolean> {
    const [run] = await engine().runs.briefs([erasure.run]);
    if (!run?.outdated) return false;
    const files = [
      ...(await readHandback(handbackDir(config.stateDir))),
      ...(await recordedOrphans(engine())),
    ];
    if (listOrphanedChanges(files).some(({ hypervisor }) => hypervisor === name)) return false;
    return (await askCommand(clientsOf(CHECK_JOB), erasure, new AbortController().signal)).kind === 'ended';
  }

  return { what: 'look at the hypervisors that may be erased', everyMs: MINUTE_MS, findDue };
}

async function isRunGone({ runs }: Engine, run: string): Promise<boolean> {
  return isOver((await runs.state(run)) ?? 'failed') || runs.isAbandoned(run);
}

/** Until then, enabling the host calls the erasure off. */
async function mayHaveStarted({ runs }: Engine, { run, command }: Erasure): Promise<boolean> {
  const steps = await runs.journal(run);
  return (
    command?.hasEnded === true ||
    steps.some(({ key, isBeforePoint }) => `${run}/${key}` === command?.idempotencyKey && !isBeforePoint)
  );
}
