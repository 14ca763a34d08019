/** The file systems and containers of a host that belong neither to its system nor to Nova, and so may hold anybody's data. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import type { Containers } from '../../names/data-finding.ts';
import type { DataService } from '../../names/service-processes.ts';
import { linesAfter, parseLines } from './host-boot.ts';
import { AS_ROOT, NO_SUDO_RULE } from './libvirt-places.ts';

type Run = (argv: readonly string[]) => Promise<CommandResult>;

const OF_SYSTEM = /^\/(|boot|boot\/efi|efi|etc|home|sysroot|tmp|usr|var|var\/(cache|crash|tmp|log(\/.*)?))$/;
const OF_NOVA = /^\/var\/lib\/(containerd|containers|docker|libvirt|nova)(\/|$)/;
/** These devices are on other machines, or are files of another file system. */
const NOT_A_DISK = /^\/dev\/(loop|nbd|rbd|sr|zram)/;

/** The mount points of further local file systems, from the lines `/proc/mounts:…` of a probe. */
export function listOtherMounts(stdout: string): string[] {
  const mounts = linesAfter('/proc/mounts:', stdout).flatMap((line) => {
    const [device = '', escaped = '', type] = line.split(' ');
    const path = escaped.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCodePoint(Number.parseInt(octal, 8)),
    );
    return (device.startsWith('/dev/') && !NOT_A_DISK.test(device)) || type === 'zfs' ? { device, path } : [];
  });
  // A device may be mounted in several places.
  return [...Map.groupBy(mounts, ({ device }) => device).values()].flatMap((places) =>
    places.some(({ path }) => OF_SYSTEM.test(path) || OF_NOVA.test(path)) ? [] : places[0]!.path,
  );
}

/** A folder counts unless it is seen to be empty. */
export async function selectFilled(run: Run, paths: readonly string[]): Promise<string[]> {
  const filled: string[] = [];
  for (const path of paths) {
    const { exit, stdout } = await run(['ls', '-A', path]);
    if (exit !== 0 || !['', 'lost+found'].includes(stdout.trim())) filled.push(path);
  }
  return filled;
}

const ENGINES = ['docker', 'podman'];
const LIST_CONTAINERS = 'ps --all --format {{.Names}}';

/** Only root can see stopped containers. */
const CONTAINERS_PROBE = `
for engine in ${ENGINES.join(' ')}; do
  if command -v "$engine" >/dev/null 2>&1; then
    names=$(${AS_ROOT} "$engine" ps --all --format '{{.Names}}'); echo "$engine=$?"
    printf '%s\\n' "$names" | sed 's/^/container:/'
  fi
done
echo containers=listed`;

/** Throws unless the probe has run to its end. */
export async function askContainers(run: Run): Promise<Containers> {
  const { stdout } = await run(['sh', '-c', CONTAINERS_PROBE]);
  const fields = parseLines(stdout);
  if (fields.get('containers') !== 'listed') throw new Error('the host did not list its containers');
  const engine = ENGINES.find((name) => (fields.get(name) ?? '0') !== '0');
  if (engine === undefined)
    return { kind: 'listed', names: linesAfter('container:', stdout).filter(Boolean) };
  const lacksRule = fields.get(engine) === String(NO_SUDO_RULE);
  return { kind: 'unlisted-containers', command: `${engine} ${LIST_CONTAINERS}`, lacksRule };
}

/** What Kolla, its relatives and cephadm put on a compute node. None of them keeps data of its own. */
const OF_COMPUTE_NODE = [
  /^nova_(compute|compute_init|libvirt|ssh|migration_target|virt\w+)$/,
  /^neutron_\w*agent$|^ovn_(controller|\w*agent)$|^openvswitch_(db|vswitchd)$|^ovsdpdk_(db|vswitchd)$/,
  /^(iscsid|multipathd|cron|logrotate_crond|fluentd|kolla_toolbox|collectd|telegraf|chrony|frr|hacluster_pacemaker_remote)$/,
  /^(ceilometer_(agent_)?(compute|ipmi)|masakari_\w*monitor|(prometheus_)?cadvisor|\w+_exporter)$/,
  /^ceph-[0-9a-f-]{36}-(crash|node-exporter|ceph-exporter|promtail)-/,
];

const OF_SERVICE: readonly (readonly [RegExp, DataService])[] = [
  [/^ceph-([0-9a-f-]{36}-)?osd[-.]/, 'ceph-osd'],
  [/^ceph-([0-9a-f-]{36}-)?mon[-.]/, 'ceph-mon'],
  [/^cinder_volume$/, 'cinder-volume'],
  [/^mariadb$/, 'mariadbd'],
  [/^rabbitmq$/, 'beam.smp'],
  [/^etcd$/, 'etcd'],
  [/^tgtd$/, 'iscsi-target'],
];

/** The containers that may hold data, apart from those of the `settled` services. */
export function selectOtherContainers(names: readonly string[], settled: readonly string[]): string[] {
  return names.filter(
    (name) =>
      !OF_COMPUTE_NODE.some((pattern) => pattern.test(name)) &&
      !OF_SERVICE.some(([pattern, service]) => pattern.test(name) && settled.includes(service)),
  );
}
