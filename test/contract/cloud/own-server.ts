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

  it('keeps a test server out of the lists of the cloud, and shows what it has written to its disk', async () => {
    const { cloud } = bench;
    const id = await make();
    await bench.until(async () => expect(await cloud.server(id)).toMatchObject({ status: 'ACTIVE' }));
    await bench.until(async () => expect((await cloud.diagnostics(id)).writtenBytes).toBeGreaterThan(0));

    const lists = [
      (await cloud.fleet()).servers,
      (await cloud.trackedFleet()).servers,
      await cloud.trackedServers(),
      await cloud.allServers(),
    ];
    expect(lists.flat().map((server) => server.id)).not.toContain(id);
    expect(await cloud.testServers()).toMatchObject([{ id }]);
    expect((await cloud.occupancy(name)).servers.map((server) => server.id)).toContain(id);

    await cloud.deleteTestServer(id);
    await bench.until(async () => expect(await cloud.server(id)).toBeUndefined());
    await cloud.deleteTestServer(id);
    expect([await cloud.testServers(), await cloud.allocatedOn(id)]).toEqual([[], []]);
  });

  it('refuses to delete another server of our project as a test server', async () => {
    const { cloud, side } = bench;
    const request = {
      name: 'nightshift-canary-by-hand',
      hypervisor: name,
      flavor: 'm1.small',
      image: side.image,
    };
    const id = await cloud.createServer(request);

    await expect(cloud.deleteTestServer(id)).rejects.toMatchObject({ retryable: false });
    expect(await cloud.testServers()).toEqual([]);
    await cloud.deleteServer(id);
    await bench.until(async () => expect(await cloud.server(id)).toBeUndefined());
  });

  it('offers public images, and flavors without devices, for a test server', async () => {
    const { images, flavors } = await bench.cloud.testServerParts();

    expect(images).toContainEqual(expect.objectContaining({ id: bench.side.image, firmware: 'BIOS' }));
    expect(flavors).toContainEqual(
      expect.objectContaining({ id: 'm1.small', name: 'm1.small', vcpus: 1, ramMb: 2048, diskGb: 10 }),
    );
    expect(flavors.filter(({ id }) => id === 'g1.gpu' || id === 't1.vtpm')).toEqual([]);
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
