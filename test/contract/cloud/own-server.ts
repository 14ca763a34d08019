/** Contract of servers that Nightshift creates on a given hypervisor, finds and deletes. */
import { beforeEach, expect, it } from 'vitest';
import type { CloudBench } from './cloud-bench.ts';

const NAME = 'nightshift-canary-reboot-hypervisors~20261124T224100Z~hv02.example';

export function ownServerContract(open: () => CloudBench): void {
  let bench: CloudBench;
  let name: string;
  beforeEach(async () => {
    bench = open();
    name = bench.hv[1];
    await bench.cloud.uncordon(name);
    // The hypervisor may still be rebooting.
    await bench.until(async () => expect(await bench.cloud.service(name)).toMatchObject({ up: true }));
  });

  const make = () =>
    bench.cloud.createServer({ name: NAME, hypervisor: name, flavor: 'm1.small', image: bench.side.image });
  const clear = async () => {
    for (const { id } of await bench.cloud.serversNamed(NAME)) await bench.cloud.deleteServer(id);
    await bench.until(async () => expect(await bench.cloud.serversNamed(NAME)).toEqual([]));
  };

  it('starts a test server on the requested hypervisor', async () => {
    const id = await make();

    await bench.until(async () =>
      expect(await bench.cloud.server(id)).toMatchObject({ name: NAME, status: 'ACTIVE', hypervisor: name }),
    );
    await clear();
  });

  it('creates a test server only once, even if it is requested repeatedly', async () => {
    const id = await make();

    expect(await make()).toBe(id);
    expect((await bench.cloud.serversNamed(NAME)).map((server) => server.id)).toEqual([id]);
    await clear();
  });

  it('finds a test server only by its full name', async () => {
    await make();

    expect(await bench.cloud.serversNamed(NAME.slice(0, -1))).toEqual([]);
    expect(await bench.cloud.serversNamed(NAME.replace('~', '.'))).toEqual([]);
    await clear();
  });

  it('deletes a test server, and accepts a repeated request to delete it', async () => {
    const id = await make();
    await bench.until(async () => expect(await bench.cloud.server(id)).toMatchObject({ status: 'ACTIVE' }));

    await bench.cloud.deleteServer(id);

    await bench.until(async () => expect(await bench.cloud.server(id)).toBeUndefined());
    await bench.cloud.deleteServer(id);
    expect(await bench.cloud.allocatedOn(id)).toEqual([]);
  });

  it('puts a test server in ERROR with "no valid host" if its hypervisor is disabled', async () => {
    await bench.cloud.cordon(name, 'disk swap, ask Kim');
    await bench.until(async () => {
      const { hypervisors } = await bench.cloud.fleet();
      expect(hypervisors.find((one) => one.name === name)?.traits).toContain('COMPUTE_STATUS_DISABLED');
    });

    const id = await make();

    await bench.until(async () =>
      expect(await bench.cloud.server(id)).toMatchObject({
        status: 'ERROR',
        fault: expect.stringContaining('No valid host was found'),
      }),
    );
    await clear();
  });
}
