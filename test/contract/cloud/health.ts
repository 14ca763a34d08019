/** Contract of health findings: servers in ERROR and services that are down. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

export function healthContract(open: () => CloudBench, api?: () => Bench): void {
  let bench: CloudBench;
  let name: string;
  beforeEach(() => {
    bench = open();
    name = bench.hv[2];
  });
  afterEach(async () => {
    await bench.side.start(name);
    await bench.until(async () => expect(await bench.cloud.service(name)).toMatchObject({ up: true }));
    await bench.cloud.uncordon(name);
  });

  const down = () => [`nova-compute on ${bench.hostOf(name)}`];

  it('reports no problems on a healthy cloud', async () => {
    await bench.create('well', { on: name });

    expect(await bench.cloud.health()).toEqual({ errors: [], down: [] });
  });

  it('reports a compute service that is down, unless it is disabled', async () => {
    await bench.side.crash(name);
    await bench.side.backdateHeartbeat?.(name);
    await bench.until(async () => expect((await bench.cloud.health()).down).toEqual(down()));

    const suspects = { errors: [], down: [`nova-compute on ${bench.hostOf(bench.hv[0])}`, ...down()] };
    expect((await bench.cloud.remainingFaults(suspects)).down).toEqual(down());

    await bench.cloud.cordon(name, 'looking into it');

    expect((await bench.cloud.health()).down).toEqual([]);
    expect((await bench.cloud.remainingFaults(suspects)).down).toEqual([]);
  });

  if (api === undefined) return;

  it('reports a server in the ERROR state, and names its hypervisor, until the server is repaired', async () => {
    const id = await bench.create('broken', { on: name });

    const { status } = await api().act(id, { 'os-resetState': { state: 'error' } });
    const broken = await bench.cloud.health();
    const stillBroken = await bench.cloud.remainingFaults(broken);
    await api().act(id, { 'os-resetState': { state: 'active' } });

    expect(status).toBe(202);
    expect(broken.errors).toEqual([{ id, name: 'broken', hypervisor: name }]);
    expect((await bench.cloud.health()).errors).toEqual([]);
    expect(stillBroken).toEqual(broken);
    expect((await bench.cloud.remainingFaults(broken)).errors).toEqual([]);
  });

  it('no longer counts a server in the ERROR state as a fault once it is deleted', async () => {
    const id = await bench.create('written-off', { on: name });
    await api().act(id, { 'os-resetState': { state: 'error' } });
    const broken = await bench.cloud.health();

    await bench.cloud.deleteServer(id);

    expect(broken.errors).toHaveLength(1);
    await bench.until(async () => expect((await bench.cloud.remainingFaults(broken)).errors).toEqual([]));
  });

  it("reports the cloud's health as unknown while a cell is unreachable, because its servers cannot be listed", async () => {
    const impatient = openStackCloud(
      { ...api().side.settings, timing: { retryForMs: 0 } },
      api().side.inProcess?.exchange,
    );
    const giveBack = await api().side.loseCell('silent');
    try {
      await expect(impatient.health()).rejects.toMatchObject({
        name: 'OpenStackError',
        retryable: true,
        message: expect.stringContaining('no response from a cell'),
      });
    } finally {
      await giveBack();
    }
    await bench.until(async () => expect(await impatient.health()).toEqual({ errors: [], down: [] }));
  });
}
