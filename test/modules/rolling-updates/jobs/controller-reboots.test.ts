/** A controller gets the roles, the second looks and the verification of a hypervisor. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { ACCEPTED_DIFFERENCES } from '../../../../src/modules/hypervisors/tables/accepted-differences.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { hypervisor } from '../../../support/builders.ts';
import { proxyCluster, withoutTrial } from '../../../support/cluster-members.ts';
import { HOSTS } from '../../../support/converged-site.ts';
import { sectionItems } from '../../../support/report-sections.ts';
import { KIM, StagedRun } from '../../hypervisors/support/staged-run.ts';

let site: StagedRun;
beforeEach(() => {
  site = new StagedRun();
  site.useAsControllers();
  site.clients = { optionsOf: withoutTrial };
});
afterEach(() => expect([...site.cloud.violations, ...site.handback.keys()]).toEqual([]));

const roll = (members: readonly string[] = HOSTS) =>
  site.start('roll-services', { ...proxyCluster(members), backWithinMinutes: 5 });

function listInNova(disabled?: string): void {
  site.cloud.hypervisors = async () => [hypervisor('hv1.example.org', { disabled })];
}

it('reboots one member by default, and the others only after it has run its kernel for ringDays', async () => {
  site.clients = {};

  await roll();
  site.pass(HOUR_MS);
  await roll();
  expect(site.reboots).toEqual(['hv1']);

  site.pass(DAY_MS);
  await roll();
  expect(site.reboots).toEqual(HOSTS);
});

it('sets noout for each Ceph host, and waits for Ceph to recover before the next one', async () => {
  const ceph = site.addCeph();

  const { error } = await roll();

  expect([error, site.reboots, [...ceph.noout]]).toEqual([undefined, HOSTS, []]);
});

it.each(['look at hv1', 'wait until hv1 may go down', 'reboot hv1'])(
  'does not reboot if an OSD fails just before the step "%s"',
  async (step) => {
    const ceph = site.addCeph();
    site.before(`${step} in turn 1`, () => ceph.broken.add('hv3'));

    const { error } = await roll();

    expect(error).toMatch(/^hv1 was not rebooted\. Ceph is not fully redundant/);
    expect([site.reboots, [...ceph.noout]]).toEqual([[], []]);
  },
);

it.each<[string, () => unknown]>([
  ['the next kernel changes', () => (site.hv1.next = '6.1.0-30')],
  ['a Ceph monitor starts on the machine', () => site.hv1.services.push('ceph-mon')],
  ['the sudo rules are removed', () => (site.hv1.fault = 'has lost its sudo rules')],
  ['Nova begins to use the machine', () => listInNova()],
  ['another member stops responding', () => (site.cloud.hosts.get('hv2')!.fault = 'unreachable')],
  ['the window closes', () => site.passUntil('04:59')],
])('does not reboot if %s at the last moment', async (_, change) => {
  site.before('reboot hv1 in turn 1', change);

  expect((await roll()).error).toMatch(/^hv1 was not rebooted/);
  expect(site.reboots).toEqual([]);
});

it('prepares the roles again, and restores them, if the run is resumed at the reboot', async () => {
  const ceph = site.addCeph();
  site.before('reboot hv1 in turn 1', () => ceph.broken.add('hv3'));
  await roll(['hv1']);

  ceph.broken.clear();
  await site.control.resume(site.id, KIM);

  expect([(await site.work()).state, site.reboots, [...ceph.noout]]).toEqual(['succeeded', ['hv1'], []]);
});

it('clears noout if the run is cancelled', async () => {
  const ceph = site.addCeph();
  site.before('reboot hv1 in turn 1', () => site.control.cancel(site.id, KIM));

  expect([(await roll()).state, site.reboots, [...ceph.noout]]).toEqual(['cancelled', [], []]);
});

it.each([
  ['leaves an enabled hypervisor alone, even if it is empty', undefined, []],
  ['reboots an empty hypervisor that an operator has disabled', 'only a controller', ['hv1']],
])('%s', async (_, disabled, reboots) => {
  listInNova(disabled);

  expect([(await roll(['hv1'])).state, site.reboots]).toEqual(['succeeded', reboots]);
});

it.each([
  ['reboots if the installation has no cloud', undefined, ['hv1']],
  ['does not reboot if the configured cloud cannot be opened', 'main', []],
])('%s', async (_, cloud, reboots) => {
  const open = async () =>
    readOpenStackSettings({ cloud, env: {}, cwd: '/nonexistent', home: '/nonexistent' });
  Object.assign(site.cloud, { hypervisors: open, routingAgents: open, failoverHosts: open });

  await roll(['hv1']);

  expect(site.reboots).toEqual(reboots);
});

it('finds the routers of a controller that Neutron knows by its full name', async () => {
  site.addAgents(['hv1.example.org']);
  site.cloud.routers.set('lonely', ['l3-hv1.example.org']);

  const { report } = await roll(['hv1']);

  expect(sectionItems(report, 'skipped')).toEqual([expect.stringContaining('1 router (lonely)')]);
});

it.each<[string, () => unknown, string]>([
  [
    'with another kernel',
    () => Object.assign(site.hv1, { kernel: '5.10.0-9', next: '5.10.0-9' }),
    'kernel 5.10.0-9 instead of 6.1.0-28',
  ],
  [
    'without its L3 agent',
    () => Object.assign(site.cloud.routing[0]!, { isWorking: false }),
    'agent l3-hv1 is down',
  ],
])('stops if a controller comes back %s', async (_, change, why) => {
  site.addAgents(HOSTS);
  site.before('prove hv1 in turn 1', change);

  expect([(await roll()).error, site.reboots]).toEqual([expect.stringContaining(why), ['hv1']]);
});

it('reboots no other controller, even in a later run, until an operator accepts a unit that has failed', async () => {
  site.hv1.stateAfter = `${site.hv1.state}unit:keepalived.service\n`;

  expect((await roll()).error).toContain(
    "nightshift reboot accept hv1 --difference 'unit:keepalived.service'",
  );
  const { report } = await roll();
  expect(report?.headline).toBe('hv2 and hv3 could not be rebooted.');
  expect(sectionItems(report, 'skipped')).toEqual([
    expect.stringMatching(/^hv2: hv1 has failed the checks after its reboot/),
    'hv3: It is skipped for the same reason as hv2.',
  ]);
  expect(site.reboots).toEqual(['hv1']);

  const value = { differences: ['unit:keepalived.service'], by: 'kim', since: site.now.toISOString() };
  await site.control.setRow({ table: ACCEPTED_DIFFERENCES, key: 'hv1', value }, KIM);
  await roll();
  expect(site.reboots).toEqual(HOSTS);
});

it('reboots no further controller once an earlier one has booted by itself', async () => {
  site.clients = { ...site.clients, operators: ['ops@example.org'] };
  site.before('look at hv2 in turn 2', () => site.hv1.reset());

  const { error } = await roll();

  expect(error).toMatch(/^hv2 was not rebooted\. "kernel .*hv1 booted by itself/);
  expect(site.reboots).toEqual(['hv1']);
  expect(await site.readSubjects('ops@example.org')).toContainEqual(expect.stringContaining('hv1 crashed'));
});
