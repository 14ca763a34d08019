/**
 * Benchmark of a campaign's overhead on top of the time that the cloud needs, with 200 simulated hypervisors in virtual
 * time, of months of patching, of rehearsals, and of the start time of a large simulated cloud.
 *
 *   node test/suites/bench/campaign.ts [--json]
 *     [--only life | simulator | sequential | parallel | load | signs | memory
 *             | late-drain | maintenance | forecast | planning | repeats | rehearsal | recommend]
 *     [--hypervisors 200] [--servers 2000] [--large] [--seed 7001]
 *     [--fleets 5] [--fleet-size 24] [--percent-full 75] [--weeks 26] [--defragment] [--settings JSON]
 *
 * The last line is for `life`, which plays months of operation. `--defragment` adds a second run with defragmentation.
 * Its fleets use the seeds from `--seed` on, and `--settings` changes the options of their campaigns.
 * `--large` adds a cloud of 10,000 hypervisors. Exit codes: 0 all targets are met, 1 one is missed.
 */
import '../../../src/use-modules.ts';
import { parseArgs } from 'node:util';
import { measureCampaign } from './campaign-night.ts';
import { measureCloudLoad } from './cloud-load.ts';
import { measureDaemonMemory } from './daemon-memory.ts';
import { type Figure, machineWith, renderMeasured } from './figures.ts';
import { measureForecasts } from './forecast-cost.ts';
import { measureLateDrain } from './late-drain.ts';
import { measureLife } from './life.ts';
import { measureMaintenances } from './maintenance-cost.ts';
import { measurePlanning } from './planning-time.ts';
import { measureRecommending, measureRehearsals } from './rehearsal-cost.ts';
import { measureRepeatedPlans } from './repeated-plans.ts';
import { measureSigns } from './signs-cost.ts';
import { measureSimulator } from './simulator-size.ts';
import { exitCodeOf, sized } from './size.ts';

const { values } = parseArgs({
  options: {
    json: { type: 'boolean' },
    only: { type: 'string' },
    large: { type: 'boolean', default: false },
    seed: { type: 'string', default: '7001' },
    fleets: { type: 'string', default: sized({ full: '5', tiny: '1' }) },
    'fleet-size': { type: 'string', default: sized({ full: '24', tiny: '2' }) },
    'percent-full': { type: 'string' },
    weeks: { type: 'string', default: sized({ full: '26', tiny: '1' }) },
    defragment: { type: 'boolean', default: false },
    settings: { type: 'string' },
    hypervisors: { type: 'string', default: sized({ full: '200', tiny: '6' }) },
    servers: { type: 'string', default: sized({ full: '2000', tiny: '12' }) },
  },
});
const size = { hypervisors: Number(values.hypervisors), servers: Number(values.servers) };

const seed = Number(values.seed);
const seeds = Array.from({ length: Number(values.fleets) }, (_, i) => seed + i);
const settings = values.settings && JSON.parse(values.settings);

const parts: Readonly<Record<string, () => Promise<Figure[]> | AsyncIterable<Figure>>> = {
  life: () =>
    measureLife({
      seeds,
      size: Number(values['fleet-size']),
      percentFull: Number(values['percent-full']) || undefined,
      weeks: Number(values.weeks),
      compares: values.defragment,
      options: settings,
    }),
  simulator: () => measureSimulator(values),
  sequential: () =>
    measureCampaign('one at a time', size, { hypervisors: 1, perZone: 1, perRack: 1, servers: 1 }),
  parallel: () =>
    measureCampaign('ten at once', size, {
      hypervisors: 10,
      perZone: 5,
      perRack: 2,
      servers: 2,
      migrations: 12,
      perUplink: 4,
      perTarget: 4,
    }),
  load: measureCloudLoad,
  signs: measureSigns,
  memory: measureDaemonMemory,
  'late-drain': measureLateDrain,
  maintenance: measureMaintenances,
  forecast: () => measureForecasts(seed),
  planning: measurePlanning,
  repeats: measureRepeatedPlans,
  rehearsal: () => measureRehearsals(size.hypervisors, seed),
  recommend: () => measureRecommending(seed),
};

const figures: Figure[] = [];
for (const [name, measure] of Object.entries(parts)) {
  if (values.only !== undefined && values.only !== name) continue;
  console.error(`Measuring: ${name}.`);
  for await (const figure of await measure()) {
    console.error(`  ${figure.what}: ${figure.figure}`);
    figures.push(figure);
  }
}
const measured = { machine: machineWith('private, without a file'), figures };
console.log(values.json ? JSON.stringify(measured, undefined, 2) : renderMeasured(measured));
process.exitCode = exitCodeOf({ missed: figures.some(({ met }) => met === false) });
