/** How often a night on the reference site asks a planning thread the same question twice. */
import { hash } from 'node:crypto';
import { serialize } from 'node:v8';
import { Piscina } from 'piscina';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { EVENTS } from '../promises/events/index.ts';
import { openSite } from '../promises/site/site.ts';
import { configureNova, referenceFleet } from './costs-fleet.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

const [SIZE, REBOOTS] = sized({ full: [100, 4], tiny: [10, 1] });

export async function measureRepeatedPlans(): Promise<Figure[]> {
  const layout = { seed: 1, hypervisors: SIZE, gpuNodes: SIZE / 10, percentFull: 75 };
  await using site = await openSite(
    { ...layout, repairs: 'nothing', hasAttentiveOperators: true },
    () => {},
    referenceFleet({ seed: 1, size: SIZE }),
  );
  configureNova(site.world);
  Object.assign(site.options, { limit: REBOOTS, rings: [], canary: false });
  await site.reload();
  await EVENTS.kernel.begin(site, { dice: { chance: 0 }, until: site.world.now });

  const inputs = await recordInputs(() => site.passUntil(site.world.now + 20 * HOUR_MS));

  const repeated = inputs.length - new Set(inputs).size;
  const how = `of ${inputs.length}, for ${REBOOTS} reboots among ${SIZE} hypervisors`;
  const what = 'computations of a night that repeat an input';
  return [{ what, figure: String(repeated), bar: '0', met: repeated === 0, how }];
}

async function recordInputs(work: () => Promise<unknown>): Promise<string[]> {
  const inputs: string[] = [];
  const original = Object.getOwnPropertyDescriptor(Piscina.prototype, 'run')!;
  Piscina.prototype.run = function (this: Piscina, task: unknown, ...rest: unknown[]) {
    inputs.push(hash('sha256', serialize(task)));
    return Reflect.apply(original.value, this, [task, ...rest]);
  };
  await work().finally(() => Object.defineProperty(Piscina.prototype, 'run', original));
  return inputs;
}
