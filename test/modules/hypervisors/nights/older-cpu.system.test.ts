/** A shortage on the newest CPUs with `allow.olderCpu`, from the notice to the outcome. */

import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { FIXED_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { OPERATOR, openPatchSite } from '../../../support/campaigns/patch-site.ts';
import { openWatchedSite } from '../support/watched-site.ts';

const [OLD, NEW] = [['HW_CPU_X86_AVX2'], ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F']];

/** Each of the three new hypervisors has one server that fits on no other of them. The old one is empty. */
function mixedFleet() {
  const hypervisors = Object.entries({ new1: NEW, new2: NEW, new3: NEW, old: OLD }).map(([name, cpu]) => ({
    name,
    cpu,
    vcpus: 64,
    ramMb: 65_536,
    diskGb: 1000,
  }));
  const servers = ['new1', 'new2', 'new3'].map((hypervisor) => ({
    id: `db-${hypervisor}`,
    hypervisor,
    project: 'p',
    vcpus: 4,
    ramMb: 49_152,
    diskGb: 200,
  }));
  return parseFleet(JSON.stringify({ format: 'fleet/1', name: 'mixed', hypervisors, servers }), 'mixed');
}

async function openSite(more: Record<string, Json> = {}) {
  const issueLinks = async () => ({ id: randomUUID(), verify: '', reply: 'https://site.example/reply' });
  const options = {
    limit: 100,
    pollMs: 60_000,
    mbPerSecond: 200,
    by: '2027-01-25',
    owners: { ask: true, otherwise: 'restart' },
    allow: { olderCpu: true },
    ...more,
  };
  const site = await openPatchSite(mixedFleet(), options, { clients: { issueLinks } });
  onTestFinished(site.close);
  const { log } = site.world;
  return {
    ...site,
    count: (what: string) => log.filter((event) => event.what === what).length,
    migrations: () => log.flatMap((event) => (event.what === 'migration began' ? event.kind : [])),
    ownerMails: async () =>
      (await site.mails())
        .filter(({ to }) => !to.includes(OPERATOR))
        .map(({ text }) => text.replaceAll(/\s+/g, ' ')),
  };
}

it('restarts one server on the older CPU, after a notice that says so, and moves the others live', async () => {
  const site = await openSite({ rings: [] });

  await site.passDays(4);

  expect([site.count('booted'), site.migrations()]).toEqual([
    4,
    ['migration', 'live-migration', 'live-migration'],
  ]);
  expect(await site.ownerMails()).toEqual([
    expect.stringMatching(/db-new1.*older CPU, and so lose some CPU features.*about 20 minutes/),
    expect.stringMatching(/Running again.*db-new1/),
  ]);
});

it('counts the cold migration as a restart in the dry run, the forecast, the status and the mail', async () => {
  await using site = await openWatchedSite({ options: { allow: { olderCpu: true } } }, mixedFleet());
  site.offer(FIXED_KERNEL);

  expect((await site.dryRun()).report?.headline).toContain('1 restart of a server');
  await site.passDays(2);
  expect((await site.view()).expectedRestarts).toEqual({ new1: ['db-new1'] });
  expect((await site.status()).lines.Tonight).toContain('. db-new1 will be restarted');
  await site.passDays(0.9);

  expect(site.world.server('db-new1')?.host).toBe('old');
  expect((await site.status()).lines['Last night']).toContain('1 server was shut down');
  expect(site.operatorMails.at(-1)?.text.replaceAll(/\s+/g, ' ')).toContain(
    '1 server was restarted by a cold migration',
  );
});

it('restarts the server in place in the same night if Nova refuses the cold migration', async () => {
  const site = await openSite();
  await site.passDays(1);
  // A filter that Nova does not report.
  for (const flavor of site.world.state.flavors) Object.assign(flavor, { aggregate: 'nowhere' });

  await site.passDays(2);

  const stopped = site.world.log.flatMap((event) => (event.what === 'guest stopped' ? event.server : []));
  expect([site.world.named('new1').boots, stopped]).toEqual([1, ['db-new1']]);
  const run = await site.engine.runs.get('reboot-hypervisors~20270113T223000Z~new1');
  expect(run?.steps.find(({ key }) => key.startsWith('migrate cold'))?.why).toMatch(/No valid host/);
  expect(site.world.server('db-new1')).toMatchObject({ host: 'new1', vmState: 'active' });
});
