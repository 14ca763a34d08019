/** Maintenance on demand from the command line and a YAML job, on the simulator. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { openSite, type Site } from '../../../support/nightshift.ts';
import { guestsOn } from '../../../support/play-night.ts';
import { fastClock, openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const DRAIN = ['drain', 'hv01', '--until', '2099-01-01 12:00', '--reason', 'disk swap'];
const JOB = `summary: Run a command on an empty hypervisor
targets: { from: hypervisors, where: { name: 'hv02*' } }
steps:
  - drain: { reason: "test of {{ target.name }}", whileEmpty: [{ ssh: [sudo, systemctl, restart, nova-compute] }] }
`;

let cloud: TestSimulator;
let site: Site;
beforeAll(async () => {
  cloud = await openTestSimulator({ hypervisors: 3, servers: 4, clock: fastClock(1000) });
  const { env, ssh, world } = cloud.simulator;
  for (const one of Object.values(world.state.hypervisors)) one.disabled = false;
  site = await openSite({ env: { ...env, KEY: ssh.key } });
  mkdirSync(join(site.dir, 'jobs'));
  site.write('jobs/restart-empty.yaml', JOB);
  const config = {
    dryRun: false,
    stateDir: 'state',
    jobsDir: 'jobs',
    ssh: { user: ssh.user, key: 'env:KEY', knownHosts: cloud.ssh.knownHosts[0], addresses: ssh.addresses },
    jobs: {
      'drain-hypervisor': { armed: true },
      'restart-empty': { armed: true },
      'reboot-hypervisors': { options: { pollMs: 20 } },
    },
  };
  site.write('nightshift.yaml', JSON.stringify(config));
});
afterAll(async () => {
  await site.close();
  await cloud.close();
});

it('an operator can preview a drain, wait until the hypervisor is empty, and enable it again afterwards', async () => {
  const { world } = cloud.simulator;
  const preview = await site.nightshift(...DRAIN, '--exec', 'uname -r');
  expect(preview.out).toMatch(
    /^This is a dry run.*is live-migrated.*uname -r.*until Thu 1 Jan 2099 12:00 UTC/s,
  );
  expect(world.log).toEqual([]);

  const drained = await site.nightshift(...DRAIN, '--go');
  expect(drained).toMatchObject({ exit: 0, out: expect.stringContaining('is drained and stays disabled') });
  expect(guestsOn(world, 'hv01')).toEqual([]);
  expect((await site.nightshift('drains')).out).toMatch(/hv01.* empty +kim .* disk swap/);

  const { run } = await site.json<{ run: string }>('undrain', 'hv01');
  expect((await site.nightshift('resume', run)).out).toMatch(/ended by kim/i);
  expect(world.hypervisor('hv01').disabled).toBe(false);
});

it.each([
  ['drain hv01 --reason x', 2, '--until: is required'],
  ['drain hv01 --reason x --until soon', 2, '"soon" is not a valid time'],
  ['drain hv001 --reason x --until 2h', 1, 'did you mean hv01?'],
  ['drain hv01 hv02 --reason x --until 2h', 1, 'add --from TIME'],
  ['undrain hv02 hv03', 2, 'hv02 is not in maintenance'],
  ['drain hv01 --reason x --from 2d --until 3h', 2, 'A duration counts from now'],
  ['undrain hv03', 2, 'hv03 is not in maintenance'],
  ['reboot accept hv03', 2, '--difference'],
  ['reboot request --aggregate nowhere --reason x', 2, 'no hypervisor is in an aggregate named nowhere'],
  ['reboot withdraw hv03', 2, 'there is no reboot request'],
])('rejects the command `%s` with an explanation', async (line, code, why) => {
  const { exit, out, err } = await site.nightshift(...line.split(' '));

  expect([exit, out + err]).toEqual([code, expect.stringContaining(why)]);
});

it('checks the connection to a hypervisor that is given by its short name', async () => {
  const { out } = await site.nightshift('check-config', '--connect', '--hypervisor', 'hv01');

  expect(out).toMatch(/ok +SSH .*hv01\.site\.example/);
});

it('shows a requested reboot in the plan, until it is withdrawn', async () => {
  const { world } = cloud.simulator;
  world.hypervisor('hv03').boot = { ...world.hypervisor('hv03').boot, at: 1000 };

  await site.nightshift('reboot', 'request', 'hv03', '--reason', 'BIOS', '--firmware');

  expect(
    (await site.nightshift('--json', 'run', 'reboot-hypervisors', '-o', 'hosts=hv03.site.example')).out,
  ).toMatch(/[Rr]equested by kim: \\"BIOS/);
  expect((await site.nightshift('reboot', 'list')).out).toContain('BIOS (firmware)');
  await site.nightshift('reboot', 'withdraw', 'hv03');
  expect(await site.json('reboot', 'list')).toEqual([]);
});

it('requests the reboots of several hypervisors, refuses a typo, and keeps the mark of staged firmware', async () => {
  await site.nightshift('reboot', 'request', 'hv01', '--reason', 'BIOS', '--firmware');

  const refused = await site.nightshift('reboot', 'request', 'hv03', 'hv002', '--reason', 'BMC');
  const { out } = await site.nightshift('reboot', 'request', 'hv01', 'hv02', '--reason', 'BMC');

  expect(refused.err).toMatch(/no\s+hypervisor\s+named\s+hv002/);
  expect(out).toContain('hv01 and hv02');
  const requests = await withdrawAll();
  expect(requests).toHaveLength(2);
  expect(requests.filter(({ firmware }) => firmware)).toMatchObject([{ hypervisor: 'hv01', reason: 'BMC' }]);
});

it('requests the reboots of all hypervisors of an aggregate, and of no others', async () => {
  const { world } = cloud.simulator;
  const hosts = ['hv01', 'hv03'].map((name) => world.hypervisor(name).host);
  const rack = { number: 99, uuid: 'rack-7', name: 'rack 7', zone: null, hosts, createdAt: world.now };
  Object.assign(world.state, { aggregates: [...world.state.aggregates, rack] });

  const request = await site.json('reboot', 'request', '--aggregate', 'rack 7', '--reason', 'BIOS');

  const hypervisors = ['hv01.site.example', 'hv03.site.example'];
  expect(request).toMatchObject({ hypervisor: hypervisors[0], hypervisors });
  expect((await withdrawAll()).map(({ hypervisor }) => hypervisor)).toEqual(hypervisors);
});

async function withdrawAll() {
  const requests = await site.json<{ hypervisor: string; firmware: boolean }[]>('reboot', 'list');
  for (const { hypervisor } of requests) await site.nightshift('reboot', 'withdraw', hypervisor);
  return requests;
}

it('adds newly accepted post-reboot differences to the differences that were accepted before', async () => {
  await site.nightshift('reboot', 'accept', 'hv03', '--difference', 'memory');

  const accepted = await site.json(
    'reboot',
    'accept',
    'hv03',
    '--difference',
    'cpus',
    '--difference',
    'unit:*',
  );

  expect(accepted).toMatchObject({
    hypervisor: 'hv03',
    by: 'kim',
    differences: ['memory', 'cpus', 'unit:*'],
  });
});

it('runs the commands of a YAML step while the hypervisor is empty', async () => {
  const { state, children } = await site.json<RunRecord>('run', 'restart-empty', '--go');

  expect(state).toBe('succeeded');
  const { steps, options } = await site.json<RunRecord>('show', children[0]!.id);
  expect(options).toMatchObject({ reason: 'test of hv02.site.example' });
  expect(steps.map(({ key }) => key).join()).toMatch(/migrate.*check that it is empty.*command 1.*uncordon/);
});
