/** The packages whose version belongs to a site's deployment tool, and whether a host keeps updates away from them. */
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import { linesAfter } from '../../machine/probes/host-boot.ts';

/**
 * Container engines, the daemons of Ceph, and Open vSwitch. An update restarts them, with all that depends on them. Docker's
 * client, through which Kolla starts its containers, has to stay with its daemon.
 */
const DEPLOYED =
  '(docker-ce(-cli)?|docker[.]io|docker-cli|moby-(engine|cli)|containerd([.]io)?|podman|cri-o|ceph-(osd|mon|mgr|mds|radosgw)|radosgw|openvswitch(-switch(-dpdk)?|[0-9][0-9.]*)?)';

export function isDeployedService(name: string): boolean {
  return new RegExp(`^${DEPLOYED}$`).test(name);
}

/**
 * Shell script that lists those packages, and the pins, excludes and version locks. dpkg's own holds show in its status,
 * which is then not `ii`. It needs neither root nor package lists, and changes nothing.
 */
export const HOLDS_PROBE = `
if [ -e /etc/debian_version ]; then
  dpkg-query -W -f '\${db:Status-Abbrev} \${Package} \\n' | grep -E '^ii +${DEPLOYED} ' | sed 's/^ii *\\([^ ]*\\) .*/package:\\1/'
  apt-cache policy | sed -n 's/^ *\\([^ ]*\\) -> .*/held:\\1/p'
else
  rpm -qa --qf ' %{NAME} \\n' | grep -E '^ ${DEPLOYED} ' | sed 's/^ \\([^ ]*\\) .*/package:\\1/'
  cat /etc/dnf/dnf.conf /etc/yum.repos.d/*.repo | sed -n 's/^exclude[a-z]* *=/held:/p'
  cat /etc/dnf/versionlock.toml | sed -n 's/^ *name *= *"\\(.*\\)"/held:\\1/p'
  cat /dev/null $(cat /etc/dnf/plugins/versionlock.conf | sed -n 's/^locklist *= *//p') | sed -n 's/^\\([^#!].*\\)-[0-9]*:.*/held:\\1/p'
fi 2>/dev/null`;

export function listUnheld(stdout: string): string[] {
  const patterns = linesAfter('held:', stdout).flatMap((line) => line.split(/[\s,]+/));
  return linesAfter('package:', stdout).filter(
    (name) => !patterns.some((pattern) => matchesWildcard(name, pattern)),
  );
}
