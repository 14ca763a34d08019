/** Each guard of a reinstallation, in a story in which only that guard keeps the disks of hv1. */

import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { RETURN_ORPHAN } from '../../../../src/modules/hypervisors/actions/orphans.ts';
import { grantOf, ReinstallOption } from '../../../../src/modules/hypervisors/options/reinstall-option.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { WATCHED_MACHINES } from '../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { settleOn, stopServer } from '../../../../src/simulation/cloud/servers.ts';
import { expectSample, printReport } from '../../../support/expect-sample.ts';
import { KIM, openReinstallSite, REINSTALL, type ReinstallSite, STOP } from '../support/reinstall-site.ts';

type Change = (site: ReinstallSite) => unknown;

/** The step before the one that erases the host. */
const JUST_BEFORE = /^end the watch of hv1$/;
const OWN_PROBE = { ...REINSTALL, probe: 'cat /etc/snapshot' };

async function open(options: Record<string, Json> = {}) {
  const clients: { ownBootId?: string } = {};
  const site = await openReinstallSite({ hosts: 2, options: { hosts: ['hv1'], ...options }, clients });
  site.hv1.packages = { ...site.hv1.packages, snapshot: 'debian 12' };
  const run = async (job: string, own: Json, acting = true) => {
    const id = await site.engine.create({ job, options: own, trigger: { kind: 'cli', by: 'kim' }, acting });
    await site.skip(20 * MINUTE_MS);
    return (await site.engine.runs.get(id))!;
  };
  return Object.assign(site, { clients, run, play: () => site.skip(2 * HOUR_MS) });
}

function claim({ engine, world }: ReinstallSite): Promise<unknown> {
  const value = { by: 'kim', reason: 'odd noise', since: world.now, until: world.now + DAY_MS };
  return engine.control.setRow({ table: CLAIMS, key: 'hv1', value }, KIM);
}

function reportSystem({ hv1, world }: ReinstallSite, snapshot: string | undefined): void {
  hv1.packages = { ...hv1.packages, snapshot };
  world.changed();
}

const DANGERS = {
  'has the domain of a server that Nova lists elsewhere': [
    ({ world }) => world.run(world.server('thesis-hv2')!, { host: 'hv1', running: false }),
    'libvirt has',
  ],
  'has the files of a database': [
    ({ hv1 }) => (hv1.setup = { ...hv1.setup, files: ['/var/lib/mysql/ibdata1'] }),
    'whose data may be on its disks',
  ],
  'is the machine on which the command runs': [
    ({ hv1, seed }) => (seed.boot = { ...seed.boot, id: hv1.boot.id }),
    'the same machine as seed',
  ],
} satisfies Record<string, readonly [Change, string]>;

const LATE_DANGERS = {
  ...DANGERS,
  'has got a stopped server': [
    ({ world }) => {
      const server = world.server('thesis-hv2')!;
      settleOn(world, server, 'hv1');
      world.run(server, { host: 'hv1', running: false });
    },
    'would erase thesis-hv2',
  ],
  'has a libvirt that does not answer': [
    ({ hv1 }) => (hv1.boot = { ...hv1.boot, fault: 'no libvirt' }),
    'could not check whether the host still holds data',
  ],
  'answers from another boot': [
    ({ hv1 }) => (hv1.boot = { ...hv1.boot, id: 'boot-of-another-machine' }),
    'has booted since it was checked',
  ],
  'reports another system': [(site) => reportSystem(site, 'ubuntu 24.04'), 'host reports ubuntu 24.04'],
  'has been enabled': [({ world, hv1 }) => uncordon(world, hv1), 'enabled'],
  'has been claimed': [claim, 'odd noise'],
} satisfies Record<string, readonly [Change, string]>;

describe('before the drain', () => {
  it.for(Object.entries(DANGERS))('blocks a host that %s', async ([, [change, why]]) => {
    const site = await open();
    change(site);
    site.world.changed();
    await site.play();
    expect([site.erased(), site.events('cordoned')]).toEqual([[], []]);
    expect(JSON.stringify(await site.status())).toContain(why);
  });

  it('blocks the host on which Nightshift runs', async () => {
    const site = await open();
    site.clients.ownBootId = site.hv1.boot.id;
    await site.play();
    expect([site.erased(), site.events('cordoned')]).toEqual([[], []]);
    expect(JSON.stringify(await site.status())).toContain('Nightshift itself runs on the host');
  });

  it('erases a host with a database that the command keeps', async () => {
    const site = await open({ reinstall: { ...REINSTALL, keeps: ['mariadbd'] } });
    DANGERS['has the files of a database'][0](site);
    await site.play();
    expect([site.erased(), site.disabled()]).toEqual([['hv1'], []]);
  });

  it.for([
    ['fails', { probe: 'echo debian 12; false' }, 'reinstall.probe failed (exit 1)'],
    [
      'prints more than a name',
      { probe: 'echo debian 12; echo Segmentation fault' },
      'did not print one short line',
    ],
    ['prints another system', { probe: 'echo ubuntu 24.04' }, 'the host reports ubuntu 24.04'],
  ] as const)('counts a host whose probe %s, and leaves it alone', async ([, change, why]) => {
    const site = await open({ reinstall: { ...REINSTALL, ...change } });
    await site.play();
    expect(site.events('cordoned')).toEqual([]);
    expect(await site.progress()).toContain(why);
  });

  it('says in a dry run what it would erase, and erases nothing', async () => {
    const site = await open();
    const { report } = await site.run('reboot-hypervisors', { hosts: ['hv1'], reinstall: REINSTALL }, false);
    expect(JSON.stringify(report)).toMatch(
      /would erase hv1.*`reinstall hv1` on seed.*cannot be live-migrated back/,
    );
    expectSample('guides/reinstall.md', '# Reinstall hypervisors', printReport(report!, site.world.now));
    expect(site.events('cordoned')).toEqual([]);
  });
});

describe('the grant', () => {
  it('is worth nothing to a person', async () => {
    const site = await open();
    const grant = grantOf(ReinstallOption.parse(REINSTALL));
    const { report } = await site.run('reboot-hypervisor', { hypervisor: 'hv1', grant });
    expect(site.events('cordoned')).toEqual([]);
    expect(report?.headline).toContain('only by a campaign');
  });

  it('is worth nothing to a campaign whose option differs from the configuration', async () => {
    const site = await open();
    await site.run('reboot-hypervisors', { hosts: ['hv1'], reinstall: { ...REINSTALL, keeps: ['etcd'] } });
    expect(site.events('cordoned')).toEqual([]);
  });

  it('ends when the option is removed during the drain', async () => {
    const site = await open();
    while (!site.hv1.disabled) await site.skip(MINUTE_MS / 2);
    await site.configure({ reinstall: undefined });
    await site.pass(10 * MINUTE_MS);
    await site.play();
    expect([site.erased(), site.disabled()]).toEqual([[], []]);
    expect((await site.record()).why).toContain('as it is configured now');
  });

  it('is not given for a planned patch that has become needless', async () => {
    const site = await open();
    site.offerKernel();
    site.beforeStep(/^look at hv1$/, () => {
      site.hv1.packages = {};
      site.world.changed();
    });
    await site.play();
    expect(site.events('cordoned')).toEqual([]);
  });

  it('does not cover a kernel that has appeared since the plan', async () => {
    const site = await open();
    site.beforeStep(/^look at hv1$/, () => site.offerKernel());
    await site.play();
    expect(site.events('cordoned')).toEqual([]);
  });
});

describe('at the last moment', () => {
  it.for(Object.entries(LATE_DANGERS))('spares a host that %s', async ([, [change, why]]) => {
    const site = await open({ reinstall: OWN_PROBE });
    site.beforeStep(JUST_BEFORE, () => {
      // A claim reaches Redis while this step runs, and so before the next one.
      void change(site);
      site.world.changed();
    });
    await site.play();
    expect([site.erased(), await site.openBreakers()]).toEqual([[], []]);
    expect((await site.record()).why).toContain(why);
  });

  it('only reboots a host that already reports the new system', async () => {
    const site = await open({ reinstall: OWN_PROBE });
    site.beforeStep(JUST_BEFORE, () => reportSystem(site, 'debian 13'));
    await site.play();
    expect([site.erased(), site.disabled(), site.events('reboot asked').length]).toEqual([[], [], 1]);
  });

  it('moves a server that its owner has stopped during the drain', async () => {
    const site = await open();
    site.onEvent('moved', () => stopServer(site.world, site.world.server('web-hv1')!));
    await site.play();
    expect([site.erased(), site.lostDisks()]).toEqual([['hv1'], []]);
  });

  it('shuts no server down whose owner has chosen that during the drain', async () => {
    const site = await open({ allow: { stop: true }, owners: false });
    site.onEvent('moved', () => (site.world.server('web-hv1')!.metadata['nightshift:drain'] = 'stop'));
    await site.play();
    expect([site.erased(), site.events('guest stopped'), site.disabled()]).toEqual([[], [], []]);
  });
});

describe('once the command has started', () => {
  it('disables a host again that the command has enabled', async () => {
    const site = await open();
    site.hv1.reinstallFault = 'enables';
    await site.play();
    // For its drain, with the warning, and after the command.
    expect([site.erased(), site.events('cordoned').length, site.disabled()]).toEqual([['hv1'], 3, []]);
  });

  it('stops the rollout after its trial too, if the host never went down', async () => {
    const site = await openReinstallSite({ hosts: 4 });
    await site.night();
    for (const host of site.hypervisors) host.reinstallFault = 'does nothing';
    await site.night();
    expect([site.erased().length, site.disabled().length, await site.openBreakers()]).toEqual([2, 1, [STOP]]);
    expect(JSON.stringify(await site.status())).toContain('so the command may have erased another machine');
  });

  it('stops the rollout at the first failure of its trial, although two hosts have passed', async () => {
    const site = await openReinstallSite({ hosts: 4, options: { rings: [] } });
    site.onEvent(
      'uncordoned',
      () => site.hypervisors.map((host) => (host.reinstallFault = 'does nothing')),
      2,
    );
    await site.night();
    expect([site.erased().length, site.disabled().length, await site.openBreakers()]).toEqual([2, 1, [STOP]]);
    const { sections } = await site.status();
    expect(sections.find(({ key }) => key === 'needs')?.items).toHaveLength(1);
  });

  it('does not repeat the command on a host that has booted its old system again, and says so at once', async () => {
    const site = await open();
    site.hv1.reinstallFault = 'fails';
    await site.play();
    Object.assign(site.hv1, { installations: 0, reinstallFault: undefined });
    powerOn(site.world, site.hv1);
    await site.skip(10 * MINUTE_MS);
    await site.engine.control.resume((await site.record()).run, KIM);
    await site.skip(5 * MINUTE_MS);
    expect((await site.record()).findings?.acceptable).toEqual(['reinstall:system']);
    await site.play();
    expect([site.erased(), site.disabled()]).toEqual([['hv1'], ['hv1']]);
  });

  it('keeps a host disabled whose run is cancelled, although it has stayed up', async () => {
    const site = await open();
    site.hv1.reinstallFault = 'does nothing';
    while (!site.hv1.disabled) await site.skip(MINUTE_MS);
    await site.skip(15 * MINUTE_MS);
    await site.engine.control.cancel('reboot-hypervisors~20270112T223000Z~hv1', KIM);
    await site.play();
    expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], [STOP]]);
  });

  it.for([
    ['its own run', 'reboot-hypervisors~20270112T223000Z~hv1'],
    ['the campaign', 'reboot-hypervisors~20270112T223000Z'],
  ] as const)(
    'returns a host only through its checks if %s is cancelled after the erasure',
    async ([, id]) => {
      const site = await open();
      site.onEvent('erased', () => void site.engine.control.cancel(id, KIM));
      const giveBack = async () => {
        await RETURN_ORPHAN.run({ hypervisor: 'hv1', why: 'finished by hand' }, site.asOperator());
        await site.skip(HOUR_MS);
        return site.disabled();
      };
      await site.play();
      await site.pass(10 * MINUTE_MS);

      const { report } = (await site.engine.runs.get('reboot-hypervisors~20270112T223000Z'))!;
      const why = await explainSubject(site.engine, 'hv1', site.asOperator());
      for (const text of [report, why, await site.status()])
        expect(JSON.stringify(text)).toMatch(/^(?!.*--enable).*nightshift orphan return hv1/);
      expect(site.events('reboot asked')).toEqual([]);

      expect([await giveBack(), site.erased(), site.events('reboot asked').length]).toEqual([[], ['hv1'], 1]);
      expect(await site.progress()).toMatch(/^1 of 2 is reinstalled/);
    },
  );

  it('keeps a host disabled that is claimed before its second reboot, which a resume makes up for', async () => {
    const site = await open();
    site.onEvent('erased', () => void claim(site));
    await site.play();
    expect([site.disabled(), site.events('reboot asked'), await site.openBreakers()]).toEqual([
      ['hv1'],
      [],
      [],
    ]);
    const campaign = await site.engine.runs.get('reboot-hypervisors~20270112T223000Z');
    expect(JSON.stringify(campaign?.report)).toMatch(/^(?!.*--enable).*nightshift resume hv1/);
    await site.resume();
    expect([site.erased(), site.events('reboot asked').length, (await site.record()).verdict]).toEqual([
      ['hv1'],
      1,
      'done',
    ]);
  });

  it('does not return a host without its second reboot, if a resume cannot make up for that', async () => {
    const site = await open({ kernels: ['6.1.0-1*'] });
    site.onEvent('erased', () => (site.hv1.kernels = ['6.12.43-1-amd64']));
    await site.play();
    await site.resume();
    expect([site.disabled(), site.events('reboot asked')]).toEqual([['hv1'], []]);
    expect((await site.record()).why).toContain('has not rebooted the host since its reinstallation');
  });

  it('fails a host whose new system lacks a required fix', async () => {
    const site = await open();
    const { kernel } = site.hv1.boot;
    const check = 'grep -q 12 /etc/debian_version';
    await site.reload({ fixes: { 'CVE-2027-0001': { by: '2027-02-01', mitigation: { check } } } });
    await site.play();
    expect([site.erased(), site.disabled(), site.hv1.boot.kernel]).toEqual([['hv1'], ['hv1'], kernel]);
    expect((await site.record()).why).toContain('CVE-2027-0001');
  });

  it('does not take the boot after a failed command for a crash of the last kernel', async () => {
    const site = await open();
    site.offerKernel();
    await site.night();
    site.hv1.reinstallFault = 'fails';
    await site.skip(16 * HOUR_MS);
    powerOn(site.world, site.hv1);
    await site.pass(30 * MINUTE_MS);
    expect([site.erased(), await site.openBreakers()]).toEqual([['hv1'], [STOP]]);
    expect((await site.engine.control.row(WATCHED_MACHINES, 'hv1'))?.boot?.crashes).toEqual([]);
  });

  it('blames a crash on the new system, and not the reinstallation on the last kernel', async () => {
    const site = await open();
    site.offerKernel();
    await site.night();
    await site.skip(15.5 * HOUR_MS - 10 * MINUTE_MS);
    await site.pass(HOUR_MS);
    expect([site.erased(), await site.openBreakers()]).toEqual([['hv1'], []]);
    expect((await site.engine.control.row(WATCHED_MACHINES, 'hv1'))?.boot?.crashes).toEqual([]);
    expect(site.mailsToOperators().filter(({ subject }) => !subject.includes('night of'))).toEqual([]);

    cutPower(site.world, site.hv1);
    powerOn(site.world, site.hv1);
    await site.pass(30 * MINUTE_MS);
    expect(await site.openBreakers()).toEqual([STOP]);
  });
});
