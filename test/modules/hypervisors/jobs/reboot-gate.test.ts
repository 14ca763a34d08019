/** The health check that a campaign runs before each hypervisor. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { beginSentence } from '../../../../src/common/text/sentence.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { FakeSite } from '../../../support/fake-site.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { followWaits, openProcess, type Worked, type World, work } from '../../../support/run-job.ts';

const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20 };
const AT_ONCE = { patienceMinutes: 0 };

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let site: FakeSite;
let world: World;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** hv1 and hv2 are empty and need a reboot, hv1 first; hv3 has a server and is up to date. */
beforeEach(() => {
  place += 1;
  cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [server('a', 'hv3')],
  );
  cloud.hosts.get('hv3')!.kernel = '6.1.0-28';
  site = new FakeSite();
  world = { cloud, handback: new Map(), armed: true, site: new Map([['ceph1', site]]) };
});

const open = () => openProcess(testBed, REBOOT_JOBS, world, { place: `gate-${place}` });

async function create(
  process: TestEngine<Clients>,
  gate: Record<string, Json>,
  {
    job = 'reboot-hypervisors',
    acting = true,
    ...options
  }: Record<string, Json> & { job?: string; acting?: boolean } = {},
): Promise<string> {
  const id = `${job}~20261124T224100Z`;
  const trigger = { kind: 'cli', by: 'kim' } as const;
  return process.engine.create({ job, id, options: { ...QUICK, ...options, gate }, trigger, acting });
}

async function night(gate: Record<string, Json> = {}, more = {}): Promise<Worked> {
  const process = await open();
  const id = await create(process, gate, more);
  return eventually('the end of the night', async () => {
    const worked = await work(process, id);
    return worked.outcome !== 'waiting' && worked;
  });
}

/** Its compute service is down, and Nova has noticed. */
const losesAgent = (name: string) => {
  cloud.hosts.get(name)!.isDead = true;
  for (let second = 0; second < 20; second += 1) cloud.tick();
};
const rebooted = () => cloud.calls.filter((call) => call.startsWith('reboot'));
const note = ({ run }: Worked, subject: string) => {
  const found = run.notes.find((each) => each.subject === subject);
  return found && `${found.verdict}: ${found.why}`;
};
const afterFirst = (act: () => void) => {
  cloud.onCall = (call) => {
    if (call === 'uncordon hv1') act();
  };
};

describe('the health check before each hypervisor', () => {
  it('runs the health check once before each hypervisor', async () => {
    const { outcome, run } = await night();

    expect(outcome).toBe('succeeded');
    expect(run.steps.map(({ key }) => key).filter((key) => /gate|baseline/.test(key))).toEqual([
      'baseline',
      'gate before hv1',
      'gate before hv2',
    ]);
    expect(rebooted()).toEqual(['reboot hv1', 'reboot hv2']);
  });

  it.each([
    [
      'warns',
      'exit 1',
      /^This plan has 1 warning\. 2 hypervisors need.* A real run would not start now, because the health check "backups" failed/,
    ],
    ['does not warn', 'exit 0', /^2 hypervisors need/],
  ])("a dry run %s if the site's own check ends with %s", async (_, script, text) => {
    const commands = [{ name: 'backups', on: 'hv3', run: ['sh', '-c', script] }];

    const { report } = (await night({ commands }, { acting: false })).run;

    expect(`${report?.headline} ${report?.lines?.join(' ')}`).toMatch(text);
  });

  it('starts no further reboot if a server has gone into ERROR, and names the server in all reports', {
    tags: 'quick',
  }, async () => {
    afterFirst(() => {
      cloud.servers.get('a')!.status = 'ERROR';
    });
    const process = await open();
    const before = testBed.sent.length;

    const worked = await work(process, await create(process, { ...AT_ONCE, errorServers: 0 }));
    await process.engine.sendMails();

    const why = 'the health check "ERROR servers" failed. 1 is new since the start: a on hv3';
    expect(rebooted()).toEqual(['reboot hv1']);
    expect(worked.outcome).toBe('succeeded');
    expect(worked.run.report?.headline).toBe(
      '2 hypervisors needed a reboot. 1 was rebooted and 1 was postponed.',
    );
    expect(worked.run.report?.lines).toContain(`  hv2 has to wait for a later run. ${beginSentence(why)}.`);
    expect(note(worked, 'gate before hv2')).toBe(`red: ${why}`);
    const mails = testBed.sent.slice(before);
    expect(mails.map(({ subject }) => subject)).toEqual([
      expect.stringMatching(/] Action needed: a health check failed \(/),
    ]);
    expect(mails[0]?.text).toContain(beginSentence(why));
  });

  it('emails operators even if the first health check fails and nothing was started', async () => {
    site.flags.add('degraded');
    const process = await open();
    const before = testBed.sent.length;

    const gate = { ...AT_ONCE, commands: [{ name: 'ok-to-stop', run: ['flag', 'is', 'well'], on: 'ceph1' }] };
    const { run } = await work(process, await create(process, gate));
    await process.engine.sendMails();

    expect(cloud.calls).toEqual([]);
    expect(run.report?.lines).toContain(
      '  hv1 and hv2 have to wait for a later run. The health check "ok-to-stop" failed. The command exited with 1: "is well".',
    );
    expect(testBed.sent.slice(before).map(({ subject }) => subject)).toEqual([
      expect.stringMatching(/] Action needed: a health check failed \(/),
    ]);
  });

  it('ignores servers and services that were broken before the campaign', async () => {
    cloud.servers.get('a')!.status = 'ERROR';
    losesAgent('hv3');

    await night({ ...AT_ONCE, errorServers: 0, services: 0 });

    expect(rebooted()).toEqual(['reboot hv1', 'reboot hv2']);
  });

  it('fails the health check if a compute service has gone down since the campaign started', {
    tags: 'quick',
  }, async () => {
    afterFirst(() => losesAgent('hv3'));

    const worked = await night({ ...AT_ONCE, services: 0 });

    expect(note(worked, 'gate before hv2')).toBe(
      'red: the health check "down services and agents" failed. 1 is new since the start: nova-compute on hv3',
    );
    expect(rebooted()).toEqual(['reboot hv1']);
  });

  it('fails the health check if a network agent has gone down during the campaign, but not if it was already down', {
    tags: 'quick',
  }, async () => {
    const host = cloud.hosts.get('hv3')!;
    host.agents = ['neutron-dhcp-agent', 'neutron-openvswitch-agent'];
    host.deadAgents.add('neutron-dhcp-agent');
    afterFirst(() => host.deadAgents.add('neutron-openvswitch-agent'));

    const worked = await night({ ...AT_ONCE, services: 0 });

    expect(note(worked, 'gate before hv2')).toBe(
      'red: the health check "down services and agents" failed. 1 is new since the start: neutron-openvswitch-agent on hv3',
    );
    expect(rebooted()).toEqual(['reboot hv1']);
  });

  it('passes the health check while problems stay within the configured tolerance', async () => {
    afterFirst(() => {
      cloud.servers.get('a')!.status = 'ERROR';
    });

    await night({ ...AT_ONCE, errorServers: 1 });

    expect(rebooted()).toEqual(['reboot hv1', 'reboot hv2']);
  });

  it('waits without occupying a worker until a failing health check passes, then continues', async () => {
    const commands = [{ name: 'ok-to-stop', run: ['flag', 'is', 'ok-{{ hypervisor }}'], on: 'ceph1' }];
    site.flags.add('ok-hv1');
    const process = await open();
    const id = await create(process, { patienceMinutes: 0.05, commands });

    const parked = await eventually('the gate to wait', async () => {
      const { outcome, run } = await work(process, id);
      return outcome === 'waiting' && run;
    });
    site.flags.add('ok-hv2');
    const worked = await eventually('the end of the night', async () => {
      const one = await work(process, id);
      return one.outcome === 'succeeded' && one;
    });

    expect(parked.waiting?.for).toContain(
      'the cloud to become healthy. The health check "ok-to-stop" failed. The command exited with 1: "is ok-hv2"',
    );
    expect(note(worked, 'gate before hv2')).toMatch(
      /^green: healthy again after .*; before that, the health check "ok-to-stop" failed/,
    );
    expect(rebooted()).toEqual(['reboot hv1', 'reboot hv2']);
  });

  it('stops waiting for the health check after the timeout, and reports the last failure', async () => {
    const commands = [{ name: 'osds', run: ['flag', 'is', 'well'], on: 'ceph1' }];
    site.faults.set('is well', { exit: 2, says: '3 of 12 down' });
    const process = await open();
    const id = await create(process, { patienceMinutes: 0.002, commands });
    await eventually('the first look', async () => (await work(process, id)).outcome === 'waiting');
    site.faults.set('is well', { exit: 2, says: '1 of 12 down' });

    const worked = await eventually('the end of the night', async () => {
      const one = await work(process, id);
      return one.outcome === 'succeeded' && one;
    });

    expect(note(worked, 'gate before hv1')).toBe(
      'red: the health check "osds" failed. The command exited with 2: "1 of 12 down"',
    );
    expect(cloud.calls).toEqual([]);
  });

  it('runs the health check when rebooting a single hypervisor, and starts nothing if the check fails', {
    tags: 'quick',
  }, async () => {
    const commands = [{ name: 'ok-to-stop', run: ['flag', 'is', 'well'], on: 'ceph1' }];

    const worked = await night({ ...AT_ONCE, commands }, { job: 'reboot-hypervisor', hypervisor: 'hv1' });

    expect(worked.outcome).toBe('succeeded');
    expect(note(worked, 'hypervisor hv1')).toBe(
      'held: the health check "ok-to-stop" failed. The command exited with 1: "is well"',
    );
    expect(cloud.calls).toEqual([]);
  });

  it("after waiting for a hypervisor's servers, runs the health check and does not reboot the hypervisor if the check fails", async () => {
    cloud.add(server('gpu', 'hv1', { pinned: 'PCI device' }));
    const commands = [{ name: 'ok-to-stop', run: ['flag', 'is', 'well'], on: 'ceph1' }];
    const gate = { ...AT_ONCE, commands };
    const process = await open();
    const id = await create(process, gate, {
      job: 'reboot-hypervisor',
      hypervisor: 'hv1',
      wait: true,
      waitPollSeconds: 0.01,
    });
    await work(process, id);
    cloud.servers.delete('gpu');
    cloud.allocations.delete('gpu');

    await followWaits(process);

    expect((await process.engine.runs.why('hypervisor hv1'))?.note).toMatchObject({
      verdict: 'held',
      why: 'the health check "ok-to-stop" failed. The command exited with 1: "is well"',
    });
    expect(cloud.calls).toEqual(['cordon hv1']);
  });

  it('runs no health checks if they are turned off', async () => {
    const { run } = await night({ errorServers: false, services: false, apiSeconds: false });

    expect(run.steps.map(({ key }) => key).filter((key) => /gate|baseline/.test(key))).toEqual([]);
    expect(rebooted()).toEqual(['reboot hv1', 'reboot hv2']);
  });

  it.each<{ gate: Record<string, Json>; why: string; silences?: Json[] }>([
    {
      gate: {
        prometheus: [{ name: 'q', query: 'up', above: 0 }],
        alerts: { matchers: { severity: 'page' } },
      },
      why: '`gate.prometheus` needs `prometheus`, `gate.alerts` needs `alertmanager`, which is not configured; nothing was started',
    },
    {
      gate: {},
      silences: [{ matchers: { instance: '{{ hypervisor }}' } }],
      why: '`silences` needs `alertmanager`, which is not configured; nothing was started',
    },
  ])(
    'a campaign whose monitoring settings are missing fails immediately with the error: $why',
    async ({ gate, why, ...more }) => {
      for (const acting of [true, false]) {
        place += 1;
        const { outcome, run } = await night(gate, { ...more, acting });

        expect([outcome, run.error]).toEqual(['failed', why]);
        expect(run.steps.map(({ key }) => key)).toEqual([
          ...(acting ? ['check the kernel pins'] : []),
          'settings',
        ]);
      }
    },
  );

  it.each<{ gate: Record<string, Json>; fault: RegExp }>([
    { gate: { prometheus: [{ name: 'q', query: 'up' }] }, fault: /needs `below` or `above`/ },
    {
      gate: { commands: [{ name: 'c', run: ['true'], on: '{{ host }}' }] },
      fault: /\{\{ host \}\} is not a known placeholder/,
    },
    {
      gate: { commands: [{ name: 'c', run: 'true', on: 'a' }] },
      fault: /must be a list of the command and its arguments/,
    },
    {
      gate: { commands: ['a', 'b'].map((on) => ({ name: 'c', run: ['true'], on })) },
      fault: /the name c is already used/,
    },
  ])('rejects the invalid health check settings $gate', async ({ gate, fault }) => {
    await expect(open().then((process) => create(process, gate))).rejects.toThrow(fault);
  });
});
