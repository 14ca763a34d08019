/** Exports of Wazuh, Trivy and Grype, which compare the installed packages with advisories. */
import type { Layout } from './layout.ts';

const SYSTEM_PACKAGES = ['deb', 'rpm', 'apk', 'alpm', 'pacman'];
/** Wazuh's conditions for a package whose vendor has published no fixed version. */
const UNFIXED = ['Package unfixed', 'Package default status'];
const NOT_ZERO = ['1*', '2*', '3*', '4*', '5*', '6*', '7*', '8*', '9*'];

const TRIVY = {
  filePerMachine: true,
  listsClean: true,
  id: 'VulnerabilityID',
  rating: 'Severity',
  package: 'PkgName',
  installed: 'InstalledVersion',
  fixed: 'FixedVersion',
  advisedAt: 'PublishedDate',
  url: 'PrimaryURL',
  // Trivy's status `fixed` means that a fix exists, not that it is installed.
  skip: { Status: ['not_affected'] },
  noFix: { FixedVersion: [''] },
  systemPackage: { Class: ['os-pkgs'] },
};

export const PACKAGE_SCANNERS: readonly Layout[] = [
  // Wazuh's times say when a finding first appeared, not when the machine last reported.
  {
    name: 'Wazuh indexer JSON',
    has: ['hits/hits'],
    machines: 'hits/hits/_source',
    total: 'hits/total/value',
    unfinished: { timed_out: ['true'], 'hits/total/relation': ['gte'], '_shards/failed': NOT_ZERO },
    host: 'agent/name',
    os: 'host/os/full',
    kernel: 'host/os/kernel',
    id: 'vulnerability/id',
    rating: 'vulnerability/severity',
    score: 'vulnerability/score/base',
    package: 'package/name',
    installed: 'package/version',
    advisedAt: 'vulnerability/published_at',
    noFix: { 'vulnerability/scanner/condition': UNFIXED },
    systemPackage: { 'package/type': SYSTEM_PACKAGES },
  },
  {
    name: 'Wazuh 4.7 JSON',
    has: ['data/affected_items'],
    machines: 'data/affected_items',
    total: 'data/total_affected_items',
    unfinished: { 'data/total_failed_items': NOT_ZERO },
    filePerMachine: true,
    // An agent that was never scanned has an empty list, too.
    examined: { cve: ['?*'] },
    host: 'agent_name',
    addresses: 'agent_ip',
    id: 'cve',
    rating: 'severity',
    score: 'cvss3_score',
    package: 'name',
    installed: 'version',
    advisedAt: 'published',
    skip: { status: ['OBSOLETE'] },
    noFix: { condition: UNFIXED },
    systemPackage: { type: ['PACKAGE', 'OS'] },
  },
  {
    name: 'Trivy JSON',
    has: ['SchemaVersion', 'ArtifactType'],
    findings: 'Results/Vulnerabilities',
    os: '{Metadata/OS/Family} {Metadata/OS/Name}',
    lastReport: 'CreatedAt',
    // Trivy also writes a report, and exits with 0, if it finds no operating system.
    examined: { 'Results/Class': ['os-pkgs'] },
    endOfLife: { 'Metadata/OS/EOSL': ['true'] },
    ...TRIVY,
  },
  {
    name: 'Trivy JSON before 0.20',
    has: ['Target', 'Vulnerabilities'],
    findings: 'Vulnerabilities',
    // The target of the operating system is written as `NAME (debian 10.3)`.
    examined: { Target: ['* (*)'] },
    ...TRIVY,
  },
  {
    name: 'Grype JSON',
    has: ['matches'],
    findings: 'matches',
    filePerMachine: true,
    os: '{distro/name} {distro/version}',
    lastReport: 'descriptor/timestamp',
    examined: { 'distro/name': ['?*'] },
    listsClean: true,
    endOfLife: { 'alertsByPackage/alerts/type': ['distro-eol'] },
    cve: ['vulnerability/id', 'relatedVulnerabilities/id'],
    id: 'vulnerability/id',
    rating: 'vulnerability/severity',
    score: 'vulnerability/cvss/metrics/baseScore',
    package: 'artifact/name',
    installed: 'artifact/version',
    fixed: 'vulnerability/fix/versions',
    url: 'vulnerability/dataSource',
    noFix: { 'vulnerability/fix/state': ['not-fixed', 'wont-fix'] },
    systemPackage: { 'artifact/type': SYSTEM_PACKAGES },
  },
];
