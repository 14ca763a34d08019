/** What shows that a hypervisor holds data, or leaves that open. Maintenances store these. */

import { formatCount, formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { DataService } from './service-processes.ts';

/** A file, folder or device that shows a service on a host, even if it is not running. */
export type ServiceFiles = { readonly service: DataService; readonly path: string };

export type DataFinding =
  | { readonly kind: 'servers'; readonly names: readonly string[] }
  /** What Placement and Nova's migrations still have on it. */
  | { readonly kind: 'records'; readonly reasons: readonly string[] }
  /** Nova's servers and migrations account for `explained` of libvirt's domains. */
  | { readonly kind: 'domains'; readonly names: readonly string[]; readonly explained: number }
  | { readonly kind: 'services'; readonly names: readonly string[] }
  | { readonly kind: 'files'; readonly found: readonly ServiceFiles[] }
  /** The mount points of local file systems with files, and the names of containers, that Nightshift does not know. */
  | { readonly kind: 'file-systems' | 'containers'; readonly names: readonly string[] }
  | UnlistedContainers
  | UnlistedDomains;

type UnlistedContainers = {
  readonly kind: 'unlisted-containers';
  readonly command: string;
  readonly lacksRule: boolean;
};

export type Containers = { readonly kind: 'listed'; readonly names: readonly string[] } | UnlistedContainers;

/** In `keeps`, this is followed by the name of a container, or by `*`. */
export const KEPT_CONTAINER = 'container:';

/** Completes "Nightshift has looked for …". */
export const LOOKED_FOR =
  'domains, Ceph, Cinder, databases, NFS, Samba, iSCSI and NVMe exports, Swift, MinIO, Gluster, DRBD, further containers and further local file systems';

/** The entries of `keeps` that release it. Empty for what concerns servers, which nothing releases. */
export function listKeepsFor(finding: DataFinding): readonly string[] {
  if (finding.kind === 'services' || finding.kind === 'file-systems') return finding.names;
  if (finding.kind === 'files') return finding.found.map(({ service }) => service);
  if (finding.kind === 'containers') return finding.names.map((name) => KEPT_CONTAINER + name);
  return finding.kind === 'unlisted-containers' ? [`${KEPT_CONTAINER}*`] : [];
}

export function isKeepable(finding: DataFinding): boolean {
  return listKeepsFor(finding).length > 0;
}

/** `option` is the path of `keeps`. */
export function adviseOnKeeps(finding: DataFinding, option: string): string {
  const first =
    finding.kind === 'unlisted-containers'
      ? 'Fix that. If no container has data to lose'
      : 'Move that data elsewhere. If your command leaves it intact, or it is not needed';
  return `${first}, add ${formatList(listKeepsFor(finding), 5)} to \`${option}\``;
}

export type UnlistedDomains =
  | { readonly kind: 'no-answer'; readonly why: string }
  /** The site has not set Nightshift up to ask libvirt. */
  | { readonly kind: 'no-access'; readonly lacks: 'sudo-rule' | 'command' };

export function describeData(finding: DataFinding): string {
  switch (finding.kind) {
    case 'servers':
      return `${formatList(finding.names, 3)} cannot be moved off the hypervisor`;
    case 'records':
      return joinClauses(...finding.reasons);
    case 'domains':
      return joinClauses(
        `libvirt has ${formatCount(finding.names.length, 'domain')} on the host, but Nova lists ${formatCount(finding.explained, 'server')} there: ${formatList(finding.names, 5)}`,
        'The disks of a server may be on this host although Nova lists it elsewhere. To find its ID, run `virsh domuuid DOMAIN` on the host',
      );
    case 'services':
      return `the host runs ${formatList(finding.names)}, whose data may be on its disks`;
    case 'files':
      return `the host has files of ${formatList(finding.found.map(({ service, path }) => `${service} (${path})`))}, whose data may be on its disks`;
    case 'file-systems':
      return `the host has files in ${formatList(finding.names, 5)}, which ${finding.names.length === 1 ? 'belongs' : 'belong'} neither to its system nor to Nova`;
    case 'containers':
      return `the host has the ${finding.names.length === 1 ? 'container' : 'containers'} ${formatList(finding.names, 5)}, whose data may be on its disks`;
    case 'unlisted-containers':
      return joinClauses(
        'Nightshift could not check whether the host has containers with data',
        finding.lacksRule
          ? `The SSH user lacks a sudo rule for \`${finding.command}\``
          : `\`${finding.command}\` has failed`,
      );
    case 'no-answer':
      return joinClauses('Nightshift could not check whether the host still holds data', finding.why);
    case 'no-access':
      return joinClauses(
        'Nightshift could not check whether libvirt still has stopped servers on the host',
        describeNoAccess(finding),
      );
  }
}

export function describeNoAccess({ lacks }: Extract<UnlistedDomains, { kind: 'no-access' }>): string {
  return lacks === 'sudo-rule'
    ? 'The SSH user lacks a sudo rule for `virsh list --all --name`. To see the rule, run `nightshift check-config --connect`'
    : 'Set the option listAllDomains of reboot-hypervisors to a command that prints all domains, including stopped ones';
}
