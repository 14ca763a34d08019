/**
 * The files of config/policy against the real rules of each OpenStack release. OPENSTACK_SOURCES names a folder with git
 * clones of nova, placement, keystone, neutron and neutron-lib.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { installPrograms } from '../../../src/setup/install-prerequisites.js';
import { TEST_RUN } from '../../support/machine.js';

const SOURCES = process.env.OPENSTACK_SOURCES ?? '';
const RELEASES = ['zed', '2023.1', '2023.2', '2024.1', '2024.2', '2025.1', '2025.2', '2026.1'];
/** The major version of each service in Zed. It rises by one with each release. */
const ZED = { nova: 26, placement: 8, keystone: 22, neutron: 21 };
const RULE_FOLDERS = {
  nova: 'nova/policies',
  placement: 'placement/policies',
  keystone: 'keystone/common/policies',
  neutron: 'neutron/conf/policies',
};
const [READER, DRAINER] = ['nightshift-reader', 'nightshift-drainer'];

type Service = keyof typeof ZED;
type User = { roles: string; scope: string; has: string[]; gains: string[]; loses: string[] };
type Rights = Record<'old' | 'new', User[]>;

/** The first and the latest version of a release, because stable branches change rules too. */
function listVersions(service: Service, release: string): string[] {
  const major = ZED[service] + RELEASES.indexOf(release);
  const args = ['-C', join(SOURCES, service), 'tag', '--list', '--sort=version:refname', `${major}.*`];
  const tags = execFileSync('git', args, { encoding: 'utf8' }).match(/^[\d.]+$/gm) ?? [];
  return [...new Set([`${major}.0.0`, ...tags.slice(-1)])];
}

function evaluate(service: Service, version: string, files: readonly string[]): Rights {
  const folder = mkdtempSync(join(tmpdir(), 'nightshift-policy-'));
  const unpack = (repository: string, revision: string, path: string) => {
    const input = execFileSync('git', ['-C', join(SOURCES, repository), 'archive', revision, path]);
    execFileSync('tar', ['-x', '-C', folder], { input });
  };
  try {
    unpack(service, version, RULE_FOLDERS[service]);
    if (service === 'neutron') unpack('neutron-lib', 'HEAD', 'neutron_lib/policy');
    const script = join(import.meta.dirname, 'support/policy-rights.py');
    const args = [script, folder, service, ...files.map(pathOfPolicy)];
    return JSON.parse(execFileSync('/usr/bin/python3', args, { encoding: 'utf8', maxBuffer: 2 ** 26 }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function pathOfPolicy(name: string): string {
  return join(import.meta.dirname, `../../../config/policy/${name}.yaml`);
}

/** The APIs for which a file names the role in an alternative of their rule. */
function listGranted(file: string, role: string): string[] {
  const rules: Record<string, string> = parse(readFileSync(pathOfPolicy(file), 'utf8'));
  return Object.entries(rules)
    .filter(([, rule]) => rule.endsWith(' or rule:nightshift_reads') || rule.endsWith(` or role:${role}`))
    .map(([name]) => name);
}

function expectOnlyOurRolesChange(users: readonly User[], files: readonly string[], alsoRead: RegExp): void {
  const others = users.filter(({ roles }) => roles !== READER && roles !== DRAINER);
  const changed = others.filter(({ gains, loses }) => gains.length + loses.length > 0);
  expect(changed.map(({ roles, scope, gains, loses }) => ({ roles, scope, gains, loses }))).toEqual([]);

  const existing = new Set(users.flatMap(({ has }) => has));
  for (const role of [READER, DRAINER]) {
    const { has, gains } = users.find(({ roles, scope }) => roles === role && scope === 'project')!;
    const granted = files.flatMap((file) => listGranted(file, role));
    const needed = granted.map((rule) => `${rule} other`).filter((right) => existing.has(right));
    expect(needed).not.toEqual([]);
    expect(has).toEqual(expect.arrayContaining(needed));
    expect(has).not.toContain('os_compute_api:servers:delete own');
    const unlisted = gains.filter((right) => !granted.includes(right.split(' ')[0]!));
    expect(unlisted.filter((right) => !alsoRead.test(right))).toEqual([]);
  }
}

const NOTHING = /^$/;
/** With Nova's old defaults, these read-only APIs trust the flag is_admin. The guide names them. */
const READ_WITH_OLD_DEFAULTS = /:(os-server-shares:show|os-tenant-networks:(list|show)) /;

beforeAll(() => installPrograms([{ any: ['oslopolicy-checker'], debian: 'python3-oslo.policy' }], TEST_RUN));

describe.skipIf(SOURCES === '').each(RELEASES)('the policy files on OpenStack %s', (release) => {
  it.each(['nova', 'placement', 'keystone', 'neutron'] as const)(
    "give Nightshift's roles their rights in %s, and change no other role",
    (service) => {
      for (const version of listVersions(service, release)) {
        const rights = evaluate(service, version, [service]);

        expectOnlyOurRolesChange(rights.new, [service], NOTHING);
        expectOnlyOurRolesChange(rights.old, [service], READ_WITH_OLD_DEFAULTS);
      }
    },
  );
});

describe.skipIf(SOURCES === '')("the policy files with Neutron's new defaults", () => {
  it.each(RELEASES.slice(RELEASES.indexOf('2024.1')))(
    'let the drainer read ports on OpenStack %s, and change no other role',
    (release) => {
      const files = ['neutron', 'neutron-drainer'];
      for (const version of listVersions('neutron', release))
        expectOnlyOurRolesChange(evaluate('neutron', version, files).new, files, NOTHING);
    },
  );
});
