/** Contract of a compute service that stops and comes back. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

export function serviceContract(open: () => CloudBench, api?: () => Bench): void {
  let bench: CloudBench;
  let name: string;
  beforeEach(() => {
    bench = open();
    name = bench.hv[2];
  });
  afterEach(async () => {
    await bench.side.start(name);
    await becomes({ up: true });
  });

  const becomes = (state: { up: boolean }) =>
    bench.until(async () => {
      const service = await bench.cloud.service(name);
      expect(service).toMatchObject(state);
      return service;
    });

  it('receives regular heartbeats from a compute service', async () => {
    const { heardAt } = await bench.cloud.service(name);

    await bench.until(async () => expect((await bench.cloud.service(name)).heardAt > heardAt).toBe(true));
  });

  it('reports a stopped compute service as up for a while, then as down, and keeps its ID after a restart', async () => {
    const guest = await bench.create('guest', { on: name });
    const { id } = await bench.cloud.service(name);
    await bench.side.crash(name);

    const atFirst = await bench.cloud.service(name);
    const down = await becomes({ up: false });
    const { hypervisors } = await bench.cloud.fleet();
    await bench.side.start(name);
    const back = await becomes({ up: true });

    expect(atFirst.up).toBe(true);
    expect(down.id).toBe(id);
    expect(hypervisors.find((each) => each.name === name)).toMatchObject({ up: false });
    expect(back.id).toBe(id);
    expect(back.heardAt > down.heardAt).toBe(true);
    expect(await bench.serverOf(guest)).toMatchObject({ status: 'ACTIVE', hypervisor: name });
  });

  it('changing the record of a dead compute service updates its heartbeat time', async () => {
    await bench.side.crash(name);
    await bench.side.backdateHeartbeat?.(name);
    const down = await becomes({ up: false });

    await bench.cloud.cordon(name, 'looking into it');

    const changed = await bench.cloud.service(name);
    expect(changed.heardAt > down.heardAt).toBe(true);
    expect(changed.up).toBe(false);
    await bench.cloud.uncordon(name);
  });

  if (api === undefined) return;

  it('has a route for the uptime of a hypervisor only before microversion 2.88', async () => {
    const { body } = await api().nova('GET', '/os-hypervisors', { microversion: '2.87' });
    const [first] = body.hypervisors.filter(({ state }: { state: string }) => state === 'up');
    const path = `/os-hypervisors/${first.id}/uptime`;

    const older = await api().nova('GET', path, { microversion: '2.87' });
    const newer = await api().nova('GET', path, { microversion: '2.88' });

    expect(older.body.hypervisor).toEqual({ ...first, uptime: expect.any(String) });
    expect(newer.status).toBe(404);
  });

  it('fails to list hypervisors with microversion 2.88 or later while a dead compute service still counts as up', async () => {
    await bench.side.crash(name);

    const [newer, older, fleet] = await Promise.all([
      api().nova('GET', '/os-hypervisors/detail', { microversion: '2.88' }),
      api().nova('GET', '/os-hypervisors/detail', { microversion: '2.87' }),
      bench.cloud.fleet(),
    ]);

    expect(newer.status).toBe(500);
    expect(newer.body.computeFault.message).toContain("<class 'oslo_messaging.exceptions.MessagingTimeout'>");
    expect(older.status).toBe(200);
    expect(older.body.hypervisors).toHaveLength(5);
    expect(fleet.hypervisors).toHaveLength(5);
  });

  it('stops and starts the compute service through SSH', async () => {
    const host = api().hosts.host(name);
    const ask = async (...words: string[]) => {
      const asRoot = 'if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi';
      const { exit, stdout } = await host.run(['sh', '-c', asRoot, 'sh', 'systemctl', ...words], {
        timeoutMs: 30_000,
      });
      return [exit, stdout.trim()];
    };

    const before = await ask('is-active', 'nova-compute');
    await ask('stop', 'nova-compute');
    const stopped = await ask('is-active', 'nova-compute');
    await ask('start', 'nova-compute');

    expect(before).toEqual([0, 'active']);
    expect(stopped).toEqual([3, 'inactive']);
    expect(await ask('is-active', 'nova-compute')).toEqual([0, 'active']);
  });
}
