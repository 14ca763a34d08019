/** What provisioning asks of the job that drains a node, and what its preview says about the nodes. */
import { expect, it } from 'vitest';
import { defineJob } from '../../../../src/context.ts';
import type { Context } from '../../../../src/core/context.ts';
import { listUnerasable, provisionNode } from '../../../../src/modules/ai-factory/steps/provision-node.ts';
import {
  UpdateOptions,
  type UpdateSettings,
} from '../../../../src/modules/ai-factory/update/update-options.ts';
import { MaintenanceOptions } from '../../../../src/modules/hypervisors/options/maintenance-options.ts';
import { openScene } from '../../../support/on-demand.ts';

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

it('names in advance the nodes that would not be erased', async () => {
  const preview = defineJob({
    summary: 'Look at the nodes',
    options: UpdateOptions,
    run: (ctx) =>
      ctx.step('look', { effect: 'read' }, (scope) => listUnerasable(ctx, scope, ['hv01', 'hv02', 'hv03'])),
  });
  const { world, start, show } = await openScene({ jobs: { preview } });
  world.named('hv01').setup = { services: ['ceph-osd'] };
  world.named('hv02').setup = { services: ['mariadbd'] };
  world.named('hv03').setup = { sudoRules: [] };
  const provision = { run: ['reprovision'], verify: ['check-os'], keeps: ['ceph-osd'] };

  const { result } = await show(await start('preview', { release: '2.4.0', provision }, false));

  expect(result).toEqual([
    expect.stringMatching(/^hv02.*mariadbd/),
    expect.stringMatching(/^hv03.*sudo rule/),
  ]);
});
