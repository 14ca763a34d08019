/** The audit job on a fake cloud changes nothing, and tracks each finding until it is resolved. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import auditCloud from '../../../../jobs/audit-cloud.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { group, hypervisor, server } from '../../../support/builders.ts';
import {
  type DeathPoint,
  eventually,
  openTestBed,
  type TestBed,
  type TestEngine,
} from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, type World, work } from '../../../support/run-job.ts';

const JOBS = { 'audit-cloud': auditCloud, ...REBOOT_JOBS };
const DAY_SECONDS = 86_400;

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let world: World;
let audits = 0;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Two hypervisors with the newest kernel, one of them with a guest. */
beforeEach(() => {
  place += 1;
  audits = 0;
  cloud = new FakeCloud(
    ['hv1', 'hv2'].map((name) => hypervisor(name)),
    [server('a', 'hv1')],
  );
  for (const host of cloud.hosts.values()) host.kernel = host.next;
  world = { cloud, handback: new Map(), armed: false };
});

const open = (deathAt?: (point: DeathPoint) => boolean) =>
  openProcess(testBed, JOBS, world, {
    place: `audit-${place}`,
    ...(deathAt ? { takeoverMs: 300, deathAt } : {}),
  });

function create({ engine }: TestEngine<Clients>, options: Record<string, Json> = {}): Promise<string> {
  audits += 1;
  const trigger = { kind: 'cli', by: 'kim' } as const;
  return engine.create({ job: 'audit-cloud', id: `audit-cloud~${audits}`, options, trigger, acting: false });
}

async function audit(options: Record<string, Json> = {}) {
  const process = await open();
  const { outcome, run } = await work(process, await create(process, options));
  await process.engine.sendMails();
  expect(outcome).toBe('succeeded');
  const { headline, lines = [], sections = [] } = run.report ?? { headline: '' };
  const items = (key: string) => sections.find((section) => section.key === key)?.items ?? [];
  return { headline, lines, items, result: run.result };
}

/** Mails of the installation of this test. */
function mails() {
  return testBed.sent.filter(({ messageId }) => messageId.endsWith(`@audit-${place}>`));
}

describe('an audit', () => {
  it('finds no problems in a healthy cloud, and changes nothing', async () => {
    const { headline, lines } = await audit();

    expect(headline).toBe('No problems were found on 2 hypervisors with 1 server.');
    expect(lines).toEqual([]);
    expect(cloud.calls).toEqual([]);
  });

  it("does not accept a kernel that only its own list allows, and not the site's", async () => {
    cloud.hosts.get('hv2')!.kernel = '6.1.0-18';
    const withoutRule = await audit({ kernels: ['6.1.*'] });
    world = { ...world, clients: { optionsOf: () => ({ kernels: ['6.1.0-30*'] }) } };

    const { headline } = await audit({ kernels: ['6.1.*'] });

    expect(withoutRule.headline).toContain('No problems');
    expect(headline).not.toContain('No problems');
  });

  it.each<[string, () => void, RegExp]>([
    [
      'an allocation without an owner',
      () => cloud.allocations.set('c0ffee', { on: 'hv1', size: { vcpus: 2, ramMb: 1, diskGb: 1 } }),
      /Orphaned allocation\n {2}c0ffee on hv1 {2}Placement has 2 VCPU, 1 MEMORY_MB, 1 DISK_GB allocated for c0ffee, which is neither a server nor an open migration.*\n.*\n.*openstack resource provider allocation delete c0ffee$/,
    ],
    [
      'an allocation that a server left behind',
      () => {
        cloud.servers.get('a')!.hypervisor = 'hv2';
      },
      /a on hv1 {2}Placement has 2 VCPU, 8192 MEMORY_MB, 10 DISK_GB allocated for a a…, which is on hv2 and is not being moved/,
    ],
    [
      'a server in ERROR',
      () => {
        cloud.servers.get('a')!.status = 'ERROR';
      },
      /Server in ERROR\n {2}a a… {2}The server is on hv1/,
    ],
    [
      'a hypervisor that somebody disabled',
      () => {
        cloud.hosts.get('hv2')!.disabled = 'disk swap';
      },
      /Disabled hypervisor\n {2}hv2 {2}Disabled by somebody else: "disk swap"/,
    ],
    [
      'a host that does not respond',
      () => {
        cloud.hosts.get('hv2')!.fault = 'unreachable';
      },
      /whose next kernel is unknown or unusable\n {2}hv2 {2}hv2 did not respond over SSH/,
    ],
    [
      'guests that fit nowhere else',
      () => {
        cloud.add(server('b', 'hv2'));
        cloud.groups.push(group('db', ['a', 'b']));
      },
      /can never be emptied\n {2}hv1 {2}Its servers would not fit .*Server group db/,
    ],
    [
      'servers that cannot move',
      () => {
        cloud.add(server('gpu', 'hv2', { pinned: 'PCI device of class gpu' }));
      },
      /servers that cannot be migrated\n {2}hv2 {2}1 server .* gpu gpu…/,
    ],
    [
      'servers that Nova cannot see',
      () => {
        cloud.cellDown.set('hv1', 'unknown');
      },
      /Cell that is down\n {2}a cell {2}Nova cannot see 1 server[^]*did not look for servers in ERROR, /,
    ],
  ])('reports %s in the audit', async (_, arrange, words) => {
    arrange();

    const { lines } = await audit();

    expect(lines.join('\n')).toMatch(words);
    expect(cloud.calls).toEqual([]);
  });

  it('the audit ignores pending operations, and resizes that have awaited confirmation for less than a day', async () => {
    await cloud.liveMigrate('a');
    cloud.leaveResize(server('r', 'hv1'), 'hv2');

    const { headline } = await audit();

    expect(headline).toBe('No problems were found on 2 hypervisors with 2 servers.');
  });

  it('the audit reports a resize that has awaited confirmation for a day', async () => {
    cloud.leaveResize(server('r', 'hv1'), 'hv2');
    cloud.pass(DAY_SECONDS);

    const { items } = await audit({ askHosts: false });

    expect(items('found-resize')).toMatchObject([
      {
        subject: 'r r…',
        facts: { since: { at: expect.stringMatching(/^2026-11-24T22:41/) }, isNew: true },
        actions: [{ command: 'openstack server resize confirm r' }],
      },
    ]);
  });

  it('lists a hypervisor that a locked server keeps unpatched, although no campaign has run', async () => {
    cloud.hosts.get('hv1')!.kernel = '6.1.0-18';
    cloud.servers.get('a')!.locked = true;
    cloud.users.set('alice', 'alice@alpha.example');

    const { items, result } = await audit();

    expect(items('blocked')).toMatchObject([
      { subject: 'hv1', facts: { obstacles: [{ code: 'locked', server: 'a', who: 'owner' }] } },
    ]);
    expect(result).toMatchObject({ unpatched: 1 });
  });

  it('reports a failed drain until the hypervisor can be drained', async () => {
    cloud.hosts.get('hv1')!.kernel = '6.1.0-18';
    cloud.faults.set('a', 'refused');
    world = { ...world, armed: true };
    const reboot = async (n: number) => {
      const process = await open();
      const options = { hypervisor: 'hv1', pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 20 };
      const trigger = { kind: 'cli', by: 'kim' } as const;
      const wanted = {
        job: 'reboot-hypervisor',
        id: `reboot-hypervisor~${n}`,
        options,
        trigger,
        acting: true,
      };
      await work(process, await process.engine.create(wanted));
    };

    await reboot(1);
    const failed = await audit();
    cloud.faults.clear();
    await reboot(2);
    const done = await audit();

    expect(failed.items('found-undrained')).toMatchObject([
      { subject: 'hv1', actions: [{ command: 'nightshift show reboot-hypervisor~1' }] },
    ]);
    expect(done.items('resolved')).toMatchObject([{ subject: 'hv1', code: 'undrained' }]);
  });

  it('the audit keeps earlier findings if a Nova cell does not respond', async () => {
    cloud.servers.get('a')!.status = 'ERROR';
    await audit();
    const fleet = cloud.fleet.bind(cloud);
    cloud.fleet = () =>
      Promise.reject(
        Object.assign(new Error('no answer from a cell'), { retryable: true, silentHosts: ['cmp1', 'cmp2'] }),
      );

    const silent = await audit();
    cloud.fleet = fleet;
    const after = await audit();

    expect(silent.result).toMatchObject({
      findings: [{ kind: 'cell down', why: expect.stringContaining('cmp1 and cmp2') }],
      gone: [],
    });
    expect(after.items('found-error')).toMatchObject([{ facts: { isNew: false } }]);
    expect(after.items('resolved')).toMatchObject([{ code: 'cell down' }]);
  });

  it('the audit reports that the hosts were not checked if askHosts is false', async () => {
    cloud.hosts.get('hv2')!.fault = 'unreachable';

    const { items } = await audit({ askHosts: false });

    expect(items('not-checked')).toMatchObject([
      { facts: { kinds: ['kernel'] }, text: expect.stringContaining('askHosts') },
    ]);
  });

  it('reports a connection error only once if all hosts have the same error', async () => {
    for (const host of cloud.hosts.values()) host.fault = 'unreachable';

    const { items, result } = await audit();

    expect(result).toMatchObject({ findings: [] });
    expect(items('not-checked')).toMatchObject([
      { text: expect.stringContaining('did not respond over SSH') },
    ]);
  });

  it('returns the audit findings as JSON', async () => {
    cloud.servers.get('a')!.status = 'ERROR';

    const { result } = await audit();

    expect(result).toMatchObject({
      hypervisors: 2,
      servers: 1,
      findings: [{ kind: 'error', id: 'a', isNew: true, firstSeen: true }],
      gone: [],
      left: 0,
    });
  });
});

describe('consecutive audits', () => {
  it('reports the age of a finding across audits, and when it is resolved', async () => {
    cloud.hosts.get('hv2')!.disabled = 'disk swap';
    const first = await audit();
    cloud.servers.get('a')!.status = 'ERROR';
    const second = await audit();
    cloud.hosts.get('hv2')!.disabled = undefined;
    const third = await audit();
    const fourth = await audit();

    expect(first.items('found-disabled')).toMatchObject([{ facts: { isNew: true } }]);
    expect(second.items('found-disabled')).toMatchObject([
      { facts: { ...first.items('found-disabled')[0]?.facts, isNew: false } },
    ]);
    expect(second.items('found-error')).toMatchObject([{ facts: { isNew: true } }]);
    expect(third.items('resolved')).toMatchObject([{ subject: 'hv2', code: 'disabled' }]);
    expect(fourth.result).toMatchObject({ findings: [{ kind: 'error' }], gone: [] });
  });

  it('emails operators only if the option mail is set and a finding is new or resolved', async () => {
    cloud.servers.get('a')!.status = 'ERROR';
    await audit();
    const unasked = mails().length;
    cloud.hosts.get('hv2')!.disabled = 'disk swap';
    await audit({ mail: true });
    await audit({ mail: true });

    expect(unasked).toBe(0);
    expect(mails().map(({ subject }) => subject)).toEqual(['[nightshift] The audit found 1 new problem']);
  });
});

it('gives the same audit result if the process crashes at any step', async () => {
  const boundaries: string[] = [];
  const auditDying = async (at: number) => {
    place += 1;
    cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2')], [server('a', 'hv1', { status: 'ERROR' })]);
    world = { ...world, cloud };
    let seen = 0;
    let begun = false;
    const first = await open((point) => {
      if (
        !begun ||
        !['acquire-run', 'begin-step', 'finish-step', 'update-run-status', 'end-run'].includes(point.script)
      )
        return false;
      if (at < 0) boundaries.push(point.script);
      seen += 1;
      return seen - 1 === at;
    });
    audits = 0;
    const id = await create(first, { mail: true });
    begun = true;
    await Promise.race([first.died, first.engine.workRunTree(id)]);
    const second = await open(() => false);
    const run = await eventually('the end of the audit', async () => {
      const { run } = await work(second, id);
      return isOver(run.state) && run;
    });
    await second.engine.sendMails();
    return {
      headline: run.report?.headline,
      lines: run.report?.lines?.map((line) => line.replaceAll(/\d{4}-.*Z/g, 'then')),
      mails: mails().length,
    };
  };

  const whole = await auditDying(-1);
  const others: object[] = [];
  for (const at of boundaries.keys()) {
    const other = await auditDying(at);
    if (JSON.stringify(other) !== JSON.stringify(whole)) others.push({ boundary: boundaries[at], other });
  }

  expect(boundaries.length).toBeGreaterThan(8);
  expect(whole.mails).toBe(1);
  expect(others).toEqual([]);
});
