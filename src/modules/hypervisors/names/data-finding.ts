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
  | UnlistedDomains;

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
