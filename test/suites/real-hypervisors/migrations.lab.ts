/** Drains of real guests: slow ones, busy ones, a broken target, shared storage, auto-converge and post-copy. */
import { expect, it } from 'vitest';
import { cloud } from '../lab/support/cloud.ts';
import { createGuest, deleteGuests, domainsOf, migrationsOf } from './support/guests.ts';
import { ADDRESSES, asRoot, eventually } from './support/hosts.ts';
import { drain, during, openSite } from './support/operator.ts';

/** It rewrites its memory faster than its migration may copy it. */
const BUSY = { fills: 24, rewrites: 24, writes: 8, speed: 4 };
/** Nova records an aborted migration as cancelled, or as failed if libvirt's error reaches it first. */
const ABORTED = expect.stringMatching(/^(cancelled|failed) /);

it('lets a slow block migration finish, even if earlier guests with thin-provisioned disks migrated quickly', async () => {
  const site = await openSite({ migrateAtLeastSeconds: 60 });
  for (const name of ['thin-1', 'thin-2']) await createGuest(name, { on: 'kv1', diskGb: 10 });
  expect(await drain(site, 'kv1')).toMatchObject({ exit: 0 });
  // Its memory takes longer than stalledAfterSeconds to fall below what was left of the disk.
  const slow = await createGuest('slow', { on: 'kv1', memoryMb: 256, fills: 200, writes: 24, speed: 1 });

  expect(await drain(site, 'kv1')).toMatchObject({ exit: 0 });

  expect(await migrationsOf(slow)).toEqual([expect.stringMatching(/^completed /)]);
});

it('aborts the migration of a guest with a local disk if the migration never converges, even with auto-converge', async () => {
  const site = await openSite();
  const busy = await createGuest('busy', { on: 'kv2', ...BUSY });

  const draining = drain(site, 'kv2');
  await eventually(async () =>
    expect(await asRoot('kv2', `virsh domjobinfo ${busy} 2>&1 || true`)).toMatch(
      /Auto converge throttle: +[1-9]/,
    ),
  );
  const { exit, out, err } = await draining;

  expect(exit).toBe(1);
  expect(out + err).toMatch(/changes\s+its\s+memory\s+faster/);
  expect(await migrationsOf(busy)).toEqual([ABORTED, ABORTED]);
  expect(await domainsOf(busy)).toEqual(['running on kv2']);
});

it('waits for a busy guest until Nova permits the pause that it needs', async () => {
  const site = await openSite();
  // A pass takes about 100 ms, and Nova permits 50 ms at first.
  const busy = await createGuest('busy', { on: 'kv1', fills: 24, rewrites: 1, speed: 10 });

  expect(await drain(site, 'kv1')).toMatchObject({ exit: 0 });

  expect(await migrationsOf(busy)).toEqual([expect.stringMatching(/^completed /)]);
});

it('uses post-copy to finish a migration that never converges, if forced completion is allowed', async () => {
  const site = await openSite({ allow: { forceComplete: true } });
  const busy = await createGuest('busy', { on: 'kv3', ...BUSY });

  const draining = drain(site, 'kv3');
  await eventually(async () => expect((await cloud.migrations(busy))[0]?.status).toBe('running (post-copy)'));

  expect(await draining).toMatchObject({ exit: 0 });
  expect(await migrationsOf(busy)).toEqual([ABORTED, expect.stringMatching(/^completed /)]);
  expect(await domainsOf(busy)).toEqual([expect.stringMatching(/^running on kv[12]$/)]);
});

it('tries another migration target if libvirt cannot reach the first target, and then avoids the unreachable target', async () => {
  const site = await openSite();
  const [address] = ADDRESSES.kv2.split(':');
  await during(
    'kv2',
    `nft 'table ip broken { chain input { type filter hook input priority 0; ip daddr ${address} tcp dport 16509 reject; }; }'`,
    'nft delete table ip broken',
  );
  // The broken host is the emptiest, as it would be after its reboot.
  await createGuest('resident', { on: 'kv3', memoryMb: 4096 });
  const attempts = [];

  for (const name of ['first', 'second', 'third']) {
    const guest = await createGuest(name, { on: 'kv1' });
    expect(await drain(site, 'kv1')).toMatchObject({ exit: 0 });
    attempts.push(await migrationsOf(guest));
  }

  expect(attempts).toEqual([
    ['failed to kv2', 'completed to kv3'],
    ['failed to kv2', 'completed to kv3'],
    ['completed to kv3'],
  ]);
  expect(site.mails()).toMatchObject([{ messageId: expect.stringMatching(/^<failing\.kv2\./) }]);
});

it('copies only the memory when migrating a guest on shared storage', async () => {
  const site = await openSite();
  const instances = '/var/lib/nova/instances';
  await during(
    'kv3',
    'glusterd -p /run/glusterd.pid; gluster volume create nova kv3:/srv/nova force; gluster volume start nova',
    `gluster --mode=script volume stop nova; gluster --mode=script volume delete nova; rm -r /srv/nova
    kill $(cat /run/glusterd.pid)`,
  );
  for (const host of ['kv1', 'kv2', 'kv3'] as const)
    await during(
      host,
      `glusterfs --volfile-server=kv3 --volfile-id=nova ${instances}`,
      `umount -l ${instances}`,
    );
  const guest = await createGuest('shared', { on: 'kv1', fills: 48, writes: 8, diskGb: 10, speed: 2 });

  const draining = drain(site, 'kv1');
  const progress = await eventually(async () => {
    const [migration] = await cloud.migrations(guest);
    const report = migration && (await cloud.progress(guest, migration.id));
    expect(report?.memory.processedBytes).toBeGreaterThan(0);
    return report;
  });

  expect(await draining).toMatchObject({ exit: 0 });
  expect(progress?.disk.totalBytes).toBe(0);
  expect(await domainsOf(guest)).toEqual([expect.stringMatching(/^running on kv[23]$/)]);
  await deleteGuests();
});
