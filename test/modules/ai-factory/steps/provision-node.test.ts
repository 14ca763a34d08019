/** What provisioning asks of the job that drains a node. */
import { expect, it } from 'vitest';
import type { Context } from '../../../../src/core/context.ts';
import { provisionNode } from '../../../../src/modules/ai-factory/steps/provision-node.ts';
import {
  UpdateOptions,
  type UpdateSettings,
} from '../../../../src/modules/ai-factory/update/update-options.ts';
import { MaintenanceOptions } from '../../../../src/modules/hypervisors/options/maintenance-options.ts';

it.each([
  [undefined, []],
  [['ceph-osd'], ['ceph-osd']],
])('tells the drain that its first command erases the disks, given keeps: %j', async (given, keeps) => {
  const provision = { run: ['reprovision', '{{ node }}'], verify: ['check-os'], keeps: given };
  const orders: unknown[] = [];
  const call: Context<UpdateSettings>['call'] = async (id, job, options) => {
    orders.push(MaintenanceOptions.parse(options));
    return { id, job, state: 'succeeded', notes: [] };
  };
  const ctx = {
    options: UpdateOptions.parse({ release: '2.4.0', provision }),
    call,
  } as Context<UpdateSettings>;
  const bundle = { host: 'bastion', archive: '/srv/2.4.0.tar.gz', sha256: 'a'.repeat(64) };

  await provisionNode(ctx, 'hv01', { bundle, reason: 'Node OS' });

  expect(orders).toMatchObject([
    {
      moveStopped: true,
      erases: { keeps },
      commands: [{ run: expect.arrayContaining(['reprovision', 'hv01']) }, { run: ['check-os'] }],
    },
  ]);
});
