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

/** The small tools that the scripts of all other suites take for granted. @type {readonly Program[]} */
export const SYSTEM_PROGRAMS = [
  ...TEST_PROGRAMS,
  { any: ['sudo'], debian: 'sudo' },
  { any: ['pgrep'], debian: 'procps' },
  { any: ['curl'], debian: 'curl' },
  { any: ['ip'], debian: 'iproute2' },
  { any: ['python3'], debian: 'python3' },
];

/** @typedef {Program & { readonly word: RegExp }} Peer A program that is installed only for the files that have its word. */

/** @type {readonly Peer[]} */
export const PEERS = [
  { any: ['ansible-playbook'], debian: 'ansible-core', word: /ansible/i },
  { any: ['ansible-community'], debian: 'ansible', word: /ansible/i },
  { any: ['clush'], debian: 'clustershell', word: /\bclush\b/ },
  { any: ['fish'], debian: 'fish', word: /\bfish\b/ },
  { any: ['tcsh'], debian: 'tcsh', word: /\btcsh\b/ },
  { any: ['dropbear'], debian: 'dropbear-bin', word: /dropbear/i },
  { any: ['busybox'], debian: 'busybox', word: /busybox/i },
  { any: ['/usr/lib/python3/dist-packages/pyrundeck'], debian: 'python3-pyrundeck', word: /pyrundeck/ },
];

/** @type {readonly Peer[]} */
export const CLUSTER_PROGRAMS = [
  { any: ['etcd'], debian: 'etcd-server', word: /etcd/i },
  { any: ['etcdctl'], debian: 'etcd-client', word: /etcd/i },
];

/** Their tests are skipped, and named, where they cannot be had. @type {readonly Peer[]} */
export const OPTIONAL_PEERS = [
  { any: ['prometheus-alertmanager'], debian: 'prometheus-alertmanager', word: /prometheus-alertmanager/ },
  { any: ['prometheus'], debian: 'prometheus', word: /'prometheus'|promtool/ },
  { any: ['prometheus-node-exporter'], debian: 'prometheus-node-exporter', word: /prometheus-node-exporter/ },
  { any: ['postfix'], debian: 'postfix', word: /postfix/i },
  { any: ['dovecot'], debian: 'dovecot-imapd', word: /dovecot/i },
  { any: ['/usr/lib/dovecot/lmtp'], debian: 'dovecot-lmtpd', word: /dovecot/i },
  ...CLUSTER_PROGRAMS,
  { any: ['/usr/bin/chromium'], debian: 'chromium', word: /chromium/i },
];

/** As those before, for the tests on real platforms. @type {readonly Peer[]} */
export const RPM_PROGRAMS = [
  { any: ['dnf'], debian: 'dnf' },
  { any: ['/usr/lib/python3/dist-packages/dnfpluginscore'], debian: 'dnf-plugins-core' },
  { any: ['rpmbuild'], debian: 'rpm' },
  { any: ['createrepo_c'], debian: 'createrepo-c' },
].map((program) => ({ ...program, word: /\bdnf\b|rpmbuild|build-rpm|createrepo/ }));

/** The lab installs what else it needs by itself. @type {readonly Program[]} */
export const LAB_PROGRAMS = [...SYSTEM_PROGRAMS, { any: ['/usr/bin/python3'], debian: 'python3' }];

/** Why a real OpenStack cannot be brought up here; undefined if it can. */
export function whyNoLab() {
  if (!isDebian() || release('VERSION_ID') !== '12')
    return `The lab is made of Debian 12's OpenStack packages, and this is ${release('PRETTY_NAME') || process.platform}.`;
  if (process.getuid?.() !== 0)
    return 'The lab needs root: its hypervisors are namespaces with an sshd each.';
  return undefined;
}
