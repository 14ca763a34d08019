/** With `install: all`, no package that the rule does not cover keeps a host from its kernel. */

import { describe, expect, it } from 'vitest';
import { askPackagesOf } from '../../support/package-contract.ts';
import { AptRoot, type Built, DnfRoot } from '../../support/package-roots.ts';
import { sectionItems } from '../../support/report-sections.ts';
import { STARTER_OPTIONS as INIT } from '../../support/starter-options.ts';
import {
  openPackageHost,
  provideRoot,
  rockyKernel,
  rollAsMember,
  ubuntuKernel,
} from './support/package-host.ts';

type PackageHost = Awaited<ReturnType<typeof openPackageHost>>;

const ROCKY = {
  system: 'rocky 9.7',
  old: [rockyKernel('5.14.0-611.5.1.el9_7')],
  next: [rockyKernel('5.14.0-611.9.1.el9_7')],
};
const UBUNTU = { system: 'ubuntu 24.04', old: ubuntuKernel(31), next: ubuntuKernel(35) };
const BROKEN_HTOP = { name: 'htop', version: '2-1', depends: 'libmissing' };

const plain = (version: string, ...names: string[]): Built[] => names.map((name) => ({ name, version }));
const ceph = (version: string): Built[] => [
  { name: 'ceph-osd', version, depends: `ceph-base = ${version}` },
  { name: 'ceph-base', version, depends: `librados2 = ${version}` },
  { name: 'librados2', version },
];

/** Does a dry run and then a night, and returns the result on which they agree. */
async function night(host: PackageHost): Promise<string> {
  const predicted = await host.predict(undefined, INIT);
  expect(await host.patch(undefined, INIT)).toBe(predicted);
  return predicted;
}

/** The packages that have reached version 2. */
async function listUpdated({ mirror, asRoot }: PackageHost): Promise<string[]> {
  const listing = await asRoot(
    mirror instanceof AptRoot ? 'dpkg-query -W' : "rpm -qa --qf '%{NAME} %{EVR}\\n'",
  );
  return (listing.match(/^\S+(?=\s(?:\d:)?2-1$)/gm) ?? []).toSorted();
}

/** The host's own lists get to know a vendor's repository with these packages, which then vanishes. */
async function addVanishedRepository({ mirror, asRoot }: PackageHost, packages: Built[]): Promise<void> {
  using vendor = mirror instanceof AptRoot ? new AptRoot() : new DnfRoot();
  vendor.publish(...packages);
  mirror.shell(`cp -r ${vendor.repository} srv/repository/vendor`);
  await asRoot(
    mirror instanceof AptRoot
      ? "echo 'deb [trusted=yes] copy:/srv/repository/vendor ./' >>/etc/apt/sources.list; apt-get update"
      : `printf '[a-vendor]\\nname=Vendor\\nbaseurl=file:///srv/repository/vendor\\ngpgcheck=0\\nskip_if_unavailable=0\\n' >/etc/yum.repos.d/a.repo
        dnf makecache`,
  );
  mirror.shell('rm -r srv/repository/vendor');
}

describe.skipIf(process.getuid?.() !== 0 || !DnfRoot.isInstalled).each([
  { programs: "this machine's programs", root: () => '/' },
  { programs: 'apt 3 and dnf 5', root: () => provideRoot('package-host', 'make-package-root') },
])('with $programs', ({ root }) => {
  it('keeps a version lock, and leaves out what depends on it or lacks a library', async () => {
    const installed = [...ROCKY.old, ...ceph('2:1-1'), ...plain('1-1', 'htop', 'vim')];
    const host = await openPackageHost(root(), ROCKY.system, installed);
    await host.asRoot(
      "dnf versionlock add ceph-osd; printf 'best=True\\nassumeyes=True\\n' >>/etc/dnf/dnf.conf",
    );
    host.mirror.publish(...ROCKY.next, ...ceph('2:2-1'), BROKEN_HTOP, ...plain('2:2-1', 'vim'));

    expect(await host.predict(undefined, INIT)).toBe('rebooted');
    expect(await listUpdated(host)).toEqual([]);
    expect(await host.patch(undefined, INIT)).toBe('rebooted');

    expect(await listUpdated(host)).toEqual(['vim']);
    expect(await host.asRoot('uname -r; dnf versionlock list')).toMatch(/611\.9\.1.*ceph-osd/s);
  });

  it('installs a new release completely or not at all, apart from what a lock keeps back', async () => {
    const host = await openPackageHost(root(), ROCKY.system, [
      ...ROCKY.old,
      ...ceph('1-1'),
      ...plain('1-1', 'htop'),
    ]);
    await host.asRoot('dnf versionlock add ceph-osd');
    host.mirror.publish(rockyKernel('5.14.0-687.24.1.el9_8'), ...ceph('2-1'), BROKEN_HTOP);
    expect(await night(host)).toMatch(/^before the drain: .*nothing provides libmissing/);

    host.mirror.publish(...plain('1-1', 'libmissing'));
    await addVanishedRepository(host, plain('1-1', 'tool'));
    expect(await host.patch(undefined, INIT)).toMatch(/^before the drain: .*only a part of release 9.8/);

    await host.asRoot('rm /etc/yum.repos.d/a.repo');
    expect(await night(host)).toBe('rebooted');
    expect(await listUpdated(host)).toEqual(['htop']);
  });

  describe.each([UBUNTU, ROCKY])('on $system', ({ system, old, next }) => {
    const open = () =>
      openPackageHost(root(), system, [...old, ...plain('1-1', 'htop', 'tool', 'vim', 'libvirt')]);
    const expectFailure = async ({ user }: PackageHost, field: string) => {
      for (const refresh of ['private', true] as const)
        expect(await askPackagesOf(user, { names: [], checks: [], refresh })).toMatchObject({
          packages: { repositories: { [field]: expect.stringContaining('vendor') } },
        });
    };

    it('loses only the packages of a vanished repository, and one whose file is missing', async () => {
      const host = await open();
      await addVanishedRepository(host, plain('2-1', 'tool'));
      host.mirror.publish(...next, ...plain('2-1', 'htop', 'vim'));
      host.mirror.shell("find srv/repository -name 'htop?2*' -delete");

      expect(await night(host)).toBe('rebooted');

      expect(await listUpdated(host)).toEqual(['vim']);
      expect(await host.asRoot('uname -r')).toMatch(/611\.9\.1|-35-/);
      await expectFailure(host, 'otherFailure');
    });

    it('loses only the same packages as a member of a cluster', async () => {
      const host = await open();
      await addVanishedRepository(host, plain('2-1', 'tool'));
      host.mirror.publish(...plain('2-1', 'htop', 'vim'));
      host.mirror.shell("find srv/repository -name 'htop?2*' -delete");

      const { error, report } = await rollAsMember(host.user, { install: 'all' });

      expect([error, await listUpdated(host), sectionItems(report, 'skipped')]).toEqual([
        undefined,
        ['vim'],
        [],
      ]);
      expect(sectionItems(report, 'leftOut').join()).toMatch(/not download htop.*cannot read a repository/);
    });

    it('cannot be called patched if the vanished repository supplies a covered package', async () => {
      const host = await open();
      await addVanishedRepository(host, plain('1-1', 'libvirt'));

      await expectFailure(host, 'refreshFailure');
    });
  });

  it("leaves apt's marks and holds as they were", async () => {
    const names = ['docker-ce', 'libssl3', 'vim'];
    const host = await openPackageHost(root(), UBUNTU.system, [...UBUNTU.old, ...plain('1-1', ...names)]);
    await host.asRoot('apt-mark auto libssl3; apt-mark hold docker-ce');
    const readMarks = () => host.asRoot('apt-mark showmanual; apt-mark showhold');
    const before = await readMarks();
    host.mirror.publish(...UBUNTU.next, ...plain('2-1', ...names));

    expect(await night(host)).toBe('rebooted');

    expect([await listUpdated(host), await readMarks()]).toEqual([['libssl3', 'vim'], before]);
  });
});
