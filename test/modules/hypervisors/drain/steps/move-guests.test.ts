/** How guests share the slots of a drain that migrates several at once. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { Guest } from '../../../../../src/modules/hypervisors/drain/steps/guest.ts';
import { moveGuests } from '../../../../../src/modules/hypervisors/drain/steps/move-guests.ts';
import { asReason } from '../../../../../src/modules/hypervisors/names/reason.ts';
import { rebootSettings } from '../../../../../src/modules/hypervisors/options/reboot-options.ts';

type Mover = Parameters<typeof moveGuests>[2];

/** Moves four equal guests in two slots, and returns the keys of the steps that were reached. */
async function moveFour(move: Mover['move']) {
  const steps: string[] = [];
  const ctx = {
    now: () => new Date(0),
    step: (key: string, _options: unknown, act: () => Promise<unknown>) => {
      steps.push(key);
      return act();
    },
  } as unknown as Parameters<typeof moveGuests>[0];
  const guests = ['a', 'b', 'c', 'd'].map((id) => ({ id, ramMb: 1024, diskGb: 0, cluster: null }));
  const obstacle = await moveGuests(ctx, guests as unknown as Guest[], {
    settings: z.object(rebootSettings).parse({ parallel: { servers: 2 } }),
    keyOf: ({ id }) => id,
    limit: { window: undefined },
    move,
  });
  return { steps, obstacle };
}

it('lets a free slot take every other migration while one is slow', async () => {
  const others = Promise.withResolvers<void>();
  const arrived: string[] = [];

  await moveFour(async ({ id }) => {
    if (id === 'a') await others.promise;
    arrived.push(id);
    if (arrived.length === 3) others.resolve();
    return undefined;
  });

  expect(arrived).toEqual(['b', 'c', 'd', 'a']);
});

it('begins no migration after a failure, but journals that for every queue', async () => {
  const failure = asReason('migration-failed', 'Nova refused it');
  const tried: string[] = [];

  const { steps, obstacle } = await moveFour(async ({ id }) => {
    tried.push(id);
    return failure;
  });

  expect({ tried, steps, obstacle }).toEqual({
    tried: ['a', 'b'],
    steps: ['ready to a', 'ready to b', 'ready to c', 'ready to d'],
    obstacle: failure,
  });
});
