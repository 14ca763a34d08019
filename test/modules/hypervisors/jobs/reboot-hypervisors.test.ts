/** A reboot campaign on a fake cloud: drain, reboot, verify and enable, and what each failure leaves behind. */
// @module-tag slow
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import {
  FINISHED_MAINTENANCES,
  toFinished,
} from '../../../../src/modules/hypervisors/tables/finished-maintenances.ts';
import { HOST_HISTORIES, hostEventTable } from '../../../../src/modules/hypervisors/tables/host-events.ts';
import { NIGHTS, nightTable } from '../../../../src/modules/hypervisors/tables/nights.ts';
import { group, hypervisor, server, size } from '../../../support/builders.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud, type MigrationFault } from '../../../support/fake-cloud.ts';
import type { HostFault } from '../../../support/fake-host.ts';
import { maintenanceRow } from '../../../support/maintenance-row.ts';
import { openAround } from '../../../support/open-window.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisors~20261124T224100Z';
const KIM = { by: 'kim', why: 'looked at it' };
const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20 };

async function create(
  process: TestEngine<Clients>,
  options: Record<string, Json> = {},
  acting = true,
  id = ID,
) {
  const trigger = { kind: 'cli', by: 'kim' } as const;
  return process.engine.create({
    job: 'reboot-hypervisors',
    id,
    options: { ...QUICK, ...options },
    trigger,
    acting,
  });
}

function whyOf({ run }: Worked, name: string): string | undefined {
  const note = run.notes.find(({ subject }) => subject === `hypervisor ${name}`);
  return note && `${note.verdict}: ${note.why}`;
}

describe('reboot-hypervisors', () => {
  let testBed: TestBed;
  let place = 0;
  let cloud: FakeCloud;
  let world: World;

  beforeAll(async () => {
    testBed = await openTestBed();
  });
  afterAll(() => testBed.close());

  /** hv1 runs two guests and keeps a stopped one, hv2 is empty, hv3 is up to date and has room. */
  beforeEach(() => {
    place += 1;
    cloud = new FakeCloud(
      ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
      [server('a', 'hv1'), server('b', 'hv1'), server('stopped', 'hv1', { status: 'SHUTOFF' })],
    );
    hostOf('hv3').kernel = '6.1.0-28';
    world = { cloud, handback: new Map(), armed: true };
  });

  function hostOf(name: string) {
    return cloud.hosts.get(name)!;
  }

  async function open(): Promise<TestEngine<Clients>> {
    return openProcess(testBed, REBOOT_JOBS, world, { place: `night-${place}` });
  }

  async function night(options: Record<string, Json> = {}): Promise<Worked> {
    const process = await open();
    return work(process, await create(process, options));
  }

  it('drains, reboots, checks and enables one hypervisor after another, starting with an empty hypervisor', async () => {
    const { outcome, run } = await night();

    expect(outcome).toBe('succeeded');
    expect(cloud.calls).toEqual([
      'cordon hv2',
      'reboot hv2',
      'uncordon hv2',
      'cordon hv1',
      'migrate a',
      'migrate b',
      'reboot hv1',
      'uncordon hv1',
    ]);
    expect(cloud.violations).toEqual([]);
    expect(cloud.state.hosts).toEqual({
      hv1: '6.1.0-28, enabled, 1 reboots',
      hv2: '6.1.0-28, enabled, 1 reboots',
      hv3: '6.1.0-28, enabled, 0 reboots',
    });
    expect(cloud.state.servers.stopped).toBe('SHUTOFF on hv1');
    expect(run.report?.headline).toBe('2 hypervisors needed a reboot. 2 were rebooted.');
    expect(run.progress).toEqual({ done: 2, total: 2, unit: 'hypervisors' });
    expect(run.notes.map(({ subject, verdict }) => `${subject} ${verdict}`).toSorted()).toEqual([
      'hypervisor hv1 done',
      'hypervisor hv2 done',
    ]);
    expect(world.handback).toEqual(new Map());
  });

  it('sends operators one email with the results of a reboot campaign', async () => {
    const process = await open();
    const before = testBed.sent.length;

    await work(process, await create(process));
    await process.engine.sendMails();

    const mails = testBed.sent.slice(before);
    expect(mails).toHaveLength(1);
    expect(mails[0]).toMatchObject({ to: ['ops@example.org'] });
    expect(mails[0]?.subject).toMatch(
      /^\[nightshift\] 2 hypervisors patched, nothing to do \(night of \d+ \w+\)$/,
    );
    expect(mails[0]?.text).toMatch(/hv1 and hv2 got kernel \S+ and are back in service\./);
  });

  it('writes a recovery file with undo commands before disabling a hypervisor', async () => {
    const held: [string, readonly string[]][] = [];
    cloud.onCall = (call) => {
      if (call.startsWith('cordon')) held.push([call, [...world.handback.values()].flat()]);
    };

    await night({ hosts: 'hv2' });

    expect(held).toEqual([
      [
        'cordon hv2',
        [
          `# hv2 is disabled: nightshift ${ID}~hv2: planned reboot`,
          '# If the reason has changed since, do not enable it, but ask the person who changed it.',
          'openstack compute service set --enable "$(openstack hypervisor show hv2 -f value -c service_host)" nova-compute',
        ],
      ],
    ]);
  });

  it('a dry run explains the reboot plan, and changes nothing', async () => {
    hostOf('hv2').disabled = 'disk swap, ask Kim';
    world = { ...world, armed: false };
    const process = await open();

    const { outcome, run } = await work(process, await create(process, {}, false));

    expect(outcome).toBe('succeeded');
    expect(cloud.calls).toEqual([]);
    expect(run.steps.map(({ key, effect }) => `${key} ${effect}`)).toEqual(['needs read', 'plan read']);
    expect(run.report).toMatchObject({
      headline: '2 hypervisors need a reboot. 1 would be rebooted in this run and 1 is disabled.',
      sheet: {
        columns: ['#', 'hypervisor', 'servers', 'reason', 'drain time', 'GiB to move'],
        rows: [[1, 'hv1', 2, 'new kernel 6.1.0-28', '~6 min', 36]],
      },
      sections: [
        { key: 'disabled', items: [{ subject: 'hv2', code: 'disabled' }] },
        { key: 'load', items: [{ code: 'fullest-hypervisor' }] },
        { key: 'test-server' },
      ],
    });
  });

  it('fails if no hypervisor responds, and checks them again when the run is resumed', async () => {
    for (const name of ['hv1', 'hv2', 'hv3']) hostOf(name).fault = 'unreachable';
    const process = await open();
    const id = await create(process, {}, false);

    const failed = await work(process, id);
    for (const name of ['hv1', 'hv2', 'hv3']) hostOf(name).fault = undefined;
    await process.engine.control.resume(id, KIM);
    const resumed = await work(process, id);

    expect(failed.outcome).toBe('failed');
    expect(failed.run.error).toMatch(
      /3 hypervisors could not be checked\. The host did not respond over SSH/,
    );
    expect(whyOf(failed, 'hv2')).toMatch(/^not checked: /);
    expect(resumed.run.report?.headline).toMatch(/^2 hypervisors need a reboot\./);
  });

  it('reports a hypervisor that does not respond as not checked, and continues with the others', async () => {
    hostOf('hv2').fault = 'unreachable';
    const process = await open();

    const { outcome, run } = await work(process, await create(process, {}, false));

    expect(outcome).toBe('succeeded');
    expect(run.report?.headline).toBe(
      '1 hypervisor needs a reboot. 1 would be rebooted in this run. 1 could not be checked.',
    );
  });

  it('does nothing and sends no mail if no hypervisor needs a reboot', async () => {
    for (const name of ['hv1', 'hv2']) hostOf(name).kernel = '6.1.0-28';
    const process = await open();
    const before = testBed.sent.length;

    const { outcome, run } = await work(process, await create(process));
    await process.engine.sendMails();

    expect(outcome).toBe('succeeded');
    expect(cloud.calls).toEqual([]);
    expect(run.report?.headline).toBe('No hypervisor needed a reboot.');
    expect(testBed.sent).toHaveLength(before);
  });

  it('skips a hypervisor that somebody else has disabled', async () => {
    hostOf('hv2').disabled = 'disk swap, ask Kim';

    const worked = await night();

    expect(whyOf(worked, 'hv2')).toBe('held: disabled by somebody else: "disk swap, ask Kim"');
    expect(hostOf('hv2').disabled).toBe('disk swap, ask Kim');
    expect(hostOf('hv2').reboots).toBe(0);
    expect(hostOf('hv1').reboots).toBe(1);
  });

  it('skips a hypervisor that somebody disables after the plan was made', async () => {
    cloud.onCall = (call) => {
      if (call === 'uncordon hv2') hostOf('hv1').disabled = 'ask Kim';
    };

    const worked = await night();

    expect(whyOf(worked, 'hv1')).toBe('held: disabled by somebody else: "ask Kim"');
    expect(hostOf('hv1').reboots).toBe(0);
  });

  it('does not drain a hypervisor if the capacity for its servers is used up after the plan was made', async () => {
    cloud.onCall = (call) => {
      if (call !== 'uncordon hv2') return;
      hostOf('hv3').disabled = 'ask Kim';
      cloud.add(server('huge', 'hv2', { size: size(124) }));
    };

    const worked = await night();

    expect(whyOf(worked, 'hv1')).toBe(
      'held: to take its servers, zone nova lacks 12 GiB of memory, 3 vCPU, while hv3 is out of service',
    );
    expect(cloud.calls).toEqual(['cordon hv2', 'reboot hv2', 'uncordon hv2']);
  });

  it('skips a hypervisor that somebody rebooted after the plan was made', async () => {
    cloud.onCall = (call) => {
      if (call === 'uncordon hv2') hostOf('hv1').kernel = '6.1.0-28';
    };

    const worked = await night();

    expect(whyOf(worked, 'hv1')).toBe('skipped: kernel 6.1.0-28 is running and boots next');
    expect(cloud.calls).not.toContain('cordon hv1');
  });

  it('reboots only the hypervisors in the host aggregate that the job is allowed to change', async () => {
    cloud = new FakeCloud([hypervisor('hv1', { aggregates: ['canary'] }), hypervisor('hv2')]);
    world = { ...world, cloud, armed: { aggregates: ['canary'] } };

    const worked = await night();

    expect(cloud.calls).toEqual(['cordon hv1', 'reboot hv1', 'uncordon hv1']);
    expect(whyOf(worked, 'hv2')).toBe('held: not armed (outside aggregate canary)');
  });

  describe('a drain that fails', () => {
    beforeEach(() => {
      cloud.add(server('c', 'hv2'));
    });

    it.each<{ fault: MigrationFault; why: string | RegExp; tries?: number; settings?: Record<string, Json> }>(
      [
        {
          fault: 'refused',
          why: /^given back: a did not leave hv1\. Its migration \d+ ended as error\. Nova says "No valid host was found\. There are not enough hosts available"\. This was the second try$/,
          tries: 2,
        },
        {
          fault: 'rolled back',
          why: /^given back: a did not leave hv1\. Its migration \d+ to hv\d ended as failed, after an earlier attempt to move it to hv\d\. Look for the cause in the logs of nova-compute and libvirt on hv1 and hv\d\. This was the second try$/,
          tries: 2,
        },
        {
          fault: 'stuck',
          why: /^given back: a did not leave hv1\. Not moved within 1 s\. Its migration to hv\d was aborted, after an earlier attempt to move it to hv\d\. This was the second try$/,
          tries: 2,
          settings: { migrateAtLeastSeconds: 1, mbPerSecond: 1e6 },
        },
        {
          fault: 'never begun',
          why: 'a did not leave hv1. Not moved within 1 s. Nova accepted the request, but no migration started',
          settings: { migrateAtLeastSeconds: 1, mbPerSecond: 1e6 },
        },
      ],
    )(
      'returns the hypervisor to service and continues if a migration fails (injected fault: $fault)',
      async ({ fault, why, tries = 1, settings }) => {
        cloud.faults.set('a', fault);

        const worked = await night({ ...settings, maxWaiting: 0 });

        expect(worked.outcome).toBe('succeeded');
        expect(whyOf(worked, 'hv1')).toEqual(
          typeof why === 'string' ? `given back: ${why}` : expect.stringMatching(why),
        );
        expect(cloud.state.hosts).toMatchObject({
          hv1: '6.1.0-18, enabled, 0 reboots',
          hv2: '6.1.0-28, enabled, 1 reboots',
        });
        expect(cloud.calls.filter((call) => call === 'cordon hv1')).toHaveLength(tries);
        expect(world.handback).toEqual(new Map());
        expect(cloud.violations).toEqual([]);
      },
    );

    it('ends a drain that has leaked an allocation, and reboots the hypervisor at the second try', async () => {
      cloud.faults.set('a', 'booked for ever');

      await night({ migrateAtLeastSeconds: 1, mbPerSecond: 1e6, maxWaiting: 0 });

      expect(cloud.calls.filter((call) => call === 'cordon hv1')).toHaveLength(2);
      expect(cloud.state.hosts).toMatchObject({ hv1: '6.1.0-28, enabled, 1 reboots' });
      expect(world.handback).toEqual(new Map());
      expect(cloud.violations).toEqual([]);
    });

    it('returns the hypervisor to service if it looks empty only because its cell is not responding', async () => {
      cloud.onCall = (call) => {
        if (call === 'cordon hv1') cloud.cellDown.set('hv1', 'silent');
      };

      const worked = await night();

      const why = whyOf(worked, 'hv1');
      expect(why).toMatch(/^given back: 2 domains active on the host: a and b\. /);
      for (const id of ['a', 'b', 'stopped'])
        expect(why).toContain(
          `Placement holds 2 VCPU, 8192 MEMORY_MB, 10 DISK_GB for ${id}, which is not a server here`,
        );
      expect(cloud.calls).not.toContain('reboot hv1');
      expect(hostOf('hv1').disabled).toBeUndefined();
    });

    it('skips the hypervisor if a server was resized to another host and the resize is not confirmed', async () => {
      cloud = new FakeCloud(['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)));
      hostOf('hv3').kernel = '6.1.0-28';
      cloud.leaveResize(server('resized', 'hv3'), 'hv1');
      world = { ...world, cloud };

      const worked = await night();

      expect(whyOf(worked, 'hv1')).toBe(
        'held: the server resized may return to it, because nobody has confirmed its resize to hv3',
      );
      expect(cloud.calls).toEqual(['cordon hv2', 'reboot hv2', 'uncordon hv2']);
    });

    it('returns the hypervisor to service if libvirt stops listing its guests, and moves no server', {
      tags: 'quick',
    }, async () => {
      cloud.onCall = (call) => {
        if (call === 'cordon hv1') hostOf('hv1').fault = 'has a libvirt that fails';
      };

      const worked = await night();

      expect(whyOf(worked, 'hv1')).toMatch(/^given back: libvirt failed to list its domains/);
      expect(cloud.calls[cloud.calls.indexOf('cordon hv1') + 1]).toBe('uncordon hv1');
      expect(hostOf('hv1')).toMatchObject({ disabled: undefined, reboots: 0 });
    });

    it('returns the hypervisor to service if a server on it never finishes building', async () => {
      cloud.onCall = (call) => {
        if (call === 'cordon hv1') cloud.add(server('late', 'hv1', { status: 'BUILD', task: 'spawning' }));
      };

      const worked = await night({ migrateAtLeastSeconds: 1 });

      expect(whyOf(worked, 'hv1')).toBe('given back: the server late is being built');
      expect(cloud.calls).not.toContain('reboot hv1');
    });

    it('returns the hypervisor to service if an owner locks a server during the drain', async () => {
      cloud.onCall = (call) => {
        if (call === 'cordon hv1') cloud.servers.get('b')!.locked = true;
      };

      const worked = await night();

      expect(whyOf(worked, 'hv1')).toBe('given back: the server b is locked');
    });
  });

  it('stops the campaign if too many drains fail', async () => {
    cloud.faults.set('a', 'refused');
    cloud.add(server('c', 'hv2', { size: { ramMb: 64, vcpus: 1, diskGb: 1 } }));
    cloud.faults.set('c', 'refused');

    const worked = await night({ maxGivenBack: 0 });

    expect(cloud.calls).toEqual(['cordon hv2', 'migrate c to hv3', 'migrate c', 'uncordon hv2']);
    expect(worked.run.report?.lines).toContain(
      '  hv1 has to wait for a later run. 1 drain failed in a row, and the option maxGivenBack allows 0.',
    );
  });

  it('keeps a hypervisor disabled and stops the campaign if the drain left a server in ERROR', async () => {
    cloud.faults.set('a', 'left in ERROR');
    cloud.add(server('c', 'hv2', { size: { ramMb: 64_000, vcpus: 1, diskGb: 100 } }));

    const worked = await night();

    expect(worked.outcome).toBe('failed');
    expect(whyOf(worked, 'hv1')).toBe(
      'needs you: a did not leave hv1. Its migration 1 to hv3 ended as failed. Look for the cause in the logs of nova-compute and libvirt on hv1 and hv3. The drain left 1 server broken: a is in ERROR',
    );
    expect(hostOf('hv1').disabled).toContain('nightshift');
    expect([...world.handback.keys()]).toEqual(['hypervisor hv1']);
    expect(cloud.calls).toEqual(['cordon hv1', 'migrate a to hv3']);
  });

  describe('a reboot that fails', () => {
    it.each<{ fault: HostFault; why: RegExp; settings?: Record<string, Json>; other?: string }>([
      {
        fault: 'comes back with its old kernel',
        why: /^needs you: hv\S+ came back with kernel 6.1.0-18 instead of 6.1.0-28$/,
        settings: { maxFailed: 0 },
      },
      {
        fault: 'registers a second service',
        why: /^needs you: hv\S+ failed its checks\. The ID of its compute service has changed from service-hv2 to service-hv2-2\. Before you accept a new ID/,
        settings: { backWithinMinutes: 1 / 60 },
      },
      {
        fault: 'never comes back',
        why: /^needs you: hv\S+ failed its checks\. The host is not responding: connection refused\. .*nova-compute, is down/,
        settings: { backWithinMinutes: 1 / 60 },
        // It may only be booting slowly, in which case nobody has to reset a breaker.
        other: 'was postponed',
      },
      {
        fault: 'answers and never reboots',
        why: /^needs you: hv\S+ failed its checks\. The host is responding but has not rebooted; a program such as molly-guard may have blocked the request, or the host needs longer than stopWithinSeconds/,
        settings: { stopWithinSeconds: 0.5, maxFailed: 0 },
      },
      {
        fault: 'refuses to reboot',
        why: /^needs you: the reboot command failed on hv2 \(exit 1\): Access denied$/,
        settings: { maxFailed: 0 },
      },
    ])(
      'keeps the hypervisor disabled and stops the campaign if a reboot fails (injected fault: $fault)',
      async ({ fault, why, settings, other = 'is held back' }) => {
        hostOf('hv2').fault = fault;

        const worked = await night(settings);

        expect(worked.outcome).toBe('failed');
        expect(whyOf(worked, 'hv2')).toMatch(why);
        expect(hostOf('hv2').disabled).toBe(`nightshift ${ID}~hv2: planned reboot`);
        expect(cloud.calls).not.toContain('cordon hv1');
        expect(worked.run.report?.headline).toBe(
          `2 hypervisors needed a reboot. 1 needs attention and 1 ${other}.`,
        );
        expect([...world.handback.keys()]).toEqual(['hypervisor hv2']);
        expect(cloud.violations).toEqual([]);
      },
    );

    it('continues after as many failed reboots as maxFailed allows', async () => {
      hostOf('hv2').fault = 'comes back with its old kernel';

      const worked = await night({ maxFailed: 1 });

      expect(worked.outcome).toBe('failed');
      expect(worked.run.error).toBe('hv2 failed and was left disabled');
      expect(hostOf('hv1')).toMatchObject({ kernel: '6.1.0-28', disabled: undefined });
    });

    it('an operator can resume a failed reboot after a repair, and the next campaign reboots the remaining hypervisors', async () => {
      hostOf('hv2').fault = 'comes back with its old kernel';
      const process = await open();
      const id = await create(process, { maxFailed: 0 });
      await work(process, id);
      hostOf('hv2').fault = undefined;
      hostOf('hv2').kernel = '6.1.0-28';

      await process.engine.control.resume(`${id}~hv2`, KIM);
      const repaired = await work(process, `${id}~hv2`);
      const next = await work(process, await create(process, {}, true, `${ID}-2`));

      expect(repaired.outcome).toBe('succeeded');
      expect(next.outcome).toBe('succeeded');
      expect(next.run.report?.headline).toBe('1 hypervisor needed a reboot. 1 was rebooted.');
      expect(cloud.calls).toEqual([
        'cordon hv2',
        'reboot hv2',
        'uncordon hv2',
        'cordon hv1',
        'migrate a',
        'migrate b',
        'reboot hv1',
        'uncordon hv1',
      ]);
      expect(cloud.violations).toEqual([]);
    });
  });

  it('moves a stopped guest that its owner starts during the drain', async () => {
    cloud.onCall = (call) => {
      if (call === 'migrate b') cloud.servers.get('stopped')!.status = 'ACTIVE';
    };

    const worked = await night();

    expect(cloud.calls).toContain('migrate stopped');
    expect(whyOf(worked, 'hv1')).toMatch(/^done: /);
    expect(cloud.violations).toEqual([]);
  });

  it('moves a guest that arrives after the hypervisor was found empty', async () => {
    const occupancy = cloud.occupancy.bind(cloud);
    cloud.occupancy = async (name) => {
      const seen = await occupancy(name);
      if (name === 'hv2' && !cloud.servers.has('late')) cloud.add(server('late', 'hv2'));
      return seen;
    };

    const worked = await night();

    expect(cloud.calls.slice(0, 4)).toEqual([
      'cordon hv2',
      'migrate late to hv3',
      'reboot hv2',
      'uncordon hv2',
    ]);
    expect(whyOf(worked, 'hv2')).toMatch(/^done: /);
  });

  it('waits for a server that was being built when the hypervisor was disabled', async () => {
    cloud.onCall = (call) => {
      if (call === 'cordon hv1') cloud.add(server('late', 'hv1', { status: 'BUILD', task: 'spawning' }));
    };
    const tick = cloud.tick.bind(cloud);
    cloud.tick = () => {
      tick();
      const late = cloud.servers.get('late');
      if (late?.status !== 'BUILD' || cloud.now % 40 !== 0) return;
      late.status = 'ACTIVE';
      delete late.task;
    };

    const worked = await night();

    expect(cloud.calls).toContain('migrate late');
    expect(whyOf(worked, 'hv1')).toMatch(/^done: /);
  });

  it('a drain monitors a migration that somebody else has started', async () => {
    cloud.onCall = (call) => {
      if (call === 'migrate a') void cloud.liveMigrate('b');
    };

    const worked = await night();

    expect(whyOf(worked, 'hv1')).toMatch(/^done: /);
    expect(cloud.calls.filter((call) => call === 'migrate b')).toHaveLength(1);
  });

  it('ignores a server that is deleted before it is migrated', async () => {
    cloud.onCall = (call) => {
      if (call === 'migrate a') {
        cloud.servers.delete('b');
        cloud.allocations.delete('b');
      }
    };

    const process = await open();
    const worked = await work(process, await create(process));

    expect(whyOf(worked, 'hv1')).toMatch(/^done: /);
    const child = await process.engine.runs.get(`${ID}~hv1`);
    const step = child?.steps.find(({ key }) => key === 'migrate b off hv1');
    expect(step).toMatchObject({ state: 'skipped', why: 'it was deleted in the meantime' });
  });

  it('does not enable a hypervisor if somebody has changed its disable reason in the meantime', async () => {
    cloud.onCall = (call) => {
      if (call === 'reboot hv2') hostOf('hv2').disabled = 'ask Kim before enabling';
    };

    const worked = await night();

    expect(whyOf(worked, 'hv2')).toMatch(
      /^needs you: .* disabled by somebody else: "ask Kim before enabling"$/,
    );
    expect(hostOf('hv2').disabled).toBe('ask Kim before enabling');
    expect(world.handback).toEqual(new Map());
  });

  it('does not drain a hypervisor if a server group prevents the migration of one of its servers', async () => {
    cloud.groups.push(group('db-quorum', ['a', 'x', 'y']));
    cloud.add(server('x', 'hv2', { status: 'SHUTOFF' }));
    cloud.add(server('y', 'hv3', { status: 'SHUTOFF' }));

    const worked = await night();

    expect(whyOf(worked, 'hv1')).toMatch(/^held: .* by the anti-affinity group db-quorum/);
  });

  it('a reboot campaign cleans up and ends if it is cancelled during a drain', async () => {
    const process = await open();
    const id = await create(process);
    cloud.faults.set('b', 'stuck');
    cloud.onCall = (call) => {
      if (call === 'migrate b') void process.engine.control.cancel(id, KIM);
    };

    const { outcome, run } = await work(process, id);

    expect(outcome).toBe('cancelled');
    expect(cloud.calls.slice(-3)).toEqual(['migrate b', 'abort b', 'uncordon hv1']);
    expect(cloud.state.servers).toMatchObject({ a: 'ACTIVE on hv2', b: 'ACTIVE on hv1' });
    expect(cloud.state.hosts.hv1).toBe('6.1.0-18, enabled, 0 reboots');
    expect(run.notes.find(({ subject }) => subject === 'hypervisor hv1')?.verdict).toBe('given back');
  });

  it('notifies operators if a cancelled drain left a guest in a bad state, and keeps the hypervisor disabled', async () => {
    const process = await open();
    const id = await create(process);
    cloud.faults.set('b', 'stuck');
    cloud.onCall = (call) => {
      if (call !== 'migrate b') return;
      cloud.servers.get('a')!.status = 'ERROR';
      void process.engine.control.cancel(id, KIM);
    };
    const before = testBed.sent.length;

    const { outcome, run } = await work(process, id);
    await process.engine.sendMails();

    expect(outcome).toBe('cancelled');
    expect(cloud.state.hosts.hv1).toMatch(/nightshift/);
    expect(run.notes.find(({ subject }) => subject === 'hypervisor hv1')?.verdict).toBe('needs you');
    const mail = testBed.sent.slice(before).find(({ subject }) => subject.includes('Action needed'));
    expect(mail?.subject).toMatch(/] Action needed: 1 server went down \(/);
    expect(mail?.text).toContain('Its run was cancelled and cannot be resumed.');
  });

  it('aborts a running migration when all work is halted, and restarts it after the freeze is lifted', async () => {
    const process = await open();
    const id = await create(process);
    cloud.faults.set('b', 'stuck');
    cloud.onCall = (call) => {
      if (call === 'migrate b') void process.engine.control.setMode('halt', KIM);
    };
    const halted = await work(process, id);
    expect(halted.outcome).toBe('waiting');
    expect(cloud.calls.slice(-2)).toEqual(['migrate b', 'abort b']);

    cloud.onCall = () => {};
    cloud.faults.clear();
    await process.engine.control.setMode('', KIM);
    const { outcome } = await work(process, id);

    expect(outcome).toBe('succeeded');
    expect(hostOf('hv1')).toMatchObject({ reboots: 1, disabled: undefined });
    expect(cloud.violations).toEqual([]);
  });

  it('does not restart a halted migration if the maintenance window closed during the freeze', async () => {
    world = {
      ...world,
      clients: { window: { name: 'nightly', zone: 'UTC', times: openAround(new Date()) } },
    };
    const process = await open();
    const id = await create(process);
    cloud.faults.set('b', 'stuck');
    cloud.onCall = (call) => {
      if (call === 'migrate b') void process.engine.control.setMode('halt', KIM);
    };
    await work(process, id);

    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 10 * 3_600_000, shouldAdvanceTime: true });
    onTestFinished(() => void vi.useRealTimers());
    await process.engine.control.setMode('', KIM);
    const worked = await work(process, id);

    expect(cloud.calls.slice(-3)).toEqual(['migrate b', 'abort b', 'uncordon hv1']);
    expect(whyOf(worked, 'hv1')).toMatch(/^given back: the drain was stopped\. Outside the window/);
  });

  it('does nothing when the campaign runs a second time', async () => {
    await night();
    const { length } = cloud.calls;
    place += 1;

    const { outcome, run } = await night();

    expect(outcome).toBe('succeeded');
    expect(cloud.calls).toHaveLength(length);
    expect(run.steps.map(({ key }) => key)).toEqual([
      'check the kernel pins',
      'remember lives',
      'check the servers of earlier runs',
      'needs',
      'plan',
      'write to the owners',
      'check the moved servers',
      'tell owners the outcome of the night',
      'read the incidents',
      'read the progress',
      'check the deadlines',
    ]);
  });

  it('reboot-hypervisors rejects an unknown option', async () => {
    const process = await open();

    await expect(create(process, { limt: 1 })).rejects.toThrow(/limt/);
  });

  it('fails and names the hypervisor if an unknown one is requested', async () => {
    const { outcome, run } = await night({ hosts: ['hv1', 'hv9'] });

    expect(outcome).toBe('failed');
    expect(run.error).toContain('there is no hypervisor named hv9');
  });

  it.each([
    [{}, 1],
    [{ keepDays: 30 }, 0],
  ])(
    'with the options %j, keeps %i records of a night, a host and a maintenance long ago',
    async (options, kept) => {
      const { control } = (await open()).engine;
      const [date, kim] = ['2020-01-01', { by: 'kim', why: 'a test' }];
      const [at, why] = [Date.parse(date), 'It is claimed.'];
      const notRebooted = [{ names: ['hv1'], state: 'skipped', why }] as const;
      const value = { kind: 'campaign', run: 'old', endedAt: at, notRebooted } as const;
      const leftOut = { code: 'left-out', at, run: 'old', facts: { nights: [date], why } } as const;
      // No night names the second host, which has left Nova.
      for (const key of ['hv1', 'gone']) {
        await control.setRow({ table: hostEventTable(key), key: 'old', value: leftOut }, kim);
        await control.setRow({ table: HOST_HISTORIES, key, value: at }, kim);
      }
      for (const [key, endedAt] of Object.entries({ old: at, recent: Date.now() }))
        await control.setRow(
          { table: FINISHED_MAINTENANCES, key, value: toFinished(maintenanceRow('hv1'), endedAt) },
          kim,
        );
      await control.setRow({ table: NIGHTS, key: date, value: {} }, kim);
      await control.setRow({ table: nightTable(date), key: 'old', value }, kim);

      await night(options);

      expect((await control.rows(nightTable(date))).size).toBe(kept);
      expect((await control.rows(NIGHTS)).size).toBe(kept + 1);
      expect((await control.rows(FINISHED_MAINTENANCES)).size).toBe(kept + 1);
      expect((await control.rows(hostEventTable('gone'))).size).toBe(kept);
      expect((await control.rows(HOST_HISTORIES)).has('gone')).toBe(kept === 1);
      const codes = [...(await control.rows(hostEventTable('hv1'))).values()].map(({ code }) => code);
      expect(codes.filter((code) => code === 'left-out')).toHaveLength(kept);
      expect(codes).toEqual(expect.arrayContaining(['reboot-began', 'rebooted']));
    },
  );

  it('accepts the short name of a hypervisor that Nova knows by its full name', async () => {
    cloud = new FakeCloud(['hv1.example.org', 'hv2.example.org'].map((name) => hypervisor(name)));
    world = { ...world, cloud };

    await night({ hosts: ['hv2'] });

    expect(cloud.calls.filter((call) => call.startsWith('reboot'))).toEqual(['reboot hv2.example.org']);
  });
});
