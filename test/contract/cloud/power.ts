/** Contract of stopping and starting servers, and of Nova's action records. */
import { beforeEach, expect, it } from 'vitest';
import type { CloudBench } from './cloud-bench.ts';

export function powerContract(open: () => CloudBench): void {
  let bench: CloudBench;
  let hv: CloudBench['hv'];
  beforeEach(() => {
    bench = open();
    hv = bench.hv;
  });

  const asleep = async (name: string): Promise<string> => {
    const server = await bench.create(name, { on: hv[0] });
    await bench.cloud.stop(server);
    await bench.until(async () => {
      expect(await bench.serverOf(server)).toMatchObject({ status: 'SHUTOFF' });
      expect(await bench.serverOf(server)).not.toHaveProperty('task');
    });
    return server;
  };

  it('stops and starts a server on the same hypervisor', async () => {
    const server = await asleep('napping');

    await bench.cloud.start(server);

    await bench.until(async () =>
      expect(await bench.serverOf(server)).toMatchObject({ status: 'ACTIVE', hypervisor: hv[0] }),
    );
  });

  it('accepts a request to start a running server or to stop a stopped one', async () => {
    const server = await asleep('stopped-twice');

    await bench.cloud.stop(server);
    await bench.cloud.start(server);
    await bench.until(async () => expect(await bench.serverOf(server)).toMatchObject({ status: 'ACTIVE' }));
    await bench.cloud.start(server);

    expect(await bench.serverOf(server)).toMatchObject({ status: 'ACTIVE' });
  });

  it("lists a server's stop and start requests with their users, newest first", async () => {
    const server = await asleep('noted');
    await bench.cloud.start(server);
    await bench.until(async () => expect(await bench.serverOf(server)).toMatchObject({ status: 'ACTIVE' }));

    const actions = await bench.cloud.actions(server);

    expect(actions.slice(0, 2)).toMatchObject([
      { action: 'start', ours: true },
      { action: 'stop', ours: true },
    ]);
    expect(new Set(actions.map(({ id }) => id)).size).toBe(actions.length);
  });

  it('returns no action records for an unknown server', async () => {
    expect(await bench.cloud.actions('3f121bb3-473f-47bb-bf44-d10b0ed07100')).toEqual([]);
  });
}
