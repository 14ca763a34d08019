/**
 * Returns the hypervisors to service whose drain or reboot an upgrade has interrupted, and starts their stopped servers.
 * A hypervisor that a person holds, or on which something has gone wrong, stays an orphan.
 */
import { createHash } from 'node:crypto';
import { shortName } from '../../../common/names.ts';
import { timestampForId } from '../../../common/run-names.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunBrief } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { recordedOrphans } from '../../../core/orphans/find-orphans.ts';
import { isStillDown } from '../harm/lost-servers/still-down.ts';
import { RETURN_JOB } from '../names/jobs.ts';
import { Verdict } from '../names/verdict.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { listOrphanedChanges } from '../tables/hand-back.ts';
import { REBOOTS } from '../tables/reboots.ts';
import { LOST_SERVERS } from '../tables/watched-servers.ts';
import type { Due, DueRun, Watch } from './watch-loop.ts';

/** Servers may be off meanwhile, and each look starts only one run. */
const EVERY_MS = 15_000;

export function retiredRunWatch({ config, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    if (config.dryRun) return;
    const changes = listOrphanedChanges(await recordedOrphans(engine()));
    for (const [name, ofHost] of Map.groupBy(changes, ({ hypervisor }) => hypervisor)) {
      const runs = await engine().runs.briefs(ofHost.map(({ run }) => run));
      const isInterrupted =
        runs.length === ofHost.length && runs.every(({ retired }) => retired === 'with-cleanup');
      const wasTakenOver = ofHost.some(({ caution }) => caution !== undefined);
      if (isInterrupted && !wasTakenOver && !(await needsPerson(name, now)))
        yield returnInPlaceOf(runs[0]!, name, 'interrupted');
    }
  }

  async function needsPerson(name: string, now: EpochMs): Promise<boolean> {
    const { control } = engine();
    const losses = [...(await control.rows(LOST_SERVERS)).values()];
    return (
      currentClaim(Object.fromEntries(await control.rows(CLAIMS)), name, now) !== undefined ||
      (await control.row(REBOOTS, name))?.verdict === Verdict.failed ||
      losses.some((loss) => loss.hypervisor === name && isStillDown(loss))
    );
  }

  return { what: 'return the hypervisors of retired runs', everyMs: EVERY_MS, findDue };
}

/** A retired run cannot clean up, so another one does that for it, once for each `occasion`. */
export function returnInPlaceOf({ id, createdAt }: RunBrief, hypervisor: string, occasion: string): DueRun {
  const digest = createHash('sha256').update(`${id} ${hypervisor} ${occasion}`).digest('hex').slice(0, 4);
  return {
    kind: 'new-run',
    job: RETURN_JOB,
    key: `${timestampForId(new Date(createdAt))}-${shortName(hypervisor)}-${digest}`,
    options: { hypervisor },
    trigger: { kind: 'run', by: id },
  };
}
