/** The processes on a host that other hosts may depend on. These names are stored and configured. */

export const SERVICE_PROCESSES = [
  'ceph-osd',
  'ceph-mon',
  'mariadbd',
  'mysqld',
  'beam.smp',
  'etcd',
  'kube-apiserver',
  'cinder-volume',
] as const;

export type ServiceProcess = (typeof SERVICE_PROCESSES)[number];

/** The services whose data may be on a host's disks. No role looks after the further ones. */
export const DATA_SERVICES = [
  ...SERVICE_PROCESSES,
  'postgres',
  'mongod',
  'redis',
  'opensearch',
  'influxd',
  'ovn-db',
  'nfs',
  'samba',
  'iscsi-target',
  'nvme-target',
  'swift',
  'minio',
  'gluster',
  'drbd',
] as const;

export type DataService = (typeof DATA_SERVICES)[number];
