/** Words for why a machine does not count as patched. */

import { KERNEL } from '../../options/required-fixes.ts';
import { type OpenUpdate, REPO_SNAPSHOT } from '../../tables/security-updates.ts';
import { nameInContainer } from '../package-managers/libvirt-container.ts';
import type { Doubt } from './patch-verdict.ts';

export const RENEW = 'Update the mirror, or select a newer snapshot.';

export const DOUBTS: Readonly<Record<Doubt, string>> = {
  'not-checked': 'Its packages have yet to be checked. A dry run is enough.',
  'rejected-kernel': 'It is running a kernel that an operator has rejected.',
  'no-answer': 'The last check failed.',
  'too-old': 'The last check was more than 8 days ago.',
  incomplete:
    'The package lists or the snapshot could not be read completely, or the running kernel is not from the distribution.',
  'old-lists': 'The package lists are too old, so refresh them.',
  'old-content': `The repositories have published nothing for more than 45 days. ${RENEW}`,
};

const STAGES: Readonly<Record<OpenUpdate['stage'], string>> = {
  installed: 'is installed, but not running yet',
  pending: 'can be installed',
  held: 'is on offer, but the package manager would not install it',
  missing: 'is no longer in the package lists',
};

export function describeOpenUpdate({ package: name, version, stage }: OpenUpdate): string {
  if (name === REPO_SNAPSHOT) return `It is not on snapshot ${version} yet.`;
  const component =
    { [KERNEL]: 'the kernel package', [nameInContainer('qemu')]: "the container's QEMU" }[name] ?? name;
  return `The update of ${version === undefined ? component : `${component} to ${version}`} ${STAGES[stage]}.`;
}
