/** Benchmark of months without an operator: does every hypervisor meet every deadline, and at what cost to its servers? */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Figure } from './figures.ts';
import type { LifePlan } from './life-days.ts';
import { judgeLife, type Life } from './life-figures.ts';

interface LifeOptions extends Pick<LifePlan, 'size' | 'weeks' | 'options'> {
  readonly seeds: readonly number[];
  /** Also play each fleet with defragmentation. */
  readonly compares: boolean;
  /** By default, the seed chooses. */
  readonly percentFull?: number;
}

/** The seed chooses one, so five consecutive seeds have all of them. */
const PERCENT_FULL = [75, 79, 83, 87, 91];

export async function measureLife({ seeds, compares, ...shared }: LifeOptions): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const seed of seeds) {
    const percentFull = shared.percentFull ?? PERCENT_FULL[seed % PERCENT_FULL.length]!;
    let control: Life | undefined;
    for (const defragments of compares ? [false, true] : [false]) {
      const life = await playApart({ ...shared, seed, percentFull, defragments });
      const fleet = `${shared.size} hypervisors, ${percentFull} % full${defragments ? ', defragmented' : ''}`;
      const how = `seed ${seed}: ${fleet}`;
      const judged = judgeLife(life, control);
      console.error(
        [how, ...judged.map(({ what, figure, bar = '' }) => `  ${what}: ${figure} ${bar}`)].join('\n'),
      );
      figures.push(...judged.map((figure) => ({ ...figure, how })));
      control = life;
    }
  }
  return figures;
}

/** A site takes over the clock of its process. */
async function playApart(plan: LifePlan): Promise<Life> {
  const child = fork(join(import.meta.dirname, 'life-process.ts'), [JSON.stringify(plan)], {
    execArgv: ['--disable-warning=ExperimentalWarning'],
    serialization: 'advanced',
  });
  let life: Life | undefined;
  child.on('message', (message: Life) => (life = message));
  const [code, signal] = await once(child, 'close');
  if (life === undefined) throw new Error(`Seed ${plan.seed} ended with ${signal ?? `exit code ${code}`}.`);
  return life;
}
