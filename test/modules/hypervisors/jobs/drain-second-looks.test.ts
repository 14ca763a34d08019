/** A drain checks each server again before it disturbs it: the tests change the world between the check and the act. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { server, size } from '../../../support/builders.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import { answerGuests, type Change, GIVEN_BACK, refuse } from '../support/world-changes.ts';

const CLUSTER = { 'nightshift:cluster': 'db' };

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
});

async function reboot(options: Record<string, Json> = {}): Promise<string | undefined> {
  const allow = { cold: true, stop: true };
  return verdictOf(
    await run.start('reboot-hypervisor', {
      hypervisor: 'hv1',
      allow,
      owners: false,
      pollMs: 10_000,
      ...options,
    }),
  );
}

function change(id: string, fields: object): void {
  Object.assign(run.cloud.servers.get(id)!, fields);
}

describe.each([
  ['live', 'migrate a off hv1'],
  ['cold', 'migrate cold a off hv1'],
  ['stop', 'stop a off hv1, look 2'],
])('a server with the drain preference %s', (preference, step) => {
  beforeEach(() => {
    run.cloud.add(server('a', 'hv1', { metadata: { ...CLUSTER, 'nightshift:drain': preference } }));
    run.cloud.add(server('b', 'hv2', { metadata: CLUSTER }));
  });

  it.each<[string, Change]>([
    ['its owner has locked it', () => change('a', { locked: true })],
    [
      'its owner has changed the preference',
      () => change('a', { metadata: { 'nightshift:drain': preference === 'live' ? 'cold' : 'live' } }),
    ],
    [
      'another member of its cluster has gone down',
      () => change('b', { status: preference === 'live' ? 'REBOOT' : 'SHUTOFF' }),
    ],
    ['too little of the window is left for the reboot', (run) => run.passUntil('04:45')],
  ])('is left alone if %s since the drain began', async (_, changeWorld) => {
    run.before(step, changeWorld);

    expect([await reboot(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('is left alone during a freeze', async () => {
    run.before(step, ({ control }) => control.setMode('freeze', KIM));

    await reboot();

    expect(run.cloud.calls).toEqual(['cordon hv1']);
  });
});

it.each([
  ['live', 'migrate a off hv1'],
  ['cold', 'migrate cold a off hv1'],
])(
  'does not begin a %s migration that would leave too little of the window for the reboot',
  async (preference, step) => {
    run.cloud.add(server('a', 'hv1', { size: size(64), metadata: { 'nightshift:drain': preference } }));
    run.before(step, () => run.passUntil('04:25'));

    expect([await reboot({ mbPerSecond: 100 }), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  },
);

it('moves a server that arrives after the first look has found none', async () => {
  run.before('guests of hv1, look 2', ({ cloud }) => cloud.add(server('a', 'hv1')));

  expect([await reboot(), run.cloud.state.servers]).toEqual(['done', { a: 'ACTIVE on hv2' }]);
});

it('needs two empty looks in a row', async () => {
  run.before('guests of hv1, look 2', ({ cloud }) => cloud.add(server('a', 'hv1')));
  run.before('guests of hv1, look 4', ({ cloud }) => cloud.add(server('b', 'hv1')));

  expect(await reboot()).toBe('done');
});

it('installs nothing on a hypervisor on which servers keep appearing', async () => {
  for (let look = 2; look <= 12; look += 2)
    run.before(`guests of hv1, look ${look}`, ({ cloud }) => cloud.add(server(`s${look}`, 'hv1')));

  expect([await reboot({ update: 'update-host' }), run.hv1.isUpdated]).toEqual(['given back', false]);
});

it.each<[string, Change]>([
  ['Nova cannot list the servers', ({ cloud }) => (cloud.occupancy = refuse)],
  ['another server is in ERROR', ({ cloud }) => cloud.add(server('b', 'hv1', { status: 'ERROR' }))],
  ['another server is locked', ({ cloud }) => cloud.add(server('b', 'hv1', { locked: true }))],
  ['another server is never finished', ({ cloud }) => cloud.add(server('b', 'hv1', { status: 'BUILD' }))],
  ['a resize may be reverted to the hypervisor', ({ cloud }) => cloud.leaveResize(server('b', 'hv2'), 'hv1')],
  [
    'a guest runs that Nova does not know',
    (run) => answerGuests(run, 'domains_exit=0\ndomain:a\nprocesses=2\n'),
  ],
])('moves no server and installs nothing if %s', async (_, changeWorld) => {
  run.cloud.add(server('a', 'hv1'));
  run.before('guests of hv1, look 1', changeWorld);

  expect([await reboot({ update: 'update-host' }), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
});

describe('a hypervisor above its capacity, in a cloud whose release may allow migrations off it', () => {
  beforeEach(() => {
    run.cloud.add(server('a', 'hv1', { size: size(16) }));
    const fleet = run.cloud.fleet.bind(run.cloud);
    run.cloud.fleet = async () => {
      const real = await fleet();
      const hypervisors = real.hypervisors.map((host) =>
        host.name === 'hv1' ? { ...host, capacity: { ...host.capacity, ramMb: 8192 } } : host,
      );
      return { ...real, hypervisors };
    };
  });

  it('is drained if Nova allows it', async () => {
    expect(await reboot()).toBe('done');
  });

  it('is blocked once Nova has refused, and the server is not blamed', async () => {
    run.cloud.faults.set('a', 'refused');
    run.cloud.faultReasons.set('a', 'No valid host was found. Unable to replace instance claim on source');

    const { report } = await run.start('reboot-hypervisors', { hosts: ['hv1'], pollMs: 10_000 });

    expect(run.cloud.calls.filter((call) => call.startsWith('cordon'))).toEqual(['cordon hv1']);
    expect(JSON.stringify(report?.sections)).toContain('"code":"above-capacity"');
  });
});

it('reports a guest that Nova does not know as an obstacle, even if it has appeared after the plan', async () => {
  run.cloud.add(server('a', 'hv1'));
  run.before('guests of hv1, look 1', () =>
    answerGuests(run, 'domains_exit=0\ndomain:a\ndomain:x\nprocesses=2\n'),
  );

  const { report } = await run.start('reboot-hypervisors', { hosts: ['hv1'], pollMs: 10_000 });

  expect(run.cloud.calls).toEqual(GIVEN_BACK);
  expect(JSON.stringify(report?.sections)).toContain('"code":"occupied"');
});

it('moves no server off a hypervisor that somebody has enabled again', async () => {
  run.cloud.add(server('a', 'hv1'));
  run.before('guests of hv1, look 1', ({ hv1 }) => hv1.updateService(undefined));

  expect([await reboot(), run.cloud.calls]).toEqual(['given back', ['cordon hv1']]);
});

it('moves no further server after one has failed to leave', async () => {
  for (const name of ['a', 'b']) run.cloud.add(server(name, 'hv1'));
  run.cloud.faults.set('a', 'rolled back');

  expect([await reboot(), run.cloud.state.servers.b]).toEqual(['given back', 'ACTIVE on hv1']);
});

it('does not count a server as moved while Placement still books it on the hypervisor', async () => {
  for (const name of ['a', 'b']) run.cloud.add(server(name, 'hv1'));
  run.cloud.faults.set('a', 'booked for ever');

  const { result } = await run.start('reboot-hypervisor', { hypervisor: 'hv1', pollMs: 10_000 });

  expect(result).toMatchObject({
    verdict: 'given back',
    code: 'allocation-left',
    why: expect.stringContaining('Placement still has an allocation for it on hv1'),
  });
  expect(run.cloud.state.servers.b).toBe('ACTIVE on hv1');
});

it('does not say that a cold-migrated server has stayed if only its allocation has', async () => {
  run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': 'cold' } }));
  run.cloud.faults.set('a', 'booked for ever');

  const { result } = await run.start('reboot-hypervisor', {
    hypervisor: 'hv1',
    allow: { cold: true },
    owners: false,
    pollMs: 10_000,
  });

  expect(result).toMatchObject({
    code: 'allocation-left',
    why: expect.stringContaining('a has been migrated'),
  });
});

it('does not call a migration aborted if it has completed first, and Placement keeps its allocation', async () => {
  run.cloud.add(server('a', 'hv1'));
  run.cloud.faults.set('a', 'stuck');
  run.cloud.lostAborts = Infinity;
  run.cloud.onCall = (call) => {
    if (call === 'abort a') run.cloud.faults.set('a', 'booked for ever');
  };
  // The migration is found stuck when it is too late for another attempt.
  run.before('migrate a off hv1', () => run.passUntil('04:26'));
  const limits = { stalledAfterSeconds: 360, migrateAtLeastSeconds: 1800 };

  const { result } = await run.start('reboot-hypervisor', { hypervisor: 'hv1', pollMs: 10_000, ...limits });

  expect(run.cloud.state.servers.a).toBe('ACTIVE on hv2');
  expect(result).toMatchObject({
    code: 'allocation-left',
    why: expect.stringContaining('a has been migrated'),
  });
});

it('records a wait in the step that disables the hypervisor', async () => {
  run.cloud.add(server('a', 'hv1', { pinned: 'PCI device of class gpu' }));
  let wait: unknown;
  run.before('check the wait of hv1', async () => {
    wait = await run.control.row(WAITING_HYPERVISORS, 'hv1');
    change('a', { status: 'SHUTOFF' });
  });

  await run.start('reboot-hypervisor', { hypervisor: 'hv1', wait: true });

  expect(wait).toMatchObject({ run: run.id });
});

it('does not force a stuck migration to complete once the window is over', async () => {
  run.cloud.add(server('a', 'hv1'));
  run.cloud.faults.set('a', 'stuck');
  // The reboot must begin by 04:30. The first attempt is found stuck before that, and the second after it.
  run.before('migrate a off hv1', () => run.passUntil('04:20'));

  await reboot({ allow: { forceComplete: true }, stalledAfterSeconds: 360, migrateAtLeastSeconds: 1800 });

  expect(run.cloud.calls).toEqual([
    'cordon hv1',
    'migrate a',
    'abort a',
    'migrate a to hv3',
    'abort a',
    'uncordon hv1',
  ]);
});

it.each([
  ['live', 'ERROR'],
  ['live', 'UNKNOWN'],
  ['cold', 'VERIFY_RESIZE'],
])(
  'keeps the hypervisor of an abandoned drain disabled if a server that moved %s is in %s',
  async (preference, status) => {
    run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': preference } }));
    run.before('guests of hv1, look 2', () => run.passUntil('04:45'));
    run.before('uncordon hv1', () => change('a', { status }));

    expect([await reboot(), run.hv1.disabled]).toEqual(['needs you', expect.stringContaining('nightshift')]);
  },
);

it('does not confirm a cold migration that somebody else has begun in its place', async () => {
  run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': 'cold' } }));
  run.before('migrate cold a off hv1', async ({ cloud }) => {
    await cloud.coldMigrate('a');
    cloud.note('a', 'migrate', { ours: false });
  });

  await reboot();

  expect(run.cloud.calls).toEqual(['cordon hv1', 'migrate cold a']);
});

it('aborts a migration that Nova has only queued when the window is over', async () => {
  for (const name of ['a', 'b']) run.cloud.add(server(name, 'hv1'));
  run.cloud.faults.set('a', 'stuck');
  run.before('guests of hv1, look 1', () => run.passUntil('04:22'));
  run.onCall = (call) => {
    if (!call.startsWith('migrate b')) return;
    // By then the migration of a is running, and that of b has to queue behind it.
    for (let second = 0; second < 3; second += 1) run.cloud.tick();
    run.passUntil('04:31');
  };

  await reboot({ parallel: { servers: 2 }, stalledAfterSeconds: 900, migrateAtLeastSeconds: 1800 });

  expect(run.cloud.calls.slice(0, 4)).toEqual([
    'cordon hv1',
    'migrate a to hv2',
    'migrate b to hv2',
    'abort b',
  ]);
});

it('keeps the hypervisor disabled while a migration that cannot be aborted is running', async () => {
  run.cloud.add(server('a', 'hv1'));
  run.cloud.faults.set('a', 'stuck');
  run.cloud.lostAborts = Infinity;

  expect([await reboot(), run.hv1.disabled]).toEqual(['needs you', expect.stringContaining('nightshift')]);
});

describe('an abandoned drain', () => {
  beforeEach(() => {
    run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
    run.before('reboot hv1', () => run.passUntil('04:45'));
  });

  it('keeps the hypervisor disabled if a stopped server does not start', async () => {
    run.cloud.faults.set('a', 'does not start');

    expect([await reboot(), run.cloud.calls]).toEqual(['needs you', ['cordon hv1', 'stop a', 'start a']]);
  });

  it('starts a server only once, even if it stops again', async () => {
    run.onCall = (call) => {
      if (call !== 'start a') return;
      while (run.cloud.servers.get('a')?.task) run.cloud.tick();
      change('a', { status: 'SHUTOFF' });
    };

    expect([await reboot(), run.cloud.calls]).toEqual(['needs you', ['cordon hv1', 'stop a', 'start a']]);
  });

  it('keeps the hypervisor disabled if the preparation of a role cannot be undone', async () => {
    run.addMasakari();
    run.before('restore masakari for hv1', ({ cloud }) => (cloud.recovering = ['hv3']));

    expect([await reboot(), run.cloud.calls.at(-1)]).toEqual(['needs you', 'start a']);
  });
});

it('writes down how to start a server before it stops it', async () => {
  run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
  let written: string[] = [];
  run.onCall = (call) => call === 'stop a' && (written = [...run.handback.values()].flat());

  await reboot();

  expect(written).toContain('openstack server start a');
});
