/** The states of a hypervisor with regard to a required fix, and the findings that lead to each. */

import type { EpochMs } from '../../../common/time/instant.ts';

/** The worst first. */
export const FIX_STATES = [
  'not-available',
  'unknown',
  'needs-update',
  'needs-reboot',
  'mitigated',
  'fixed',
  'not-affected',
] as const;
export type FixState = (typeof FIX_STATES)[number];

const STATE_OF_FINDING = {
  active: 'fixed',
  'not-installed': 'not-affected',
  installed: 'needs-reboot',
  'old-processes': 'needs-reboot',
  'old-image': 'needs-update',
  'no-microcode': 'needs-update',
  'new-release': 'needs-update',
  pending: 'needs-update',
  'old-snapshot': 'needs-update',
  'held-back': 'needs-update',
  'not-next-kernel': 'needs-update',
  'not-offered': 'not-available',
  'bad-kernel': 'not-available',
  'not-checked': 'unknown',
  'no-packages': 'unknown',
  'no-answer': 'unknown',
  'too-old': 'unknown',
  'unlisted-system': 'unknown',
  'unlisted-series': 'unknown',
  'older-series': 'unknown',
  'foreign-kernel': 'unknown',
  'unknown-package': 'unknown',
  'other-source': 'unknown',
  'incomplete-version': 'unknown',
  'in-container': 'unknown',
  unfinished: 'unknown',
  'old-lists': 'unknown',
  'no-lists': 'unknown',
} as const satisfies Readonly<Record<string, FixState>>;

export type FindingKind = keyof typeof STATE_OF_FINDING;

/** What was found about one package of a fix, or about the host as a whole. */
export type FixFinding = {
  readonly kind: FindingKind;
  readonly package?: string;
  /** The version that is in effect, if that is known. */
  readonly running?: string;
  readonly required?: string;
  /** The version that is installed, or the newest one on offer. */
  readonly other?: string;
  /** The release of the running kernel, as `uname -r` prints it. */
  readonly runningRelease?: string;
  /** The release of the kernel that has the fix. */
  readonly kernel?: string;
  /** On a host with libvirt in a container: which of the two was examined. */
  readonly place?: 'host' | 'container';
  /** What another program reported, or a name or a number that the finding is about. */
  readonly detail?: string;
  /** A reboot has failed since the last answer, so the host may be running any kernel. */
  readonly afterReboot?: boolean;
};

export type FixVerdict = {
  readonly state: FixState;
  /** One for each package, the worst first. */
  readonly findings: readonly [FixFinding, ...FixFinding[]];
  /** Absent if there is no check for a mitigation, or if it could not be run. */
  readonly isMitigated?: boolean;
  /** When the findings were last observed, if the host has since moved to a newer series. */
  readonly provenAt?: EpochMs;
};

export function stateOfFinding({ kind }: FixFinding): FixState {
  return STATE_OF_FINDING[kind];
}

export function isProtected(state: FixState): boolean {
  return state === 'fixed' || state === 'mitigated' || state === 'not-affected';
}

/** How a reboot of the hypervisor brings a fix about. */
export type Remedy = 'reboot' | 'install' | 'snapshot' | 'mitigate';
