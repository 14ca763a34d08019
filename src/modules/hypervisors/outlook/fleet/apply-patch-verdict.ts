/** Says in the status of a hypervisor or a controller whether it is patched. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { UpdateStatus } from '../../tables/updates.ts';
import { DOUBTS, describeOpenUpdate } from '../../updates/patched/describe-patch-verdict.ts';
import { isPatched, type PatchVerdict } from '../../updates/patched/patch-verdict.ts';
import { type MachineStatus, needsNoWork } from './hypervisor-status.ts';

/** Adds `patched`. If a machine needs no reboot and is still not patched, its label and `why` say so. */
export function withPatchVerdict<Status extends Omit<MachineStatus, 'patched'>>(
  status: Status,
  verdict: PatchVerdict,
  { isCheckedSinceReboot = false, hasGoneBack = false } = {},
): Status & { readonly patched: boolean } {
  const judged = { ...status, patched: isPatched(verdict) };
  if (judged.patched || !needsNoWork(status)) return judged;
  if (hasGoneBack) {
    const why = addSentence(status.why, 'It counts as unpatched until it runs a corrected kernel');
    return { ...judged, label: 'needs-update', otherUpdates: undefined, why };
  }
  const [update] = verdict.openUpdates;
  // A reboot may have put the open updates into effect, which only the next check can show.
  if (update === undefined || (status.label === 'rebooted' && !isCheckedSinceReboot))
    return { ...judged, why: addSentence(status.why, DOUBTS[verdict.doubt ?? 'not-checked']) };
  const why = addSentence(status.why, describeOpenUpdate(update));
  return { ...judged, label: 'needs-update', otherUpdates: undefined, why };
}

/** Like every `why`, the result has no full stop at its end. */
function addSentence(why: string, sentence: string): string {
  return joinClauses(why, sentence.replace(/\.$/, ''));
}

/** The number of pending security updates that need no reboot. Undefined if anything else is pending or in doubt. */
export function countOtherUpdates(updates: UpdateStatus | undefined): number | undefined {
  if (updates?.kind !== 'pending') return undefined;
  const { kind: _, security, listsAge: _age, newRelease: _release, ...otherFindings } = updates;
  return Object.values(otherFindings).every((value) => value === undefined) ? security : undefined;
}
