/** A server that is shut down for a reboot is running again afterwards, even if no reboot has followed. */

import { beforeEach, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { SERVER_MOVES } from '../../../../src/modules/hypervisors/tables/servers.ts';
import { server } from '../../../support/builders.ts';
import { eventually } from '../../../support/engine.ts';
import { UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import { type Change, GIVEN_BACK } from '../support/world-changes.ts';

const STOP = { 'nightshift:drain': 'stop' };
const BOTH_RUNNING = { a: 'ACTIVE on hv1', b: 'ACTIVE on hv1' };
const SITE_UPDATE = { update: UPDATE, updateProbe: UPDATE_PROBE };

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
  for (const name of ['a', 'b']) run.cloud.add(server(name, 'hv1', { metadata: STOP }));
});

function reboot(options: Record<string, Json> = {}) {
  return run.start('reboot-hypervisor', {
    hypervisor: 'hv1',
    allow: { stop: true },
    owners: false,
    pollMs: 10_000,
    ...options,
  });
}

const failUpdate: Change = ({ hv1 }) =>
  (hv1.onUpdate = () => ({ exit: 1, stdout: 'disk full\n', stderr: '' }));

describe('a failure before the host has gone down', () => {
  it.each<[string, string, Change, string]>([
    ['the update fails', 'update hv1', failUpdate, 'needs you'],
    [
      'the next kernel has no files',
      'update hv1',
      ({ hv1 }) => (hv1.bootFiles = 'images=yes\n'),
      'given back',
    ],
    ['the window closes', 'reboot hv1', () => run.passUntil('04:55'), 'given back'],
    ['the run is cancelled', 'state of hv1', ({ control, id }) => control.cancel(id, KIM), 'given back'],
    ['the host refuses to reboot', 'reboot hv1', ({ hv1 }) => (hv1.fault = 'refuses to reboot'), 'needs you'],
    [
      'the host ignores the request',
      'reboot hv1',
      ({ hv1 }) => (hv1.fault = 'answers and never reboots'),
      'needs you',
    ],
  ])('leaves no server off if %s', async (_, step, change, verdict) => {
    run.before(step, change);

    const ended = await reboot(SITE_UPDATE);

    expect([verdictOf(ended), run.reboots, run.cloud.state.servers]).toEqual([verdict, [], BOTH_RUNNING]);
    expect(run.cloud.calls).toContain('start b');
  });

  it.each(['stop b off hv1, look 2', 'update hv1', 'reboot hv1'])(
    'leaves no server off if a freeze begins before the step "%s"',
    async (step) => {
      run.before(step, ({ control }) => control.setMode('freeze', KIM));

      const ended = await reboot(SITE_UPDATE);

      expect([verdictOf(ended), run.reboots, run.cloud.state.servers]).toEqual([
        'given back',
        [],
        BOTH_RUNNING,
      ]);
      expect(run.hv1.isUpdated).toBe(step === 'reboot hv1');
    },
  );

  it('does not repeat a failed update under the running servers when the run is resumed', async () => {
    await failUpdate(run);
    expect((await reboot(SITE_UPDATE)).error).toContain('disk full');
    const earlierCalls = run.cloud.calls.length;

    await run.control.resume(run.id, KIM);

    expect(verdictOf(await run.work())).toBe('given back');
    expect(run.cloud.calls.slice(earlierCalls)).toEqual(['uncordon hv1']);
  });

  it('does not wait for a person with the servers off if the daemon has died just before its request to reboot', async () => {
    run.deathAt = ({ script, when, key }) =>
      script === 'pass-point' && when === 'after' && key === 'reboot hv1';

    await reboot();
    await eventually('the takeover', async () => (await run.work()).state !== 'running');

    const { state } = await run.work();
    expect([state, run.reboots, run.cloud.state.servers]).toEqual(['failed', [], BOTH_RUNNING]);
  });
});

it('starts no server on a host that has come back with the wrong kernel', async () => {
  run.hv1.fault = 'comes back with its old kernel';

  await reboot();

  expect(run.cloud.state.servers).toEqual({ a: 'SHUTOFF on hv1', b: 'SHUTOFF on hv1' });
});

describe('the servers of a hypervisor', () => {
  it('stop together and start together', async () => {
    const tasksOfA: (string | undefined)[] = [];
    // The first server takes as long as the test likes.
    const power = run.cloud.power.bind(run.cloud);
    run.cloud.power = (id, to, by) => {
      const a = run.cloud.servers.get('a')!;
      if (id === 'a') {
        run.cloud.note(id, to === 'ACTIVE' ? 'start' : 'stop', by);
        a.task = to === 'ACTIVE' ? 'powering-on' : 'powering-off';
        return;
      }
      tasksOfA.push(a.task);
      Object.assign(a, { status: to, task: undefined });
      power(id, to, by);
    };

    expect([verdictOf(await reboot()), tasksOfA]).toEqual(['done', ['powering-off', 'powering-on']]);
  });

  it('stop one after the other if they belong to one cluster, and no other server waits for that', async () => {
    run.cloud.add(server('c', 'hv1', { metadata: STOP, tags: ['other'] }));
    const classes = [{ class: 'pair', name: '?', tag: 'pair', oneAtATime: true }];
    for (const id of ['a', 'b']) run.cloud.servers.get(id)!.tags = ['pair'];
    const statusOfA: string[] = [];
    run.onCall = (call) => call === 'stop b' && statusOfA.push(run.cloud.servers.get('a')!.status);

    await reboot({ classes });

    expect([run.cloud.calls.slice(1, 4), statusOfA]).toEqual([['stop a', 'stop c', 'stop b'], ['SHUTOFF']]);
  });

  it('have in their history when they were running again', async () => {
    await reboot();

    const [stop] = (await run.control.row(SERVER_MOVES, 'a'))!;
    expect(stop!.runningAt! > stop!.endedAt).toBe(true);
  });

  it('are started again if one of them ignores the request, and that one counts as never stopped', async () => {
    const stop = run.cloud.stop.bind(run.cloud);
    run.cloud.stop = async (id) => (id === 'a' ? run.cloud.note(id, 'stop', { ours: true }) : stop(id));

    expect([verdictOf(await reboot()), run.cloud.state.servers]).toEqual(['given back', BOTH_RUNNING]);
    expect(await run.control.row(SERVER_MOVES, 'a')).toEqual([]);
  });
});

it("reports a failed start with Nova's reason, starts the other servers, and tries again when the run is resumed", async () => {
  run.cloud.startFaults.set('a', 'libvirtError');
  const why = 'the server a could not be started. Nova says "libvirtError"';

  expect((await reboot()).error).toContain(why);
  expect(run.cloud.state.servers).toEqual({ ...BOTH_RUNNING, a: 'SHUTOFF on hv1' });
  expect(await run.control.row(SERVER_MOVES, 'a')).toMatchObject([{ notStarted: { kind: 'failed', why } }]);

  run.cloud.startFaults.clear();
  await run.control.resume(run.id, KIM);

  expect([verdictOf(await run.work()), run.cloud.state.servers]).toEqual(['done', BOTH_RUNNING]);
  expect((await run.control.row(SERVER_MOVES, 'a'))![0]).not.toHaveProperty('notStarted');
});

it.each([
  ['stop', 'guests of hv1, look 1'],
  ['stop', 'guests of hv1, look 2'],
  ['cold', 'guests of hv1, look 1'],
])(
  'interrupts no server without a notice if its drain policy becomes %s before the step "%s"',
  async (policy, step) => {
    run.cloud.users.set('alice', 'alice@alpha.example');
    for (const one of run.cloud.servers.values()) one.metadata = {};
    const arrive = () => run.cloud.add(server('c', 'hv1', { metadata: { 'nightshift:drain': policy } }));
    run.before(step, arrive);

    const ended = await reboot({ allow: { stop: true, cold: true }, owners: {} });

    expect([verdictOf(ended), run.cloud.calls.filter((call) => /\bc$|\bc to/.test(call))]).toEqual([
      'given back',
      [],
    ]);
  },
);

it('does not excuse a unit that an update before the shutdowns has broken', async () => {
  run.before('check hv1 after its update', ({ hv1 }) => (hv1.state += 'unit:virtlogd.service\n'));

  expect((await reboot({ install: 'needed' })).error).toContain('virtlogd.service has failed');
});

it('stops no server if the host is no longer ready after the update', async () => {
  run.before('check hv1 after its update', ({ hv1 }) => (hv1.fault = 'has lost its sudo rules'));

  expect([verdictOf(await reboot({ install: 'needed' })), run.cloud.calls]).toEqual([
    'given back',
    GIVEN_BACK,
  ]);
});
