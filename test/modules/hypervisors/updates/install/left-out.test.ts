/** What `install: all` leaves out. `stray-packages.platform.ts` plays the same cases with the real apt and dnf. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Host } from '../../../../../src/core/hosts/host.ts';
import {
  findLeftOut,
  leftOutSection,
} from '../../../../../src/modules/hypervisors/updates/install/left-out.ts';
import { fetchUpdates } from '../../../../../src/modules/hypervisors/updates/install/steps/fetch-updates.ts';
import { hasRefreshedSuppliers } from '../../../../../src/modules/hypervisors/updates/package-managers/apt-archives.ts';
import type {
  HostPackages,
  PendingUpdate,
} from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import {
  selectRequired,
  selectUpdates,
  whyReleaseIsIncomplete,
} from '../../../../../src/modules/hypervisors/updates/patched/update-rules.ts';

const ALL = { install: 'all' } as const;
const PENDING: PendingUpdate[] = [
  { name: 'kernel-core' },
  { name: 'ceph-osd', isHeld: true },
  { name: 'ceph-base', skippedFor: 'lock' },
  { name: 'htop', skippedFor: 'dependency' },
  { name: 'vim' },
];
const SCOPE = { signal: new AbortController().signal, now: () => new Date(0) };

function rocky(lists: {
  pending?: PendingUpdate[];
  newRelease?: string;
  otherFailure?: string;
  refreshFailure?: string;
}): HostPackages {
  const repositories = { kind: 'known', pending: PENDING, offered: {}, listsAge: 0, ...lists } as const;
  const nothing = { kernels: [], asked: [], installed: [], unfinished: [], checks: {} };
  return { manager: 'dnf', system: 'rocky 9.7', bootId: 'boot-1', bootedAt: 1, repositories, ...nothing };
}

const namesOf = (updates: readonly PendingUpdate[]) => updates.map(({ name }) => name).toSorted();

it.each([
  [undefined, ['kernel-core', 'vim'], ['kernel-core']],
  ['9.8', ['htop', 'kernel-core', 'vim'], ['htop', 'kernel-core', 'vim']],
])('with the new release %s, selects %j and requires %j', (newRelease, selected, required) => {
  const host = rocky({ newRelease });

  expect([selectUpdates(host, ALL), selectRequired(host, ALL)].map(namesOf)).toEqual([selected, required]);
});

it.each([
  [['docker-ce', 'docker-ce-cli', 'containerd.io', 'podman'], ['docker-compose-plugin']],
  [['ceph-osd', 'ceph-base', 'ceph-common', 'librados2', 'python3-rbd'], ['vim']],
  [
    ['openvswitch-switch', 'openvswitch-common'],
    ['ceph-common', 'librbd1'],
  ],
])('leaves %j to the deployment tool and names them, but installs %j', (services, others) => {
  const pending = [...services, ...others].map((name) => ({ name }));

  for (const host of [rocky({ pending }), rocky({ pending, newRelease: '9.8' })]) {
    expect(namesOf(selectUpdates(host, ALL))).toEqual(others);
    expect(leftOutSection({ hv01: { leftOut: findLeftOut(host, ALL) } }).items).toMatchObject([
      { code: 'updates-of-deployment', facts: { hypervisors: ['hv01'], packages: services.toSorted() } },
    ]);
  }
});

it('installs a service of the deployment tool for a required fix', () => {
  const version = '5.4-1';
  const installed = [{ name: 'podman', source: 'podman', version, sourceVersion: version, installedAt: 0 }];
  const host = { ...rocky({ pending: [{ name: 'podman' }, { name: 'cri-o' }] }), installed };
  const fixes = { 'CVE-2026-1': { by: '2027-01-01', fixedIn: { 'rocky 9': { podman: '5.6-1' } } } };
  const rules = { ...ALL, fixes };

  expect(namesOf(selectUpdates(host, rules))).toEqual(['podman']);
  expect(findLeftOut(host, rules)?.services).toEqual(['cri-o']);
});

it('installs no new release while any repository cannot be read', () => {
  expect(whyReleaseIsIncomplete(rocky({ otherFailure: '404' }))).toBeUndefined();
  expect(whyReleaseIsIncomplete(rocky({ otherFailure: '404', newRelease: '9.8' }))).toContain('9.8');
});

it('names what is left out once for all hosts', () => {
  const needOf = (host: HostPackages) => ({ why: '', leftOut: findLeftOut(host, ALL) });
  const needs = {
    hv01: needOf(rocky({ otherFailure: '404' })),
    hv02: needOf(rocky({ otherFailure: '404' })),
    hv03: needOf(rocky({ refreshFailure: '503' })),
  };

  const { items } = leftOutSection(needs, [{ name: 'hv01', unfetched: ['vim'] }, { name: 'hv02' }]);

  expect(items?.map(({ text }) => text)).toEqual([
    'A hold or a missing dependency keeps back ceph-base and htop on hv01, hv02 and hv03.',
    'Nightshift could not download vim on hv01.',
    'hv01 and hv02 cannot read a repository: "404". Its packages are left out until you repair or remove it.',
    'hv03 cannot read a repository: "503". Until you repair or remove it, a host cannot be shown to be patched, and is postponed if it needs a package from there.',
  ]);
});

it('fetches every update that can be had, and fails only for a required one', async () => {
  const selected = ['linux-generic', 'a', 'b', 'c', 'd', 'e', 'f'].map((name) => ({ name, version: '2' }));
  const download = { manager: 'apt', selected, required: selected.slice(0, 1), timeoutMs: 1 } as const;
  const fetchesTheRest = async (missing: PendingUpdate[], namesFile: boolean) => {
    const host: Host = {
      async run(argv) {
        const failed = missing.find(({ name }) => argv.includes(`${name}=2`));
        if (failed === undefined) return { exit: 0, stdout: '', stderr: '' };
        const file = `${namesFile ? failed.name : 'its-dependency'}_2_all.deb`;
        return { exit: 100, stdout: '', stderr: `E: Failed to fetch copy:/srv/${file}  Failed to stat` };
      },
    };

    const result = await fetchUpdates(host, download, SCOPE);

    const available = selected.filter((update) => !missing.includes(update));
    expect(result.kind === 'failed' || [namesOf(result.updates), result.unfetched ?? []]).toEqual(
      missing.includes(selected[0]!) || [namesOf(available), namesOf(missing)],
    );
  };
  await fc.assert(fc.property(fc.subarray(selected), fc.boolean(), fetchesTheRest));
});

it.each([
  [true, 'E: Failed to fetch http://example.org/vendor/dists/noble/InRelease  403  Forbidden'],
  [true, "E: The repository 'http://example.org/vendor noble Release' no longer has a Release file."],
  [false, 'Err:2 http://example.org/ubuntu noble-updates InRelease'],
  [false, 'Err:2 http://example.org/vendor-never-read noble InRelease'],
  [false, 'Err:2 http://example.org/ubuntu-security noble InRelease'],
  [false, 'E: Could not get lock /var/lib/apt/lists/lock.'],
])('it is %s that apt has refreshed all that matters after "%s"', (isRefreshed, error) => {
  const entry = (archive: string) => ` 500 http://example.org/${archive} noble/main amd64 Packages`;
  const lines = [
    'refresh:Err:1 http://example.org/vendor noble InRelease',
    `refresh:${error}`,
    ...['ubuntu', 'ubuntu-security', 'vendor'].map((archive) => `archives:${entry(archive)}`),
    `suppliers:${entry('ubuntu')}`,
  ];

  expect(hasRefreshedSuppliers(lines.join('\n'))).toBe(isRefreshed);
});
