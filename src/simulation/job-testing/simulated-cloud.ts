/** The simulated cloud of a job test, and a client for it that records each request for a change. */

import type { Bmc } from '../../modules/hypervisors/machine/bmc/bmc.ts';
import type { Cloud } from '../../modules/openstack/fleet/cloud.ts';
import { readOnly } from '../../modules/openstack/fleet/read-only.ts';
import { isTestServerName } from '../../modules/openstack/fleet/test-servers.ts';
import { type InProcessSimulator, openInProcessSimulator } from '../cloud/simulator.ts';
import type { World } from '../cloud/world.ts';
import { currentCaller, type Recorder } from './recorder.ts';
import type { JobTest } from './test-file.ts';

/** Requests that set a state, so that a second one changes nothing. */
const REPEATABLE: ReadonlySet<string> = new Set<keyof Cloud>([
  'cordon',
  'uncordon',
  'deleteServer',
  'abortMigration',
]);

export function simulatorFor({ cloud: { faults, ...seed }, at }: JobTest): InProcessSimulator {
  const simulator = openInProcessSimulator({ ...seed, at: Date.parse(at) });
  simulator.faults.rules.push(...faults.map((what) => ({ what })));
  return simulator;
}

/** A reset brings back even a hypervisor that hung in its reboot. */
export function simulatedBmc(name: string, world: World, recorder: Recorder): Bmc {
  return {
    status: async () => ({ power: 'on' }),
    async reset() {
      currentCaller();
      const hypervisor = world.named(name);
      hypervisor.rebootFault = undefined;
      world.plan(0, 'host stop', hypervisor.host);
      recorder.record(`bmc: reset ${name}`, { repeatable: false });
    },
  };
}

/** Effects read like `cloud: liveMigrate web-1`. A request that the cloud refuses is no effect. */
export function recordingCloud(cloud: Cloud, world: World, recorder: Recorder): Cloud {
  const reading = readOnly(cloud);
  const changing = (Object.keys(cloud) as (keyof Cloud)[]).filter(
    (method) => reading[method] !== cloud[method],
  );
  const recording = changing.map((method) => {
    const request = cloud[method] as (...args: unknown[]) => Promise<unknown>;
    const call = async (
      subject: string | { readonly name: string },
      ...rest: unknown[]
    ): Promise<unknown> => {
      currentCaller();
      const name = typeof subject === 'string' ? (world.server(subject)?.name ?? subject) : subject.name;
      const result = await request(subject, ...rest);
      // An interrupted test deletes its server, and begins again.
      const repeatable = REPEATABLE.has(method) || isTestServerName(name);
      recorder.record(`cloud: ${method} ${name}`, { repeatable });
      return result;
    };
    return [method, call] as const;
  });
  return { ...cloud, ...Object.fromEntries(recording) };
}
