/** What allowed a reboot is checked again before each change: the tests change the world between the check and the act. */

import { beforeEach, describe, expect, it } from 'vitest';
import { CallError } from '../../../../src/common/errors.ts';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { server, size } from '../../../support/builders.ts';
import { UPDATE } from '../../../support/fake-host.ts';
import { FakeAlertmanager, FakeSite } from '../../../support/fake-site.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import {
  answerGuests,
  type Change,
  claim,
  failServers,
  GIVEN_BACK,
  openBreaker,
  rebootByHand,
  refuse,
} from '../support/world-changes.ts';

const NOOUT = { name: 'noout', on: 'admin', before: ['flag', 'set', 'a'], after: ['flag', 'unset', 'a'] };

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
});

async function reboot(options: Record<string, Json> = {}): Promise<string | undefined> {
  return verdictOf(await run.start('reboot-hypervisor', { hypervisor: 'hv1', wait: true, ...options }));
}

it('reboots a hypervisor in a world that does not change', async () => {
  expect([await reboot(), run.cloud.calls]).toEqual(['done', ['cordon hv1', 'reboot hv1', 'uncordon hv1']]);
});

it('skips a hypervisor that no longer needs a reboot when the wait for its servers has ended', async () => {
  run.cloud.add(server('gpu', 'hv1', { pinned: 'vTPM' }));
  run.before('check the wait of hv1', ({ cloud }) => cloud.deleteServer('gpu'));
  run.before('look at hv1 after the wait', ({ hv1 }) => (hv1.next = hv1.kernel));

  expect([await reboot(), run.cloud.calls.at(-1)]).toEqual(['skipped', 'uncordon hv1']);
});

describe('while a run waits to disable a hypervisor', () => {
  it.each<[string, Change]>([
    ['somebody disables it', ({ hv1 }) => hv1.updateService('disk swap')],
    ['somebody claims it', claim],
    ['somebody reboots it', rebootByHand],
    ['a reboot would change nothing now', ({ hv1 }) => (hv1.next = hv1.kernel)],
    ['it stops answering', ({ hv1 }) => (hv1.fault = 'unreachable')],
    [
      'it gets a server that cannot be moved',
      ({ cloud }) => cloud.add(server('gpu', 'hv1', { pinned: 'vTPM' })),
    ],
    ['it begins to serve volumes', ({ hv1 }) => hv1.services.push('cinder-volume')],
    ['too little of the window is left for the reboot', (run) => run.passUntil('04:45')],
  ])('changes nothing if %s', async (_, change) => {
    run.before('cordon hv1', async () => {
      await change(run);
      run.pass(2 * MINUTE_MS);
    });

    await reboot();

    expect(run.cloud.calls).toEqual([]);
  });

  it('changes nothing if servers elsewhere fail', async () => {
    run.before('gate before hv1', failServers);

    expect([await reboot(), run.cloud.calls]).toEqual(['held', []]);
  });

  it.each([
    ['look at hv1', 'fleet'],
    ['books of hv1', 'occupancy'],
    ['baseline for hv1', 'health'],
    ['gate before hv1', 'health'],
  ] as const)('changes nothing if the step "%s" cannot read the %s', async (step, question) => {
    run.before(step, ({ cloud }) => (cloud[question] = refuse));

    expect([await reboot(), run.cloud.calls]).toEqual(['held', []]);
  });

  it('changes nothing if Prometheus or Alertmanager cannot answer a health check', async () => {
    run.clients = {
      prometheus: { query: refuse },
      alertmanager: Object.assign(new FakeAlertmanager(), { alerts: refuse }),
    };
    const gate = {
      prometheus: [{ name: 'load', query: 'load', below: 9 }],
      alerts: { matchers: { severity: 'page' } },
    };

    const { notes } = await run.start('reboot-hypervisor', { hypervisor: 'hv1', gate });

    expect(run.cloud.calls).toEqual([]);
    expect(JSON.stringify(notes)).toMatch(/load.*open alerts/);
  });

  it('changes nothing if the breaker opens after a campaign has chosen the hypervisor', async () => {
    run.before('look at hv1', openBreaker);

    await run.start('reboot-hypervisors', { hosts: ['hv1'] });

    expect(run.cloud.calls).toEqual([]);
  });
});

describe('before a server is shut down', () => {
  const CHECK = 'check hv1 before stopping servers';
  const stopping = () => reboot({ allow: { stop: true }, owners: false });
  beforeEach(() => {
    run.cloud.add(server('db', 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
  });

  it.each<[string, Change]>([
    [
      'a guest runs that Nova does not know',
      (run) => answerGuests(run, 'domains_exit=0\ndomain:db\ndomain:x\nprocesses=1\n'),
    ],
    [
      'a resize may be reverted to the hypervisor',
      ({ cloud }) => cloud.leaveResize(server('a', 'hv2'), 'hv1'),
    ],
    ['another kernel is installed', ({ hv1 }) => (hv1.next = '6.1.0-30')],
    ['the window would end during the shutdown', (run) => run.passUntil('04:29:30')],
  ])('stops no server if %s', async (_, change) => {
    run.before(CHECK, change);

    expect([await stopping(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it.each(['wait until hv1 may go down', CHECK])(
    'stops no server if a role refuses at the step "%s"',
    async (step) => {
      run.addAgents(['hv1', 'hv2']);
      run.cloud.routers.set('edge', ['l3-hv1', 'l3-hv2']);
      run.before(step, ({ cloud }) => (cloud.routingAgents = refuse));

      expect([await stopping(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
    },
  );

  it('stops no server for a maintenance that a role refuses', async () => {
    run.addMasakari();
    run.cloud.setOnMaintenance = refuse;
    run.clients = {
      optionsOf: (job) => (job === 'reboot-hypervisors' ? { allow: { stop: true }, owners: false } : {}),
    };

    await run.start('drain-hypervisor', {
      hypervisor: 'hv1',
      reason: 'disks',
      until: '1h',
      stopServers: true,
    });

    expect(run.cloud.calls).toEqual(GIVEN_BACK);
  });

  it('returns the hypervisor to service although a server that was in ERROR before does not start', async () => {
    run.cloud.servers.get('db')!.status = 'ERROR';
    run.cloud.faults.set('db', 'does not start');

    expect(await reboot({ owners: { ask: true, noticeHours: 0 } })).toBe('done');
    expect(run.cloud.calls).toEqual(['cordon hv1', 'stop db', 'reboot hv1', 'start db', 'uncordon hv1']);
  });
});

describe('just before the reboot', () => {
  it.each<[string, Change]>([
    ['a server is started on it', ({ cloud }) => cloud.add(server('a', 'hv1'))],
    ['a server is being built on it', ({ cloud }) => cloud.add(server('a', 'hv1', { status: 'BUILD' }))],
    ['a guest runs that libvirt does not know', (run) => answerGuests(run, 'domains_exit=0\nprocesses=1\n')],
    [
      'libvirt has a domain that Nova does not know',
      (run) => answerGuests(run, 'domains_exit=0\ndomain:x\nprocesses=0\n'),
    ],
    ['libvirt fails', ({ hv1 }) => (hv1.fault = 'has a libvirt that fails')],
    [
      'Placement books a server on it',
      ({ cloud }) => {
        cloud.servers.set('a', server('a', '', { status: 'BUILD', task: 'scheduling' }));
        cloud.allocations.set('a', { on: 'hv1', size: size(8) });
      },
    ],
    ['a resize may be reverted to it', ({ cloud }) => cloud.leaveResize(server('a', 'hv2'), 'hv1')],
    ['Nova cannot list its servers', ({ cloud }) => (cloud.occupancy = refuse)],
    ['another kernel is installed', ({ hv1 }) => (hv1.next = '6.1.0-30')],
    ['its boot files are damaged', ({ hv1 }) => (hv1.bootFiles += 'damaged=premature end of archive\n')],
    ['its packages can no longer be listed', ({ hv1 }) => (hv1.hasBrokenPackageDatabase = true)],
    ['too little of the window is left', (run) => run.passUntil('04:45')],
  ])('returns the hypervisor to service if %s', async (_, change) => {
    run.before('reboot hv1', change);

    expect([await reboot(), run.cloud.calls, run.cloud.violations]).toEqual(['given back', GIVEN_BACK, []]);
  });

  it.each<[string, Change]>([
    ['somebody enables it', ({ hv1 }) => hv1.updateService(undefined)],
    ['somebody disables it under another reason', ({ hv1 }) => hv1.updateService('disk swap')],
    ['somebody else reboots it', rebootByHand],
    [
      'somebody else reboots it into the new kernel',
      (run) => {
        rebootByHand(run);
        run.hv1.kernel = run.hv1.next;
      },
    ],
    ['it stops answering', ({ hv1 }) => (hv1.fault = 'unreachable')],
  ])('neither reboots nor enables the hypervisor if %s', async (_, change) => {
    run.before('reboot hv1', change);

    expect(await reboot()).not.toBe('done');
    expect(run.cloud.calls).toEqual(['cordon hv1']);
  });

  it.each<[string, Change]>([
    [
      'the other agent of a router restarts',
      ({ cloud }) => cloud.routing.push({ ...cloud.routing.pop()!, routersSetUp: 0 }),
    ],
    ['Neutron stops answering', ({ cloud }) => (cloud.routingAgents = refuse)],
  ])('asks the roles again, and returns the hypervisor to service if %s', async (_, change) => {
    run.addAgents(['hv1', 'hv2']);
    run.cloud.routers.set('edge', ['l3-hv1', 'l3-hv2']);
    run.before('reboot hv1', change);

    expect([await reboot(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('returns the hypervisor to service if the request to reboot cannot be sent', async () => {
    const unsent = new CallError('connection refused', { retryable: true, sent: false });
    run.machines.set('hv1', {
      run: (argv, options) => (argv[3] === 'reboot' ? Promise.reject(unsent) : run.hv1.run(argv, options)),
    });

    expect([await reboot(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('does not reboot in a resumed run if a role cannot be prepared again', async () => {
    const ceph = run.addCeph();
    run.hv1.fault = 'refuses to reboot';
    await reboot();
    run.hv1.fault = undefined;
    run.machines.set('ceph1', { run: (argv) => (argv.includes('set-group') ? refuse() : ceph.run(argv)) });

    await run.control.resume(run.id, KIM);
    await run.work();

    expect(run.reboots).toEqual([]);
  });

  it('does not reboot in a resumed run if a holdOff command fails when it is repeated', async () => {
    run.machines.set('admin', new FakeSite());
    run.hv1.fault = 'refuses to reboot';
    await reboot({ holdOff: [NOOUT] });
    run.hv1.fault = undefined;
    run.machines.set('admin', { run: async () => ({ exit: 1, stdout: '', stderr: 'no quorum' }) });

    await run.control.resume(run.id, KIM);
    await run.work();

    expect(run.reboots).toEqual([]);
  });
});

describe('the silences of a hypervisor', () => {
  it.each(['silence hv1', 'reboot hv1'])(
    'prevent the reboot if Alertmanager fails before "%s"',
    async (step) => {
      const alertmanager = new FakeAlertmanager();
      run.clients = { alertmanager };
      run.before(step, () => (alertmanager.silence = refuse));

      const verdict = await reboot({
        update: UPDATE,
        silences: [{ matchers: { instance: '{{ hypervisor }}' } }],
      });

      expect([verdict, run.reboots, run.hv1.isUpdated]).toEqual(['given back', [], step === 'reboot hv1']);
    },
  );
});

describe('after the drain', () => {
  it('installs no update if too little of the window is left for the reboot', async () => {
    run.before('guests of hv1, look 2', () => run.passUntil('04:45'));

    expect([await reboot({ update: UPDATE }), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('prepares no role and installs no update if a role has begun to refuse', async () => {
    const ceph = run.addCeph();
    run.addMasakari();
    run.before('wait until hv1 may go down', () => ceph.broken.add('hv2'));

    expect([await reboot({ update: UPDATE }), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('does not reboot if a role cannot be prepared', async () => {
    run.addMasakari();
    run.cloud.setOnMaintenance = refuse;

    expect([await reboot({ update: UPDATE }), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });
});

describe('after a wait for a server that cannot be moved', () => {
  beforeEach(() => run.cloud.add(server('gpu', 'hv1', { pinned: 'vTPM' })));

  function endServer(): void {
    run.cloud.servers.delete('gpu');
    run.cloud.allocations.delete('gpu');
  }

  it('does not take a cell that is down for the end of the server', async () => {
    run.before('check the wait of hv1', ({ cloud }) => cloud.cellDown.set('hv1', 'unknown'));

    await reboot();

    expect(await run.control.row(WAITING_HYPERVISORS, 'hv1')).not.toHaveProperty('seen');
    expect(run.cloud.calls).toEqual(['cordon hv1']);
  });

  it.each<[string, string, Change]>([
    ['the window has closed', 'window after the wait of hv1', () => run.passUntil('21:00')],
    ['the reboot would not end in time', 'window after the wait of hv1', () => run.passUntil('03:45')],
    ['servers elsewhere have failed', 'gate before hv1', failServers],
    ['somebody has claimed it', 'look at hv1 after the wait', claim],
  ])('leaves the hypervisor to the daemon if %s', async (_, step, change) => {
    run.before('check the wait of hv1', endServer);
    run.before(step, change);

    await reboot({ backWithinMinutes: 90 });

    expect(await run.control.row(WAITING_HYPERVISORS, 'hv1')).toHaveProperty('readySince');
    expect(run.cloud.calls).toEqual(['cordon hv1']);
  });
});

it("does not run the site's update when the daemon resumes a run after an outage", async () => {
  const outage = new CallError('hv1 does not answer', { retryable: true, sent: false });
  let isAway = false;
  run.beforeRequest = () => (isAway ? Promise.reject(outage) : Promise.resolve());
  run.before('update hv1', () => (isAway = true));
  await reboot({ update: UPDATE });

  isAway = false;
  await run.control.retry(run.id, { key: 'fault-ended', step: 'update hv1' }, KIM);

  expect([verdictOf(await run.work()), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
});

describe('a freeze', () => {
  it.each(['cordon hv1', 'prepare masakari for hv1', 'hold off noout for hv1', 'update hv1', 'reboot hv1'])(
    'holds back the step "%s"',
    async (step) => {
      const commands: string[] = [];
      run.addMasakari();
      run.machines.set('admin', {
        run: async (argv) => {
          commands.push(argv.join(' '));
          return { exit: 0, stdout: '', stderr: '' };
        },
      });
      const changes = () => [...run.cloud.calls, ...commands];
      let before: string[] = [];
      run.before(step, async ({ control }) => {
        await control.setMode('freeze', KIM);
        before = changes();
      });

      const { state } = await run.start('reboot-hypervisor', {
        hypervisor: 'hv1',
        update: UPDATE,
        holdOff: [NOOUT],
      });

      expect([state, changes()]).toEqual(['waiting', before]);
    },
  );
});
