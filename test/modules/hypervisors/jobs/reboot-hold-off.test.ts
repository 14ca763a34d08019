/** Alert silences and holdOff commands are in effect only from the end of the drain until the post-reboot checks. */
// @module-tag slow
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { FakeAlertmanager, FakeSite } from '../../../support/fake-site.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type Worked, type World, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisor~20261124T224100Z';
const QUICK = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20 };
const KIM = { by: 'kim', why: 'looked at it' };
const NOOUT = {
  name: 'noout',
  on: 'ceph1',
  before: ['flag', 'set', 'noout-{{ hypervisor }}'],
  after: ['flag', 'unset', 'noout-{{ hypervisor }}'],
};
const MASAKARI = {
  name: 'masakari',
  on: 'ceph1',
  before: ['flag', 'set', 'calm'],
  after: ['flag', 'unset', 'calm'],
};
const SILENCES = [{ matchers: { instance: '{{ hypervisor }}(:.*)?' } }];

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let site: FakeSite;
let manager: FakeAlertmanager;
let world: World;
/** Actors that were held off at the time of each action. */
let seen: string[];

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

beforeEach(() => {
  place += 1;
  cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [server('a', 'hv1')],
  );
  for (const name of ['hv2', 'hv3']) cloud.hosts.get(name)!.kernel = '6.1.0-28';
  site = new FakeSite();
  manager = new FakeAlertmanager();
  world = {
    cloud,
    handback: new Map(),
    armed: true,
    site: new Map([['ceph1', site]]),
    monitoring: { alertmanager: manager },
  };
  seen = [];
  cloud.onCall = (call) => seen.push([call, ...site.flags, ...manager.living.map(() => 'silence')].join(' '));
});

const open = () => openProcess(testBed, REBOOT_JOBS, world, { place: `held-${place}` });

async function create(process: TestEngine<Clients>, options: Record<string, Json>): Promise<string> {
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const all = { hypervisor: 'hv1', ...QUICK, ...options };
  return process.engine.create({ job: 'reboot-hypervisor', id: ID, options: all, trigger, acting: true });
}

async function go(options: Record<string, Json>): Promise<Worked> {
  const process = await open();
  return work(process, await create(process, options));
}

const said = ({ run }: Worked) => {
  const note = run.notes.find(({ subject }) => subject === 'hypervisor hv1');
  return note && `${note.verdict}: ${note.why}`;
};

describe('alert silences and holdOff commands', () => {
  it('silences alerts by the IP address of the hypervisor if the matchers use it', async () => {
    await go({ silences: [{ matchers: { instance: '{{ address }}:.*' } }] });

    expect(manager.silences.map(({ matchers }) => matchers)).toEqual([{ instance: '192\\.0\\.2\\.1:.*' }]);
  });

  it('silences alerts and runs the pre-reboot (holdOff) commands after the drain, and undoes both before the hypervisor is enabled', {
    tags: 'quick',
  }, async () => {
    const worked = await go({ silences: SILENCES, holdOff: [NOOUT, MASAKARI] });

    expect(said(worked)).toMatch(/^done: /);
    expect(seen).toEqual([
      'cordon hv1',
      expect.stringMatching(/^migrate a\b[^s]*$/),
      'reboot hv1 noout-hv1 calm silence',
      'uncordon hv1',
    ]);
    expect([...site.flags, ...manager.living]).toEqual([]);
    expect(world.handback).toEqual(new Map());
    expect(
      worked.run.steps
        .map(({ key }) => key)
        .filter((key) => /hold|silence|let go|reboot|prove|cordon/.test(key)),
    ).toEqual([
      'cordon hv1',
      'silence hv1',
      'hold off noout for hv1',
      'hold off masakari for hv1',
      'reboot hv1',
      'prove hv1',
      'let go masakari for hv1',
      'let go noout for hv1',
      'unsilence hv1',
      'uncordon hv1',
    ]);
  });

  it('silences alerts only for the rebooting hypervisor and for a limited time', async () => {
    await go({ silences: SILENCES, backWithinMinutes: 20 });

    const [silence] = manager.silences;
    expect(manager.silences).toHaveLength(1);
    expect(silence?.matchers).toEqual({ instance: 'hv1(:.*)?' });
    expect(silence?.mark).toBe(`nightshift ${ID}: hv1 reboots`);
    const minutes = (silence!.until.getTime() - Date.now()) / 60_000;
    expect(minutes).toBeGreaterThan(45);
    expect(minutes).toBeLessThanOrEqual(50);
  });

  it('writes the undo commands to the recovery file before it silences alerts or runs pre-reboot (holdOff) commands', async () => {
    const listed: unknown[] = [];
    const watched = {
      run: (argv: readonly string[]) => {
        listed.push([
          argv[1],
          Object.fromEntries([...world.handback].filter(([subject]) => / for /.test(subject))),
        ]);
        return site.run(argv);
      },
    };
    world = { ...world, site: new Map([['ceph1', watched]]) };

    await go({
      silences: SILENCES,
      holdOff: [{ ...NOOUT, undo: 'ssh root@ceph1 flag unset noout-{{ hypervisor }}' }, MASAKARI],
    });

    const silences = {
      'silences for hv1': [
        expect.stringMatching(/^# Alerts for hv1 are silenced until .* UTC. To end the silence now:$/),
        `end the silences of nightshift ${ID}: hv1 reboots`,
      ],
    };
    const noout = {
      'noout for hv1': [
        '# noout: this command was run on ceph1 for the reboot of hv1. To undo it:',
        'ssh root@ceph1 flag unset noout-hv1',
      ],
    };
    const masakari = {
      'masakari for hv1': [
        '# masakari: this command was run on ceph1 for the reboot of hv1. To undo it:',
        "ssh ceph1 -- 'flag unset calm'",
      ],
    };
    expect(listed).toEqual([
      ['set', { ...silences, ...noout }],
      ['set', { ...silences, ...noout, ...masakari }],
      ['unset', { ...silences, ...noout, ...masakari }],
      ['unset', { ...silences, ...noout }],
    ]);
    expect(world.handback).toEqual(new Map());
  });

  it('silences no alerts and runs no pre-reboot (holdOff) commands if nothing is rebooted', async () => {
    cloud.faults.set('a', 'refused');

    const worked = await go({ silences: SILENCES, holdOff: [NOOUT] });

    expect(said(worked)).toMatch(/^given back: /);
    expect(worked.run.steps.map(({ key }) => key).filter((key) => /hold|silence|let go/.test(key))).toEqual(
      [],
    );
  });

  it('returns the hypervisor to service without a reboot if a pre-reboot (holdOff) command fails', {
    tags: 'quick',
  }, async () => {
    site.faults.set('set calm', { exit: 3, says: 'no quorum' });

    const worked = await go({ silences: SILENCES, holdOff: [NOOUT, MASAKARI] });

    expect(said(worked)).toBe(
      'given back: the holdOff command "masakari" failed. `flag set calm` on ceph1 failed with exit code 3: no quorum',
    );
    expect(worked.outcome).toBe('succeeded');
    expect(seen.at(-1)).toBe('uncordon hv1');
    expect([...site.flags, ...manager.living, ...world.handback.keys()]).toEqual([]);
    expect(worked.run.steps.map(({ key }) => key)).not.toContain('let go masakari for hv1');
  });

  it('does not reboot if a pre-reboot (holdOff) command cannot reach its host', async () => {
    site.faults.set('set noout-hv1', 'unreachable');

    const worked = await go({ holdOff: [NOOUT] });

    expect(said(worked)).toBe('given back: the holdOff command "noout" failed. ceph1: connection refused');
    expect(world.handback).toEqual(new Map());
  });

  it('skips a pre-reboot (holdOff) command if somebody else has already made the same change', async () => {
    site.flags.add('calm');

    const worked = await go({ holdOff: [{ ...MASAKARI, unless: ['flag', 'is', 'calm'] }] });

    expect(said(worked)).toMatch(/^done: /);
    expect([...site.flags]).toEqual(['calm']);
    expect(worked.run.notes).toContainEqual({
      subject: 'masakari for hv1',
      verdict: 'left',
      why: 'already done by somebody else',
    });
  });

  it('keeps the hypervisor disabled if a pre-reboot (holdOff) command cannot be undone, and retries when the run is resumed', {
    tags: 'quick',
  }, async () => {
    site.faults.set('unset noout-hv1', { exit: 1, says: 'mon is down' });
    const process = await open();
    const id = await create(process, { silences: SILENCES, holdOff: [NOOUT, MASAKARI] });

    const failed = await work(process, id);
    const heldThen = [...site.flags, ...manager.living, ...world.handback.keys()];
    site.faults.clear();
    await process.engine.control.resume(id, KIM);
    const resumed = await work(process, id);

    const why =
      'it was rebooted and passed its checks. The holdOff command "noout" could not be undone. `flag unset noout-hv1` on ceph1 failed with exit code 1: mon is down';
    expect(failed.outcome).toBe('failed');
    expect(said(failed)).toBe(`needs you: ${why}`);
    expect(heldThen).toEqual(['noout-hv1', 'hypervisor hv1', 'noout for hv1']);
    expect(said(resumed)).toMatch(/^done: /);
    expect(cloud.hosts.get('hv1')).toMatchObject({ reboots: 1, disabled: undefined });
    expect([...site.flags, ...world.handback.keys()]).toEqual([]);
  });

  it('starts stopped servers even if a pre-reboot (holdOff) command cannot be undone', async () => {
    site.faults.set('unset noout-hv1', { exit: 1, says: 'mon is down' });
    cloud.add(server('b', 'hv1', { metadata: { 'nightshift:drain': 'stop' } }));
    const process = await open();
    const id = await create(process, { holdOff: [NOOUT], allow: { stop: true }, owners: false });

    const failed = await work(process, id);
    const runsThen = cloud.state.servers.b;
    site.faults.clear();
    await process.engine.control.resume(id, KIM);
    const resumed = await work(process, id);

    expect(said(failed)).toMatch(
      /^needs you: it was rebooted and passed its checks\. The holdOff command "noout" could not be undone/,
    );
    expect(cloud.calls.filter((call) => call.endsWith(' b'))).toEqual(['stop b', 'start b']);
    expect(runsThen).toBe('ACTIVE on hv1');
    expect(said(resumed)).toMatch(/^done: /);
  });

  it('ends alert silences and undoes pre-reboot (holdOff) commands if the post-reboot checks fail', async () => {
    cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';

    const worked = await go({ silences: SILENCES, holdOff: [NOOUT] });

    expect(said(worked)).toMatch(/^needs you: hv\S+ came back with kernel /);
    expect([...site.flags, ...manager.living]).toEqual([]);
    expect([...world.handback.keys()]).toEqual(['hypervisor hv1']);
  });

  it('silences alerts and runs the pre-reboot (holdOff) commands again if a failed reboot is resumed', async () => {
    cloud.hosts.get('hv1')!.fault = 'refuses to reboot';
    const process = await open();
    const id = await create(process, { silences: SILENCES, holdOff: [NOOUT] });

    const failed = await work(process, id);
    const heldThen = [...site.flags, ...manager.living];
    cloud.hosts.get('hv1')!.fault = undefined;
    await process.engine.control.resume(id, KIM);
    const resumed = await work(process, id);

    expect(said(failed)).toBe('needs you: the reboot command failed on hv1 (exit 1): Access denied');
    expect(heldThen).toEqual([]);
    expect(said(resumed)).toMatch(/^done: /);
    expect(seen).toContain('reboot hv1 noout-hv1 silence');
    expect([...site.flags, ...manager.living, ...world.handback.keys()]).toEqual([]);
  });

  it('ends alert silences and undoes pre-reboot (holdOff) commands if the run is cancelled', async () => {
    const process = await open();
    const id = await create(process, { silences: SILENCES, holdOff: [NOOUT, MASAKARI] });
    const cancelling = Promise.withResolvers<string>();
    const watched = {
      run: async (argv: readonly string[]) => {
        if (argv.join(' ') === 'flag set calm') {
          cancelling.resolve(process.engine.control.cancel(id, KIM));
          await cancelling.promise;
        }
        return site.run(argv);
      },
    };
    world = Object.assign(world, { site: new Map([['ceph1', watched]]) });

    const worked = await work(process, id);

    expect(worked.outcome).toBe('cancelled');
    expect(said(worked)).toMatch(/^given back: /);
    expect(cloud.calls).not.toContain('reboot hv1');
    expect([...site.flags, ...manager.living, ...world.handback.keys()]).toEqual([]);
  });

  it('if several hypervisors share a pre-reboot (holdOff) command, undoes it only when the last of them is back', async () => {
    cloud.servers.clear();
    cloud.allocations.clear();
    cloud.mayBeOut = 2;
    for (const name of ['hv1', 'hv2']) cloud.hosts.get(name)!.kernel = '6.1.0-18';
    const rebootingAtUnset: string[][] = [];
    const watched = {
      run: (argv: readonly string[]) => {
        const begun = cloud.calls.flatMap((call) => /^reboot (.*)/.exec(call)?.[1] ?? []);
        const rebooting = begun.filter((name) => cloud.hosts.get(name)?.kernel === '6.1.0-18');
        if (argv[1] === 'unset') rebootingAtUnset.push(rebooting);
        return site.run(argv);
      },
    };
    world = { ...world, site: new Map([['ceph1', watched]]) };
    const process = await open();
    const id = 'reboot-hypervisors~20261124T224100Z';
    await process.engine.create({
      job: 'reboot-hypervisors',
      id,
      options: {
        ...QUICK,
        holdOff: [{ ...MASAKARI, unless: ['flag', 'is', 'calm'] }],
        parallelEmpty: { atOnce: 2, perZone: 2, perRack: 2 },
      },
      trigger: { kind: 'cli', by: 'kim' },
      acting: true,
    });

    const { run } = await work(process, id);

    expect(run.report?.headline).toBe('2 hypervisors needed a reboot. 2 were rebooted.');
    expect(seen.filter((call) => call.startsWith('reboot')).every((call) => call.endsWith('calm'))).toBe(
      true,
    );
    expect([...site.flags, ...world.handback.keys()]).toEqual([]);
    expect(rebootingAtUnset.length).toBeGreaterThan(0);
    expect(rebootingAtUnset.flat()).toEqual([]);
  });

  it.each<{ options: Record<string, Json>; fault: RegExp }>([
    {
      options: { silences: [{ matchers: { severity: 'critical' } }] },
      fault: /would silence more than one hypervisor/,
    },
    { options: { silences: [{ matchers: {} }] }, fault: /must name at least one label/ },
    { options: { holdOff: [MASAKARI, MASAKARI] }, fault: /the name masakari is already used/ },
    {
      options: { holdOff: [{ ...MASAKARI, before: 'flag set calm' }] },
      fault: /must be a list of the command and its arguments/,
    },
  ])(
    'rejects invalid options for alert silences and pre-reboot (holdOff) commands: $options',
    async ({ options, fault }) => {
      await expect(open().then((process) => create(process, options))).rejects.toThrow(fault);
    },
  );
});
