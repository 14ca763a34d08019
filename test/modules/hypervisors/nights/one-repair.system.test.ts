/** A repair lets the work go on without a further command. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { runStateName } from '../../../../src/core/actions/describe-runs.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { crashGuest } from '../../../../src/simulation/cloud/crashes.ts';
import { afflictGuest } from '../../../../src/simulation/cloud/guest-life.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { startServer } from '../../../../src/simulation/cloud/servers.ts';
import type { SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

function openSite(options: Record<string, Json> = {}) {
  const campaign = { armed: true, schedule: '30 22 * * *', options: { pollMs: 30_000, ...options } };
  return openDaemonSite({ jobs: { 'reboot-hypervisors': campaign } });
}

it('the breaker closes once no more hosts are broken than maxFailed allows', async () => {
  const site = await openSite({ hosts: ['hv1', 'hv2'], rings: [], maxFailed: 1 });
  const { world } = site;
  Object.assign(world.state.faults.reboots, { hv1: 'never back', hv2: 'never back' });
  await site.skip(12 * HOUR_MS);
  expect([site.disabled(), await site.openBreakers()]).toEqual([
    ['hv1', 'hv2'],
    [`kernel ${NEW_KERNEL}`, 'reboot-hypervisors'],
  ]);

  delete world.state.faults.reboots.hv1;
  powerOn(world, world.named('hv1'));
  await site.pass(10 * MINUTE_MS);
  uncordon(world, world.named('hv1'));
  await site.pass(10 * MINUTE_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv2'], []]);
});

it('a scheduled single reboot that has skipped its failed host does not count as a recovery', async () => {
  const job = { armed: true, schedule: '30 22 * * *', options: { hypervisor: 'hv1', pollMs: 30_000 } };
  const site = await openDaemonSite({ hosts: 2, jobs: { 'reboot-hypervisor': job } });
  site.world.state.faults.reboots.hv1 = 'never back';
  await site.skip(25 * HOUR_MS);
  await site.pass(10 * MINUTE_MS);

  const runs = await site.engine.runs.list({ job: 'reboot-hypervisor' });
  expect(runs.map(runStateName)).toEqual(['held back', 'failed']);
  expect(site.mailsToOperators().filter(({ subject }) => /recovered|no longer/.test(subject))).toEqual([]);
});

it('a host whose drain has left a server in ERROR is enabled by the repair of that server', async () => {
  const site = await openSite({ hosts: ['hv1'], maxFailed: 0 });
  const { world } = site;
  world.state.faults.migrations['web-hv1-0'] = 'left in ERROR';
  await site.pass(2 * HOUR_MS);
  const advice = JSON.stringify([
    (await site.status()).sections,
    site.mailsToOperators().map(({ text }) => text),
  ]);
  expect(advice).toContain('openstack server set --state active web-hv1-0');
  expect(advice).not.toContain('nightshift resume');
  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], ['reboot-hypervisors']]);

  startServer(world, world.server('web-hv1-0')!);
  await site.pass(20 * MINUTE_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([[], []]);
});

it.for<[string, Json]>([
  ['defragment-hypervisors', { wanted: 'max', keepEmpty: 0, iterations: 100 }],
  ['drain-hypervisor', { hypervisor: 'hv1', reason: 'disk swap', until: '1h' }],
])('a host that %s has left disabled is enabled by the repair of its server', async ([job, options]) => {
  const site = await openDaemonSite({ jobs: { [job]: { armed: true, schedule: '30 22 * * *', options } } });
  const { world } = site;
  world.state.faults.rules.push({ when: { nth: 1 }, what: 'left in ERROR' });
  await site.pass(2 * HOUR_MS);
  const harmed = Object.values(world.state.servers).filter(({ vmState }) => vmState === 'error');
  expect(harmed).toHaveLength(1);
  expect(site.disabled()).toContain(harmed[0]!.host);

  startServer(world, harmed[0]!);
  await site.pass(30 * MINUTE_MS);

  expect(site.disabled()).not.toContain(harmed[0]!.host);
});

it('a server that still runs in ERROR stops only its own host, and is not called failed', async () => {
  const site = await openSite({ rings: [] });
  site.world.state.faults.migrations['web-hv1-0'] = 'left in ERROR';

  await site.pass(2 * HOUR_MS);

  expect([site.patched(), site.disabled(), await site.openBreakers()]).toEqual([
    ['hv2', 'hv3', 'hv4'],
    ['hv1'],
    [],
  ]);
  expect(site.mailsToOperators()[0]?.subject).toContain('1 server was left in ERROR on hv1');
  expect(site.mailsToOwners()).toMatchObject([{ subject: expect.stringContaining('still running') }]);
  const items = (await site.status()).sections.flatMap((section) => section.items ?? []);
  expect(items.filter(({ subject }) => subject === 'hv1')).toMatchObject([
    {
      actions: [
        { command: 'openstack server set --state active web-hv1-0' },
        { command: 'nightshift why hv1' },
      ],
    },
  ]);
  const told = JSON.stringify([await site.status(), site.mailsToOperators().map(({ text }) => text)]);
  expect(told).not.toMatch(/(was|server) lost|lost server|went down|still down|--hard/i);
  expect(site.world.server('web-hv1-0')?.vmState).toBe('error');
});

it('a server that defragmentation has left running in ERROR stays one item for operators during a campaign', async () => {
  const rules = { rings: [], owners: { ask: true } };
  const site = await openDaemonSite({
    more: { patchWithin: '14d' },
    jobs: {
      'defragment-hypervisors': {
        armed: true,
        schedule: '5 22 * * *',
        options: { wanted: 'max', keepEmpty: 0, iterations: 100 },
      },
      'reboot-hypervisors': {
        armed: true,
        schedule: '30 22 * * *',
        options: { pollMs: 30_000, ...rules },
      },
    },
  });
  const { world } = site;
  world.state.faults.rules.push({ when: { nth: 1 }, what: 'left in ERROR' });
  await site.pass(2 * HOUR_MS);
  const harmed = Object.values(world.state.servers).find(({ vmState }) => vmState === 'error')!;
  const host = harmed.host!;
  const status = await site.status();
  const why = await explainSubject(site.engine, host, site.asOperator());
  const mails = site.mailsToOperators().map(({ text }) => text);

  expect([site.patched().length, site.disabled()]).toEqual([3, [host]]);
  expect(site.mailsToOwners()).toMatchObject([{ subject: expect.stringContaining('still running') }]);
  const items = status.sections.flatMap((section) => section.items ?? []);
  expect(items.filter(({ subject }) => subject === host)).toHaveLength(1);
  expect(mails.at(-1)?.match(new RegExp(`^  ${host} `, 'gm'))).toHaveLength(1);
  for (const told of [status, why, mails.at(-1)].map((one) => JSON.stringify(one))) {
    expect(told).toContain(`openstack server set --state active ${harmed.id}`);
    expect(told).not.toMatch(/--hard|--enable|still needs it/);
  }

  startServer(world, harmed);
  await site.pass(30 * MINUTE_MS);

  expect(site.disabled()).toEqual([]);
});

type Harm = (site: Awaited<ReturnType<typeof openSite>>, server: SimulatedServer) => unknown;

it.for<[string, Harm]>([
  ['is gone from its source', ({ world }, server) => crashGuest(world, server)],
  ['hangs', ({ world }, server) => afflictGuest(world, server, { what: 'guests hang' })],
  ['is paused', (_, server) => (server.power = 3)],
  ['may also be on a target that does not answer', ({ network }) => network.cutSsh(['hv2', 'hv3', 'hv4'])],
])('a server in ERROR that %s stops all reboots', async ([, harm]) => {
  const site = await openSite();
  site.world.state.faults.migrations['web-hv1-0'] = 'left in ERROR';
  site.beforeStep(/^check after/, () => harm(site, site.world.server('web-hv1-0')!));

  await site.skip(HOUR_MS);

  expect([site.patched(), await site.openBreakers()]).toEqual([[], ['reboot-hypervisors']]);
});

it('a second error with one target stops that target and its untried kernel, until the repair', async () => {
  const site = await openSite();
  const { world } = site;
  site.onEvent('booted', () => world.state.faults.rules.push({ what: 'left in ERROR' }));
  await site.pass(2 * HOUR_MS);
  expect(await site.openBreakers()).toEqual([`kernel ${NEW_KERNEL}`, 'migrations to hv1']);

  for (const server of Object.values(world.state.servers))
    Object.assign(server, { vmState: 'active', updatedAt: world.now });
  await site.pass(30 * MINUTE_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([[], []]);
});
