/** Which servers must wait while the rebooted hypervisor hv2 is getting its first guest. */
import { expect, it } from 'vitest';
import type { Context, StepScope } from '../../../../../../src/core/context.ts';
import {
  bookTarget,
  renewBooking,
} from '../../../../../../src/modules/hypervisors/harm/lost-servers/steps/first-guest.ts';
import { hypervisor, server } from '../../../../../support/builders.ts';
import { FakeCloud } from '../../../../../support/fake-cloud.ts';

function openCloud() {
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [server('a', 'hv1'), server('b', 'hv1')],
  );
  const untried = new Map([['hv2', {}]]);
  const clock = { ms: 0 };
  const ctx = { cloud } as unknown as Context<unknown>;
  const table = () => ({ all: async () => untried, get: async (name: string) => untried.get(name) });
  const scope = { table, now: () => new Date(clock.ms) } as unknown as StepScope;
  const mayGo = async (id: string, target?: string) =>
    (await bookTarget(ctx, scope, { id, target, settings: { pollMs: 2000 } })) === undefined;
  return { cloud, ctx, scope, untried, clock, mayGo };
}

it.for([
  ['hv2', false],
  [undefined, false],
  ['hv3', true],
] as const)('decides whether a second server with the target %s may go', async ([target, goes]) => {
  const { mayGo, untried } = openCloud();

  expect(await Promise.all([mayGo('a', 'hv2'), mayGo('b', target)])).toEqual([true, goes]);

  untried.delete('hv2');
  expect(await mayGo('b', target)).toBe(true);
});

it('waits for a first guest that another daemon has sent', async () => {
  const { cloud, mayGo } = openCloud();
  await cloud.liveMigrate('a', 'hv2');

  expect(await mayGo('b', 'hv2')).toBe(false);
});

it('waits for a first guest whose target Nova has chosen, until its claim expires', async () => {
  const { cloud, ctx, scope, clock, mayGo } = openCloud();
  await cloud.liveMigrate('a');
  const [migration] = await cloud.migrations('a');
  await renewBooking(ctx, scope, { ...migration!, to: 'hv2' });
  expect(await mayGo('b')).toBe(false);

  clock.ms += 600_000;
  expect(await mayGo('b')).toBe(true);
});

it('frees the hypervisor when its first guest goes elsewhere', async () => {
  const { mayGo } = openCloud();

  expect([await mayGo('a', 'hv2'), await mayGo('a', 'hv3'), await mayGo('b', 'hv2')]).toEqual([
    true,
    true,
    true,
  ]);
});
