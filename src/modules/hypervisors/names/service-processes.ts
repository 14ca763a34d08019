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
