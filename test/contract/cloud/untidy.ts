/** Contract of what keeps servers from moving on an untidy cloud: locks, ERROR, rescue, resizes, groups and capacity. */
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import type { Bench } from './bench.ts';

/** Nova's newest microversion in 2025.1. From 2025.2 on, Placement lets servers leave a provider above its capacity. */
const LAST_REFUSING_MINOR = 100;

export function untidyContract(open: () => Bench): void {
  let bench: Bench;
  let tenant: string;
  beforeAll(async () => {
    bench = open();
    tenant = await bench.signIn(bench.side.tenant);
  });

  const asTenant = (id: string, body: object) =>
    bench.nova('POST', `/servers/${id}/action`, { body, token: tenant });

  const openMigrationsOf = async (id: string) =>
    (await bench.cloud.openMigrations()).filter(({ serverId }) => serverId === id);

  async function reaches(id: string, status: string): Promise<void> {
    await bench.until(async () => {
      const server = await bench.serverOf(id);
      expect([server.status, server.task]).toEqual([status, undefined]);
    });
  }

  async function createAsTenant(name: string): Promise<string> {
    const server = { name, imageRef: bench.side.image, flavorRef: 'm1.small', networks: 'none' };
    const { id } = (await bench.nova('POST', '/servers', { body: { server }, token: tenant })).body.server;
    await reaches(id, 'ACTIVE');
    return id;
  }

  it('keeps the owner of a locked server from stopping or deleting it, but not an administrator', async () => {
    const id = await createAsTenant('locked');
    await asTenant(id, { lock: null });

    const refusal = { status: 409, body: { conflictingRequest: { message: `Instance ${id} is locked` } } };
    expect(await asTenant(id, { 'os-stop': null })).toMatchObject(refusal);
    expect(await bench.nova('DELETE', `/servers/${id}`, { token: tenant })).toMatchObject(refusal);
    await bench.cloud.stop(id);
    await reaches(id, 'SHUTOFF');
    await bench.cloud.start(id);
    await reaches(id, 'ACTIVE');
    expect(await bench.serverOf(id)).toMatchObject({ locked: true });
  });

  it("lets an owner remove their own lock, but not an administrator's", async () => {
    const id = await createAsTenant('locked-twice');

    await asTenant(id, { lock: null });
    expect(await asTenant(id, { unlock: null })).toMatchObject({ status: 202 });
    await bench.act(id, { lock: null });
    expect(await asTenant(id, { unlock: null })).toMatchObject({ status: 403 });
  });

  it('does not migrate a server in ERROR, but stops it', async () => {
    const id = await bench.create('broken', { on: bench.hv[0] });
    await bench.act(id, { 'os-resetState': { state: 'error' } });

    await expect(bench.cloud.liveMigrate(id)).rejects.toThrow('vm_state error');
    await expect(bench.cloud.coldMigrate(id)).rejects.toThrow('vm_state error');
    expect(await bench.act(id, { 'os-stop': null })).toMatchObject({ status: 202 });
    await reaches(id, 'SHUTOFF');
  });

  it('neither migrates nor stops a server until its rescue has ended', async () => {
    const id = await bench.create('rescued', { on: bench.hv[0] });
    expect(await bench.act(id, { rescue: null })).toMatchObject({ status: 200 });
    await reaches(id, 'RESCUE');

    await expect(bench.cloud.liveMigrate(id)).rejects.toThrow('vm_state rescued');
    expect(await bench.act(id, { 'os-stop': null })).toMatchObject({ status: 409 });
    expect(await bench.act(id, { unrescue: null })).toMatchObject({ status: 202 });
    await reaches(id, 'ACTIVE');
  });

  it('holds both hypervisors of a resize until it is confirmed, and meanwhile neither migrates nor stops the server', async () => {
    const id = await bench.create('resized', { on: bench.hv[0] });
    await bench.act(id, { resize: { flavorRef: 'm1.large' } });
    await reaches(id, 'VERIFY_RESIZE');

    const { hypervisor, size } = await bench.serverOf(id);
    const migration = await bench.migrating(id, 'finished');
    expect(size.ramMb).toBe(16_384);
    expect(migration).toMatchObject({ kind: 'resize', from: bench.hv[0], to: hypervisor });
    expect(await bench.cloud.allocatedOn(migration.uuid)).toEqual([bench.hv[0]]);
    expect(await openMigrationsOf(id)).toMatchObject([{ uuid: migration.uuid, from: bench.hv[0] }]);
    await expect(bench.cloud.liveMigrate(id)).rejects.toThrow('vm_state resized');
    expect(await bench.act(id, { 'os-stop': null })).toMatchObject({ status: 409 });

    await bench.act(id, { revertResize: null });
    await reaches(id, 'ACTIVE');
    expect(await bench.serverOf(id)).toMatchObject({ hypervisor: bench.hv[0], size: { ramMb: 2048 } });
    await bench.until(async () => expect(await openMigrationsOf(id)).toEqual([]));
  });

  it('does not migrate even the only member of an affinity group', async () => {
    const body = { server_group: { name: 'together', policy: 'affinity' } };
    const group = (await bench.nova('POST', '/os-server-groups', { body })).body.server_group.id;
    onTestFinished(async () => {
      await bench.nova('DELETE', `/os-server-groups/${group}`);
    });
    const id = await bench.create('alone', { on: bench.hv[0], group });

    await bench.cloud.liveMigrate(id);

    expect(await bench.ended(id)).toMatchObject({ status: 'error' });
  });

  it('refuses migrations off a hypervisor above its capacity, until its inventory is raised', async () => {
    const [target, source] = bench.hv;
    const id = await bench.create('squeezed', { on: source });
    const { body } = await bench.placement('GET', `/resource_providers?name=${source}`);
    const path = `/resource_providers/${body.resource_providers[0].uuid}/inventories`;
    const usual = (await bench.placement('GET', path)).body.inventories.MEMORY_MB;
    // Repeated, because it conflicts with any allocation that Nova writes at the same moment.
    const reserve = (reserved: number) =>
      bench.until(async () => {
        const { resource_provider_generation } = (await bench.placement('GET', path)).body;
        const inventory = { ...usual, reserved, resource_provider_generation };
        expect(await bench.placement('PUT', `${path}/MEMORY_MB`, inventory)).toMatchObject({ status: 200 });
      });
    onTestFinished(() => reserve(usual.reserved));
    await reserve(usual.total - 512);

    await bench.cloud.liveMigrate(id, target);

    if (bench.side.newestMinor <= LAST_REFUSING_MINOR) {
      expect(await bench.ended(id)).toMatchObject({ status: 'error' });
      expect(await bench.cloud.whyMigrationFailed(id)).toContain(
        'Unable to replace instance claim on source',
      );
      expect(await bench.cloud.allocatedOn(id)).toEqual([source]);
      await reserve(usual.reserved);
      await bench.cloud.liveMigrate(id, target);
    }
    expect(await bench.migrating(id, 'completed')).toMatchObject({ to: target });
  });
}
