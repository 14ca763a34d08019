/** A hypervisor is rebooted after an update, reset, or enabled again only on evidence that this is safe. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { UUID_PROBE } from '../../../../src/modules/hypervisors/machine/bmc/bmc.ts';
import { rebootRequest } from '../../../../src/modules/hypervisors/reboot/steps/reboot.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { UPDATED_HOSTS } from '../../../../src/modules/hypervisors/tables/updates.ts';
import { server } from '../../../support/builders.ts';
import { UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { FakeAlertmanager } from '../../../support/fake-site.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import { type Change, refuse } from '../support/world-changes.ts';

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
});

async function reboot(options: Record<string, Json> = {}): Promise<string | undefined> {
  return verdictOf(await run.start('reboot-hypervisor', { hypervisor: 'hv1', wait: true, ...options }));
}

describe('the update of a hypervisor', () => {
  it('is not followed by a reboot if it succeeds but leaves an update pending', async () => {
    run.onCall = (call) => call === 'update hv1' && (run.hv1.isUpdated = false);

    expect([await reboot({ update: UPDATE, updateProbe: UPDATE_PROBE }), run.reboots]).toEqual([
      'needs you',
      [],
    ]);
  });

  it('is not followed by a reboot if the host never takes the packages that it was offered', async () => {
    const before = [{ on: 'hv2', run: ['sh', '-c', 'exit 0', '{{ machine }}'] }];

    const verdict = await reboot({ before, updateProbe: UPDATE_PROBE, updateWithinMinutes: 1 });

    expect([verdict, run.reboots]).toEqual(['needs you', []]);
  });
});

describe.each<[string, Record<string, Json>, string]>([
  ['was already installed', {}, '6.1.0-28'],
  ['its own update has installed', { update: UPDATE, updateProbe: UPDATE_PROBE }, '6.1.0-30'],
])('a reboot into a kernel that %s', (_, options, kernel) => {
  it.for([
    ['passes', undefined, 'done'],
    ['fails', 'never comes back', 'needs you'],
  ] as const)('is not counted for an earlier update if it %s', async ([, fault, verdict]) => {
    run.hv1.fault = fault;
    const value = { bootId: 'an earlier boot', run: 'an earlier run', kernel: run.hv1.kernel };
    run.before('cordon hv1', ({ control }) =>
      control.setRow({ table: UPDATED_HOSTS, key: 'hv1', value }, KIM),
    );
    run.onCall = (call) => call === 'update hv1' && (run.hv1.next = '6.1.0-30');

    expect(await reboot({ ...options, backWithinMinutes: 2 })).toBe(verdict);

    expect(await run.control.row(REBOOTS, 'hv1')).toMatchObject({ kernel });
  });
});

it('passes on the error of a reboot command that is not found, instead of waiting for the boot', async () => {
  const [, , script] = rebootRequest('', '');
  const notFound = { exit: 127, stdout: '', stderr: 'sh: 1: systemctl: not found' };
  run.machines.set('hv1', {
    run: async (argv, options) => (argv[2] === script ? notFound : run.hv1.run(argv, options)),
  });

  const { notes } = await run.start('reboot-hypervisor', { hypervisor: 'hv1', backWithinMinutes: 1 });

  expect(notes.find(({ subject }) => subject === 'hypervisor hv1')).toMatchObject({
    verdict: 'needs you',
    why: expect.stringContaining(notFound.stderr),
  });
});

describe('a hypervisor that hangs in its reboot', () => {
  it.each<[string, Change, boolean]>([
    ['nothing else happens', () => {}, true],
    [
      'it answers after all, although its compute service is down',
      ({ cloud, hv1 }) => {
        hv1.isDead = true;
        hv1.reset();
        cloud.calls.pop();
        cloud.tick();
      },
      false,
    ],
    [
      'somebody has forced its service down',
      ({ cloud, hv1 }) => (cloud.service = async () => ({ ...hv1.asService(), forcedDown: true })),
      false,
    ],
    ['somebody has enabled it', ({ hv1 }) => hv1.updateService(undefined), false],
    ['Nova lists a running server on it', ({ cloud }) => cloud.add(server('a', 'hv1')), false],
    ['Nova cannot list its servers', ({ cloud }) => (cloud.occupancy = refuse), false],
    [
      'Alertmanager no longer takes its silence',
      ({ clients }) => (clients.alertmanager!.silence = refuse),
      false,
    ],
  ])('is reset only while that is safe (%s)', async (_, change, isReset) => {
    let wasReset = false;
    const bmc = { status: async () => ({ power: 'on' as const }), reset: async () => void (wasReset = true) };
    run.clients = { bmc: () => bmc, alertmanager: new FakeAlertmanager() };
    const noUuid = { exit: 1, stdout: '', stderr: '' };
    run.machines.set('hv1', {
      run: async (argv, options) => (argv[2] === UUID_PROBE ? noUuid : run.hv1.run(argv, options)),
    });
    run.hv1.fault = 'never comes back';
    run.before('reset hv1', change);

    await reboot({
      resetIfHung: true,
      backWithinMinutes: 1,
      silences: [{ matchers: { instance: '{{ hypervisor }}' } }],
    });

    expect(wasReset).toBe(isReset);
  });
});

describe('after the reboot', () => {
  it('does not disable the hypervisor over the reason of somebody else when its canary fails', async () => {
    run.hv1.fault = 'fails new servers';
    run.onCall = (call) => call.startsWith('create ') && run.hv1.updateService('disk swap');

    await reboot({ canary: { flavor: 'tiny', image: 'cirros' } });

    expect([run.cloud.calls.some((call) => call.startsWith('create ')), run.hv1.disabled]).toEqual([
      true,
      'disk swap',
    ]);
  });

  it('does not count a canary that Nova has started elsewhere', async () => {
    const createServer = run.cloud.createServer.bind(run.cloud);
    run.cloud.createServer = (wanted) => createServer({ ...wanted, hypervisor: 'hv2' });

    expect(await reboot({ canary: { flavor: 'tiny', image: 'cirros' } })).toBe('needs you');
  });

  it('keeps the hypervisor disabled until its L3 agent has set up its routers', async () => {
    run.addAgents(['hv2', 'hv1']);
    run.cloud.routers.set('edge', ['l3-hv1', 'l3-hv2']);
    run.before('prove hv1', ({ cloud }) => cloud.routing.push({ ...cloud.routing.pop()!, routersSetUp: 0 }));

    expect([await reboot(), run.cloud.calls]).toEqual(['needs you', ['cordon hv1', 'reboot hv1']]);
  });

  it('keeps the hypervisor disabled if a role cannot be asked whether it has recovered', async () => {
    run.addAgents(['hv1']);
    run.before('prove hv1', ({ cloud }) => (cloud.routingAgents = refuse));

    expect([await reboot(), run.cloud.calls]).toEqual(['needs you', ['cordon hv1', 'reboot hv1']]);
  });

  it.each<[string, Change]>([
    ['libvirt fails', ({ hv1 }) => (hv1.fault = 'has a libvirt that fails')],
    ['Neutron cannot list its agents', ({ cloud }) => (cloud.agents = refuse)],
    ['its compute service does not start', ({ hv1 }) => (hv1.isDead = true)],
    ['a device is missing', ({ hv1 }) => (hv1.stateAfter = hv1.state.replace(/^\/sys.*\n/gm, ''))],
  ])('keeps the hypervisor disabled and its stopped server stopped if %s', async (_, change) => {
    run.cloud.add(server('a', 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
    run.before('prove hv1', change);

    const verdict = await reboot({ allow: { stop: true }, owners: false, backWithinMinutes: 2 });

    expect([verdict, run.cloud.calls]).toEqual(['needs you', ['cordon hv1', 'stop a', 'reboot hv1']]);
  });
});
