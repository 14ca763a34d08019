/** Drains after which disks may be erased: what refuses them, and what they say that they could not check. */

import { describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import { DEFINED_DOMAINS_PROBE } from '../../../../src/modules/hypervisors/machine/probes/defined-domains.ts';
import { DEFAULT_ROLE_SETTINGS } from '../../../../src/modules/hypervisors/machine/roles/host-roles.ts';
import { listMaintenances } from '../../../support/list-maintenances.ts';
import { openScene } from '../../../support/on-demand.ts';
import { guestsOn, hv, setRunning } from '../../../support/play-night.ts';
import { sectionItems } from '../../../support/report-sections.ts';

const ERASE = ['sudo', 'systemctl', 'restart', 'nova-compute'];
const OLD_RULES = ['/usr/bin/virsh list --name', '/usr/bin/systemctl'];
const CHECKS = ['plan', 'disabling', 'drain', 'first command'] as const;
const ERASING = { moveStopped: true, erases: {}, commands: [{ run: ERASE }] };

function reinstallJob(options: Record<string, Json>) {
  const steps = [
    { name: 'os', ssh: ['uname', '-r'], effect: 'read' },
    {
      name: 'reinstall',
      when: { value: '{{ steps.os.exit }}', is: '0' },
      drain: { reason: 'Rocky 10', whileEmpty: [{ ssh: ERASE }], ...options },
    },
  ];
  const targets = { from: 'hypervisors', where: { name: 'hv01*' } };
  const read = readYamlJob('reinstall', JSON.stringify({ summary: 'Reinstall', targets, steps }));
  if ('faults' in read) throw new Error(JSON.stringify(read.faults));
  return read.job;
}

async function open(stepOptions: Record<string, Json> = {}) {
  const afterChecks: ((() => void) | undefined)[] = [];
  const hostRoles = { ...DEFAULT_ROLE_SETTINGS, handledBySite: ['ceph' as const] };
  const scene = await openScene({
    servers: 8,
    jobs: { reinstall: reinstallJob(stepOptions) },
    site: (host) => ({
      optionsOf: () => ({ pollMs: 20_000 }),
      hostRoles,
      host: (name) => ({
        ...host(name),
        async run(argv, options) {
          const answer = await host(name).run(argv, options);
          if (argv[2] === DEFINED_DOMAINS_PROBE) afterChecks.shift()?.();
          return answer;
        },
      }),
    }),
  });
  const { world } = scene;
  const hv01 = hv(world, 'hv01');
  const [server] = guestsOn(world, 'hv01');
  const run = async (job: string, options: Json, acting = true) =>
    scene.show(await scene.start(job, options, acting));
  return {
    ...scene,
    hv01,
    server,
    run,
    drain: (options: Record<string, Json>, acting = true) =>
      run('drain-hypervisor', { hypervisor: 'hv01', reason: 'disk swap', ...options }, acting),
    /** Changes the world just after libvirt has been asked for all domains at that point of the drain. */
    after(this: void, check: (typeof CHECKS)[number], change: () => void): void {
      afterChecks[CHECKS.indexOf(check)] = change;
    },
    /** Nova lists the server on hv02, and its stopped domain is on hv01. */
    misplace(this: void): void {
      const elsewhere = guestsOn(world, 'hv02')[0];
      setRunning(elsewhere, false);
      world.run(elsewhere, { host: hv01.host, running: false });
    },
  };
}

describe('a stopped domain that Nova lists on another host', () => {
  it('refuses a drain that moves stopped servers, before anything is changed', async () => {
    const { drain, misplace, all } = await open();
    misplace();

    expect((await drain({ moveStopped: true, until: '4h' })).error).toContain('virsh domuuid');
    expect(all('cordoned')).toEqual([]);
  });

  it('undoes the drain if it appears meanwhile', async () => {
    const { drain, misplace, after, all } = await open();
    after('disabling', misplace);

    expect((await drain({ moveStopped: true, until: '4h' })).error).toContain('virsh domuuid');
    expect([all('cordoned'), all('uncordoned')]).toEqual([['hv01'], ['hv01']]);
  });
});

describe('a drain whose command erases the disks', () => {
  it('moves a stopped server, and returns the host to service', async () => {
    const { drain, server, hv01 } = await open();
    setRunning(server, false);

    expect(await drain(ERASING)).toMatchObject({ state: 'succeeded' });
    expect([server.domain?.host === hv01.host, hv01.disabled]).toEqual([false, false]);
  });

  it('is refused before the drain if the sudo rule is missing', async () => {
    const { drain, hv01, all } = await open();
    hv01.setup = { sudoRules: OLD_RULES };

    expect((await drain(ERASING)).error).toContain('check-config --connect');
    expect(all('cordoned')).toEqual([]);
  });

  it('is refused by Ceph OSDs that the site handles itself, unless they are listed in keeps', async () => {
    const { drain, hv01, all } = await open();
    hv01.setup = { services: ['ceph-osd'] };

    expect((await drain(ERASING)).error).toContain('runs ceph-osd');
    expect(all('cordoned')).toEqual([]);
    expect(await drain({ ...ERASING, erases: { keeps: ['ceph-osd'] } })).toMatchObject({
      state: 'succeeded',
    });
  });

  it('is refused by a stopped database, unless it is listed in keeps', async () => {
    const { drain, hv01, all } = await open();
    hv01.setup = { files: ['/var/lib/mysql/ibdata1'] };

    expect((await drain(ERASING)).error).toMatch(/files of mariadbd \(\/var\/lib\/mysql\).*`keeps`/);
    expect(all('cordoned')).toEqual([]);
    expect(await drain({ ...ERASING, erases: { keeps: ['mariadbd'] } })).toMatchObject({
      state: 'succeeded',
    });
  });

  it('does not start the command if libvirt can no longer be asked after the drain', async () => {
    const { drain, hv01, after } = await open();
    after('drain', () => (hv01.setup = { sudoRules: OLD_RULES }));

    expect((await drain(ERASING)).error).toMatch(/was not started.*could not check/);
  });

  it('runs the later commands on a new system that lacks the sudo rule', async () => {
    const { drain, hv01, after } = await open();
    after('first command', () => (hv01.setup = { sudoRules: OLD_RULES }));

    const commands = [{ run: ERASE }, { run: ['uname', '-r'] }];
    expect(await drain({ ...ERASING, commands })).toMatchObject({ state: 'succeeded' });
  });

  it('is refused without moveStopped, which alone has the host checked', async () => {
    const { drain } = await open();

    expect((await drain({ ...ERASING, moveStopped: false })).error).toContain('only together with');
  });
});

it('a drain that only moves stopped servers says what it could not check, and which services have data', async () => {
  const { drain, hv01, engine, mails } = await open();
  hv01.setup = { sudoRules: OLD_RULES, services: ['ceph-osd'] };
  const warnings = [expect.stringContaining('could not check'), expect.stringContaining('ceph-osd')];
  const options = { moveStopped: true, until: '4h' };

  expect(sectionItems((await drain(options, false)).report, 'data')).toEqual(warnings);
  expect(sectionItems((await drain(options)).report, 'data')).toEqual(warnings);
  expect(await listMaintenances(engine)).toMatchObject([{ dataLeft: warnings }]);
  expect((await mails())[0]?.text).toContain('could not check');
});

describe('the step drain with whileEmpty', () => {
  it('is refused above a stopped server, and its dry run says so', async () => {
    const { run, server, all } = await open();
    setRunning(server, false);

    const { report } = await run('reinstall', {}, false);
    expect(report?.headline).toContain('The step reinstall would be refused on hv01');
    expect(sectionItems(report, 'preview-reinstall')).toEqual([expect.stringContaining(server.name)]);
    expect(await run('reinstall', {})).toMatchObject({ state: 'failed' });
    expect(all('cordoned')).toEqual([]);
  });

  it('gives the host back if an owner stops a server during the drain', async () => {
    const { engine, wait, show, world, hv01, all } = await open();
    const trigger = { kind: 'cli', by: 'kim' } as const;
    const id = await engine.create({ job: 'reinstall', options: {}, acting: true, trigger });
    while (!hv01.disabled) await wait(0.05);
    const waiting = guestsOn(world, 'hv01').find(({ task }) => !task)!;
    setRunning(waiting, false);
    await wait(30);

    expect((await show(id)).error).toContain(`${waiting.name} `);
    expect(all('uncordoned')).toEqual(['hv01']);
  });

  it.each([
    [true, 'is migrated and remains stopped'],
    [false, 'stays on the hypervisor, with any local disks'],
  ])('runs with moveStopped: %s, as its dry run has said', async (moveStopped, effect) => {
    const { run, server, hv01 } = await open({ moveStopped });
    setRunning(server, false);

    const { report } = await run('reinstall', {}, false);
    expect(sectionItems(report, 'preview-reinstall')).toEqual([expect.stringContaining(effect)]);
    expect(await run('reinstall', {})).toMatchObject({ state: 'succeeded' });
    expect(server.host !== hv01.host).toBe(moveStopped);
  });
});

it('a person who has read the preview may run commands above a stopped server', async () => {
  const { drain, server } = await open();
  setRunning(server, false);

  expect(await drain({ commands: [{ run: ERASE }] })).toMatchObject({ state: 'succeeded' });
});
