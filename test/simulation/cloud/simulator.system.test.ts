/** The simulated cloud is deterministic, injects faults on request, and continues after a restart. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import ssh2 from 'ssh2';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { formatRequest, RUN_REQUEST } from '../../../src/core/steps/detached-script.ts';
import { BOOT_PROBE, parseBoot } from '../../../src/modules/hypervisors/machine/probes/host-boot.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { HANDLERS } from '../../../src/simulation/cloud/event-handlers.ts';
import { makeSshKeys } from '../../../src/simulation/cloud/hosts/hosts.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import { reboot } from '../../../src/simulation/cloud/power.ts';
import { type Seed, seedWorld } from '../../../src/simulation/cloud/seed.ts';
import type { SimulatorState } from '../../../src/simulation/cloud/state.ts';
import { fastClock, openTestSimulator, type TestSimulator } from '../../support/simulator.ts';

const AT = Date.UTC(2026, 10, 24, 22);
const DEMO: Seed = { seed: 7, hypervisors: 24, servers: 310, at: AT };

let opened: TestSimulator | undefined;
afterEach(async () => {
  await opened?.close();
  opened = undefined;
});

async function open(options: Parameters<typeof openTestSimulator>[0] = {}): Promise<TestSimulator> {
  opened = await openTestSimulator({ servers: 20, ...options });
  return opened;
}

function until<T>(look: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(look, { timeout: 120_000, interval: 10 });
}

/** A running server on the first hypervisor that may move anywhere in its zone. */
function someServer({ servers }: SimulatorState): string {
  const server = Object.values(servers).find(
    ({ host, vmState, flavor, group }) =>
      host === 'hv01' && vmState === 'active' && flavor !== 'g1.gpu' && group === undefined,
  );
  if (server === undefined) throw new Error('no server of this seed can be moved off hv01');
  return server.id;
}

describe('a simulated cloud from a seed', () => {
  it('builds the same cloud with the same IDs for the same seed, and a different cloud for another seed', () => {
    const [one, again, other] = [7, 7, 8].map((seed) => seedWorld({ ...DEMO, seed }, HANDLERS).state);

    expect(again).toEqual(one);
    expect(Object.keys(other?.servers ?? {})[0]).not.toBe(Object.keys(one?.servers ?? {})[0]);
  });

  it('the simulated cloud produces the same events for the same requests at the same times', () => {
    const night = (steps: number[]) => {
      const world = seedWorld(DEMO, HANDLERS);
      const { state } = world;
      world.advance(AT + 1000);
      beginLiveMigration(world, state.servers[someServer(state)]!, null);
      reboot(world, world.named('hv20'));
      for (const ms of steps) world.advance(AT + 1000 + ms);
      return state;
    };

    // Regardless of the number of reads in between.
    expect(night([600_000])).toEqual(night([1, 200, 777, 20_000, 20_001, 300_000, 600_000]));
    expect(night([600_000]).migrations).toMatchObject([{ status: 'completed' }]);
  });

  it('builds a simulated cloud with as much variety as a real cloud', () => {
    const { state } = seedWorld(DEMO, HANDLERS);
    const hypervisors = Object.values(state.hypervisors);
    const servers = Object.values(state.servers);
    const some = (count: number) => expect(count).toBeGreaterThan(0);

    expect([hypervisors.length, servers.length]).toEqual([24, 310]);
    expect(hypervisors.filter(({ disabled }) => disabled)).toMatchObject([
      { disabledReason: 'disk swap, ask Kim' },
    ]);
    expect(hypervisors.filter(({ kernels }) => kernels.length === 2)).toHaveLength(15);
    expect(state.users.map(({ email }) => email)).toContain('alice@alpha.example');
    some(servers.filter(({ vmState }) => vmState === 'stopped').length);
    some(servers.filter(({ flavor }) => flavor === 'g1.gpu').length);
    some(hypervisors.filter(({ host }) => servers.every((server) => server.host !== host)).length);
    for (const { id, policy } of state.groups) {
      const hosts = servers.filter(({ group }) => group === id).map(({ host }) => host);
      expect([policy, hosts.length, new Set(hosts).size]).toEqual(['anti-affinity', 3, 3]);
    }
  });

  it('builds a simulated cloud without duplicate allocations or overcommitted hosts', () => {
    const world = seedWorld(DEMO, HANDLERS);

    for (const { host, stock } of Object.values(world.state.hypervisors)) {
      const used = world.used(host);
      expect(used.vcpus).toBeLessThanOrEqual(stock.vcpus * stock.cpuRatio);
      expect(used.ramMb).toBeLessThanOrEqual(stock.ramMb - stock.reservedRamMb);
      expect(used.diskGb).toBeLessThanOrEqual(stock.diskGb);
    }
    expect(Object.keys(world.state.allocations).toSorted()).toEqual(
      Object.keys(world.state.servers).toSorted(),
    );
  });

  it('building a simulated cloud fails if there is no room for all servers', () => {
    expect(() => seedWorld({ ...DEMO, hypervisors: 2 }, HANDLERS)).toThrow(
      /2 hypervisors have no room for .*ask for fewer/,
    );
  });
});

describe('a simulated cloud over HTTP', () => {
  it('the API of the simulated cloud returns 310 servers on 24 hypervisors', async () => {
    const { cloud } = await open({ hypervisors: 24, servers: 310 });

    const fleet = await cloud.fleet();

    expect([fleet.hypervisors.length, fleet.servers.length]).toEqual([24, 310]);
  });

  it('a client can read the whole simulated cloud in pages of seven rows', async () => {
    const { cloud } = await open({ hypervisors: 9, servers: 60, rowsPerPage: 7 });

    const { hypervisors, servers } = await cloud.fleet();

    expect([hypervisors.length, servers.length]).toEqual([9, 60]);
  });

  it('the simulated cloud expires tokens, so that clients log in again', async () => {
    const { cloud, simulator } = await open({ pace: { tokenMs: 100_000 } });
    await cloud.fleet();
    await simulator.world.sleep(101_000);

    expect((await cloud.fleet()).hypervisors).toHaveLength(5);
  });

  it.each([
    [500, 2],
    [503, 2],
    [429, 1],
    ['reset', 2],
  ] as const)(
    'the simulated cloud responds with %s the configured number of times, and the client retries until it succeeds',
    async (answer, times) => {
      const { cloud, simulator } = await open();
      const fault = {
        service: 'compute',
        method: 'GET',
        path: '/v2.1/servers/detail',
        answer,
        times,
      } as const;
      simulator.faults.api.push({ ...fault });

      expect((await cloud.fleet()).servers).toHaveLength(20);
      expect(simulator.faults.api).toEqual([{ ...fault, times: 0 }]);
    },
  );

  it('the simulated cloud stops responding if a hang is injected', async () => {
    const { settings, simulator } = await open();
    simulator.faults.api.push({ service: 'placement', answer: 'silence' });
    const cloud = openStackCloud({ ...settings, timing: { answerMs: 200, retryForMs: 0 } });

    await expect(cloud.fleet()).rejects.toMatchObject({
      retryable: true,
      message: expect.stringMatching(/got no response/),
    });
  });

  it('the simulated cloud shows the servers of the remaining Nova cell if one cell is down', async () => {
    const { cloud, simulator } = await open({ cells: 2 });
    const { state } = simulator.world;
    simulator.faults.cells['cell2'] = 'silent';

    const { servers } = await cloud.occupancy('hv01.site.example');

    const unseen = Object.values(state.servers).filter(
      ({ host }) => state.hypervisors[host ?? '']?.cell === 'cell2',
    );
    expect(unseen.length).toBeGreaterThan(0);
    expect(
      servers
        .filter(({ status }) => status === 'UNKNOWN')
        .map(({ id }) => id)
        .toSorted(),
    ).toEqual(unseen.map(({ id }) => id).toSorted());
  });
});

describe('fault injection in a simulated cloud', () => {
  it('simulates a live migration that is accepted but never starts', async () => {
    const { cloud, simulator } = await open();
    const id = someServer(simulator.world.state);
    simulator.faults.migrations[id] = 'vanish';

    await cloud.liveMigrate(id);
    await simulator.world.sleep(60_000);

    expect(await cloud.server(id)).toMatchObject({ status: 'MIGRATING' });
    expect(await cloud.migrations(id)).toEqual([]);
  });

  it.each([
    ['refuse', 'error'],
    ['fail', 'failed'],
    ['prefail', 'failed'],
    [3, 'completed'],
  ] as const)(
    'the injected fault "%s" ends a simulated live migration as %s, regardless of the server\'s metadata',
    async (fault, status) => {
      const { cloud, simulator } = await open();
      const id = someServer(simulator.world.state);
      simulator.world.state.servers[id]!.metadata['lab:migrate'] = 'stuck';
      simulator.faults.migrations[id] = fault;

      await cloud.liveMigrate(id);

      await until(async () => expect(await cloud.migrations(id)).toMatchObject([{ status }]));
    },
  );

  const NAME = 'hv02.site.example';

  async function rebooted({ hosts, simulator }: TestSimulator) {
    const host = hosts.host(NAME);
    const before = simulator.world.named(NAME).boot;
    const asked = await host.run(['sudo', '-n', 'systemctl', 'reboot'], { timeoutMs: 10_000 });
    await simulator.world.sleep(120_000);
    const boot = host.run(['sh', '-c', BOOT_PROBE], { timeoutMs: 10_000 }).then(parseBoot, String);
    return { before, asked, after: await boot };
  }

  it('simulates a host that refuses a reboot', async () => {
    const world = await open();
    world.simulator.faults.reboots[NAME] = 'denied';

    const { before, asked, after } = await rebooted(world);

    expect(asked).toMatchObject({ exit: 1, stderr: expect.stringContaining('Access denied') });
    expect(after).toMatchObject({ bootId: before.id });
  });

  it('simulates a host that accepts a reboot request but keeps running', async () => {
    const world = await open();
    world.simulator.faults.reboots[NAME] = 'ignored';

    const { before, asked, after } = await rebooted(world);

    expect(asked.exit).toBe(0);
    expect(after).toMatchObject({ bootId: before.id });
  });

  it('simulates a host that never comes back from a reboot', async () => {
    const world = await open();
    world.simulator.faults.reboots[NAME] = 'never back';

    const { after } = await rebooted(world);

    expect(after).toContain('ECONNREFUSED');
    expect(await world.cloud.service(NAME)).toMatchObject({ up: false });
  });

  it('simulates a host that comes back with its old kernel', async () => {
    const world = await open();
    world.simulator.faults.reboots[NAME] = 'old kernel';

    const { before, after } = await rebooted(world);

    expect(after).toMatchObject({ running: before.kernel, bootId: expect.not.stringContaining(before.id) });
  });

  it('simulates a host that comes back without its compute service', async () => {
    const world = await open();
    world.simulator.faults.reboots[NAME] = 'no service';

    const { before, after } = await rebooted(world);

    expect(after).toMatchObject({ bootId: expect.not.stringContaining(before.id) });
    expect(await world.cloud.service(NAME)).toMatchObject({ up: false });
  });

  it('in the simulated cloud, live migrations fail if their target hypervisor goes down', async () => {
    const { cloud, simulator } = await open();
    const id = someServer(simulator.world.state);
    simulator.faults.migrations[id] = 'stuck';
    await cloud.liveMigrate(id, NAME);
    await until(async () => expect(await cloud.migrations(id)).toMatchObject([{ status: 'running' }]));

    reboot(simulator.world, simulator.world.named(NAME));

    await until(async () => expect(await cloud.migrations(id)).toMatchObject([{ status: 'failed' }]));
    expect(await cloud.server(id)).toMatchObject({ status: 'ACTIVE', hypervisor: 'hv01.site.example' });
    expect(await cloud.allocatedOn(id)).toEqual(['hv01.site.example']);
  });

  it('always generates valid SSH keys, including those that begin with a zero byte', () => {
    const keys = Array.from({ length: 1000 }, makeSshKeys).flatMap(({ host, user }) => [host, user]);

    expect(keys.filter((key) => ssh2.utils.parseKey(key) instanceof Error)).toEqual([]);
  });

  it('a simulated host rejects unknown SSH keys', async () => {
    const { ssh } = await open();
    const hosts = sshHosts({ ...ssh, user: 'mallory' });

    await expect(hosts.host(NAME).run(['true'], { timeoutMs: 10_000 })).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining('refused the login of mallory'),
    });
    hosts.close();
  });

  it('a simulated host reads the request for a detached command from its SSH session', async () => {
    const { hosts } = await open();
    const input = formatRequest(['begin', 'step', '1 1 1', 'apart', '', '1000 ', 'echo', "it's"]);

    const { stdout } = await hosts.host(NAME).run(RUN_REQUEST, { input, timeoutMs: 60_000 });

    expect(stdout).toBe("nightshift follows 1 1 1\nit's\n");
  });

  it('a simulated host ends a command whose SSH client has disconnected', async () => {
    const { hosts } = await open();

    const client = new AbortController();
    const sleeping = hosts.host(NAME).run(['sh', '-c', 'echo begun; sleep 1000000'], {
      timeoutMs: 600_000,
      signal: client.signal,
      onLine: () => client.abort(),
    });

    await expect(sleeping).rejects.toMatchObject({
      sent: true,
      message: expect.stringContaining('was aborted'),
    });
  });
});

describe('a simulated cloud that is saved to a file', () => {
  it('restores the simulated cloud, including its SSH keys and running operations, after a restart', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'ns-kept-'));
    const keepIn = join(dir, 'cloud.json');
    const clock = fastClock();
    const first = await openTestSimulator({ servers: 20, clock, keepIn });
    const id = someServer(first.simulator.world.state);
    await first.cloud.cordon('hv01.site.example', 'mine');
    first.simulator.faults.migrations[id] = 200;
    await first.cloud.liveMigrate(id);
    await until(async () => expect(await first.cloud.migrations(id)).toMatchObject([{ status: 'running' }]));
    await first.close();

    const second = await open({ seed: 99, hypervisors: 3, clock, keepIn });

    expect(second.simulator.ssh.key).toBe(first.simulator.ssh.key);
    expect(await second.cloud.service('hv01.site.example')).toMatchObject({ disabled: 'mine' });
    expect((await second.cloud.fleet()).servers).toHaveLength(20);
    await until(async () =>
      expect(await second.cloud.migrations(id)).toMatchObject([{ status: 'completed' }]),
    );
    expect(
      await second.hosts.host('hv01.site.example').run(['hostname'], { timeoutMs: 10_000 }),
    ).toMatchObject({
      stdout: 'hv01.site.example\n',
    });
    rmSync(dir, { recursive: true, force: true });
  });
});
