/**
 * The main benchmark: what do weeks of Nightshift cost the operators and the users of the reference site?
 *
 *   node test/suites/bench/costs.ts [--json] [--seed 1] [--size 100] [--weeks 8] [--one-round]
 *
 * It shows its progress each day. `var/bench/` gets a log of every event, mail and command, and a second one with the
 * cause of each cost so far. Exit codes: 0 all goals are met, 1 one is missed, 2 the arguments are wrong.
 */
import '../../../src/use-modules.ts';
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { stamp } from '../promises/checker/check.ts';
import { countCosts, type Row } from './costs-count.ts';
import { playReferenceSite } from './costs-days.ts';
import { FEWEST_HYPERVISORS } from './costs-fleet.ts';
import { machineWith, renderMeasured } from './figures.ts';
import { openLog } from './life-log.ts';
import { exitCodeOf, sized } from './size.ts';

const { values } = parseArgs({
  options: {
    'one-round': { type: 'boolean', default: false },
    json: { type: 'boolean' },
    seed: { type: 'string', default: '1' },
    size: { type: 'string', default: sized({ full: '100', tiny: `${FEWEST_HYPERVISORS}` }) },
    weeks: { type: 'string', default: sized({ full: '8', tiny: '1' }) },
  },
});

function wholeNumber(flag: 'seed' | 'size' | 'weeks', least: number): number {
  if (/^\d+$/.test(values[flag]) && Number(values[flag]) >= least) return Number(values[flag]);
  console.error(`--${flag} takes a whole number from ${least}, and not "${values[flag]}".`);
  process.exit(2);
}

function listCauses({ what, figure, costs }: Row): string {
  return [`${what}: ${figure}`, ...costs.map(({ at, cause }) => `  ${stamp(at)}  ${cause}`), ''].join('\n');
}

const plan = {
  seed: wholeNumber('seed', 0),
  size: wholeNumber('size', FEWEST_HYPERVISORS),
  weeks: wholeNumber('weeks', 1),
  isOneRound: values['one-round'],
};
const log = openLog(`costs-${plan.seed}-${plan.size}x${plan.weeks}`);
const causesFile = `${log.stem}-causes.log`;
console.error(`${log.stem}.log will have every event, and ${causesFile} the cause of each cost.`);

let rows: Row[] = [];
let day = 0;
for await (const bill of playReferenceSite(plan, log.trace)) {
  const minutes = (bill.cpuSeconds / 60).toFixed(1);
  const how = `seed ${plan.seed}: ${plan.size} hypervisors, ${bill.servers} servers, ${++day} days`;
  rows = [
    ...countCosts(bill),
    { what: 'Minutes of CPU time, without Redis', figure: minutes, how, costs: [] },
  ];
  writeFileSync(causesFile, rows.map(listCauses).join('\n'));
  const reboots = bill.events.filter(({ what }) => what === 'reboot asked').length;
  const missed = rows.filter(({ met }) => met === false).length;
  console.error(
    `Day ${day} of ${plan.weeks * 7}: ${reboots} reboots, ${missed} goals missed, ${minutes} min of CPU time`,
  );
}
await log.close();
const measured = { machine: machineWith('private'), figures: rows };
console.log(values.json ? JSON.stringify(measured, undefined, 2) : renderMeasured(measured));
process.exitCode = exitCodeOf({ missed: rows.some(({ met }) => met === false) });
