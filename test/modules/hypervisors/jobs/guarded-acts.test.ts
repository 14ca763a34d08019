/** Each act asks the guards itself: the tests claim the hypervisor, or stop everything, just before one of them. */
import { describe, expect, it } from 'vitest';
import { LIVE_MIGRATION } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { server } from '../../../support/builders.ts';
import { UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { KIM, StagedRun } from '../support/staged-run.ts';
import { claim, GIVEN_BACK, openBreaker } from '../support/world-changes.ts';

const REBOOT = { hypervisor: 'hv1', allow: { stop: true }, owners: false, pollMs: 10_000 };
const DRAIN = { hypervisor: 'hv1', until: '2h', reason: 'a disk is failing' };

function withServer(policy: string): StagedRun {
  const run = new StagedRun();
  run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': policy } }));
  return run;
}

it.each([
  ['cordon hv1', 'live', []],
  ['migrate a off hv1', 'live', GIVEN_BACK],
  ['stop a off hv1, look 2', 'stop', GIVEN_BACK],
  ['reboot hv1', 'stop', ['cordon hv1', 'stop a', 'start a', 'uncordon hv1']],
])(
  'a claim just before "%s" ends the reboot, and the hypervisor is given back as it was',
  async (step, policy, calls) => {
    const run = withServer(policy);
    run.before(step, claim);

    await run.start('reboot-hypervisor', REBOOT);

    expect(run.cloud.calls).toEqual(calls);
  },
);

it('a claim just before a command of `before` keeps it from running', async () => {
  const run = withServer('live');
  run.before('offer packages to hv1, command 1', claim);
  const before = [{ on: 'hv1', run: ['sh', '-c', UPDATE, '{{ machine }}'] }];

  await run.start('reboot-hypervisor', { ...REBOOT, before, updateProbe: UPDATE_PROBE });

  expect([run.hv1.isUpdated, run.hv1.reboots]).toEqual([false, 0]);
});

it.each([
  ['a claim', true, claim, false],
  ['a stop', false, openBreaker, false],
  ['a stop', true, openBreaker, true],
])(
  '%s holds the next command of a drain unless the drain may ignore it (ignoreLimits: %s)',
  async (_, ignoreLimits, change, hasRun) => {
    const run = withServer('live');
    run.before('command 2', change);
    const commands = [{ run: ['sh', '-c', 'exit 0'] }, { run: ['sh', '-c', UPDATE] }];

    await run.start('drain-hypervisor', { ...DRAIN, commands, ignoreLimits });

    expect([run.hv1.isUpdated, run.cloud.calls.includes('uncordon hv1')]).toEqual([hasRun, false]);
  },
);

it.each([
  { ignoreLimits: false, isMoved: false },
  { ignoreLimits: true, isMoved: true },
])(
  "a stop during a person's drain holds it unless it ignores the limits (%j)",
  async ({ ignoreLimits, isMoved }) => {
    const run = withServer('live');
    run.before('migrate a off hv1', openBreaker);

    await run.start('drain-hypervisor', { ...DRAIN, ignoreLimits });

    expect(run.cloud.servers.get('a')!.hypervisor !== 'hv1').toBe(isMoved);
  },
);

it.each([
  { by: 'kim', isMoved: true },
  { by: 'ali', isMoved: false },
])("only somebody else's claim ends kim's drain (%j)", async ({ by, isMoved }) => {
  const run = withServer('live');
  const value = { by, reason: 'disks', since: run.now.toISOString(), until: '2026-11-26T00:00:00.000Z' };
  run.before('migrate a off hv1', () =>
    run.control.setRow({ table: 'claims', key: 'hv1', value }, { by, why: 'disks' }),
  );

  await run.start('drain-hypervisor', DRAIN);

  expect(run.cloud.servers.get('a')!.hypervisor !== 'hv1').toBe(isMoved);
});

it.each([
  { job: 'reboot-hypervisor', options: REBOOT, isDeferred: false },
  { job: 'reboot-hypervisor', options: REBOOT, isDeferred: true },
  { job: 'drain-hypervisor', options: DRAIN, isDeferred: false },
  { job: 'drain-hypervisor', options: DRAIN, isDeferred: true },
] as const)(
  "a stop of live migration holds a person's $job only if she has started it for later ($isDeferred)",
  async ({ job, options, isDeferred }) => {
    const run = withServer('live');
    run.isDeferred = isDeferred;
    run.before('migrate a off hv1', () => {
      const value = { state: 'open', since: run.now.toISOString(), why: 'four migrations have failed' };
      return run.control.setRow({ table: 'breakers', key: LIVE_MIGRATION, value }, KIM);
    });

    await run.start(job, options);

    expect(run.cloud.servers.get('a')!.hypervisor === 'hv1').toBe(isDeferred);
  },
);

it.each([
  { when: 'before', isRebooted: true },
  { when: 'after', isRebooted: false },
])(
  'a resumed reboot goes on under a claim from $when the resume: $isRebooted',
  async ({ when, isRebooted }) => {
    const run = withServer('live');
    run.before('reboot hv1', () => run.control.kill(run.id, KIM));
    await run.start('reboot-hypervisor', REBOOT);

    if (when === 'before') await claim(run);
    await run.control.resume(run.id, KIM);
    run.pass(1000);
    if (when === 'after') await claim(run);
    await run.work();

    expect(run.cloud.calls.includes('reboot hv1')).toBe(isRebooted);
  },
);

it.each([
  { job: 'reboot-hypervisor', options: REBOOT, attended: undefined },
  { job: 'reboot-hypervisor', options: REBOOT, attended: true },
  { job: 'drain-hypervisor', options: { ...DRAIN, ignoreLimits: true }, attended: undefined },
  { job: 'drain-hypervisor', options: { ...DRAIN, ignoreLimits: true }, attended: true },
] as const)(
  '$job through the API crosses the stop of everything only if it is attended ($attended)',
  async ({ job, options, attended }) => {
    const run = withServer('live');
    run.trigger = { kind: 'http', by: 'portal', attended };
    run.before('migrate a off hv1', openBreaker);

    await run.start(job, options);

    expect(run.cloud.servers.get('a')!.hypervisor !== 'hv1').toBe(attended === true);
  },
);

function claimHosts(run: StagedRun, names: readonly string[]) {
  const value = {
    by: 'kim',
    reason: 'disks',
    since: run.now.toISOString(),
    until: '2026-11-26T00:00:00.000Z',
  };
  return Promise.all(names.map((key) => run.control.setRow({ table: 'claims', key, value }, KIM)));
}

describe.each([
  ['live', 'migrate a off hv1'],
  ['cold', 'migrate cold a off hv1'],
])('a claim that comes just before a %s migration', (policy, step) => {
  const options = { ...REBOOT, allow: { cold: true } };
  const listOthers = (run: StagedRun) => [...run.cloud.hosts.keys()].filter((name) => name !== 'hv1');

  it.each([0, -1])('sends the server to the one host that is not claimed (%i)', async (index) => {
    const run = withServer(policy);
    const free = listOthers(run).at(index);
    run.before(step, () =>
      claimHosts(
        run,
        listOthers(run).filter((name) => name !== free),
      ),
    );

    await run.start('reboot-hypervisor', options);

    expect(run.cloud.servers.get('a')!.hypervisor).toBe(free);
  });

  it('ends the drain if all targets are claimed, and names a claim', async () => {
    const run = withServer(policy);
    run.before(step, () => claimHosts(run, listOthers(run)));

    const { notes } = await run.start('reboot-hypervisor', options);

    expect(run.cloud.calls).toEqual(GIVEN_BACK);
    expect(JSON.stringify(notes)).toMatch(/he target hv\d is claimed by kim/);
  });
});

it.each([
  ['live', 'migrate a off hv1', 'reboot-hypervisors'],
  ['stop', 'stop a off hv1, look 2', 'reboot-hypervisors'],
  ['live', 'migrate a off hv1', 'reboot-hypervisor'],
])(
  'a new `never` holds a server with the policy %s just before "%s", if it is configured for %s',
  async (policy, step, job) => {
    const run = new StagedRun();
    run.cloud.add(server('a', 'hv1'));
    let rules = {};
    run.clients = { optionsOf: (name) => (name === job ? rules : {}) };
    run.before(step, () => (rules = { projects: { [run.cloud.servers.get('a')!.projectId]: 'never' } }));

    await run.start('reboot-hypervisor', {
      ...REBOOT,
      classes: [{ class: 'batch', name: 'a', drain: policy }],
    });

    expect(run.cloud.calls).toEqual(GIVEN_BACK);
  },
);

it('begins no migration that would outlast the window', async () => {
  const run = withServer('live');
  run.before('migrate a off hv1', () => run.passUntil('04:59:59'));

  await run.start('drain-hypervisor', { ...DRAIN, until: '12h' });

  expect(run.cloud.servers.get('a')!.hypervisor).toBe('hv1');
});
