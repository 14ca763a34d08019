import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  parseServices,
  SERVICE_PROBE,
} from '../../../../../src/modules/hypervisors/machine/probes/service-probe.ts';

const FSID = 'c0abc7c1-7669-4ef9-8b7c-1dbaed9782d7';

/** Runs the probe in a real shell, on a file tree with these processes and enabled units. */
function probe(processes: readonly string[], units: readonly string[]): string[] {
  const root = mkdtempSync(join(tmpdir(), 'ns-services-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const files = [
    ...processes.map((name, index) => [`proc/${index + 1}/comm`, `${name}\n`] as const),
    ...units.map((path) => [path, ''] as const),
  ];
  for (const [path, text] of files) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const script = SERVICE_PROBE.replaceAll(/ \/(proc|etc|run)\//g, ` ${root}/$1/`);
  return parseServices(execFileSync('sh', ['-c', script], { encoding: 'utf8' }));
}

it.each<[string, string[], string[], string[]]>([
  ['a dedicated compute node', ['systemd', 'nova-compute', 'ceph-crash', 'mysqlrouter', 'etcdctl'], [], []],
  ['a Ceph client', ['systemd'], ['etc/systemd/system/ceph.target.wants/ceph-crash.service'], []],
  [
    'a hyperconverged host',
    ['ceph-osd', 'ceph-osd', 'beam.smp', 'mariadbd'],
    [],
    ['ceph-osd', 'mariadbd', 'beam.smp'],
  ],
  [
    'a host with a stopped OSD installed from packages',
    [],
    ['run/systemd/system/ceph-osd.target.wants/ceph-osd@3.service'],
    ['ceph-osd'],
  ],
  [
    'a host with a stopped monitor managed by cephadm',
    [],
    [`etc/systemd/system/ceph-${FSID}.target.wants/ceph-${FSID}@mon.hv1.service`],
    ['ceph-mon'],
  ],
])('detects the services on %s', (_, processes, units, services) => {
  expect(probe(processes, units)).toEqual(services);
});
