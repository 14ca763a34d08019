/** The process that plays one fleet. Each week it shows its progress, and saves its log and its record in `var/bench/`. */
import '../../../src/use-modules.ts';
import { writeFileSync } from 'node:fs';
import { type LifePlan, playLife } from './life-days.ts';
import type { Life } from './life-figures.ts';
import { openLog } from './life-log.ts';

const plan = JSON.parse(process.argv[2]!) as LifePlan;
const name = `life-${plan.seed}${plan.defragments ? '-defragmented' : ''}`;
const log = openLog(name);

let life: Life | undefined;
let week = 0;
for await (life of playLife(plan, log.trace)) {
  writeFileSync(`${log.stem}.json`, JSON.stringify(life));
  console.error(`${name}: ${++week} of ${plan.weeks} weeks, ${Math.round(life.cpuSeconds)} s of CPU time`);
}
await log.close();
if (process.send === undefined) process.exit();
process.send(life!, () => process.exit());
