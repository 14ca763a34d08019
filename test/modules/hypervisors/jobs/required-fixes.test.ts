/** Campaigns that install updates and meet required fixes, on the simulated cloud. */
// @module-tag slow
import { describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { rebootStory } from '../../../../src/modules/hypervisors/reboot/reboot-story.ts';
import {
  CVE,
  FIXED_KERNEL,
  KERNEL_FIX,
  NEWER_KERNEL,
  NO_NESTING,
  OLD_KERNEL,
  openFixSite,
} from '../../../support/campaigns/fix-site.ts';
import { sectionItems } from '../../../support/report-sections.ts';

const INSTALL = { install: 'needed' };
const OFFERED = { mirror: { kernel: FIXED_KERNEL } };
const ONE = { hypervisors: 1 };
const SITE_UPDATE = {
  update: 'sudo apt-get install linux-image-amd64=6.1.177-1',
  updateProbe: '! apt-get --simulate upgrade | grep -q ^Inst',
};

/** What the console shows about the site's only reboot. */
async function readStory({ engine: { runs } }: Awaited<ReturnType<typeof openFixSite>>) {
  const [reboot] = await runs.list({ job: 'reboot-hypervisor' });
  return rebootStory(await runs.journal(reboot!.id), { hasRunEnded: true });
}

describe('a driver that is built apart from the kernel', () => {
  /** The first two of three empty hypervisors use it. */
  async function openGpuSite(isPackaged: boolean, options: Record<string, Json> = INSTALL) {
    const site = await openFixSite({ servers: 0 }, options);
    const buildFor = (kernels: readonly string[], hosts = site.hosts.slice(0, 2)) => {
      for (const host of hosts) host.setup = { vendorDriver: { name: 'nvidia', kernels, isPackaged } };
      site.change(OFFERED);
    };
    buildFor([OLD_KERNEL]);
    return {
      ...site,
      buildFor,
      listHosts: () => site.hosts.map(({ boots, kernels, disabled }) => [boots, kernels.length, disabled]),
    };
  }

  it('blocks its hosts before their drain if it was built by hand, as the dry run says', {
    tags: 'quick',
  }, async () => {
    await using site = await openGpuSite(false);

    const { report } = await site.dryRun();
    await site.campaign();

    expect(report?.headline).toContain('1 would be rebooted in this run and 2 are blocked');
    expect(JSON.stringify(report)).toMatch(/would build the driver nvidia for kernel 6.1.0-51/);
    expect(site.listHosts()).toEqual([
      [0, 1, false],
      [0, 1, false],
      [1, 2, false],
    ]);
  });

  it("is left to the site's own command, which may build it", async () => {
    await using site = await openGpuSite(false, { ...INSTALL, ...SITE_UPDATE, rings: [] });
    site.buildFor([OLD_KERNEL, FIXED_KERNEL]);

    await site.campaign();

    expect(site.hosts.map(({ boots }) => boots)).toEqual([1, 1, 1]);
  });

  it('holds back only the hosts that use it if an update misses it, until the first is repaired', {
    tags: 'quick',
  }, async () => {
    await using site = await openGpuSite(true);

    const { state, report } = await site.campaign();

    expect([state, site.listHosts()]).toEqual([
      'succeeded',
      [
        [0, 2, false],
        [0, 1, false],
        [1, 2, false],
      ],
    ]);
    expect(JSON.stringify(report)).toMatch(/lacks drivers that the host is using: nvidia/);
    expect(await site.labels()).toEqual(['blocked', 'blocked', 'rebooted']);

    site.buildFor([OLD_KERNEL, FIXED_KERNEL]);
    await site.day();
    await site.day();

    expect(site.hosts.map(({ boots }) => boots)).toEqual([1, 1, 1]);
  });
});

describe('pending updates', () => {
  it('expects the new kernel in the check between its installation and the shutdowns', {
    tags: 'quick',
  }, async () => {
    await using site = await openFixSite(
      { ...ONE, servers: 1 },
      { ...INSTALL, allow: { stop: true }, owners: false },
    );
    for (const { metadata } of Object.values(site.world.state.servers)) metadata['nightshift:drain'] = 'stop';
    site.change(OFFERED);

    await site.campaign();

    expect(site.hosts[0]!.boot.kernel).toBe(FIXED_KERNEL);
    expect((await readStory(site)).moves).toMatchObject([{ outcome: 'stopped' }]);
  });

  it('calls a host with an update of a library patched, keeps its label, and does not drain it', async () => {
    await using site = await openFixSite({ hypervisors: 2 }, INSTALL);
    site.change({ mirror: { libssl3: '3.0.18-1~deb12u1' } }, site.hosts.slice(0, 1));

    await site.campaign();

    expect(await site.labels()).toEqual(['needs-update', 'up-to-date']);
    expect(site.wasDisabled()).toBe(false);
  });

  it.each([
    ['a new kernel', {}, OFFERED],
    ['updateProbe', { updateProbe: 'false' }, {}],
  ])(
    'shows %s as a needed update, and drains nothing without a way to install it',
    async (_, options, packages) => {
      await using site = await openFixSite(ONE, options);
      site.change(packages);

      await site.campaign();

      expect(await site.labels()).toEqual(['needs-update']);
      expect(site.wasDisabled()).toBe(false);
    },
  );

  it.each([
    ['needed', 'needs-update'],
    ['all', 'rebooted'],
  ])('with install: %s, installs the kernel and then shows the host as %s', async (install, label) => {
    await using site = await openFixSite(ONE, { install });
    site.change({
      mirror: { kernel: FIXED_KERNEL, libssl3: '3.0.18-1~deb12u1' },
      lists: { at: 0, offers: {} },
    });

    const { notes } = await site.campaign();

    expect(site.hosts[0]?.boot.kernel).toBe(FIXED_KERNEL);
    expect(await site.labels()).toEqual([label]);
    expect(notes[0]?.why).toContain('6.1.176-1 to 6.1.177-1');
  });

  it('still reboots a host that was updated and then returned to service without a reboot', async () => {
    const update = 'sudo apt-get install libssl3=3.0.18-1';
    await using site = await openFixSite(ONE, { ...SITE_UPDATE, update });
    site.change({ mirror: { libssl3: '3.0.18-1' } });
    await site.campaign({ kernels: ['7.*'] });
    expect(site.hosts[0]).toMatchObject({ boots: 0, disabled: false });

    await site.campaign();

    expect(site.hosts[0]?.boots).toBe(1);
  });

  it.each([
    ['install', INSTALL],
    ["the site's own update", SITE_UPDATE],
  ])('leaves the first ring with %s, and starts again with a newer kernel', async (_, options) => {
    await using site = await openFixSite(
      {},
      { ...options, rings: [{ hypervisors: 1 }, 'all'], ringDays: 0.5 },
    );
    const boots = () => site.hosts.reduce((sum, host) => sum + host.boots, 0);
    site.change(OFFERED);

    await site.day();
    expect(boots()).toBe(1);
    await site.day();
    expect(boots()).toBe(3);

    site.change({ mirror: { kernel: NEWER_KERNEL } });
    await site.campaign(
      'update' in options ? { update: 'sudo apt-get install linux-image-amd64=6.1.178-1' } : {},
    );
    expect(boots()).toBe(4);
  });

  it('stops the rollout when a host fails with the kernel that was installed', async () => {
    await using site = await openFixSite(
      {},
      { ...SITE_UPDATE, rings: [{ hypervisors: 1 }, 'all'], maxFailed: 1 },
    );
    site.change(OFFERED);
    for (const { name } of site.hosts) site.world.state.faults.reboots[name] = 'less memory';

    await site.day();
    await site.day();

    expect(site.hosts.filter(({ boots }) => boots > 0)).toHaveLength(1);
  });
});

describe('a required fix', () => {
  it('is reopened by a host that returns from repair with the old kernel', async () => {
    await using site = await openFixSite(ONE, {}, KERNEL_FIX);
    const [host] = site.hosts;
    Object.assign(host!, { kernels: [OLD_KERNEL, FIXED_KERNEL] });
    await site.day();
    expect((await site.status()).unpatched).toEqual([]);

    Object.assign(host!, {
      kernels: [OLD_KERNEL],
      boot: { ...host?.boot, id: 'repaired', kernel: OLD_KERNEL },
    });
    await site.day();

    expect(await site.status()).toMatchObject({
      unpatched: [{ state: 'not-available' }],
    });
    expect((await site.mails()).at(-1)?.text).toContain(`0 of 1 hypervisors are patched`);
  });

  it('does not apply the mitigation if the update brings the fix', async () => {
    await using site = await openFixSite(ONE, INSTALL, { ...KERNEL_FIX, mitigation: NO_NESTING });
    site.change(OFFERED);

    await site.campaign();

    expect(await site.states()).toEqual(['fixed']);
    expect(site.hosts[0]?.packages?.nestingDisabledAt).toBeUndefined();
  });

  it('keeps a host disabled if its reboot has not brought what it was meant to', async () => {
    await using site = await openFixSite(
      ONE,
      {},
      { ...KERNEL_FIX, mitigation: { ...NO_NESTING, apply: 'true' } },
    );

    const { notes } = await site.campaign();

    expect(notes[0]?.why).toContain(`machine is still not patched against ${CVE} after its reboot`);
    expect(site.hosts[0]).toMatchObject({ boots: 1, disabled: true });
    const { phases, checks } = await readStory(site);
    expect([phases.checks.state, checks[0]]).toMatchObject(['failed', { name: CVE, ok: false }]);
  });

  it('counts the check of a fix on the page of the reboot, as its outcome does', async () => {
    await using site = await openFixSite(ONE, INSTALL, KERNEL_FIX);
    site.change(OFFERED);

    const { notes } = await site.campaign();

    const { phases, checks } = await readStory(site);
    expect([phases.checks.state, checks.at(-1)]).toMatchObject(['done', { name: CVE, ok: true }]);
    expect(notes[0]?.why).toContain(`passed all ${checks.length} checks`);
  });

  it.each([
    ['a dead mirror', { fault: 'mirror down' }, {}],
    ['a full /boot', { fault: 'boot full' }, {}],
    ['a held kernel', { held: ['kernel'] }, {}],
    ['an unfinished installation', { unfinished: 'libssl3' }, {}],
    ['a kernel that is not allowed', {}, { kernels: ['6.1.0-50-*'] }],
  ] as const)('costs no drain with %s', async (_, packages, options) => {
    await using site = await openFixSite(ONE, { ...INSTALL, ...options }, KERNEL_FIX);
    site.change({ ...OFFERED, ...packages });

    await site.campaign();

    expect(site.wasDisabled()).toBe(false);
    expect(site.hosts[0]?.kernels).toEqual([OLD_KERNEL]);
    expect((await site.status()).unpatched).toHaveLength(1);
  });

  it('names an update that is left out in the dry runs and after the night', async () => {
    await using site = await openFixSite(ONE, { install: 'all' }, KERNEL_FIX);
    site.change({ mirror: { ...OFFERED.mirror, libssl3: '3.9.0-1' }, held: ['libssl3'] });

    const alone = await site.play(
      'reboot-hypervisor',
      { hypervisor: site.hosts[0]!.name, install: 'all' },
      false,
    );

    for (const { report } of [alone, await site.dryRun(), await site.campaign()])
      expect(sectionItems(report, 'leftOut')).toEqual([expect.stringContaining('libssl3')]);
    expect(site.hosts[0]?.boots).toBe(1);
  });

  it.each([
    { removeOldKernels: false, kept: ['6.1.0-18-amd64', '6.1.0-28-amd64', OLD_KERNEL, FIXED_KERNEL] },
    { removeOldKernels: true, kept: ['6.1.0-28-amd64', OLD_KERNEL, FIXED_KERNEL] },
  ])(
    'keeps $kept.length kernels if removeOldKernels is $removeOldKernels',
    async ({ removeOldKernels, kept }) => {
      await using site = await openFixSite(ONE, { ...INSTALL, removeOldKernels }, KERNEL_FIX);
      site.hosts[0]!.kernels = ['6.1.0-18-amd64', '6.1.0-28-amd64', OLD_KERNEL];
      site.change(OFFERED);

      await site.campaign();

      expect(site.hosts[0]).toMatchObject({ boots: 1, kernels: kept });
    },
  );

  it.each([
    { sudoRules: undefined, state: 'needs-update', remarks: [] },
    {
      sudoRules: ['/usr/bin/virsh list --name'],
      state: 'unknown',
      remarks: [expect.stringMatching(/may not run apt-get as root\. They are up to .* old/)],
    },
  ])(
    'finds the state $state in a dry run with old lists and the sudo rules $sudoRules',
    async ({ sudoRules, state, remarks }) => {
      await using site = await openFixSite(ONE, INSTALL, KERNEL_FIX);
      const lists = { at: site.world.now - 7_200_000, offers: {} };
      site.hosts[0]!.setup = { sudoRules };
      site.change({ ...OFFERED, lists });

      const { report } = await site.dryRun();

      expect(await site.states()).toEqual([state]);
      expect(site.hosts[0]?.packages?.lists).toEqual(lists);
      const items = report?.sections?.find(({ key }) => key === 'oldLists')?.items ?? [];
      expect(items.map(({ text }) => text)).toEqual(remarks);
    },
  );

  it('refreshes the lists for one hypervisor alone as for a campaign, or says how old they are', async () => {
    await using site = await openFixSite({ ...ONE, servers: 0 }, INSTALL, KERNEL_FIX);
    const host = site.hosts[0]!;
    const lists = { at: site.world.now - 7_200_000, offers: {} };
    site.change({ ...OFFERED, lists });
    const reboot = (acting: boolean, options = {}) =>
      site.play('reboot-hypervisor', { hypervisor: host.name, ...options }, acting);

    host.setup = { sudoRules: [] };
    expect(sectionItems((await reboot(false)).report, 'oldLists')).toEqual([
      expect.stringMatching(/may not run apt-get as root\. They are up to 2 h/),
    ]);

    host.setup = {};
    const dryRun = await reboot(false, INSTALL);
    expect(dryRun.report?.headline).toMatch(
      /would drain and reboot it\. .*6\.1\.0-51-amd64 can be installed/,
    );
    expect(host.packages?.lists).toEqual(lists);

    await reboot(true, INSTALL);
    expect(host.boot.kernel).toBe(FIXED_KERNEL);
  });

  it.each(['installation fails', 'initramfs cut off'] as const)(
    'keeps a host disabled, and does not reboot it, after the fault "%s"',
    async (fault) => {
      await using site = await openFixSite(ONE, INSTALL, KERNEL_FIX);
      site.change({ ...OFFERED, fault });

      await site.campaign();

      expect(site.hosts[0]).toMatchObject({ boots: 0, disabled: true, truncatedInitramfs: FIXED_KERNEL });
      expect(await site.states()).not.toContain('fixed');
    },
  );

  it('migrates servers to protected hypervisors', async () => {
    await using site = await openFixSite({ hypervisors: 6, servers: 6 }, INSTALL, KERNEL_FIX);
    const servers = Object.values(site.world.state.servers);
    const source = site.hosts.find(({ host }) =>
      servers.some((one) => one.host === host && one.vmState === 'active'),
    )!;
    const [, safe] = site.hosts.filter((host) => host !== source);
    Object.assign(safe!, { kernels: [FIXED_KERNEL], boot: { ...safe?.boot, kernel: FIXED_KERNEL } });
    site.change(OFFERED, [source]);

    await site.campaign();

    expect(new Set(site.world.state.migrations.map(({ to }) => to))).toEqual(new Set([safe?.host]));
  });
});

it('warns if a maintenance returns a hypervisor to service without a required fix', async () => {
  await using site = await openFixSite({ hypervisors: 2, servers: 0 }, INSTALL, KERNEL_FIX);
  const [fixed, vulnerable] = site.hosts;
  site.change(OFFERED, [fixed!]);
  await site.campaign();

  const warnings = [];
  for (const { name } of [fixed!, vulnerable!]) {
    const { report } = await site.play('drain-hypervisor', {
      hypervisor: name,
      reason: 'fan',
      commands: [{ run: ['true'] }],
    });
    warnings.push(report?.sections?.find(({ key }) => key === 'fixes')?.items?.[0]?.facts);
  }

  expect(warnings).toEqual([undefined, { fixes: [CVE] }]);
});
