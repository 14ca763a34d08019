/** Returns the hypervisors that were handed to a claim which has ended, or that wait for the checks of a new boot. */

import { fingerprint } from '../../../common/fingerprint.ts';
import { shortName } from '../../../common/names.ts';
import { timestampForId } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { probeHypervisors } from '../machine/probes/steps/probe-machines.ts';
import { RETURN_JOB as job } from '../names/jobs.ts';
import { nameHandOverState } from '../reboot/orphans/hand-over-state.ts';
import { OUT_OF_SERVICE } from '../tables/out-of-service.ts';
import { readHost } from '../tables/read-host.ts';
import type { DueRun, Watch } from './watch-loop.ts';
import { readOnlyScope } from './watch-waits.ts';

/** It asks for no arming, because it only undoes what an armed run has done. */
export function handOverWatch({
  clientsOf,
  engine,
  log,
}: Pick<BackgroundContext, 'clientsOf' | 'engine' | 'log'>): Watch {
  async function* findDue(): AsyncIterable<DueRun> {
    for (const [name, { handedOver }] of await engine().control.rows(OUT_OF_SERVICE)) {
      if (handedOver === undefined) continue;
      const { claim, maintenance } = await readHost(readOnlyScope(engine(), log), name);
      if (claim !== undefined || maintenance !== undefined) continue;
      const [holder] = await engine().runs.holders([`hypervisor ${name}`]);
      const readings = holder === undefined ? await probeHypervisors(clientsOf(job), [name]) : undefined;
      if (readings === undefined) continue;
      // Each state gets one run. So a host that has failed its checks is checked again after each boot, and not every minute.
      const state = nameHandOverState(readings.get(name), handedOver.reason);
      if (state === handedOver.failedIn) continue;
      const digest = fingerprint(`${name} ${state}`).slice(0, 6);
      yield {
        kind: 'new-run',
        job,
        key: `${timestampForId(new Date(handedOver.at))}-${shortName(name)}-${digest}`,
        options: { hypervisor: name, handedOver: true },
        trigger: { kind: 'run', by: handedOver.run },
      };
    }
  }

  return { what: 'return the hypervisors that were handed over', everyMs: MINUTE_MS, findDue };
}
