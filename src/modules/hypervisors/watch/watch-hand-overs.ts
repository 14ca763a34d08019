/** Returns the hypervisors that were handed to a claim which has ended, or that wait for the checks of a new boot. */

import { fingerprint } from '../../../common/fingerprint.ts';
import { shortName } from '../../../common/names.ts';
import { timestampForId } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { judgeReach, type MachineReading } from '../machine/probes/reach.ts';
import { probeHypervisors } from '../machine/probes/steps/probe-machines.ts';
import { RETURN_JOB as job } from '../names/jobs.ts';
import { OUT_OF_SERVICE } from '../tables/out-of-service.ts';
import { readHost } from '../tables/read-host.ts';
import type { DueRun, Watch } from './watch-loop.ts';
import { readOnlyScope } from './watch-waits.ts';

/** It asks for no arming, because it only undoes what an armed run has done. */
export function handOverWatch({ clientsOf, engine, log }: BackgroundContext): Watch {
  async function* findDue(): AsyncIterable<DueRun> {
    for (const [name, { handedOver }] of await engine().control.rows(OUT_OF_SERVICE)) {
      if (handedOver === undefined) continue;
      const { claim, maintenance } = await readHost(readOnlyScope(engine(), log), name);
      if (claim !== undefined || maintenance !== undefined) continue;
      const [holder] = await engine().runs.holders([`hypervisor ${name}`]);
      const readings = holder === undefined ? await probeHypervisors(clientsOf(job), [name]) : undefined;
      if (readings === undefined) continue;
      const state = fingerprint(`${name} ${nameState(readings.get(name), handedOver.reason)}`).slice(0, 6);
      yield {
        kind: 'new-run',
        job,
        key: `${timestampForId(new Date(handedOver.at))}-${shortName(name)}-${state}`,
        options: { hypervisor: name, handedOver: true },
        trigger: { kind: 'run', by: handedOver.run },
      };
    }
  }

  return { what: 'return the hypervisors that were handed over', everyMs: MINUTE_MS, findDue };
}

/** Each state gets one run. So a host that has failed its checks is checked again after each boot, and not every minute. */
function nameState(reading: MachineReading | undefined, reason: string): string {
  if (reading?.service?.disabled !== reason) return 'changed';
  const { answer } = reading;
  return answer.kind === 'answered' && judgeReach(reading) === 'answers' ? answer.boot.bootId : 'away';
}
