/**
 * The table of harms and the table of bad luck: plays each pair of their values, and prints what each story has cost.
 *
 *   npm run test:harms -- [--choice | --all] [--half 1|2] [--list] [PATTERN...]
 *   npm run test:harms -- --many-kinds
 *
 * A cell is played if its name matches all patterns. `--all` chooses among all combinations, which would take hours
 * together. `--half` takes every other cell, so that two cores can share the work. `var/bench/` gets the events and mails
 * of each story.
 */
import '../../../src/use-modules.ts';
import { parseArgs } from 'node:util';
import { openLog } from '../bench/life-log.ts';
import { BAD_LUCK_CELLS, type BadLuckCell, HARM_CELLS, type HarmCell, isChosen, nameOf } from './cells.ts';
import { FAILURE_CELLS, playFailureStory } from './failure-stories.ts';
import { playManyKinds } from './many-kinds.ts';
import { coverPairs } from './pairs.ts';
import { playHarm } from './play.ts';
import { playBadLuck } from './play-bad-luck.ts';
import { playWayBack, WAY_BACK_CELLS } from './play-way-back.ts';
import { playStandInStory, STAND_IN_CELLS } from './stand-in-stories.ts';
import { playTrialStory, TRIAL_CELLS } from './trial-stories.ts';
import { playUnlikeHosts, UNLIKE_HOSTS_CELLS } from './unlike-hosts.ts';

const SHOWN_FAULTS = 4;
const FLAG = { type: 'boolean' } as const;
const { values, positionals } = parseArgs({
  options: { choice: FLAG, all: FLAG, half: { type: 'string' }, list: FLAG, 'many-kinds': FLAG },
  allowPositionals: true,
});

function select<Cell extends HarmCell | BadLuckCell>(table: readonly Cell[]): readonly Cell[] {
  if (values.all) return table;
  return values.choice ? table.filter(isChosen) : coverPairs(table, table.filter(isChosen));
}

if (values['many-kinds']) {
  const log = openLog('harms-many-kinds');
  console.log(`${log.stem}.log will have every event and mail.`);
  const { days, isInTime } = await playManyKinds(log.trace);
  await log.close();
  console.log(`The kernels took ${days.map((taken) => taken.toFixed(1)).join(', ')} days.`);
  process.exit(isInTime ? 0 : 1);
}
const cells = [
  ...select(HARM_CELLS),
  ...select(BAD_LUCK_CELLS),
  ...(values.choice ? [] : [...UNLIKE_HOSTS_CELLS, ...TRIAL_CELLS, ...STAND_IN_CELLS, ...FAILURE_CELLS]),
  ...(values.choice ? WAY_BACK_CELLS.filter(({ harm }) => harm === 'guests die') : WAY_BACK_CELLS),
]
  .filter((cell) => positionals.every((pattern) => new RegExp(pattern).test(nameOf(cell))))
  .filter((_, i) => values.half === undefined || Number(values.half) === (i % 2) + 1);
if (values.list) {
  console.log(cells.map(nameOf).join('\n'));
  process.exit(0);
}
function play(
  cell: (typeof cells)[number],
  trace: Parameters<typeof playHarm>[1],
): ReturnType<typeof playHarm> {
  if ('trial' in cell) return playTrialStory(cell, trace);
  if ('change' in cell) return playStandInStory(cell, trace);
  if ('failure' in cell) return playFailureStory(cell, trace);
  if ('story' in cell) return playUnlikeHosts(cell, trace);
  if ('sequel' in cell) return playWayBack(cell, trace);
  return 'harm' in cell ? playHarm(cell, trace) : playBadLuck(cell, trace);
}

const failures: string[] = [];
console.log('| Story | Cost | Stopped | Against the design | CPU seconds |\n|---|---|---|---|--:|');
for (const cell of cells) {
  const log = openLog(`harms-${nameOf(cell).replaceAll(/\W+/g, '-')}`);
  const before = process.cpuUsage();
  const { cost, stops, faults } = await play(cell, log.trace);
  await log.close();
  const { user, system } = process.cpuUsage(before);
  const seconds = Math.round((user + system) / 1e6);
  if (faults.length > 0) failures.push(`${nameOf(cell)}: ${faults[0]}`);
  console.log(
    `| ${nameOf(cell)} | ${cost} | ${stops.join(', ')} | ${faults.slice(0, SHOWN_FAULTS).join('; ')} | ${seconds} |`,
  );
}
for (const failure of failures) console.error(failure);
const failed = failures.length;
console.log(`\nharms: ${cells.length - failed} passed, ${failed} failed`);
process.exitCode = failed > 0 || cells.length === 0 ? 1 : 0;
