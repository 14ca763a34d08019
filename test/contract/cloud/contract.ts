/**
 * Contract tests for the cloud API that Nightshift relies on, run against a real OpenStack and against the
 * simulator.
 */

import { afterAll, beforeAll, describe } from 'vitest';
import { agentContract, lostAgentContract } from './agents.ts';
import { type Bench, openBench } from './bench.ts';
import { candidatesContract } from './candidates.ts';
import type { CloudBench } from './cloud-bench.ts';
import { coldMigrationContract } from './cold-migration.ts';
import { cordonContract } from './cordon.ts';
import { devicesContract } from './devices.ts';
import { fleetContract } from './fleet.ts';
import { healthContract } from './health.ts';
import { liveMigrationContract } from './live-migration.ts';
import { lostCellContract } from './lost-cell.ts';
import { migrationFaultContract } from './migration-faults.ts';
import { narrowQuestionsContract } from './narrow-questions.ts';
import { ownServerContract } from './own-server.ts';
import { ownersContract } from './owners.ts';
import { powerContract } from './power.ts';
import { rebootContract } from './reboot.ts';
import { serviceContract } from './service.ts';
import type { Side } from './side.ts';
import { signInContract } from './sign-in.ts';
import { softGroupsContract } from './soft-groups.ts';
import { specialServerContract } from './special-servers.ts';
import { untidyContract } from './untidy.ts';

/** A part runs its tests of raw requests and of SSH only if it is given `api`. */
type Part<Fixture> = (open: () => Fixture, api?: () => Bench) => void;

/** The parts that apply to every implementation of `Cloud`. */
export const CLOUD_PARTS: Readonly<Record<string, Part<CloudBench>>> = {
  'the fleet': fleetContract,
  'disabling a hypervisor': cordonContract,
  'a live migration': liveMigrationContract,
  'a live migration that goes wrong': migrationFaultContract,
  'a special server': specialServerContract,
  'a cold migration': coldMigrationContract,
  'a server that is stopped and started': powerContract,
  'a compute service': serviceContract,
  'the health report': healthContract,
  'the network agents of a hypervisor': agentContract,
  'a test server': ownServerContract,
  'the owner of a server': ownersContract,
};

const ALL_PARTS: Readonly<Record<string, Part<Bench>>> = {
  ...CLOUD_PARTS,
  'allocation candidates': candidatesContract,
  devices: devicesContract,
  'soft server groups': softGroupsContract,
  'an untidy cloud': untidyContract,
  'narrow questions': narrowQuestionsContract,
  'a hypervisor that is rebooted': rebootContract,
  'an unreachable cell': lostCellContract,
  'signing in': signInContract,
  // Last, because the hypervisor that it reboots may still be down when it ends.
  'a network agent that dies': lostAgentContract,
};

/** `without`: parts that do not apply to this side. */
export function cloudContract(
  name: string,
  open: () => Promise<Side>,
  without: readonly string[] = [],
): void {
  describe(name, () => {
    let bench: Bench;
    beforeAll(async () => {
      bench = await openBench(await open());
    });
    afterAll(() => bench.close());

    for (const [part, contract] of Object.entries(ALL_PARTS)) {
      if (without.includes(part)) continue;
      describe(part, () => {
        beforeAll(() => bench.side.reset());
        contract(
          () => bench,
          () => bench,
        );
      });
    }
  });
}
