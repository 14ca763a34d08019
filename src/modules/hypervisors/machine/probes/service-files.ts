/** The files and processes by which a service that keeps data shows on a host, also while it is stopped or disabled. */

import type { ServiceFiles } from '../../names/data-finding.ts';
import { DATA_SERVICES, type DataService } from '../../names/service-processes.ts';
import { linesAfter } from './host-boot.ts';

/** The unit of a package counts, because the site may have put the data anywhere. */
const packaged = (...units: string[]): string[] =>
  units.flatMap((unit) => [`/lib/systemd/system/${unit}.service`, `/etc/systemd/system/${unit}.service`]);

/** Only root can see the volumes of containers, so Kolla's configuration and unit stand for them. */
const inKolla = (service: string): string[] => [
  `/etc/kolla/${service}`,
  `/etc/systemd/system/kolla-${service.replaceAll('-', '_')}-container.service`,
];

/** For a package that clients have too, so that only a unit which starts at boot shows a server. */
const enabled = (...units: string[]): string[] =>
  units.map((unit) => `/etc/systemd/system/*.wants/${unit}.service`);

/** Shell patterns. `/var/lib/ceph` itself is not among them, because every client of Ceph has it. */
const PATHS: Record<DataService, readonly string[]> = {
  'ceph-osd': ['/dev/mapper/*-osd--block--*', '/var/lib/ceph/osd/*', '/var/lib/ceph/*/osd.*'],
  'ceph-mon': [
    '/var/lib/ceph/mon/*',
    '/var/lib/ceph/*/mon.*',
    '/var/lib/rook/mon-*',
    ...packaged('ceph-mon@'),
  ],
  mariadbd: ['/var/lib/mysql', ...inKolla('mariadb'), ...packaged('mariadb')],
  mysqld: packaged('mysql', 'mysqld'),
  'beam.smp': ['/var/lib/rabbitmq', ...inKolla('rabbitmq'), ...packaged('rabbitmq-server')],
  etcd: ['/var/lib/etcd', ...inKolla('etcd'), ...packaged('etcd')],
  // Its data is in etcd.
  'kube-apiserver': [],
  'cinder-volume': [
    '/dev/mapper/*-volume--*--*--*--*--*',
    ...inKolla('cinder-volume'),
    ...packaged('cinder-volume', 'openstack-cinder-volume'),
  ],
  postgres: ['/var/lib/postgresql', '/var/lib/pgsql'],
  mongod: ['/var/lib/mongodb', '/var/lib/mongo', ...packaged('mongod')],
  redis: ['/var/lib/redis', '/var/lib/valkey', ...inKolla('redis'), ...inKolla('valkey-server')],
  opensearch: [
    '/var/lib/opensearch',
    '/var/lib/elasticsearch',
    ...inKolla('opensearch'),
    ...inKolla('elasticsearch'),
  ],
  influxd: ['/var/lib/influxdb', ...inKolla('influxdb')],
  'ovn-db': [
    '/var/lib/ovn/ovn*b_db.db',
    '/etc/ovn/ovn*b_db.db',
    ...inKolla('ovn-nb-db'),
    ...inKolla('ovn-sb-db'),
  ],
  nfs: ['/etc/ganesha/ganesha.conf'],
  samba: enabled('smb', 'smbd'),
  'iscsi-target': [
    '/sys/kernel/config/target/iscsi/iqn.*',
    ...enabled('target', 'rtslib-fb-targetctl', 'tgt', 'tgtd'),
    ...inKolla('tgtd'),
  ],
  'nvme-target': ['/sys/kernel/config/nvmet/subsystems/*', '/etc/nvmet/config.json'],
  swift: ['/etc/swift/*.ring.gz', '/srv/node', ...inKolla('swift-object-server')],
  minio: packaged('minio'),
  gluster: ['/var/lib/glusterd/vols'],
  drbd: ['/etc/drbd.d/*.res', '/var/lib/linstor.d/*.res'],
};

/** The processes that no role knows, by the 15 characters that the kernel keeps of a name. They show in containers too. */
const PROCESSES = new Map<string, DataService>([
  ['postgres', 'postgres'],
  ['postmaster', 'postgres'],
  ['mongod', 'mongod'],
  ['redis-server', 'redis'],
  ['valkey-server', 'redis'],
  ['influxd', 'influxd'],
  ['ovn-northd', 'ovn-db'],
  ['nfsd', 'nfs'],
  ['ganesha.nfsd', 'nfs'],
  ['smbd', 'samba'],
  ['tgtd', 'iscsi-target'],
  ['swift-object-se', 'swift'],
  ['swift-container', 'swift'],
  ['swift-account-s', 'swift'],
  ['minio', 'minio'],
  ['glusterfsd', 'gluster'],
]);

/** A folder counts unless it is seen to be empty. */
const listPaths = (service: DataService): string => `for path in ${PATHS[service].join(' ')}; do
  if [ -e "$path" ] && [ -n "$(ls -A "$path" 2>/dev/null || echo closed)" ]; then echo "files:${service}:$path"; fi
done`;

const END = 'files=listed';

/** Shell script that needs no privileges, and changes nothing. udev also knows the OSDs that do not use LVM. */
export const SERVICE_FILES_PROBE = `
${DATA_SERVICES.filter((service) => PATHS[service].length > 0)
  .map(listPaths)
  .join('\n')}
grep -sH ID_FS_TYPE=ceph_bluestore /run/udev/data/b* | sed 's/:E:.*//' | sed 's/^/files:ceph-osd:/'
grep -sH '^ *["/]' /etc/exports /etc/exports.d/*.exports | sed 's/:.*//' | sed 's/^/files:nfs:/'
grep -sH . /proc/[0-9]*/comm | grep -aE '/comm:(${[...PROCESSES.keys()].join('|')})$' | sed 's/^.*comm:/process:/'
grep -sH . /proc/mounts
echo ${END}`;

/** The further services that are running, according to the same probe. */
export function parseDataProcesses(stdout: string): DataService[] {
  return [...new Set(linesAfter('process:', stdout).flatMap((name) => PROCESSES.get(name) ?? []))];
}

/** The first path of each service. Throws unless the probe has run to its end. */
export function parseServiceFiles(stdout: string): ServiceFiles[] {
  const lines = stdout.split('\n');
  if (!lines.includes(END)) throw new Error('the host did not list the files of its services');
  return DATA_SERVICES.flatMap((service) => {
    const prefix = `files:${service}:`;
    const path = lines.find((line) => line.startsWith(prefix))?.slice(prefix.length);
    return path === undefined ? [] : { service, path };
  });
}
