/** Contract of servers with dedicated CPUs or a vTPM, and of soft-deleted ones. */
import { beforeAll, expect, it } from 'vitest';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

export function specialServerContract(open: () => CloudBench, api?: () => Bench): void {
  let bench: CloudBench;
  let ids: Record<'dedicated' | 'mixed' | 'vtpm' | 'deleted', string>;
  beforeAll(async () => {
    bench = open();
    const { hv } = bench;
    const [dedicated, mixed, vtpm, deleted] = await Promise.all([
      bench.create('dedicated', { on: hv[0], flavor: 'p1.dedicated' }),
      bench.create('mixed', { on: hv[1], flavor: 'p1.mixed' }),
      bench.create('vtpm', { on: hv[2], flavor: 't1.vtpm' }),
      bench.create('deleted', { on: hv[3] }),
    ]);
    ids = { dedicated, mixed, vtpm, deleted };
  });

  it.each([
    ['dedicated', { vcpus: 0, pcpus: 4 }],
    ['mixed', { vcpus: 2, pcpus: 3 }],
  ] as const)(
    'the size of a server with the CPU policy %s matches its allocation in Placement',
    async (policy, cpus) => {
      const { size, hypervisor } = await bench.serverOf(ids[policy]);
      const { hypervisors } = await bench.cloud.fleet();

      expect(size).toEqual({ ...cpus, ramMb: 2048, diskGb: 10 });
      expect(hypervisors.find(({ name }) => name === hypervisor)?.used).toEqual(size);
    },
  );

  it('live-migrates a server with dedicated CPUs only to a hypervisor that offers dedicated CPUs', async () => {
    await bench.cloud.liveMigrate(ids.dedicated, bench.hv[2]);
    expect(await bench.ended(ids.dedicated)).toMatchObject({ status: 'error' });

    await bench.cloud.liveMigrate(ids.dedicated);
    expect(await bench.migrating(ids.dedicated, 'completed')).toMatchObject({ to: bench.hv[1] });
  });

  it('marks a server with a vTPM as unable to migrate, and rejects its live migration with a permanent error', async () => {
    expect(await bench.serverOf(ids.vtpm)).toMatchObject({ pinned: 'vTPM' });
    await expect(bench.cloud.liveMigrate(ids.vtpm)).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining('not supported for vTPM-enabled instance'),
    });
  });

  if (api === undefined) return;

  it("uses microversion 2.97 or later to list a server's Manila shares", async () => {
    const minor = Math.min(bench.side.newestMinor, 97);

    const answer = await api().nova('GET', `/servers/${ids.vtpm}/shares`, { microversion: `2.${minor}` });

    expect(answer).toMatchObject(minor < 97 ? { status: 404 } : { status: 200, body: { shares: [] } });
  });

  it('omits a soft-deleted server from the list of servers, but still counts it on its hypervisor', async () => {
    const id = ids.deleted;
    await api().nova('POST', `/servers/${id}/metadata`, { body: { metadata: { 'lab:delete': 'soft' } } });

    await bench.cloud.deleteServer(id);

    await bench.until(async () => expect(await bench.serverOf(id)).toMatchObject({ status: 'SOFT_DELETED' }));
    expect((await bench.cloud.fleet()).servers.map((server) => server.id)).not.toContain(id);
    expect(await bench.cloud.occupancy(bench.hv[3])).toMatchObject({
      servers: [{ id, name: 'deleted', status: 'SOFT_DELETED' }],
      allocations: [{ consumer: id }],
    });
  });
}
