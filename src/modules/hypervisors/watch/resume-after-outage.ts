/**
 * A run waits about an hour for OpenStack, and then fails so that operators hear of it. The servers that it has shut
 * down must not wait for them, so the daemon resumes the run once OpenStack answers again.
 */

import { codeOf } from '../../../common/errors.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { CLOUD_UNAVAILABLE } from '../../openstack/fleet/no-cloud.ts';
import { checksKey, startKey } from '../names/step-keys.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { runIdInReason } from '../tables/disable-reason.ts';
import { REBOOTS } from '../tables/reboots.ts';
import { SERVER_MOVES } from '../tables/servers.ts';
import type { Due, Watch } from './watch-loop.ts';

const WHY = 'OpenStack is answering again, and servers are still shut down';

interface FailedRun {
  readonly id: string;
  readonly hypervisor: string;
}

export function outageWatch({ clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(): AsyncIterable<Due> {
    const { control, runs, clock } = engine();
    for (const [hypervisor, { reason, run: id }] of await control.rows(REBOOTS)) {
      if (reason?.code !== CLOUD_UNAVAILABLE) continue;
      const run = await runs.getWithoutChildren(id);
      // A run that fails again after it was resumed is left to operators.
      if (run?.state !== 'failed' || run.resumes > 0) continue;
      const safeSteps = await listStepsThatBringServersBack(engine(), { id, hypervisor });
      if (!safeSteps.includes(run.failedStep ?? '')) continue;
      const claims = Object.fromEntries(await control.rows(CLAIMS));
      if (currentClaim(claims, hypervisor, clock.now().getTime()) !== undefined) continue;
      if (await canContinue(clientsOf(run.job).cloud, { id, hypervisor }))
        yield { kind: 'resume', run: id, why: WHY };
    }
  }

  return { what: 'resume the runs that OpenStack has interrupted', everyMs: 5 * MINUTE_MS, findDue };
}

/** Empty if no server is waiting for the run. From an earlier step, the run could reboot the host outside its window. */
async function listStepsThatBringServersBack(
  { control }: Pick<Engine, 'control'>,
  { id: run, hypervisor }: FailedRun,
): Promise<string[]> {
  const starts = [...(await control.rows(SERVER_MOVES))].flatMap(([id, moves]) => {
    const move = moves.at(-1);
    const isOff = move?.how === 'stop' && move.run === run && move.runningAt === undefined;
    return isOff ? [startKey({ id, hypervisor })] : [];
  });
  return starts.length === 0 ? [] : [checksKey(hypervisor), ...starts];
}

/** Whether Nova and Neutron answer, and nobody has enabled the hypervisor or taken it over. */
async function canContinue(cloud: Cloud, { id, hypervisor }: FailedRun): Promise<boolean> {
  const isAway = (error: unknown): boolean => codeOf(error) === CLOUD_UNAVAILABLE;
  if (await cloud.agents(hypervisor).then(() => false, isAway)) return false;
  const service = await cloud.service(hypervisor).catch(() => undefined);
  return runIdInReason(service?.disabled ?? '') === id;
}
