/** Steps and cleanup reach the hosts in the order that the dry run shows. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { play } from './support/record-order.ts';
import { openWorld, type World } from './support/world.ts';

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

const anySteps = (prefix: string, maxLength: number) =>
  fc
    .array(fc.record({ on: fc.constantFrom('db', undefined), effect: fc.constantFrom('once', 'read') }), {
      minLength: 1,
      maxLength,
    })
    .map((steps) => steps.map((step, i) => ({ ...step, name: `${prefix}-${i}` })));

const anyJob = fc.record({
  pace: fc.constantFrom({}, { pool: 1 }, { pool: 2 }, { batch: '100%' }, { stepByStep: true }),
  steps: anySteps('step', 3).map((steps) => [{ name: 'first' }, ...steps]),
  cleanup: anySteps('cleanup', 2),
});

it('runs the steps of any job in the order of its dry run', async () => {
  const keepsOrder = fc.property(anyJob, async (job) => {
    const [dry, real] = await Promise.all([play(world, job, false), play(world, job)]);

    const listed = dry.run.report?.sections
      ?.filter(({ key }) => key !== 'skipped')
      .flatMap(({ items = [] }) => items.flatMap(({ subject }) => subject ?? []));
    expect(listed).toHaveLength(job.steps.length + job.cleanup.length);
    for (const target of ['hv1', 'hv2']) {
      const seen = real.events.filter(([, host]) => host === target || host === 'db');
      expect(seen.map(([name]) => name)).toEqual(listed);
    }
  });
  await fc.assert(keepsOrder, { numRuns: 25 });
});
