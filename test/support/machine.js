/** Programs that the tests need on this machine, and the tests that are skipped without them. */
import { isDebian, REDIS, release } from '../../src/setup/install-prerequisites.js';
import { run } from './processes.js';

/** @typedef {import('../../src/setup/install-prerequisites.js').Program} Program */

/** Whom to provide for. */
export const TEST_RUN = { name: 'The test run', run };

/** What `npm test` needs. @type {readonly Program[]} */
export const TEST_PROGRAMS = [
  REDIS,
  { any: ['sshd'], debian: 'openssh-server' },
  { any: ['ssh-keygen'], debian: 'openssh-client' },
  { any: ['openssl'], debian: 'openssl' },
];

/** What the other suites need. @type {readonly Program[]} */
export const SYSTEM_PROGRAMS = [
  ...TEST_PROGRAMS,
  { any: ['ansible-playbook'], debian: 'ansible-core' },
  { any: ['ansible-community'], debian: 'ansible' },
  { any: ['fish'], debian: 'fish' },
  { any: ['tcsh'], debian: 'tcsh' },
  { any: ['dropbear'], debian: 'dropbear-bin' },
  { any: ['busybox'], debian: 'busybox' },
  { any: ['sudo'], debian: 'sudo' },
  { any: ['pgrep'], debian: 'procps' },
  { any: ['curl'], debian: 'curl' },
  { any: ['ip'], debian: 'iproute2' },
  { any: ['python3'], debian: 'python3' },
  { any: ['/usr/lib/python3/dist-packages/pyrundeck'], debian: 'python3-pyrundeck' },
];

/**
 * Real peers of tests that are skipped, and named, where these cannot be had.
 *
 * @type {readonly Program[]}
 */
export const MONITORING_PROGRAMS = [
  { any: ['prometheus-alertmanager'], debian: 'prometheus-alertmanager' },
  { any: ['prometheus'], debian: 'prometheus' },
  { any: ['prometheus-node-exporter'], debian: 'prometheus-node-exporter' },
];

/**
 * As those before.
 *
 * @type {readonly Program[]}
 */
export const MAIL_PROGRAMS = [
  { any: ['postfix'], debian: 'postfix' },
  { any: ['dovecot'], debian: 'dovecot-imapd' },
  { any: ['/usr/lib/dovecot/lmtp'], debian: 'dovecot-lmtpd' },
];

/**
 * As those before.
 *
 * @type {readonly Program[]}
 */
export const CLUSTER_PROGRAMS = [
  { any: ['etcd'], debian: 'etcd-server' },
  { any: ['etcdctl'], debian: 'etcd-client' },
];

/**
 * As those before.
 *
 * @type {readonly Program[]}
 */
export const RPM_PROGRAMS = [
  { any: ['dnf'], debian: 'dnf' },
  { any: ['/usr/lib/python3/dist-packages/dnfpluginscore'], debian: 'dnf-plugins-core' },
  { any: ['rpmbuild'], debian: 'rpm' },
  { any: ['createrepo_c'], debian: 'createrepo-c' },
];

/** What the benchmarks need. @type {readonly Program[]} */
export const BENCH_PROGRAMS = [...SYSTEM_PROGRAMS, { any: ['clush'], debian: 'clustershell' }];

/** The lab installs what else it needs by itself. @type {readonly Program[]} */
export const LAB_PROGRAMS = [...SYSTEM_PROGRAMS, { any: ['/usr/bin/python3'], debian: 'python3' }];

/** Without it, the browser tests of the console are skipped. */
export const CHROMIUM = { any: ['/usr/bin/chromium'], debian: 'chromium' };

/** Why a real OpenStack cannot be brought up here; undefined if it can. */
export function whyNoLab() {
  if (!isDebian() || release('VERSION_ID') !== '12')
    return `The lab is made of Debian 12's OpenStack packages, and this is ${release('PRETTY_NAME') || process.platform}.`;
  if (process.getuid?.() !== 0)
    return 'The lab needs root: its hypervisors are namespaces with an sshd each.';
  return undefined;
}
