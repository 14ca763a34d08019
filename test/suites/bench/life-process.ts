/** The process that plays one fleet. Each week it shows its progress, and saves its log and its record in `var/bench/`. */
import '../../../src/use-modules.ts';
import { createWriteStream, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stamp } from '../promises/checker/check.ts';
import { type LifePlan, playLife } from './life-days.ts';
import type { Life } from './life-figures.ts';

const FOLDER = join(import.meta.dirname, '../../../var/bench');

const plan = JSON.parse(process.argv[2]!) as LifePlan;
const name = `life-${plan.seed}${plan.defragments ? '-defragmented' : ''}`;
mkdirSync(FOLDER, { recursive: true });
const log = createWriteStream(join(FOLDER, `${name}.log`));
const trace = (text: string, at = Date.now()): void =>
  void log.write(`${stamp(at)}  ${text.replaceAll('\n', '\n    ')}\n`);

let life: Life | undefined;
let week = 0;
for await (life of playLife(plan, trace)) {
  writeFileSync(join(FOLDER, `${name}.json`), JSON.stringify(life));
  console.error(`${name}: ${++week} of ${plan.weeks} weeks, ${Math.round(life.cpuSeconds)} s of CPU time`);
}
log.end(() => process.send?.(life!, () => process.exit()) ?? process.exit());
