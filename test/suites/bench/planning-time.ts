/** Benchmark: how long a campaign plans on a large, full cloud in which every hypervisor needs a reboot. */
import { tmpdir } from 'node:os';
import { sum } from '../../../src/common/totals.ts';
import { planReboots } from '../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlanInput } from '../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../src/modules/openstack/api/settings/settings.ts';
import type { FleetFile } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { PLAIN_SITE, rulesWith } from '../../support/plan-input.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';
import { untidyFleet } from './untidy-fleet.ts';

const SIZES = sized({ full: [500, 2000], tiny: [6] });
/** A tenth of the time that the step of the plan may take. */
const MOST_SECONDS = 60;
/** These give servers of 8 to 64 GiB on three CPU generations, and servers of 64 to 192 GiB. */
const SEEDS = [5005, 5008];

export async function measurePlanning(): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const seed of SEEDS)
    for (const size of SIZES) {
      const fleet = untidyFleet({ seed, size });
      figures.push(measurePlan(fleet.name, await questionFor(fleet)));
    }
  return figures;
}

function measurePlan(name: string, question: RebootPlanInput): Figure {
  const before = process.cpuUsage();
  const { order, later, held } = planReboots(question);
  const { user, system } = process.cpuUsage(before);
  const seconds = (user + system) / 1e6;
  const { hypervisors, servers } = question.fleet;
  const share =
    sum(hypervisors.map(({ used }) => used.ramMb)) / sum(hypervisors.map(({ capacity }) => capacity.ramMb));
  return {
    what: `the plan for ${hypervisors.length} hypervisors that are ${Math.round(100 * share)} % full (${name})`,
    figure: `${seconds.toFixed(1)} s`,
    bar: `< ${MOST_SECONDS} s`,
    met: seconds < MOST_SECONDS,
    how: `n=1, CPU time; ${servers.length} servers; ${order.length + later.length} hypervisors get room, and ${held.length} are held`,
  };
}

/** With the options that `init` writes. */
export async function questionFor(file: FleetFile): Promise<RebootPlanInput> {
  const { env, inProcess } = openFleetSimulator(file, { seed: 1, at: Date.now() });
  const settings = readOpenStackSettings({ env, cwd: tmpdir(), home: tmpdir() });
  const fleet = await openStackCloud(settings, (request) => inProcess.exchange(request)).fleet();
  const need = { need: 'yes', why: 'new kernel', bootId: '', running: '', next: '' } as const;
  return {
    ...PLAIN_SITE,
    fleet,
    needs: Object.fromEntries(fleet.hypervisors.map(({ name }) => [name, need])),
    armed: true,
    limit: 1000,
    rules: rulesWith({ makeRoom: 10, mbPerSecond: 300 }),
    maxWaiting: 4,
    waiting: {},
  };
}
