/** Checks of a hypervisor before its drain, before its reboot, and before it is enabled again. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { beginSentence } from '../../../../src/common/text/sentence.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { type HostFault, UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisor~20261124T224100Z';
const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20 };

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** hv1 needs a new kernel and runs a guest; hv2 has room. */
beforeEach(() => {
  place += 1;
  cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2')], [server('a', 'hv1')]);
  world = { cloud, handback: new Map(), armed: true };
});

function hv1() {
  return cloud.hosts.get('hv1')!;
}

async function open() {
  return openProcess(testBed, REBOOT_JOBS, world, { place: `proof-${place}` });
}

type Process = Awaited<ReturnType<typeof open>>;

async function create({ engine }: Process, options: Record<string, Json>): Promise<string> {
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const all = { ...QUICK, hypervisor: 'hv1', ...options };
  return engine.create({ job: 'reboot-hypervisor', id: ID, options: all, trigger, acting: true });
}

/** The differences that `why` offers to accept. */
async function findAcceptable(): Promise<readonly string[]> {
  const { engine } = await open();
  return (await engine.control.row(REBOOTS, 'hv1'))?.findings?.acceptable ?? [];
}

async function reboot(options: Record<string, Json> = {}): Promise<Worked> {
  const process = await open();
  await create(process, options);
  return workToEnd(process);
}

/** Works on the run until it ends, through all waits. */
async function workToEnd(process: Process): Promise<Worked> {
  return eventually('the end of the run', async () => {
    const worked = await work(process, ID);
    return isOver(worked.run.state) && worked;
  });
}

function outcomeOf({ run }: Worked): string | undefined {
  const note = run.notes.find(({ subject }) => subject === 'hypervisor hv1');
  return note && `${note.verdict}: ${note.why}`;
}

describe('the kernel that boots next', () => {
  it.each<{ what: string; options: Record<string, Json>; bootFiles?: RegExp; why: string }>([
    {
      what: 'is not on the list of allowed kernels',
      options: { kernels: ['6.1.0-18', '6.1.0-27*'] },
      why: 'held: the next kernel, 6.1.0-28, is not on the list of allowed kernels (option kernels)',
    },
    {
      what: 'has no initramfs',
      options: {},
      bootFiles: /^initramfs=.*\n/m,
      why: 'held: the next kernel, 6.1.0-28, is missing its initramfs',
    },
    {
      what: 'cannot be checked',
      options: {},
      bootFiles: /^[^]*$/,
      why: 'held: the files of the next kernel, 6.1.0-28, cannot be checked, so it is unknown whether the boot files are complete (option bootFiles)',
    },
  ])(
    'does not touch a hypervisor whose next kernel $what',
    { tags: 'quick' },
    async ({ options, bootFiles, why }) => {
      if (bootFiles) hv1().bootFiles = hv1().bootFiles.replace(bootFiles, '');

      const worked = await reboot(options);

      expect(worked.outcome).toBe('succeeded');
      expect(outcomeOf(worked)).toBe(why);
      expect(cloud.calls).toEqual([]);
    },
  );

  it.each<{ what: string; options: Record<string, Json>; bootFiles: RegExp }>([
    { what: 'is on the list of allowed kernels', options: { kernels: '6.0.*, 6.1.0-28' }, bootFiles: /$^/ },
    {
      what: 'has incomplete files while that check is turned off',
      options: { bootFiles: false },
      bootFiles: /^[^]*$/,
    },
  ])('reboots a hypervisor whose next kernel $what', async ({ options, bootFiles }) => {
    hv1().bootFiles = hv1().bootFiles.replace(bootFiles, '');

    expect(outcomeOf(await reboot(options))).toMatch(/^done: /);
    expect(hv1()).toMatchObject({ kernel: '6.1.0-28', disabled: undefined });
  });
});

it('does not query Nova about a hypervisor while the host is down', async () => {
  const asked: boolean[] = [];
  const service = cloud.service.bind(cloud);
  cloud.service = async (name) => {
    asked.push(hv1().isAway);
    return service(name);
  };

  expect((await reboot()).outcome).toBe('succeeded');

  expect(asked.length).toBeGreaterThan(2);
  expect(asked).not.toContain(true);
});

describe('the checks after a reboot', () => {
  const failures: { what: string; was: string | RegExp; is: string; why: string }[] = [
    {
      what: 'lost a device',
      was: /^.*0000:3b:00\.0.*\n/gm,
      is: '',
      why: 'PCI device 0000:3b:00.0 (10de:20b5 nvidia) is missing',
    },
    {
      what: 'has a failed systemd unit',
      was: 'units_exit=0\n',
      is: 'units_exit=0\nunit:ovs.service\n',
      why: 'the unit ovs.service has failed',
    },
    {
      what: 'has lost clock synchronisation',
      was: 'ntp=yes',
      is: 'ntp=no',
      why: 'the clock is no longer synchronised',
    },
  ];
  it.each(failures)('keeps a rebooted hypervisor disabled if it $what', async ({ was, is, why }) => {
    hv1().stateAfter = hv1().state.replaceAll(was, is);

    const worked = await reboot({ backWithin: { 'PowerEdge*': 1 / 60, default: 30 } });

    expect(worked.outcome).toBe('failed');
    expect(outcomeOf(worked)).toContain(why.slice(1));
    expect(await findAcceptable()).not.toEqual([]);
    expect(hv1()).toMatchObject({ reboots: 1, disabled: `nightshift ${ID}: planned reboot` });
  });

  it('enables a hypervisor that has lost a kernel argument, and says so', async () => {
    hv1().stateAfter = `${hv1().state}cmdline=ro\n`;
    hv1().state += 'cmdline=ro intel_iommu=on\n';

    const worked = await reboot();

    expect(worked.outcome).toBe('succeeded');
    expect(outcomeOf(worked)).toContain('booted without the earlier kernel argument intel_iommu=on');
  });

  it('keeps a rebooted hypervisor disabled if Nova registers it under a new ID', {
    tags: 'quick',
  }, async () => {
    hv1().fault = 'registers a second hypervisor';

    const worked = await reboot({ backWithinMinutes: 1 / 60 });

    expect(outcomeOf(worked)).toBe(
      'needs you: hv1 failed its checks. The hypervisor ID in Nova has changed from hv1-1 to hv1-2. Before you accept a new ID, check that the host is in its aggregates again',
    );
    expect(hv1().disabled).toContain('nightshift');
  });

  it('keeps a rebooted hypervisor disabled if a network agent does not come back, and names the agent', {
    tags: 'quick',
  }, async () => {
    hv1().agents = ['neutron-dhcp-agent', 'neutron-openvswitch-agent'];
    cloud.onCall = (call) => {
      if (call === 'reboot hv1') hv1().deadAgents.add('neutron-dhcp-agent');
    };

    const worked = await reboot({ backWithinMinutes: 1 / 60 });

    expect(outcomeOf(worked)).toBe(
      'needs you: hv1 failed its checks. Network agents that were alive before are missing: neutron-dhcp-agent (not alive)',
    );
    expect(hv1().disabled).toContain('nightshift');
  });

  it('ignores a network agent that was already down before the drain', async () => {
    hv1().agents = ['neutron-dhcp-agent', 'neutron-openvswitch-agent'];
    hv1().deadAgents.add('neutron-dhcp-agent');

    const { run } = await reboot();

    expect(outcomeOf({ outcome: 'succeeded', run })).toMatch(/^done: /);
    expect(run.notes[0]?.evidence).toContain(
      '\nnetwork agents: neutron-openvswitch-agent sent a new heartbeat\n',
    );
  });

  it('enables a rebooted hypervisor that has no network agents', async () => {
    hv1().agents = [];

    expect(outcomeOf(await reboot())).toMatch(/, and passed all 11 checks within /);
  });

  it('reports the result of each post-reboot check', async () => {
    const { run } = await reboot({ checks: { ceph: 'exit 0' } });

    const [note] = run.notes;
    expect(note?.evidence).toMatch(
      /^answers: the host is responding\nnew boot: boot id hv1-boot-2\nkernel: 6\.1\.0-28\n/,
    );
    expect(note?.evidence).toContain('\nPCI devices: 1 as before\nfailed units: none\nclock: synchronised\n');
    expect(note?.evidence).toContain('\ncheck ceph: exit 0');
    expect(outcomeOf({ outcome: 'succeeded', run })).toMatch(/, and passed all 13 checks within /);
  });

  it('keeps a rebooted hypervisor disabled if a custom check fails', { tags: 'quick' }, async () => {
    const worked = await reboot({ checks: { ceph: 'exit 1' }, backWithinMinutes: 1 / 60 });

    expect(outcomeOf(worked)).toBe(
      'needs you: hv1 failed its checks. The check ceph failed (exit 1): exit 1',
    );
    expect(await findAcceptable()).toEqual(['check:ceph']);
    expect(hv1().disabled).toContain('nightshift');
  });

  it('drains a hypervisor whose command for devices fails only while a server has the device', async () => {
    const { state } = hv1();
    cloud.add(server('gpu', 'hv1', { pinned: 'vGPU', metadata: { 'nightshift:drain': 'stop' } }));
    hv1().state = 'devices_exit=9\n';
    cloud.onCall = (call) => {
      if (call === 'stop gpu') hv1().state = state;
    };

    const worked = await reboot({ devices: 'nvidia-smi -L', allow: { stop: true }, owners: false });

    expect(outcomeOf(worked)).toMatch(/^done: /);
  });

  it('returns a hypervisor to service without a reboot if its state cannot be recorded beforehand', async () => {
    cloud.onCall = (call) => {
      if (call === 'cordon hv1') hv1().state = 'devices_exit=9\n';
    };

    const worked = await reboot({ devices: 'nvidia-smi -L' });

    expect(outcomeOf(worked)).toBe(
      'given back: the command in the option "devices" failed (exit 9): no output',
    );
    expect(hv1()).toMatchObject({ reboots: 0, disabled: undefined });
  });
});

describe('an update', () => {
  const options = { update: UPDATE, updateProbe: UPDATE_PROBE };

  it('runs the package update once the hypervisor is empty, and expects the kernel that the update installed', async () => {
    hv1().onUpdate = () => {
      hv1().next = '6.1.0-30';
      return { exit: 0, stdout: 'unpacking\ndone\n', stderr: '' };
    };

    const worked = await reboot({ ...options, kernels: ['6.1.0-30'] });

    expect(outcomeOf(worked)).toMatch(/^done: it rebooted into kernel 6\.1\.0-30, /);
    expect(cloud.calls).toEqual(['cordon hv1', 'migrate a', 'update hv1', 'reboot hv1', 'uncordon hv1']);
    expect(hv1().kernel).toBe('6.1.0-30');
  });

  it('reboots a hypervisor if a pending update is the only reason to do so', async () => {
    hv1().kernel = hv1().next;

    const worked = await reboot(options);

    expect(cloud.calls).toContain('update hv1');
    expect(outcomeOf(worked)).toMatch(/^done: /);
  });

  it('skips the update if updateProbe reports that none is pending', async () => {
    hv1().isUpdated = true;

    const worked = await reboot(options);

    expect(cloud.calls).not.toContain('update hv1');
    expect(outcomeOf(worked)).toMatch(/^done: /);
  });

  it.each([
    {
      what: 'that is not allowed',
      next: '6.6.1',
      bootFiles: /$^/,
      why: 'the next kernel, 6.6.1, is not on the list of allowed kernels (option kernels)',
    },
    {
      what: 'without an initramfs',
      next: '6.1.0-30',
      bootFiles: /^initramfs=.*\n/m,
      why: 'the next kernel, 6.1.0-30, is missing its initramfs',
    },
  ])('does not reboot if the update installs a kernel $what', async ({ next, bootFiles, why }) => {
    hv1().onUpdate = () => {
      hv1().next = next;
      hv1().bootFiles = hv1().bootFiles.replace(bootFiles, '');
      return { exit: 0, stdout: '', stderr: '' };
    };

    const worked = await reboot({ ...options, kernels: '6.1.0-*' });

    expect(outcomeOf(worked)).toBe(`given back: it was updated but not rebooted. ${beginSentence(why)}`);
    expect(hv1()).toMatchObject({ reboots: 0, disabled: undefined });
  });

  it('keeps the hypervisor disabled if the update fails, and reports the output', {
    tags: 'quick',
  }, async () => {
    hv1().onUpdate = () => ({ exit: 100, stdout: 'unpacking\nE: dpkg was interrupted\n', stderr: '' });

    const worked = await reboot(options);

    expect(outcomeOf(worked)).toMatch(
      /^needs you: `update-host` on hv1 failed \(exit 100\)\. It printed "unpacking \/ E: dpkg was interrupted"\. The full output is in the log of the run/,
    );
    expect(hv1().reboots).toBe(0);
    expect(hv1().disabled).toContain('nightshift');
  });

  it('resumes a run after a failed package update once an operator has fixed the problem', async () => {
    hv1().onUpdate = () => ({ exit: 100, stdout: '', stderr: '' });
    await reboot(options);
    const process = await open();
    hv1().isUpdated = true;

    await process.engine.control.resume(ID, { by: 'kim', why: 'ran dpkg --configure -a' });
    const { run } = await work(process, ID);

    expect(run.state).toBe('succeeded');
    expect(hv1()).toMatchObject({ reboots: 1, disabled: undefined });
    expect(await process.engine.control.row('reboots', 'hv1')).toMatchObject({ verdict: 'done', took: [] });
  });
});

describe('a canary server', () => {
  const canary = { flavor: 'm1.tiny', image: 'cirros', timeoutSeconds: 30 };
  const called = `nightshift-canary-${ID}`;

  it('starts a canary server once the hypervisor is enabled, and deletes it afterwards', async () => {
    const worked = await reboot({ canary });

    expect(outcomeOf(worked)).toMatch(/^done: /);
    expect(cloud.calls.slice(-3)).toEqual(['uncordon hv1', `create ${called} on hv1`, `delete ${called}`]);
    expect(Object.keys(cloud.state.servers)).toEqual(['a']);
    expect(cloud.state.allocations).not.toHaveProperty(called);
    expect(world.handback).toEqual(new Map());
  });

  it.each<{ fault: HostFault; why: string; timeoutSeconds: number }>([
    {
      fault: 'fails new servers',
      why: 'the server is in ERROR: fails new servers',
      timeoutSeconds: 30,
    },
    {
      fault: 'hangs on new servers',
      why: 'the server is still not running after 50 ms (BUILD)',
      timeoutSeconds: 0.05,
    },
  ])(
    'disables the hypervisor again immediately if the canary server fails (injected fault: $fault)',
    async ({ fault, why, timeoutSeconds }) => {
      hv1().fault = fault;

      const worked = await reboot({ canary: { ...canary, timeoutSeconds } });

      expect(worked.outcome).toBe('failed');
      expect(outcomeOf(worked)).toMatch(/^needs you: it rebooted into kernel .*\. The test server /);
      expect(outcomeOf(worked)).toContain(
        `. The test server of the option canary could not be built. ${beginSentence(why)}`,
      );
      expect(cloud.calls.slice(-4)).toEqual([
        'uncordon hv1',
        `create ${called} on hv1`,
        'cordon hv1',
        `delete ${called}`,
      ]);
      expect(hv1().disabled).toBe(`nightshift ${ID}: planned reboot`);
      expect([...world.handback.keys()]).toEqual(['hypervisor hv1']);
      expect(cloud.servers.has(called)).toBe(false);
    },
  );

  it('disables the hypervisor again if the canary server cannot be deleted', { tags: 'quick' }, async () => {
    cloud.deletes = false;

    const worked = await reboot({ canary: { ...canary, timeoutSeconds: 0.05 } });

    expect(outcomeOf(worked)).toContain(`. ${called} still exists 50 ms after it was deleted`);
    expect(hv1().disabled).toBe(`nightshift ${ID}: planned reboot`);
    expect(cloud.calls.at(-1)).toBe('cordon hv1');
  });

  it('retries the canary server after an operator has repaired the hypervisor', async () => {
    hv1().fault = 'fails new servers';
    await reboot({ canary });
    hv1().fault = undefined;
    const process = await open();

    await process.engine.control.resume(ID, { by: 'kim', why: 'restarted libvirt' });
    const { run } = await work(process, ID);

    expect(run.state).toBe('succeeded');
    expect(hv1()).toMatchObject({ reboots: 1, disabled: undefined });
    expect(world.handback).toEqual(new Map());
    expect(cloud.servers.has(called)).toBe(false);
  });

  it('does not start a canary server if somebody else has disabled the hypervisor', async () => {
    cloud.onCall = (call) => {
      if (call === 'reboot hv1') hv1().disabled = 'disk swap, ask Kim';
    };

    const worked = await reboot({ canary, soakMinutes: 60 });

    expect(outcomeOf(worked)).toContain('disabled by somebody else: "disk swap, ask Kim"');
    expect(cloud.calls).not.toContain(`create ${called} on hv1`);
  });
});

describe('the observation period after a reboot (soakMinutes)', () => {
  const soakMinutes = 0.01;

  it('suspends the run during the observation period after a reboot, and succeeds if the hypervisor stays healthy', async () => {
    const worked = await reboot({ soakMinutes });

    expect(outcomeOf(worked)).toMatch(/^done: /);
    expect(cloud.calls.at(-1)).toBe('uncordon hv1');
    expect(worked.run.steps.map(({ key }) => key)).toContain('soak of hv1');
  });

  it.for([
    ['repaired', false],
    ['repaired and enabled', true],
  ] as const)(
    'resumes a run that failed during the observation period once an operator has %s the hypervisor',
    async ([, isEnabled]) => {
      const process = await open();
      await create(process, { soakMinutes: 0.05 });
      await work(process, ID);
      cloud.add(server('late', 'hv1', { status: 'ERROR' }));
      await workToEnd(process);
      cloud.servers.delete('late');
      if (isEnabled) hv1().disabled = undefined;

      await process.engine.control.resume(ID, { by: 'kim', why: 'deleted it' });
      const { run } = await workToEnd(process);

      expect(run.state).toBe('succeeded');
      expect(hv1()).toMatchObject({ reboots: 1, disabled: undefined });
      expect(world.handback).toEqual(new Map());
    },
  );

  it('ends the observation period if the run is cancelled, and leaves the hypervisor enabled', async () => {
    const process = await open();
    await create(process, { soakMinutes: 60 });
    await work(process, ID);

    await process.engine.control.cancel(ID, { by: 'kim', why: 'enough' });
    const worked = await workToEnd(process);

    expect(outcomeOf(worked)).toMatch(
      /^done: .*\. The observation period \(soakMinutes\) was cut short\. Cancelled by kim/,
    );
    expect(hv1().disabled).toBeUndefined();
  });

  it('does not blame a rebooted hypervisor for a rebuild that fails during the observation period', async () => {
    const process = await open();
    await create(process, { soakMinutes: 0.05 });
    await work(process, ID);
    cloud.add(server('late', 'hv1', { status: 'ERROR' }));
    cloud.asked.set('late', [{ id: 'req-1', action: 'rebuild', ours: false }]);

    expect(outcomeOf(await workToEnd(process))).toMatch(/^done: /);
  });

  it('ends the observation period after a reboot if somebody else disables the hypervisor', async () => {
    const process = await open();
    await create(process, { soakMinutes: 0.05 });
    await work(process, ID);
    hv1().disabled = 'disk swap, ask Kim';

    const worked = await workToEnd(process);

    expect(outcomeOf(worked)).toMatch(/^done: .*\. Disabled by somebody else: "disk swap, ask Kim"$/);
    expect(hv1().disabled).toBe('disk swap, ask Kim');
  });

  it.each<{ what: string; happens: () => void; why: string }>([
    {
      what: 'a server goes into ERROR',
      happens: () => cloud.add(server('late', 'hv1', { status: 'ERROR' })),
      why: '1 server on it went into ERROR: late',
    },
    {
      what: 'its compute service goes down',
      happens: () => {
        hv1().isDead = true;
        for (let second = 0; second < 20; second += 1) cloud.tick();
      },
      why: 'its compute service is down',
    },
  ])(
    'disables a rebooted hypervisor again if $what during the observation period',
    async ({ happens, why }) => {
      const process = await open();
      const { control } = process.engine;
      const value = { at: 0, up: true, aggregates: [], servers: 0 };
      await control.setRow({ table: LAST_SEEN, key: 'hv1', value }, { by: 'kim', why: '' });
      await create(process, { soakMinutes: 0.05 });
      expect(await work(process, ID)).toMatchObject({ outcome: 'waiting' });
      happens();

      const worked = await workToEnd(process);

      expect(outcomeOf(worked)).toMatch(/^needs you: it rebooted into kernel /);
      expect(outcomeOf(worked)).toContain(
        `. The hypervisor became unhealthy after its reboot. ${beginSentence(why)}`,
      );
      expect(hv1().disabled).toBe(`nightshift ${ID}: planned reboot`);
      expect((await control.row(LAST_SEEN, 'hv1'))?.disabled).toBe(hv1().disabled);
      expect([...world.handback.keys()]).toEqual(['hypervisor hv1']);
    },
  );
});
