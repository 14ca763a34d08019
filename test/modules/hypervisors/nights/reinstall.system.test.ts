/** Whole rounds of the option `reinstall`, one hypervisor at a time and in parallel. */
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { readHypervisorNeeds } from '../../../../src/modules/hypervisors/pages/needs/needs.ts';
import { DEADLINES } from '../../../../src/modules/hypervisors/tables/deadlines.ts';
import { powerOn, startAgent } from '../../../../src/simulation/cloud/power.ts';
import { settleOn } from '../../../../src/simulation/cloud/servers.ts';
import {
  NEXT_KERNEL,
  openReinstallSite,
  PARALLEL,
  type ReinstallSite,
  STOP,
} from '../support/reinstall-site.ts';

const ALL = ['hv1', 'hv2', 'hv3', 'hv4', 'hv5', 'hv6'];

function listPatched({ hypervisors }: ReinstallSite): string[] {
  return hypervisors.flatMap(({ name, boot }) => (boot.kernel === NEXT_KERNEL ? name : []));
}

async function explain(site: ReinstallSite, subject: string): Promise<string> {
  return JSON.stringify(await explainSubject(site.engine, subject, site.asOperator()));
}

describe.for([
  ['one at a time', {}],
  ['in parallel', PARALLEL],
] as const)('a reinstallation, %s', ([, options]) => {
  it('gives six hosts the new system in rings, once each, across a restart of the daemon', async () => {
    const site = await openReinstallSite({ hosts: 6, options });
    while (site.erased().length === 0) await site.skip(5 * MINUTE_MS);
    await site.stayDown(5 * MINUTE_MS);
    await site.pass(10 * MINUTE_MS);
    await site.skip(8 * HOUR_MS);
    expect(site.erased()).toHaveLength(2);
    expect(await site.progress()).toBe('2 of 6 are reinstalled. 4 should be done by Thu 14 Jan.');
    expect(site.mailsToOperators().at(-1)).toMatchObject({
      subject: expect.stringContaining('2 hypervisors reinstalled, nothing to do'),
      text: expect.stringMatching(
        /were reinstalled with debian 13 .* stopped servers were moved\. No server was shut down/s,
      ),
    });

    await site.night();
    expect(site.erased().toSorted()).toEqual(ALL);
    expect(await site.progress()).toBe('All 6 are reinstalled.');
    expect(site.events('reboot asked')).toHaveLength(6);
    expect([site.lostDisks(), site.disabled(), site.events('guest stopped'), site.mailsToOwners()]).toEqual([
      [],
      [],
      [],
      [],
    ]);
  });

  it('spares shelved, soft-deleted, misplaced and GPU servers, whose hosts get the next kernel', async () => {
    const servers = [
      { id: 'shelved', hypervisor: 'hv1', status: 'SHUTOFF' },
      { id: 'binned', hypervisor: 'hv2', status: 'SHUTOFF' },
      { id: 'misplaced', hypervisor: 'hv4', status: 'SHUTOFF' },
      { id: 'gpu', hypervisor: 'hv4', movable: false, pinned: 'PCI device of class gpu' },
    ];
    const more = { rings: [], allow: { stop: true }, owners: false };
    const site = await openReinstallSite({ hosts: 5, servers, options: { ...options, ...more } });
    const { world } = site;
    world.server('shelved')!.vmState = 'shelved';
    world.server('binned')!.vmState = 'soft-delete';
    world.server('gpu')!.metadata['nightshift:drain'] = 'stop';
    world.run(world.server('misplaced')!, { host: 'hv3', running: false });
    await site.night();
    expect(site.erased()).toEqual(['hv5']);
    expect(new Set(site.events('cordoned').map(({ hypervisor }) => hypervisor))).toEqual(new Set(['hv5']));
    expect(await site.progress()).toMatch(/^1 of 5 is reinstalled\. hv1, hv2, .* are blocked\.$/);
    const status = JSON.stringify(await site.status());
    expect(status).toContain('shelved is shelved, so a reinstallation would erase it');
    expect(status).toContain('which is deleted but can still be restored');

    site.offerKernel();
    await site.night();
    expect(listPatched(site)).toEqual(expect.arrayContaining(['hv1', 'hv2', 'hv3', 'hv4']));
    expect([site.erased(), site.lostDisks()]).toEqual([['hv5'], []]);
  });

  it.for([
    ['fails', ({ world, hv1 }: ReinstallSite) => powerOn(world, hv1)],
    [
      'loses compute_id',
      ({ world, hv1 }: ReinstallSite) => {
        delete world.state.faults.reboots.hv1;
        startAgent(world, hv1);
      },
    ],
  ] as const)('reaches one host if the command %s, and a repair erases nothing', async ([fault, repair]) => {
    const site = await openReinstallSite({ options });
    for (const host of site.hypervisors) host.reinstallFault = fault;
    await site.night();
    await site.resume();
    expect([site.erased(), site.disabled(), await site.openBreakers()]).toEqual([['hv1'], ['hv1'], [STOP]]);
    expect(await explain(site, 'hv1')).toContain('The attempt to erase and reinstall it failed.');
    const { report } = (await site.engine.runs.get('reboot-hypervisors~20270112T223000Z'))!;
    expect(JSON.stringify(report)).not.toMatch(/this kernel|the kernel is fine/);

    repair(site);
    await site.skip(10 * MINUTE_MS);
    await site.resume();
    expect([site.erased(), site.disabled(), await site.openBreakers()]).toEqual([['hv1'], [], []]);
    expect(site.events('reboot asked')).toHaveLength(1);
    expect(await site.progress()).toMatch(/^1 of 3 is reinstalled\./);
  });

  it.for([
    ['does nothing', 'reinstall:system', [], [STOP]],
    ['stays armed', 'reinstall:machine-id', ['hv1', 'hv1'], []],
  ] as const)(
    'reaches one host if the command %s, which only a warned person returns',
    async ([fault, difference, erased, stops]) => {
      const site = await openReinstallSite({ options });
      for (const host of site.hypervisors) host.reinstallFault = fault;
      await site.night();
      site.hv1.installsAtBoot = false;
      await site.resume();
      expect([site.erased(), site.disabled(), await site.openBreakers()]).toEqual([erased, ['hv1'], [STOP]]);
      expect((await site.record()).findings).toEqual({
        faults: expect.stringContaining('It may still be set to install at its next boot'),
        acceptable: [difference],
      });

      await site.accept(difference);
      await site.resume();
      expect([site.erased(), site.disabled(), await site.openBreakers()]).toEqual([erased, [], stops]);
    },
  );

  it('restarts no server for a kernel that appears after the first ring', async () => {
    const servers = ALL.map((hypervisor) => ({ id: `big-${hypervisor}`, hypervisor, ramMb: 45_056 }));
    const more = { owners: { otherwise: 'restart' }, by: '7d' };
    const site = await openReinstallSite({ hosts: 6, servers, options: { ...options, ...more } });
    await site.night();
    const reinstalled = site.erased();
    expect(reinstalled).toHaveLength(2);

    site.offerKernel();
    const earlierMoves = site.events('moved').length;
    await site.night();
    await site.night();
    expect(listPatched(site)).toEqual(ALL);
    const patchedAt = (name: string) =>
      site.events('reboot asked').find(({ hypervisor }) => hypervisor === name)!.at;
    const oneWay = site
      .events('moved')
      .slice(earlierMoves)
      .filter(({ at, from, to }) => at < patchedAt(from) && reinstalled.includes(to));
    expect(oneWay).toEqual([]);

    await site.night();
    await site.night();
    expect(site.erased().toSorted()).toEqual(ALL);
    expect([site.events('guest stopped'), site.mailsToOwners()]).toEqual([[], []]);
  });
});

it('keeps a patched host due for its deadline until it is reinstalled', async () => {
  const site = await openReinstallSite({ hosts: 2, options: { rings: [], by: '7d', hosts: ['hv1'] } });
  site.offerKernel();
  await site.night();
  site.hv1.reinstallFault = 'fails';
  await site.night();
  expect([listPatched(site), site.erased()]).toEqual([['hv1'], ['hv1']]);
  expect([...(await site.engine.control.rows(DEADLINES)).values()]).toMatchObject([{ due: ['hv1'] }]);
});

it('moves a stopped server to a finished host, although one that is erased later is emptier', async () => {
  const servers = [{ id: 'big', hypervisor: 'hv3', ramMb: 65_536 }];
  const site = await openReinstallSite({ servers, options: { rings: [], hosts: ['hv3'] } });
  await site.night();
  settleOn(site.world, site.world.server('big')!, 'hv3');
  const earlierMoves = site.events('moved').length;

  await site.configure({ hosts: [] });
  await site.night();

  const stopped = site
    .events('moved')
    .slice(earlierMoves)
    .filter(({ server }) => server.startsWith('thesis'));
  expect(site.erased().toSorted()).toEqual(['hv1', 'hv2', 'hv3']);
  expect(stopped.map(({ server }) => server).toSorted()).toEqual(['thesis-hv1', 'thesis-hv2', 'thesis-hv3']);
});

it('says "reinstalled" in the report, in `status` and in what happens if nobody acts', async () => {
  const site = await openReinstallSite({ hosts: 2 });
  const hv2 = site.hypervisors[1]!;
  hv2.setup = { ...hv2.setup, files: ['/var/lib/mysql/ibdata1'] };

  await site.night();

  const { report } = (await site.engine.runs.get('reboot-hypervisors~20270112T223000Z'))!;
  expect(report?.headline).toContain('1 was reinstalled and 1 is blocked');
  expect(JSON.stringify(report)).toContain('Reinstalled with debian 13: hv1.');
  expect(JSON.stringify((await site.status()).sections)).toContain('Nightshift reinstalled 1 hypervisor.');
  const needs = await readHypervisorNeeds(site.engine, await readView(site.engine, site.asOperator()));
  expect(needs).toMatchObject([{ otherwise: 'hv2 will not be reinstalled.' }]);
  expect(report?.sections?.find(({ key }) => key === 'rebooted')?.title).toBe('Reinstalled');
  expect(await explain(site, 'hv1')).toContain('The reinstallation succeeded.');
  expect(await explain(site, 'thesis-hv1')).toContain('for the reinstallation of hv1');
});

it('tells patches and reinstallations apart in a dry run and in the plan for tonight', async () => {
  const site = await openReinstallSite({ options: { rings: [] } });
  site.hv1.packages = { ...site.hv1.packages, mirror: { kernel: NEXT_KERNEL } };
  site.world.changed();
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const id = await site.engine.create({
    job: 'reboot-hypervisors',
    options: site.options,
    trigger,
    acting: false,
  });
  await site.skip(5 * MINUTE_MS);

  const { report } = (await site.engine.runs.get(id))!;
  expect(report?.headline).toMatch(
    /^3 hypervisors need a reboot or a new system\. 1 would be rebooted in this run and 2 would be reinstalled in this run\. The reboots and reinstallations would take/,
  );
  expect(JSON.stringify(await site.status())).toMatch(
    /should reboot hv1, and erase and reinstall hv\d and hv\d\./,
  );
});
