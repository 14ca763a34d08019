/** Every way of taking a machine down, against every host role. The site has an unrelated `holdOff` command throughout. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import drainHypervisor from '../../../../jobs/drain-hypervisor.ts';
import rollServices from '../../../../jobs/roll-services.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import { ROLE_NAMES, type RoleName } from '../../../../src/modules/hypervisors/names/roles.ts';
import { proxyCluster } from '../../../support/cluster-members.ts';
import { ConvergedSite } from '../../../support/converged-site.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeSite } from '../../../support/fake-site.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const DOWNTIME = {
  name: 'downtime',
  on: 'icinga',
  before: ['flag', 'set', 'a'],
  after: ['flag', 'unset', 'a'],
};
const RULES = { pollMs: 1, holdOff: [DOWNTIME] };
const FIRMWARE = ['sh', '-c', 'update-host'];

const JOBS = {
  ...REBOOT_JOBS,
  'drain-hypervisor': drainHypervisor,
  'roll-services': rollServices,
  'yaml-reboot': yamlJob({ reboot: RULES }),
  'yaml-drain': yamlJob({ drain: { reason: 'Firmware', whileEmpty: [{ ssh: FIRMWARE }] } }),
};

const OPTIONS: Record<Exclude<keyof typeof JOBS, 'check-waits'>, Json> = {
  'reboot-hypervisors': { ...RULES, hosts: ['hv1'] },
  'reboot-hypervisor': { ...RULES, hypervisor: 'hv1' },
  'drain-hypervisor': { hypervisor: 'hv1', reason: 'Firmware', commands: [{ run: FIRMWARE }] },
  'roll-services': { ...proxyCluster(['hv1']), pollSeconds: 0.001 },
  'yaml-reboot': {},
  'yaml-drain': {},
};

const runs = (service: string) => (site: ConvergedSite) =>
  site.cloud.hosts.get('hv1')!.services.push(service);

/** For each role, how it comes to depend on hv1, and what Nightshift then says. */
const DEPENDENCIES: Record<RoleName, readonly [arrange: (site: ConvergedSite) => unknown, why: string]> = {
  database: [runs('mariadbd'), 'runs a database'],
  'message-queue': [runs('beam.smp'), 'runs a message queue'],
  kubernetes: [runs('etcd'), 'runs etcd'],
  'cinder-volume': [runs('cinder-volume'), 'runs a Cinder volume service'],
  ceph: [(site) => site.addCeph().broken.add('hv2'), 'Ceph is not fully redundant'],
  routers: [
    (site) => {
      site.addAgents(['hv1']);
      site.cloud.routers.set('lonely', ['l3-hv1']);
    },
    'only working instance of 1 router',
  ],
  masakari: [
    (site) => {
      site.addMasakari();
      site.cloud.recovering = ['hv3'];
    },
    'Masakari is handling a failure',
  ],
};

let testBed: TestBed;
let places = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

function yamlJob(step: Json) {
  const targets = { from: 'hypervisors', where: { name: 'hv1' } };
  const read = readYamlJob('own', JSON.stringify({ summary: 'Test', targets, steps: [step] }));
  if ('faults' in read) throw new Error(JSON.stringify(read.faults));
  return read.job;
}

async function play(job: string, options: Json, roles: readonly RoleName[], settings = {}) {
  const site = new ConvergedSite();
  site.settings = settings;
  site.machines.set('icinga', new FakeSite());
  if (job === 'roll-services') site.useAsControllers();
  for (const role of roles) DEPENDENCIES[role][0](site);
  const { world } = site;
  const clients = {
    ...world.clients,
    optionsOf: (name: string) => (name === 'reboot-hypervisors' ? RULES : {}),
  };
  places += 1;
  const process = await openProcess(testBed, JOBS, { ...world, clients }, { place: `entry-${places}` });
  const id = await process.engine.create({ job, options, trigger: { kind: 'cli', by: 'kim' }, acting: true });
  const { notes, report } = await eventually('the end of the run', async () => {
    const { run } = await work(process, id);
    return isOver(run.state) && run;
  });
  const { reboots, isUpdated } = site.cloud.hosts.get('hv1')!;
  return {
    wentDown: reboots > 0 || isUpdated,
    calls: site.cloud.calls,
    said: JSON.stringify([notes, report]),
  };
}

describe.each(Object.entries(OPTIONS))('%s', (job, options) => {
  it.each(ROLE_NAMES)('does not touch a machine that the role %s cannot spare', async (role) => {
    expect(await play(job, options, [role])).toEqual({
      wentDown: false,
      calls: [],
      said: expect.stringContaining(DEPENDENCIES[role][1]),
    });
  });

  it('takes that machine down if the site handles all its roles', async () => {
    expect(await play(job, options, ROLE_NAMES, { handledBySite: ROLE_NAMES })).toMatchObject({
      wentDown: true,
    });
  });
});
