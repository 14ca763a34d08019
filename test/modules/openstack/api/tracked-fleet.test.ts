/** What the client remembers of the servers between two readings of the fleet, and when it lists them all again. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { countRows } from '../../../../src/simulation/cloud/api/http.ts';
import { openInProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';

async function open() {
  const { world, inProcess, env } = openInProcessSimulator({
    hypervisors: 4,
    servers: 12,
    seed: 7,
    at: Date.UTC(2026, 10, 24),
  });
  const seen = { rows: 0, beforeList: () => {}, beforeRequest: () => {} };
  const settings = { ...readOpenStackSettings({ env, cwd: '/', home: '/' }), timing: { retryForMs: 0 } };
  const cloud = openStackCloud(settings, async (request) => {
    const isList = request.url.pathname.endsWith('/servers/detail');
    seen.beforeRequest();
    if (isList) seen.beforeList();
    const response = await inProcess.exchange(request);
    if (isList) seen.rows += countRows({ body: response.body as object });
    return response;
  });
  world.advance(world.now + HOUR_MS);
  const { servers } = await cloud.fleet();
  seen.rows = 0;
  const [first] = servers.filter(({ hypervisor }) => hypervisor !== '');
  const pass = (ms: number) => world.advance(world.now + ms);
  return { cloud, world, seen, pass, servers, first: first! };
}

it('lists no server while nothing changes, and all of them again after twelve hours', async () => {
  const { cloud, seen, pass, servers } = await open();

  pass(11 * HOUR_MS);
  expect((await cloud.trackedFleet()).servers).toEqual(servers);
  expect(seen.rows).toBe(0);

  pass(HOUR_MS);
  await cloud.trackedFleet();
  expect(seen.rows).toBe(servers.length);
});

it('sees new metadata on a hypervisor that it reads afresh, although Nova reports no change', async () => {
  const { cloud, world, first } = await open();
  world.server(first.id)!.metadata['nightshift:drain'] = 'never';

  const metadata = async (fresh: string[]) =>
    (await cloud.trackedFleet(fresh)).servers.find(({ id }) => id === first.id)?.metadata['nightshift:drain'];

  expect([await metadata([]), await metadata([first.hypervisor]), await metadata([])]).toEqual([
    undefined,
    'never',
    'never',
  ]);
});

it('reads one complete list instead of a list for each of very many hypervisors', async () => {
  const { cloud, seen, servers, first } = await open();

  await cloud.trackedFleet(Array<string>(101).fill(first.hypervisor));

  expect(seen.rows).toBe(servers.length);
});

it('forgets a deleted server whose row was archived, once it reads that hypervisor afresh', async () => {
  const { cloud, world, first } = await open();
  world.remove(first);
  world.state.deleted = [];

  const { servers } = await cloud.trackedFleet([first.hypervisor]);

  expect(servers.map(({ id }) => id)).not.toContain(first.id);
});

it('misses no change in a cell that falls silent just before the list', async () => {
  const { cloud, world, seen, pass, first } = await open();
  const cell = world.cellOf(world.server(first.id)!)!;
  world.remove(first);
  pass(HOUR_MS);
  seen.beforeList = () => {
    // Nova gives up on the cell at once, instead of after a minute.
    Object.assign(world.state.pace, { cellMs: 0 });
    world.state.faults.cells[cell] = 'silent';
  };
  await expect(cloud.trackedFleet()).rejects.toMatchObject({ retryable: true });
  seen.beforeList = () => {};
  delete world.state.faults.cells[cell];

  expect((await cloud.trackedFleet()).servers.map(({ id }) => id)).not.toContain(first.id);
});

it.each(['silent', 'refused'] as const)(
  'reports neither the service nor the emptiness of a known hypervisor while another cell is %s',
  async (how) => {
    const { cloud, world, seen } = await open();
    const [own, other] = Object.values(world.state.hypervisors);
    Object.assign(other!, { cell: 'far' });
    Object.assign(world.state.pace, { cellMs: 0 });
    world.state.faults.cells['far'] = how;
    vi.useFakeTimers({ toFake: ['Date'] });
    onTestFinished(() => void vi.useRealTimers());
    if (how === 'silent') seen.beforeRequest = () => vi.setSystemTime(Date.now() + 60_000);

    await expect(cloud.service(own!.name)).rejects.toMatchObject({
      retryable: true,
      silentHosts: [other!.host],
    });
    const occupancy = await cloud.occupancy(own!.name).catch(() => undefined);
    expect(occupancy?.servers.filter(({ status }) => status !== 'UNKNOWN') ?? []).toEqual([]);
    expect(occupancy?.servers).not.toEqual([]);
  },
);
