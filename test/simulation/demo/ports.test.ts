/** Demos that start at the same time get different ports, and keep them. */
import { expect, it } from 'vitest';
import { holdPort } from '../../../src/simulation/demo/ports.ts';

it('gives a second demo another port until the first one has released its own', async () => {
  const first = await holdPort(0);
  const second = await holdPort(first.port);
  await first.release();
  const third = await holdPort(first.port);
  await Promise.all([second.release(), third.release()]);

  expect(second.port).not.toBe(first.port);
  expect(third.port).toBe(first.port);
});
