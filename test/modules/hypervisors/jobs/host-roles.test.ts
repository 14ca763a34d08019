/** Hypervisors that also run Ceph, routers or control services, through the real jobs. */
// @module-tag slow

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import drainHypervisor from '../../../../jobs/drain-hypervisor.ts';
import returnOrphan from '../../../../jobs/return-orphan.ts';
import type { Recovery } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import explainHypervisor from '../../../../src/modules/hypervisors/actions/why/explain.ts';
import { undoInstructionsFor } from '../../../../src/modules/hypervisors/tables/hand-back.ts';
import { MAINTENANCES } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { ConvergedSite, HOSTS } from '../../../support/converged-site.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeSite } from '../../../support/fake-site.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const JOBS = { ...REBOOT_JOBS, 'drain-hypervisor': drainHypervisor, 'return-orphan': returnOrphan };
const recoveries = new Map<string, Recovery | undefined>();
const KIM = { by: 'kim', why: 'looked at it' };
const TOGETHER = { parallelEmpty: { atOnce: 3, perZone: 3, perRack: 3 } };

let testBed: TestBed;
let site: ConvergedSite;
let place = 0;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());
beforeEach(() => {
  place += 1;
  site = new ConvergedSite();
});
afterEach(() => expect(site.cloud.violations).toEqual([]));

async function create(job: keyof typeof JOBS, options: Record<string, Json>, acting = true) {
  const { world } = site;
  const optionsOf = (name: string) =>
    name === 'reboot-hypervisors' ? { pollMs: 1 } : world.clients!.optionsOf!(name);
  const process = await openProcess(
    testBed,
    JOBS,
    { ...world, recoveries, clients: { ...world.clients, optionsOf } },
    { place: `roles-${place}` },
  );
  const id = `${job}~20261124T224100Z`;
  await process.engine.create({ job, id, options, trigger: { kind: 'cli', by: 'kim' }, acting });
  return {
    id,
    engine: process.engine,
    control: process.engine.control,
    finish: async () => (await work(process, id)).run,
  };
}

async function campaign(options: Record<string, Json> = {}, acting = true): Promise<RunRecord> {
  return (await create('reboot-hypervisors', { pollMs: 1, ...options }, acting)).finish();
}

const createReboot = () => create('reboot-hypervisor', { hypervisor: 'hv1', pollMs: 1 });

function said({ notes }: RunRecord, name = 'hv1'): string {
  const note = notes.find(({ subject }) => subject === `hypervisor ${name}`);
  return `${note?.verdict}: ${note?.why}`;
}

describe('hypervisors with Ceph OSDs', () => {
  it('shows the Ceph role in a dry run, and changes nothing', async () => {
    const ceph = site.addCeph();

    const { report } = await campaign({}, false);

    expect(report?.sheet?.rows[0]).toContain('new kernel 6.1.0-28. Host roles: Ceph OSDs');
    expect([...ceph.noout, ...site.cloud.calls]).toEqual([]);
  });

  it('clears the Ceph noout flag when a hypervisor returns to service after its maintenance was lost', async () => {
    const ceph = site.addCeph();
    recoveries.clear();
    const { id, control, finish } = await create('drain-hypervisor', {
      hypervisor: 'hv1',
      reason: 'BIOS',
      until: '2d',
    });
    await finish();
    await control.setRow({ table: MAINTENANCES, key: id }, KIM);
    const file = { run: id, since: '', machine: '', file: '', lines: ['# held'] };
    await control.recordOrphans(
      [...recoveries].map(([subject, recovery]) => ({
        ...file,
        id: subject,
        subject,
        undo: JSON.stringify(recovery?.undo),
      })),
    );
    expect([...ceph.noout]).not.toEqual([]);

    const { state } = await (await create('return-orphan', { hypervisor: 'hv1' })).finish();

    expect([state, [...ceph.noout], site.cloud.calls.at(-1)]).toEqual(['succeeded', [], 'uncordon hv1']);
  });

  it('clears the Ceph noout flag that a lost run has left on a controller', async () => {
    const ceph = site.addCeph();
    site.useAsControllers();
    ceph.noout.add('hv1');
    const state = { osds: [0], monitors: [], unflagged: ['hv1'], peers: [] };
    const undo = JSON.stringify(undoInstructionsFor('hv1', { kind: 'role', role: 'ceph', state }).undo);
    const { control, finish } = await create('return-orphan', { hypervisor: 'hv1' });
    const file = {
      run: 'update-osism~20261123T220000Z~roll',
      since: '',
      machine: '',
      file: '',
      lines: ['# held'],
    };
    await control.recordOrphans([{ ...file, id: 'noout', subject: 'role ceph of hv1', undo }]);

    expect([(await finish()).state, [...ceph.noout], site.cloud.calls]).toEqual(['succeeded', [], []]);
  });

  it('shows the Ceph role in the output of `why` after a dry run', async () => {
    site.addCeph();
    const { engine, finish } = await create('reboot-hypervisors', {}, false);
    await finish();

    const known = await explainHypervisor(engine, 'hv2', {
      config: { timezone: 'UTC', jobs: {} },
      now: new Date(),
    });

    expect(known?.present).toContain('Host roles: Ceph OSDs.');
  });

  it.each([
    ['one at a time', {}],
    ['in a parallel campaign', TOGETHER],
  ])('waits for Ceph to recover between reboots when hypervisors are drained %s', async (_, options) => {
    const ceph = site.addCeph();
    site.cloud.mayBeOut = 3;

    const run = await campaign({ ...options, rings: [] });

    expect(run.report?.headline).toBe('3 hypervisors needed a reboot. 3 were rebooted.');
    expect([...ceph.noout, ...site.handback.keys()]).toEqual([]);
  });

  it('does not touch a Ceph host while an OSD is down', async () => {
    site.addCeph().broken.add('hv2');

    const run = await campaign();

    expect(HOSTS.map((name) => said(run, name))).toEqual(
      HOSTS.map(() => 'held: Ceph is not fully redundant. osd.1 is down'),
    );
    expect(site.cloud.calls).toEqual([]);
  });

  it("does not touch a Ceph host if Ceph's ok-to-stop check fails", async () => {
    site.addCeph().spare = 0;

    expect(said(await campaign())).toBe(
      'held: Ceph does not allow stopping hv1: unsafe to stop osd(s) at this time (9 PGs are or would become offline)',
    );
  });

  it('does not reboot a Ceph host if another OSD fails just before the reboot', async () => {
    const ceph = site.addCeph();
    site.addMasakari();
    site.onCall = (call) => call.startsWith('begin maintenance') && ceph.broken.add('hv3');

    const run = await (await createReboot()).finish();

    expect(said(run)).toBe('given back: Ceph is not fully redundant. osd.2 is down');
    expect(site.cloud.calls).toEqual([
      'cordon hv1',
      'begin maintenance of hv1',
      'end maintenance of hv1',
      'uncordon hv1',
    ]);
    expect([...ceph.noout, ...site.handback.keys()]).toEqual([]);
  });

  it('keeps a Ceph noout flag that somebody else has set', { tags: 'quick' }, async () => {
    const ceph = site.addCeph();
    ceph.noout.add('hv1');

    await campaign({ limit: 2 });

    expect([site.reboots, [...ceph.noout]]).toEqual([['hv1', 'hv2'], ['hv1']]);
  });

  it('if a Ceph OSD stays down after the reboot, clears noout and keeps the host disabled until the run is resumed after a repair', async () => {
    const ceph = site.addCeph();
    site.settings = { recoverWithinMinutes: 0.02 };
    site.onCall = (call) => call === 'reboot hv1' && ceph.broken.add('hv1');
    const { id, control, finish } = await createReboot();

    expect(said(await finish())).toMatch(
      /^needs you: it was rebooted and passed its checks\. Ceph has not recovered .*\. osd.0 is down$/,
    );
    expect([...ceph.noout, ...site.handback.keys()]).toEqual(['hypervisor hv1']);

    ceph.broken.clear();
    await control.resume(id, KIM);
    expect(said(await finish())).toMatch(/^done: .*\. Host roles: Ceph OSDs$/);
  });

  it('clears the noout flag through another hypervisor if the host does not come back', async () => {
    const ceph = site.addCeph();
    site.settings = { ceph: { command: ['ceph'] } };
    for (const [name, host] of site.cloud.hosts)
      site.machines.set(name, {
        run: (argv, options) =>
          argv[0] === 'ceph' && !host.isAway ? ceph.run(argv) : host.run(argv, options),
      });
    site.cloud.hosts.get('hv1')!.fault = 'never comes back';

    const run = await campaign({ backWithinMinutes: 0.005 });

    expect([run.state, site.reboots]).toEqual(['failed', ['hv1']]);
    expect([...ceph.noout, ...site.handback.keys()]).toEqual(['hypervisor hv1']);
  });

  it('takes Ceph hosts down at the same time only if Ceph allows it', async () => {
    site.addCeph().spare = 2;
    site.cloud.mayBeOut = 3;

    expect((await campaign({ ...TOGETHER, rings: [] })).report?.headline).toBe(
      '3 hypervisors needed a reboot. 3 were rebooted.',
    );
  });

  it('clears the Ceph noout flag and does not reboot if the run is cancelled', async () => {
    const ceph = site.addCeph();
    const { id, control, finish } = await createReboot();
    const cancelling = async (argv: readonly string[]) => {
      if (argv.includes('set-group')) await control.cancel(id, KIM);
      return ceph.run(argv);
    };
    site.machines.set('ceph1', { run: cancelling });

    expect((await finish()).state).toBe('cancelled');
    expect([...ceph.noout, ...site.handback.keys(), ...site.cloud.calls]).toEqual([
      'cordon hv1',
      'uncordon hv1',
    ]);
  });

  it('keeps the noout flag set while a host is drained for maintenance', async () => {
    const ceph = site.addCeph();
    const flagged: string[] = [];
    site.cloud.hosts.get('hv1')!.onUpdate = () => {
      flagged.push(...ceph.noout);
      return { exit: 0, stdout: '', stderr: '' };
    };
    const commands = [{ run: ['sh', '-c', 'update-host'] }];

    const run = await (
      await create('drain-hypervisor', { hypervisor: 'hv1', reason: 'new disk', commands })
    ).finish();

    expect([run.state, flagged, [...ceph.noout]]).toEqual(['succeeded', ['hv1'], []]);
  });

  it('does not drain a Ceph host for maintenance while an OSD is down', async () => {
    site.addCeph().broken.add('hv2');

    const run = await (
      await create('drain-hypervisor', { hypervisor: 'hv1', reason: 'new disk', until: '2h' })
    ).finish();

    expect(said(run)).toContain('Ceph is not fully redundant. osd.1 is down');
    expect(site.cloud.calls).toEqual([]);
  });

  describe('when Ceph cannot be queried', () => {
    beforeEach(() => {
      site.cloud.hosts.get('hv1')!.services.push('ceph-osd');
      const stderr = '[errno 2] RADOS object not found (error connecting to the cluster)\n';
      site.machines.set('ceph1', { run: async () => ({ exit: 1, stdout: '', stderr }) });
    });

    it('blocks the reboot if Ceph cannot be queried, and names the setting that fixes it', async () => {
      expect(said(await campaign())).toMatch(
        /^held: Ceph cannot be queried\. .*error connecting.*Set hostRoles.ceph.on/,
      );
      expect(site.reboots).toEqual(['hv2', 'hv3']);
    });

    it.each([
      [[], /^held: Ceph cannot be queried/],
      [['ceph'], /^done: .*Ceph OSDs \(listed in hostRoles.handledBySite/],
    ])(
      'leaves Ceph to a noout command only if handledBySite says so: %j',
      { tags: 'quick' },
      async (handledBySite, outcome) => {
        const stderr = '[errno 2] RADOS object not found (error connecting to the cluster)';
        site.settings = { handledBySite };
        site.machines.set('admin', new FakeSite());
        site.machines.set('hv1', {
          run: async (argv, options) =>
            argv.includes('ceph')
              ? { exit: 1, stdout: '', stderr }
              : site.cloud.host('hv1').run(argv, options),
        });
        const holdOff = [
          { name: 'noout', on: 'admin', before: ['flag', 'set', 'a'], after: ['flag', 'unset', 'a'] },
        ];

        expect(said(await campaign({ holdOff, hosts: ['hv1'] }))).toMatch(outcome);
        expect(site.cloud.calls.some((call) => call.startsWith('cordon'))).toBe(handledBySite.length > 0);
      },
    );
  });
});

describe('hypervisors that Masakari monitors', () => {
  beforeEach(() => site.addMasakari());

  it('puts a host into maintenance in Masakari for the reboot, and restores its previous state afterwards', async () => {
    site.cloud.watched.set('hv2', true);
    const handback: string[] = [];
    site.onCall = (call) =>
      call === 'reboot hv1' && handback.push(...site.handback.get('role masakari of hv1')!);

    await campaign({ limit: 2 });

    expect(site.cloud.calls.filter((call) => /reboot|maintenance/.test(call))).toEqual([
      'begin maintenance of hv1',
      'reboot hv1',
      'end maintenance of hv1',
      'reboot hv2',
    ]);
    expect(handback).toContain('openstack segment host update --on_maintenance False segment-1 hv1');
  });

  it('blocks the reboot while Masakari is handling a failure in the same segment', async () => {
    site.cloud.recovering = ['hv3'];

    expect(said(await campaign())).toBe('held: Masakari is handling a failure of hv3 in segment compute');
  });

  it('blocks the reboot while Masakari is not responding', { tags: 'quick' }, async () => {
    site.cloud.failoverHosts = () => Promise.reject(new Error('connection refused'));

    expect(said(await campaign())).toBe(
      'held: the hosts of Masakari cannot be listed. connection refused. To skip this check, add masakari to hostRoles.handledBySite',
    );
  });

  it('puts a host into maintenance in Masakari again if the run is resumed at the reboot, and restores it afterwards', async () => {
    const host = site.cloud.hosts.get('hv1')!;
    host.fault = 'refuses to reboot';
    const { id, control, finish } = await createReboot();
    expect((await finish()).state).toBe('failed');

    host.fault = undefined;
    await control.resume(id, KIM);

    expect(said(await finish())).toMatch(/^done/);
    expect(site.cloud.calls.slice(-4)).toEqual([
      'begin maintenance of hv1',
      'reboot hv1',
      'end maintenance of hv1',
      'uncordon hv1',
    ]);
  });
});

describe('a hypervisor that something else disables during its reboot', () => {
  it('stops the campaign with a failure if another system disables a hypervisor during its reboot', async () => {
    site.onCall = (call) =>
      call === 'reboot hv1' && site.cloud.hosts.get('hv1')!.updateService('Masakari detected host failed.');

    const run = await campaign();

    expect([run.state, site.reboots]).toEqual(['failed', ['hv1']]);
    expect(said(run)).toMatch(/^needs you: .*not back in service.*"Masakari detected host failed."$/);
  });
});

describe('hypervisors with routers', () => {
  it('blocks a host that runs the only instance of a router, but not if another agent also runs the router', async () => {
    site.addAgents(HOSTS);
    site.cloud.routers.set('lonely', ['l3-hv1']).set('paired', ['l3-hv1', 'l3-hv2']);

    expect(said(await campaign())).toBe(
      'held: the host runs the only working instance of 1 router (lonely); set hostRoles.routers.move to let Nightshift move routers',
    );
    expect(site.reboots).toEqual(['hv2', 'hv3']);
  });

  it('never takes down the last instance of a router if routers may be moved, even with parallel drains', async () => {
    site.addAgents(HOSTS);
    site.cloud.routers.set('a', ['l3-hv1']).set('b', ['l3-hv1']).set('c', ['l3-hv2']);
    site.cloud.mayBeOut = 3;
    site.settings = { routers: { move: true } };
    const stranded: string[] = [];
    site.onCall = () => {
      for (const [router, [agent]] of site.cloud.routers)
        if (agent !== undefined && site.cloud.hosts.get(agent.slice('l3-'.length))!.isAway)
          stranded.push(router);
    };

    const run = await campaign({ ...TOGETHER, rings: [] });

    expect([run.report?.headline, stranded]).toEqual(['3 hypervisors needed a reboot. 3 were rebooted.', []]);
    expect([...site.cloud.routers.values()].map(({ length }) => length)).toEqual([1, 1, 1]);
  });

  it('blocks a host that is the last OVN gateway to a physical network', async () => {
    site.addAgents(['hv1'], { kind: 'gateway', physicalNetworks: ['public', 'lab'] });
    site.addAgents(['hv2'], { kind: 'gateway', physicalNetworks: ['public'] });
    site.cloud.routers.set('edge', []);

    expect(said(await campaign())).toBe(
      'held: the host is the last working OVN gateway to lab, and 1 router (edge) may depend on it',
    );
    expect(site.reboots).toEqual(['hv2', 'hv3']);
  });
});

describe('hypervisors with control services', () => {
  it.each([
    ['cinder-volume', 'cinder-volume'],
    ['mariadbd', 'database'],
    ['beam.smp', 'message-queue'],
    ['kube-apiserver', 'kubernetes'],
  ])(
    'blocks the reboot of a host that runs %s, and names the setting that allows the role %s',
    async (process, role) => {
      site.cloud.hosts.get('hv1')!.services.push(process);

      expect(said(await campaign({}, false))).toContain(`add ${role} to hostRoles.handledBySite`);
    },
  );

  it('reboots a host with a control service if its role is listed in handledBySite', async () => {
    site.cloud.hosts.get('hv1')!.services.push('cinder-volume');
    site.settings = { handledBySite: ['cinder-volume'] };

    expect(said(await campaign({ limit: 1 }))).toMatch(
      /^done: .*a Cinder volume service \(listed in hostRoles.handledBySite, so Nightshift does not handle it\)$/,
    );
  });

  it.each([
    ['Synced', /^done: .*Host roles: a database$/],
    [
      'Donor/Desynced',
      /^held: the cluster db is unhealthy on hv3\. The member is in the state Donor\/Desynced$/,
    ],
  ])(
    "checks the database cluster's quorum before rebooting a member, when another member is in the state %s",
    async (state, outcome) => {
      site.clusters = { db: { kind: 'galera', units: ['mariadb'], members: HOSTS } };
      for (const name of HOSTS) {
        const status = {
          cluster_size: 3,
          cluster_status: 'Primary',
          local_state_comment: name === 'hv3' ? state : 'Synced',
          ready: 'ON',
        };
        const lines = Object.entries(status).map(([key, value]) => `kind:wsrep_${key}\t${value}\n`);
        const answer = { exit: 0, stdout: `names=${name}\nkind=0\n${lines.join('')}told=\n`, stderr: '' };
        site.machines.set(name, {
          run: async (argv, options) =>
            argv.includes('member') ? answer : site.cloud.host(name).run(argv, options),
        });
      }

      expect(said(await campaign({ hosts: ['hv1'] }))).toMatch(outcome);
    },
  );
});
