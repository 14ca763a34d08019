/** The files by which a service that keeps data shows on a host, also while it is stopped or disabled. */

import type { ServiceFiles } from '../../names/data-finding.ts';
import { DATA_SERVICES, type DataService } from '../../names/service-processes.ts';

/** The unit of a package counts, because the site may have put the data anywhere. */
const packaged = (...units: string[]): string[] =>
  units.flatMap((unit) => [`/lib/systemd/system/${unit}.service`, `/etc/systemd/system/${unit}.service`]);

/** Only root can see the volumes of containers, so Kolla's configuration and unit stand for them. */
const inKolla = (service: string): string[] => [
  `/etc/kolla/${service}`,
  `/etc/systemd/system/kolla-${service.replace('-', '_')}-container.service`,
];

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
};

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
echo ${END}`;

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
