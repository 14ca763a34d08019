/** Whether a server is monitored during its migration. */
import { expect, it } from 'vitest';
import type { Context } from '../../../../../../src/core/context.ts';
import { findProbe } from '../../../../../../src/modules/hypervisors/drain/migration/steps/probe-server.ts';
import type { GuestMove } from '../../../../../../src/modules/hypervisors/drain/steps/guest.ts';
import { Monitor } from '../../../../../../src/modules/hypervisors/options/monitor-options.ts';

it.for([
  [2, '192.0.2.7'],
  [3, undefined],
] as const)('after %i lost pings, monitors the address %s', async ([lost, address]) => {
  let pings = 0;
  const ctx = {
    predates: () => false,
    step: (_key: string, _options: object, work: (scope: object) => unknown) => work({ skipped() {} }),
    cloud: { server: async () => ({ addresses: ['192.0.2.7'] }) },
    host: () => ({ run: async () => ({ exit: pings++ < lost ? 1 : 0 }) }),
  } as unknown as Context<unknown>;
  const move = { guest: { id: 'a' }, settings: { monitor: Monitor.parse({ on: 'net1' }) } } as GuestMove;

  expect((await findProbe(ctx, move))?.monitor.address).toBe(address);
});
