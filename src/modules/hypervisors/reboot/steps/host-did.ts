/** Reads from the journal of a failed run what the hypervisor did. The stop, the sentence and the advice follow from that. */

import type { JournalEntry } from '../../../../core/engine/job.ts';
import { rebootKey } from '../../names/step-keys.ts';
import { type HostDid, hasMissedUpdate, type RebootRecord } from '../../tables/reboots.ts';
import { rebootStory } from '../reboot-story.ts';
import { wasStepRefused } from './setback.ts';

/**
 * `steps` are those for this hypervisor, and `earlier` is its failure before the run was resumed. Undefined if it has failed
 * at something else, such as its drain, or if nobody has seen what became of its reboot.
 */
export function readHostDid(
  name: string,
  steps: readonly JournalEntry[],
  earlier?: Pick<RebootRecord, 'requestedAt' | 'hostDid' | 'hasBootedOtherKernel'>,
): HostDid | undefined {
  const request = steps.find(({ key }) => key === rebootKey(name));
  if (request === undefined) return judgeInstallation(steps);
  if (request.state === 'failed') return request.isUnanswered ? undefined : 'stayed-up';
  const seen = judgeBoot(steps);
  // A person may have brought up another kernel after the intended one had failed.
  const hadFailedWithUpdate = earlier?.requestedAt !== undefined && !hasMissedUpdate(earlier);
  return seen === 'booted-other-kernel' && hadFailedWithUpdate ? earlier.hostDid : seen;
}

/** Before the request, each step of the phase `reboot` belongs to the update, whatever that brings. */
function judgeInstallation(steps: readonly JournalEntry[]): HostDid | undefined {
  const failed = steps.findLast(({ phase, state }) => phase === 'reboot' && state === 'failed');
  if (failed === undefined || wasStepRefused(failed.code)) return undefined;
  return failed.isUnanswered ? 'vanished' : 'failed-installation';
}

function judgeBoot(steps: readonly JournalEntry[]): HostDid | undefined {
  const { checks } = rebootStory(steps, { hasRunEnded: true });
  if (checks.length === 0) return undefined;
  const failed = checks.flatMap(({ ok, name }) => (ok ? [] : name));
  if (failed.includes('answers')) return 'vanished';
  if (failed.includes('new boot')) return 'stayed-up';
  return failed.includes('kernel') ? 'booted-other-kernel' : 'booted-update';
}
