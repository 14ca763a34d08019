/**
 * The table of harms: plays each harm with each reach and each way in, and prints the hosts and guests that it has harmed.
 *
 *   npm run test:harms -- [--choice] [PATTERN...]
 *   npm run test:harms -- --many-kinds
 *
 * A cell is played if its name matches all patterns. `var/bench/` gets the events and mails of each.
 */
import '../../../src/use-modules.ts';
import { parseArgs } from 'node:util';
import { openLog } from '../bench/life-log.ts';
import { HARMS } from './harms.ts';
import { playManyKinds } from './many-kinds.ts';
import { type Cell, play, REACHES } from './play.ts';
import { WAYS_IN } from './ways-in.ts';

/** Each harm, each reach and each way in appears at least once. */
const CHOICE: readonly Cell[] = [
  { harm: 'no boot', reach: 'one case', way: 'a campaign' },
  { harm: 'a lost device', reach: 'one kind', way: 'hosts that have waited' },
  { harm: 'a late crash', reach: 'one kind', way: 'a parallel campaign' },
  { harm: 'stalls', reach: 'every host', way: 'controllers' },
  { harm: 'guests die', reach: 'every host', way: 'a scheduled single reboot' },
  { harm: 'guests hang', reach: 'every host', way: 'defragmentation' },
  { harm: 'guests lose their port', reach: 'every host', way: 'the YAML step' },
  { harm: 'guests do not boot', reach: 'one kind', way: 'announced restarts' },
];

/** Where all servers migrate, no guest boots. */
function listCells(): Cell[] {
  return (Object.keys(HARMS) as Cell['harm'][]).flatMap((harm) =>
    (Object.keys(WAYS_IN) as Cell['way'][])
      .filter((way) => HARMS[harm].comesWith !== 'each restarted guest' || WAYS_IN[way].kind === 'gpu')
      .flatMap((way) => REACHES.map((reach) => ({ harm, reach, way }))),
  );
}

function nameOf({ harm, reach, way }: Cell): string {
  return `${harm} | ${reach} | ${way}`;
}

const { values, positionals } = parseArgs({
  options: { choice: { type: 'boolean' }, 'many-kinds': { type: 'boolean' } },
  allowPositionals: true,
});
if (values['many-kinds']) {
  const log = openLog('harms-many-kinds');
  console.log(`${log.stem}.log will have every event and mail.`);
  const { days, isInTime } = await playManyKinds(log.trace);
  await log.close();
  console.log(`The kernels took ${days.map((taken) => taken.toFixed(1)).join(', ')} days.`);
  process.exit(isInTime ? 0 : 1);
}
const cells = (values.choice ? CHOICE : listCells()).filter((cell) =>
  positionals.every((pattern) => new RegExp(pattern).test(nameOf(cell))),
);
let failed = 0;
console.log(
  '| Harm | Reach | Way in | Hosts | Guests | Stopped | Against the design |\n|---|---|---|---|---|---|---|',
);
for (const cell of cells) {
  const log = openLog(`harms-${nameOf(cell).replaceAll(/\W+/g, '-')}`);
  const { hosts, guests, stops, faults } = await play(cell, log.trace);
  await log.close();
  if (faults.length > 0) failed += 1;
  console.log(
    `| ${nameOf(cell)} | ${hosts.join(' ')} | ${guests.join(' ')} | ${stops.join(', ')} | ${faults.join('; ')} |`,
  );
}
console.log(`\nharms: ${cells.length - failed} passed, ${failed} failed`);
process.exitCode = failed > 0 || cells.length === 0 ? 1 : 0;
