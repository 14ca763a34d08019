/** The roles of config/policy on a real OpenStack: one reads everything that jobs need, and the other can also drain. */
import { copyFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { openStackCloud } from '../../src/modules/openstack/client/cloud.ts';
import { readOpenStackSettings } from '../../src/modules/openstack/client/settings/settings.ts';
import { cloud, createServers, disabled, openstack, standing } from './support/cloud.ts';
import { HYPERVISORS, kernelOf, labDir, NEW_KERNEL, openrc, RELEASE, resetLab } from './support/lab.ts';
import { Site } from './support/site.ts';

const [HV01] = HYPERVISORS;
const EVERY_DAY = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
/** The services read these folders again when they change. Nova and Neutron share one. */
const POLICIES = {
  nova: 'etc/policy.d',
  ...(RELEASE === 'zed' ? { 'nova-old-defaults': 'etc/policy.d' } : { neutron: 'etc/policy.d' }),
  placement: 'etc/placement/policy.d',
  keystone: 'etc/keystone/policy.d',
};

let server: string;
beforeAll(async () => {
  resetLab();
  ({ web: server } = await createServers({ web: { on: HV01 } }));
  openstack(`openstack <<END
project create --or-show nightshift
${['nightshift-reader', 'nightshift-drainer']
  .map(
    (name) =>
      `role create --or-show ${name}\nuser create --or-show --password lab ${name}\nrole add --project nightshift --user ${name} ${name}`,
  )
  .join('\n')}
END`);
  install(['nova', 'nova-old-defaults', 'neutron']);
});
afterAll(() => {
  // The services would keep the rules of a deleted file.
  for (const [name, folder] of Object.entries(POLICIES)) {
    const file = join(labDir, folder, `${name}.yaml`);
    if (existsSync(file)) writeFileSync(file, '{}\n');
  }
  resetLab();
});

function install(names: readonly string[]): void {
  for (const [name, folder] of Object.entries(POLICIES).filter(([one]) => names.includes(one))) {
    mkdirSync(join(labDir, folder), { recursive: true });
    copyFileSync(
      new URL(`../../config/policy/${name}.yaml`, import.meta.url),
      join(labDir, folder, `${name}.yaml`),
    );
  }
}

function envOf(role: string): Record<string, string> {
  return { ...openrc(), OS_USERNAME: role, OS_PROJECT_NAME: 'nightshift' };
}

function siteOf(role: string, sections?: object): Site {
  const site = new Site({ env: envOf(role), options: { hosts: [HV01] }, ...(sections && { sections }) });
  onTestFinished(() => site.close());
  return site;
}

it('names each missing right', async () => {
  const { out } = await siteOf('nightshift-reader').nightshift('check-config', '--connect');
  install(['placement', 'keystone']);

  expect(out).toContain('10 permissions are missing');
  for (const rule of ['identity:get_user', 'placement:allocations:list', 'os_compute_api:os-services:update'])
    expect(out).toContain(rule);
});

it('refuses every change to the reader', async () => {
  const reader = openStackCloud(
    readOpenStackSettings({ env: envOf('nightshift-reader'), cwd: labDir, home: labDir }),
  );
  const changes = [
    () => reader.cordon(HV01, 'a test'),
    () => reader.uncordon(HV01),
    () => reader.liveMigrate(server),
    () => reader.coldMigrate(server),
    () => reader.confirmResize(server),
    () => reader.abortMigration(server, '1'),
    () => reader.forceComplete(server, '1'),
    () => reader.stop(server),
    () => reader.start(server),
    () => reader.deleteServer(server),
  ];

  for (const change of changes) await expect(change(), String(change)).rejects.toMatchObject({ status: 403 });
  expect(await reader.server(server)).toEqual(await cloud.server(server));
});

it('lets the reader make a dry run and send patch notices', async () => {
  const list = join(labDir, 'least-privilege.ndjson');
  onTestFinished(() => rmSync(list));
  const findings = [{ id: 'CVE-2026-1234', tags: ['EGI-Critical'], package: 'openssl', fixed: '3.0.15' }];
  writeFileSync(
    list,
    `${JSON.stringify({ serverId: server, lastReport: new Date().toISOString(), findings })}\n`,
  );
  const policy = { minServerAge: '0h', digest: { at: '00:00', days: EVERY_DAY } };
  const site = siteOf('nightshift-reader', {
    feeds: { list: { drop: { file: list } } },
    jobs: { 'patch-compliance': { armed: true, options: { feed: 'list', policy } } },
  });

  const dryRun = await site.nightshift('run', 'reboot-hypervisors');
  const notices = await site.nightshift('run', 'patch-compliance', '--go');

  expect(dryRun).toMatchObject({ exit: 0, out: expect.stringContaining(HV01) });
  expect(notices).toMatchObject({ exit: 0 });
  expect(
    site
      .mails()
      .map(({ text }) => text)
      .join(),
  ).toContain('CVE-2026-1234');
});

it('lets the drainer complete a campaign', async () => {
  const site = siteOf('nightshift-drainer');

  expect((await site.nightshift('check-config', '--connect')).out).toContain(
    'can read the cloud and disable hypervisors',
  );
  expect(await site.nightshift('run', 'reboot-hypervisors', '--go')).toMatchObject({ exit: 0 });

  expect(kernelOf(HV01)).toBe(NEW_KERNEL);
  expect((await standing()).web).not.toContain(HV01);
  expect(Object.keys(await disabled())).toEqual([]);
});
