/** Words for what was found about a required fix on a host, and for the next step. They fit one host or several. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { READ_LISTS, UPGRADE_RELEASE } from '../../obstacles/repository-advice.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { FindingKind, FixFinding, FixVerdict, Remedy } from '../../tables/fix-verdict.ts';

interface Wording {
  readonly evidence: (finding: FixFinding & { readonly name: string }) => string;
  /** What somebody has to do, unless a reboot brings the fix about. */
  readonly next?: string;
}

const CHECK_AGAIN = 'Run reboot-hypervisors to check again; a dry run is enough.';

const WORDINGS: Readonly<Record<FindingKind, Wording>> = {
  active: {
    evidence: ({ name, running, runningRelease, place }) => {
      if (name === KERNEL) return `The kernel package ${nameVersion(running, runningRelease)} is running.`;
      if (place === 'container')
        return `The libvirt container has ${name} ${running} or later, and no older one is running.`;
      const limit = place === 'host' ? ' Its containers were not examined.' : '';
      return `The host has booted with ${name} ${running}.${limit}`;
    },
  },
  'not-installed': { evidence: ({ name }) => `The package ${name} is not installed.` },
  installed: {
    evidence: ({ name, other, kernel, running, runningRelease }) =>
      name === KERNEL
        ? `The kernel package ${nameVersion(other, kernel)} is installed, but ${nameVersion(running, runningRelease)} is running.`
        : `The package ${name} ${other} was installed after the last boot.`,
  },
  pending: {
    evidence: ({ name, other, kernel }) => `The repositories have ${name} ${nameVersion(other, kernel)}.`,
    next: 'Install the update, or set the option install of reboot-hypervisors. The option kernels must allow a new kernel.',
  },
  'new-release': {
    evidence: ({ name, other, detail }) =>
      `The repositories have ${name} ${other}, as a part of release ${detail}.`,
    next: UPGRADE_RELEASE,
  },
  'old-processes': {
    evidence: ({ name, other }) =>
      `The libvirt container has ${name} ${other}, but processes from before its update are still running.`,
  },
  'old-image': {
    evidence: ({ name, other, required }) =>
      `The libvirt container has ${name} ${other}, and the fix needs ${required}.`,
    next: 'Deploy a newer image with your deployment tool. A campaign will then drain the host if its guests need that.',
  },
  'no-microcode': {
    evidence: ({ name }) => `The package ${name} is not installed, so the processor does not get the fix.`,
    next: 'Install the package. If the firmware brings the microcode, configure a check under mitigation.',
  },
  'held-back': {
    evidence: ({ name, other }) =>
      `The repositories have ${name} ${other}, but the package manager would not install it.`,
    next: "Remove the hold, pin, exclude or version lock, or install the kernel's metapackage.",
  },
  'not-next-kernel': {
    evidence: ({ other, detail }) => `Kernel ${other} has the fix, but the boot loader starts ${detail}.`,
    next: "Remove the boot loader's pin, so that it starts the newest kernel. If that kernel is already installed, first check that it has an initramfs.",
  },
  'bad-kernel': {
    evidence: ({ detail }) => `Kernel ${detail} has the fix, but it is stopped as faulty.`,
    next: 'Wait for a corrected kernel, or apply a mitigation.',
  },
  'not-offered': {
    evidence: ({ name, other, required }) =>
      other === undefined
        ? `The repositories do not have ${name} ${required}.`
        : `The newest ${name} in the repositories is ${other}, and the fix needs ${required}.`,
    next: 'Update the mirror or select a newer snapshot, or apply a mitigation.',
  },
  'old-snapshot': {
    evidence: ({ name, required, detail }) =>
      `The present snapshot does not have ${name} ${required}, and the switch to ${detail} is still to come.`,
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
    evidence: ({ name, running, detail }) =>
      `The host has ${name} ${running}, and no fixed version is configured for its series, ${detail}.`,
    next: "Add that series' fixed version to fixedIn, or its first version if the series was never affected.",
  },
  'older-series': {
    evidence: ({ name, running, required }) =>
      `The host has ${name} ${running}, which is of an older series than the fixed version ${required}.`,
    next: 'Give the host newer repositories. If its own series has a fix too, add that version to fixedIn.',
  },
  'foreign-kernel': {
    evidence: () => 'The running kernel does not name the version of its package.',
    next: 'For a kernel of your own, configure a check under mitigation.',
  },
  'unknown-package': {
    evidence: ({ name }) => `The package manager knows no package called ${name}.`,
    next: 'Correct the name in fixedIn.',
  },
  'other-source': {
    evidence: ({ name }) =>
      `The host has the same program from the source ${name}, which the fix does not list.`,
    next: 'Add that name to fixedIn, with its fixed version.',
  },
  'incomplete-version': {
    evidence: ({ name, other, required }) =>
      `The installed ${name} is ${other}, and the configured version ${required} has another epoch or lacks the release.`,
    next: 'Write the full version in fixedIn.',
  },
  'in-container': {
    evidence: ({ name }) => `The host may run ${name} in a container or a snap, whose version is unknown.`,
    next: 'For QEMU and libvirt, add the sudo rules for containers from the guide to required fixes. Other packages in containers are not examined.',
  },
  unfinished: {
    evidence: ({ detail }) => `The installation of ${detail} has not finished.`,
    next: 'Finish the installation on the host.',
  },
  'old-lists': {
    evidence: ({ name, required, detail }) =>
      `The package lists do not have ${name} ${required}, but they ${Number(detail) < 2 ? 'could not be refreshed' : `are ${detail} days old`}.`,
    next: 'Refresh the package lists. With the option install and its sudo rule, a dry run does that.',
  },
  'no-lists': {
    evidence: ({ detail }) => `It is unknown what the repositories offer, because ${detail}.`,
    next: READ_LISTS,
  },
};

const REMEDIES: Readonly<Record<Remedy, string>> = {
  reboot: 'The next reboot will activate the fix.',
  install: 'A campaign will install the fix when it drains the host.',
  snapshot: 'A campaign will make that switch, which shows whether the selected snapshot has the fix.',
  mitigate: 'A campaign will apply the mitigation when it drains the host.',
};

/** Advisories name a kernel by its package, and other views by its release. Where they differ, this gives both. */
function nameVersion(version = '', release?: string): string {
  return release === undefined || release.startsWith(version) ? version : `${version} (${release})`;
}

function describeFinding(finding: FixFinding): string {
  return WORDINGS[finding.kind].evidence({ ...finding, name: finding.package ?? '' });
}

export function describeNextStep({ kind }: FixFinding, remedy: Remedy | undefined): string | undefined {
  return remedy === undefined ? WORDINGS[kind].next : REMEDIES[remedy];
}

export function describeEvidence({ state, findings, provenAt }: FixVerdict): string {
  if (provenAt !== undefined) {
    const versions = formatList(
      findings.flatMap((finding) => (finding.running ? `${finding.package} ${finding.running}` : [])),
    );
    return `The host was running ${versions} on ${formatDay(provenAt, 'UTC')}. It has since moved to a newer series, for which no fixed version is configured.`;
  }
  const mitigation = state === 'mitigated' ? ['The check for the mitigation passes.'] : [];
  return [...mitigation, ...findings.map(describeFinding)].join(' ');
}
