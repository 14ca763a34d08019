/** The files that show a stopped service, as a real shell without privileges finds them. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  parseServiceFiles,
  SERVICE_FILES_PROBE,
} from '../../../../../src/modules/hypervisors/machine/probes/service-files.ts';

const ID = '0b85987d--350c--4faa--91bd--357a213c7eae';
const CONTENTS: Record<string, string> = {
  'etc/exports': '# /srv/homes  hostname1(rw,sync)\n',
  'etc/exports.d/nova.exports': '/srv/nova 10.0.0.0/8(rw)\n',
};
const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

/** A path that ends with a slash is an empty folder. The probe cannot read the folder `closed`. */
function probe(paths: readonly string[], closed?: string): string[] {
  const root = mkdtempSync(join(tmpdir(), 'ns-service-files-'));
  chmodSync(root, 0o755);
  for (const path of paths) {
    mkdirSync(join(root, path.endsWith('/') ? path : dirname(path)), { recursive: true });
    if (!path.endsWith('/'))
      writeFileSync(join(root, path), CONTENTS[path] ?? 'E:ID_FS_TYPE=ceph_bluestore\n');
  }
  if (closed !== undefined) chmodSync(join(root, closed), 0);
  onTestFinished(() => {
    if (closed !== undefined) chmodSync(join(root, closed), 0o700);
    rmSync(root, { recursive: true });
  });
  const script = SERVICE_FILES_PROBE.replaceAll(/ \/(dev|etc|lib|run|srv|sys|var)\//g, ` ${root}/$1/`);
  const stdout = execFileSync('sh', ['-c', script], { ...NOBODY, cwd: root, encoding: 'utf8' });
  return parseServiceFiles(stdout).map(({ service }) => service);
}

it.each([
  ['var/lib/mysql/ibdata1', 'mariadbd'],
  ['etc/kolla/mariadb/config.json', 'mariadbd'],
  ['lib/systemd/system/mysqld.service', 'mysqld'],
  ['var/lib/postgresql/17/main/PG_VERSION', 'postgres'],
  ['var/lib/rabbitmq/.erlang.cookie', 'beam.smp'],
  ['var/lib/etcd/member/snap/db', 'etcd'],
  ['etc/systemd/system/kolla-cinder_volume-container.service', 'cinder-volume'],
  [`dev/mapper/cinder--volumes-volume--${ID}`, 'cinder-volume'],
  [`dev/mapper/ceph--${ID}-osd--block--${ID}`, 'ceph-osd'],
  ['run/udev/data/b8:16', 'ceph-osd'],
  ['etc/exports.d/nova.exports', 'nfs'],
  ['etc/systemd/system/multi-user.target.wants/target.service', 'iscsi-target'],
  ['etc/swift/object.ring.gz', 'swift'],
  ['etc/systemd/system/kolla-ovn_sb_db-container.service', 'ovn-db'],
  ['etc/drbd.d/r0.res', 'drbd'],
  ['var/lib/mongodb/WiredTiger', 'mongod'],
  ['var/lib/rook/mon-a/data/keyring', 'ceph-mon'],
])('takes /%s for the data of %s', (path, service) => {
  expect(probe([path])).toEqual([service]);
});

it('finds nothing on a compute node that is a client of Ceph, and has an empty folder left by a package', () => {
  const paths = [
    'etc/kolla/nova-compute/config.json',
    'dev/mapper/vg0-root',
    'etc/exports',
    'etc/drbd.d/global_common.conf',
    'var/lib/ceph/',
    'var/lib/mysql/',
  ];

  expect(probe(paths, 'var/lib/ceph')).toEqual([]);
});

it('does not take a folder that it cannot read for an empty one', () => {
  expect(probe(['var/lib/mysql/'], 'var/lib/mysql')).toEqual(['mariadbd']);
});

it('does not take an answer that was cut off for a host without data', () => {
  expect(() => parseServiceFiles('')).toThrow('did not list');
});
