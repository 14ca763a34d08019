/** A host with more than one maintenance, on the real daemon in simulated time. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';

const SWITCHES = { from: '2027-01-23T05:00', until: '2027-01-23T09:00', reason: 'New switches' };
const DISK_SWAP = { from: undefined, until: '2h', reason: 'disk swap', stopServers: false };

/** Each host of the rack has two small servers, and all of them fit elsewhere. */
function roomyFleet(size: number) {
  const rack = Array.from({ length: size }, (_, i) => `hv${i + 3}`);
  const hypervisors = ['hv1', 'hv2', ...rack].map((name) => ({
    name,
    vcpus: 96,
    ramMb: 262_144,
    diskGb: 3000,
    ...(rack.includes(name) && { aggregates: ['rack-a'] }),
  }));
  const servers = rack
    .flatMap((hypervisor) => [`web-${hypervisor}`, `db-${hypervisor}`].map((id) => ({ id, hypervisor })))
    .concat({ id: 'idle', hypervisor: 'hv1' })
    .map((server) => ({ ...server, vcpus: 1, ramMb: 2048, diskGb: 10 }));
  return { rack, fleet: { hypervisors, servers } };
}

it('swaps a disk in a rack of 24 hosts whose outage is planned five days ahead', async () => {
  const { rack, fleet } = roomyFleet(24);
  const site = await openRackSite({ fleet, rules: { owners: {} } });
  await site.drain('rack-a', { from: '2027-01-17T22:00', until: '2027-01-18T06:00' });
  const [planned] = await site.rows();

  expect(await site.drain('hv7', DISK_SWAP)).toMatchObject({ state: 'succeeded' });
  expect([site.disabled(), site.running(['hv7'])]).toEqual([['hv7'], []]);
  site.switchOff(['hv7']);
  await site.pass(20 * MINUTE_MS);
  site.switchOn(['hv7']);
  await site.pass(10 * MINUTE_MS);
  await site.undrain('hv7');

  expect(site.disabled()).toEqual([]);
  expect(await site.rows()).toMatchObject([
    { run: planned!.run, hosts: planned!.hosts, until: planned!.until },
  ]);
  await site.passUntil(on(17, '22:05'));
  expect([site.running(rack), site.disabled()]).toEqual([[], rack]);
  expect([site.running().length, site.subjects().at(-1)]).toEqual([48, 'rack-a is ready to be switched off']);
});

it('keeps an outage when another one is planned for the same hosts, and carries out both', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  await site.drain();

  const { report } = await site.drain('rack-a', SWITCHES);

  expect(JSON.stringify(report)).toContain('This does not change the outage of rack-a from Sat 16 Jan 05:00');
  expect((await explainSubject(site.engine, 'hv3', site.asOperator()))?.present?.join(' ')).toMatch(
    /The power is cut.*New switches/s,
  );
  for (const [day, end] of [
    [16, '18:30'],
    [23, '09:30'],
  ] as const) {
    await site.passUntil(on(day, '05:05'));
    expect([site.running(RACK), site.disabled()]).toEqual([[], RACK]);
    await site.passUntil(on(day, end));
    expect([site.running(RACK), site.disabled()]).toEqual([['db-1', 'db-2'], []]);
  }
  expect(await site.rows()).toEqual([]);
});

it('refuses a drain, an outage and a new end that would overlap an outage', async () => {
  const site = await openRackSite({ fleet: roomyFleet(2).fleet });
  await site.drain();

  const drain = await site.drain('hv3', { ...DISK_SWAP, until: '2027-01-16T04:00' });
  const outage = await site.drain('rack-a', { ...SWITCHES, from: '2027-01-16T17:00' });
  await site.drain('hv3', DISK_SWAP);

  expect(drain.error).toContain('Choose an earlier end');
  expect(outage.error).toContain("--reason 'The power is cut'");
  await expect(site.undrain('hv3', { at: '2027-01-16T04:00' })).rejects.toThrow('must be before Fri 15 Jan');
  expect(await site.rows()).toHaveLength(2);
});

it('calls off one of two outages only by its run', async () => {
  const site = await openRackSite();
  await site.drain();
  const { id } = await site.drain('rack-a', SWITCHES);

  await expect(site.undrain('rack-a')).rejects.toThrow(`("New switches"), run: nightshift undrain '${id}'`);
  await site.undrain(id);

  expect(await site.rows()).toMatchObject([{ reason: 'The power is cut' }]);
});

it('hands a host whose repair is late to its outage, without enabling it', async () => {
  const site = await openRackSite({ fleet: roomyFleet(2).fleet });
  const { id } = await site.drain();
  await site.drain('hv3', DISK_SWAP);
  site.switchOff(['hv3']);
  await site.pass(3 * HOUR_MS);
  await site.passUntil(on(16, '03:00'));
  site.switchOn(['hv3']);
  await site.pass(10 * MINUTE_MS);

  await site.undrain('hv3');

  expect(site.world.named('hv3')).toMatchObject({
    disabled: true,
    disabledReason: expect.stringContaining(id),
  });
  expect(site.subjects().filter((subject) => subject.includes('cannot be prepared'))).toEqual([]);
  expect(await site.stages()).toEqual(['draining', 'draining']);
  await site.passUntil(on(16, '18:30'));
  expect([site.disabled(), await site.rows()]).toEqual([[], []]);
});

it('adds hosts to an outage, and begins its report with what it replaces', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  const { id } = await site.drain('hv3', { exec: ['sudo poweroff'] });

  const { report } = await site.drain('rack-a', { from: '2027-01-17T05:00', until: '2027-01-17T18:00' });

  expect(report?.headline).toBe(
    "This replaces the outage of hv3 from Sat 16 Jan 05:00 UTC to Sat 16 Jan 18:00 UTC. It adds hv4. It drops the command `sh -c 'sudo poweroff'`.",
  );
  expect(await site.rows()).toMatchObject([{ run: id, name: 'rack-a' }]);
  expect(site.subjects()).toEqual([]);
  await site.passUntil(on(17, '05:05'));
  expect([site.running(RACK), await site.stages()]).toEqual([[], ['ready', 'ready']]);
});
