/** The services on a host that other hosts depend on. Their processes are visible even if they run in containers. */
import { SERVICE_PROCESSES, type ServiceProcess } from '../../names/service-processes.ts';

/** A Ceph daemon that is down has no process, but packages, cephadm and ceph-ansible leave its unit enabled. */
const UNITS: readonly (readonly [unit: RegExp, process: ServiceProcess])[] = [
  [/^ceph-osd@|^ceph-volume@|@osd\./, 'ceph-osd'],
  [/^ceph-mon@|@mon\./, 'ceph-mon'],
];

/** Shell script that lists the processes and units. Changes nothing. */
export const SERVICE_PROBE = `
grep -sH . /proc/[0-9]*/comm | grep -aE '/comm:(${SERVICE_PROCESSES.join('|')})$' | sed 's/^.*:/service:/'
printf 'ceph_unit:%s\\n' /etc/systemd/system/*.wants/ceph*.service /run/systemd/system/*.wants/ceph*.service`;

/** Parses the probe's output, which may contain other lines. */
export function parseServices(stdout: string): ServiceProcess[] {
  const units = [...stdout.matchAll(/^ceph_unit:.*\/(.*)$/gm)].map(([, unit = '']) => unit);
  const enabled = UNITS.flatMap(([pattern, name]) =>
    units.some((unit) => pattern.test(unit)) ? [name] : [],
  );
  return SERVICE_PROCESSES.filter((name) => countProcesses(stdout, name) > 0 || enabled.includes(name));
}

/** How many processes of a service are running, according to the probe's output. */
export function countProcesses(stdout: string, name: ServiceProcess): number {
  return stdout.split('\n').filter((line) => line === `service:${name}`).length;
}
