/** Words for what was found about a required fix on a host, and for the next step. They fit one host or several. */
import { asSentence } from '../../../../common/text/sentence.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { FindingKind, FixFinding, Remedy } from '../../tables/fix-verdict.ts';

interface Wording {
  readonly evidence: (finding: FixFinding & { readonly name: string }) => string;
  /** What somebody has to do, unless a reboot brings the fix about. */
  readonly next?: string;
}

const CHECK_AGAIN = 'Run reboot-hypervisors to check again; a dry run is enough.';

const WORDINGS: Readonly<Record<FindingKind, Wording>> = {
  active: {
    evidence: ({ name, running }) =>
      name === KERNEL
        ? `The kernel package ${running} is running.`
        : `The host has booted with ${name} ${running}.`,
  },
  'not-installed': { evidence: ({ name }) => `The package ${name} is not installed.` },
  installed: {
    evidence: ({ name, other, running }) =>
      name === KERNEL
        ? `The kernel package ${other} is installed, but ${running} is running.`
        : `The package ${name} ${other} was installed after the last boot.`,
  },
  pending: {
    evidence: ({ name, other }) => `The repositories have ${name} ${other}.`,
    next: 'Install the update, or set the option install of reboot-hypervisors. The option kernels must allow a new kernel.',
  },
  'held-back': {
    evidence: ({ name, other }) =>
      `The repositories have ${name} ${other}, but the package manager would not install it.`,
    next: "Remove the hold, pin or version lock, or install the kernel's metapackage.",
  },
  'not-next-kernel': {
    evidence: ({ other, detail }) => `Kernel ${other} has the fix, but the boot loader starts ${detail}.`,
    next: 'Let the boot loader start the newest kernel.',
  },
  'not-offered': {
    evidence: ({ name, other, required }) =>
      other === undefined
        ? `The repositories do not have ${name} ${required}.`
        : `The newest ${name} in the repositories is ${other}, and the fix needs ${required}.`,
    next: 'Update the mirror or select a newer snapshot, or apply a mitigation.',
  },
  'not-checked': {
    evidence: () => 'There has been no check since the fix was configured or changed.',
    next: CHECK_AGAIN,
  },
  'too-old': { evidence: () => 'The last check was more than 8 days ago.', next: CHECK_AGAIN },
  'no-answer': {
    evidence: ({ detail = '' }) => `The last check failed. ${asSentence(detail)}`,
    next: CHECK_AGAIN,
  },
  'no-packages': { evidence: ({ detail = '' }) => asSentence(detail) },
  'unlisted-system': {
    evidence: ({ detail }) => `No fixed version is configured for ${detail}.`,
    next: 'Add it to fixedIn once the distribution has published its fix, or apply a mitigation.',
  },
  'unlisted-series': {
    evidence: ({ running, detail }) =>
      `Kernel ${running} is running, and no fixed version is configured for its series, ${detail}.`,
    next: 'Add a version of that series to fixedIn.',
  },
  'foreign-kernel': {
    evidence: () => 'The running kernel does not name the version of its package.',
    next: 'For a kernel of your own, configure a check under mitigation.',
  },
  'unknown-package': {
    evidence: ({ name }) => `The package manager knows no package called ${name}.`,
    next: 'Correct the name in fixedIn.',
  },
  'incomplete-version': {
    evidence: ({ name, other, required }) =>
      `The installed ${name} is ${other}, and the configured version ${required} lacks the epoch or the release.`,
    next: 'Write the full version in fixedIn.',
  },
  'in-container': {
    evidence: ({ name }) => `The host may run ${name} in a container or a snap, whose version is unknown.`,
    next: 'Configure a check under mitigation that reads the version there.',
  },
  unfinished: {
    evidence: ({ detail }) => `The installation of ${detail} has not finished.`,
    next: 'Finish the installation on the host.',
  },
  'old-lists': {
    evidence: ({ name, required, detail }) =>
      `The package lists do not have ${name} ${required}, but they are ${detail} days old.`,
    next: 'Refresh the package lists. With the option install, an armed campaign does that.',
  },
  'no-lists': {
    evidence: ({ detail }) => `It is unknown what the repositories offer, because ${detail}.`,
    next: 'Refresh the package lists. With the option install, an armed campaign does that.',
  },
};

const REMEDIES: Readonly<Record<Remedy, string>> = {
  reboot: 'The next reboot will activate the fix.',
  install: 'A campaign will install the fix when it drains the host.',
  mitigate: 'A campaign will apply the mitigation when it drains the host.',
};

export function describeFinding(finding: FixFinding): string {
  return WORDINGS[finding.kind].evidence({ ...finding, name: finding.package ?? '' });
}

export function describeNextStep({ kind }: FixFinding, remedy: Remedy | undefined): string | undefined {
  return remedy === undefined ? WORDINGS[kind].next : REMEDIES[remedy];
}
