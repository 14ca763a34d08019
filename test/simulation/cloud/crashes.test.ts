/** Crashes in the simulated cloud, as Nova and Masakari show them to a client. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { crashGuest, crashHost } from '../../../src/simulation/cloud/crashes.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import { installMasakari } from '../../../src/simulation/cloud/masakari.ts';
import { isUp, powerOn, reboot } from '../../../src/simulation/cloud/power.ts';
import { openInProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';

function openCloud() {
  const { world, faults, inProcess } = openInProcessSimulator({
    seed: 7,
    hypervisors: 6,
    servers: 30,
    at: 0,
  });
  const host = world.hypervisor('hv01');
  const guest = world.listedOn('hv01').find(({ vmState, group }) => vmState === 'active' && !group)!;
  const actions = () =>
    world.state.actions
      ?.filter(({ server }) => server === guest.id)
      .map(({ action, user }) => [action, user]);
  const pass = (ms: number) => world.advance(world.now + ms);
  return { world, faults, inProcess, host, guest, actions, pass };
}

it('leaves the servers of a frozen host ACTIVE, and stops them once the host is switched on', () => {
  const { world, host, guest, actions, pass } = openCloud();

  crashHost(world, host, 'freezes');
  pass(HOUR_MS);
  expect([isUp(world, host), guest.vmState, guest.domain?.running]).toEqual([false, 'active', false]);

  powerOn(world, host);
  pass(HOUR_MS);
  expect([isUp(world, host), guest.vmState, actions()]).toEqual([true, 'stopped', [['stop', null]]]);
});

it('resumes guests at boot without a trace in Nova', () => {
  const { world, host, guest, actions, pass } = openCloud();
  const [{ updatedAt }, { id: bootId }] = [guest, host.boot];
  world.state.resumesGuests = true;

  crashHost(world, host, 'reboots');
  pass(HOUR_MS);

  expect(host.boot.id).not.toBe(bootId);
  expect([guest.domain?.running, guest.updatedAt, actions()]).toEqual([true, updatedAt, []]);
});

it('lets a bad kernel crash a host only after it has received a guest', () => {
  const { world, faults, host, guest, pass } = openCloud();
  faults.kernels = { [host.boot.kernel]: { what: 'host freezes', seconds: 7200 } };
  const crashed = () => world.log.flatMap((event) => (event.what === 'crashed' ? [event.hypervisor] : []));
  pass(5 * HOUR_MS);

  beginLiveMigration(world, guest, null);
  pass(HOUR_MS);
  expect(crashed()).toEqual([]);

  pass(2 * HOUR_MS);
  expect(crashed()).toEqual([world.nameOf(guest.host!)]);
});

it.for([
  ['all', true, ['stop', 'start'], 'masakari'],
  ['marked', false, ['stop'], null],
] as const)('lets Masakari report a dead guest, and repair %s servers', ([repairs, runs, names, user]) => {
  const { world, guest, actions, pass } = openCloud();
  installMasakari(world, repairs);

  crashGuest(world, guest);
  pass(MINUTE_MS);

  expect([guest.domain?.running, actions()]).toEqual([runs, names.map((name) => [name, user])]);
  expect(world.state.masakari?.notifications).toMatchObject([
    { type: 'VM', status: 'finished', payload: { instance_uuid: guest.id } },
  ]);
});

it.for([
  [[], [['evacuate', 'masakari']]],
  [['hv01'], []],
])(
  'lets Masakari evacuate a dead host, unless it is among %j in maintenance',
  ([onMaintenance, expected]) => {
    const { world, host, guest, actions, pass } = openCloud();
    installMasakari(world, 'marked');
    Object.assign(world.state.masakari!, { onMaintenance: [...onMaintenance!] });

    crashHost(world, host, 'freezes');
    pass(10 * MINUTE_MS);

    const isEvacuated = expected!.length > 0;
    expect([actions(), host.disabled, guest.host !== 'hv01']).toEqual([expected, isEvacuated, isEvacuated]);
  },
);

it('shows that a kernel lacks a driver, and loses the host that boots it', async () => {
  const { world, faults, inProcess, host, pass } = openCloud();
  Object.assign(host, { setup: { drivers: ['igc'] }, kernels: [host.boot.kernel, 'next'] });
  faults.kernels = { next: { what: 'lacks driver', driver: 'igc' } };
  world.changed();
  const hasDriver = async (file: string) =>
    (await inProcess.host(host.name).run(['cat', file], { timeoutMs: 1000 })).stdout.includes('igc');

  expect(await hasDriver('/proc/modules')).toBe(true);
  expect(await hasDriver(`/lib/modules/${host.boot.kernel}/modules.dep`)).toBe(true);
  expect(await hasDriver('/lib/modules/next/modules.dep')).toBe(false);

  reboot(world, host);
  pass(HOUR_MS);
  expect(host.power).toBe('off');
});
