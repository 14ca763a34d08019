/** Adding and removing OSISM nodes affects only the given node, and stops no service under a server. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { HAND_OVER_REASONS } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { OsismManager } from '../support/osism-manager.ts';
import { ScaledCloud } from './support/osism-nodes.ts';
import { begin, engineOn, hasEnded, workUntil } from './support/osism-upgrade.ts';

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

async function open() {
  const manager = await OsismManager.start();
  onTestFinished(() => manager.close());
  const cloud = new ScaledCloud(manager);
  const engine = await engineOn(testBed, manager, cloud.clients);
  const scale = async (options: object, acting = true) =>
    workUntil(engine, await begin(engine, options, { job: 'scale-osism', acting }), hasEnded);
  return { manager, cloud, scale };
}

it('scale-osism adds a node, and deploys the roles only to that node', async () => {
  const { manager, cloud, scale } = await open();
  cloud.isNew = true;

  expect(await scale({ add: 'hv1', roles: ['nova'] })).toMatchObject({ state: 'succeeded' });
  expect(manager.told.slice(0, 6)).toEqual([
    'apply configuration',
    'reconciler sync',
    'apply operator -u osism -l hv1',
    'apply bootstrap -l hv1',
    'apply nova -l hv1',
    'apply facts',
  ]);
});

it('scale-osism refuses to bootstrap an inventory group in place of a single node', async () => {
  const { manager, scale } = await open();

  expect((await scale({ add: 'compute' })).error).toContain('has no host compute');
  expect(manager.told).toEqual(['apply configuration', 'reconciler sync']);
});

it('scale-osism drains a node, stops its services and deletes its records, but changes nothing in a dry run', async () => {
  const { manager, cloud, scale } = await open();
  expect(await scale({ remove: 'hv1' }, false)).toMatchObject({ state: 'succeeded' });
  expect([...cloud.calls, ...manager.told]).toEqual([]);

  expect(await scale({ remove: 'hv1' })).toMatchObject({ state: 'succeeded' });

  expect(cloud.state.servers).toEqual({ a: 'ACTIVE on hv2' });
  expect(manager.told.slice(0, 2)).toEqual([
    'apply ensure-no-instances -l hv1',
    'apply disable-service -l hv1 -e service=kolla-nova_compute-container',
  ]);
  expect(manager.told.slice(-2)).toEqual([
    `compute service delete ${(await cloud.service('hv1')).id}`,
    'network agent delete agent-1 agent-2',
  ]);
});

it('scale-osism stops no services if a server appears on the node after the drain', async () => {
  const { manager, cloud, scale } = await open();
  manager.hold('ensure-no-instances');
  const ended = scale({ remove: 'hv1' });
  await eventually('the first play', async () => manager.told.length > 0);

  cloud.add(server('late', 'hv1'));
  manager.letGo('ensure-no-instances');

  expect((await ended).error).toContain('hv1 still has server');
  expect(manager.told).toHaveLength(1);
});

it('scale-osism does not enable a node unchecked that has crashed during its drain', async () => {
  const { cloud, scale } = await open();
  cloud.faults.set('a', 'refused');
  const hv1 = cloud.hosts.get('hv1')!;
  const migrate = cloud.liveMigrate.bind(cloud);
  cloud.liveMigrate = (...request) => {
    hv1.reset();
    hv1.reboots += 1;
    while (hv1.isAway) cloud.tick();
    return migrate(...request);
  };

  expect((await scale({ remove: 'hv1' })).error).toContain('hv1 was not removed');
  expect((await cloud.service('hv1')).disabled).toBe(HAND_OVER_REASONS.checks);
});

it.each<[string, object, (cloud: ScaledCloud) => unknown]>([
  ['is already a hypervisor', { add: 'hv1' }, () => {}],
  ['is also a control or network node', { remove: 'hv2' }, () => {}],
  ['(SHUTOFF) cannot', { remove: 'hv1' }, (cloud) => cloud.add(server('b', 'hv1', { status: 'SHUTOFF' }))],
  [
    'cannot be live-migrated',
    { remove: 'hv1' },
    (cloud) => cloud.add(server('b', 'hv1', { projectId: 'fragile' })),
  ],
  ['disabled by somebody else', { remove: 'hv1' }, (cloud) => cloud.cordon('hv1', 'bad disk')],
  ['is enabled again', { remove: 'hv1' }, (cloud) => cloud.faults.set('a', 'refused')],
])('scale-osism leaves the cloud unchanged when it fails with "%s"', async (why, options, arrange) => {
  const { manager, cloud, scale } = await open();
  await arrange(cloud);
  const before = cloud.state;

  expect((await scale(options)).error).toContain(why);
  expect(cloud.state).toEqual(before);
  expect(manager.told).toEqual([]);
});
