/** Reads from the journal of a failed run what the hypervisor did. The stop, the sentence and the advice follow from that. */

import type { JournalEntry } from '../../../../core/engine/job.ts';
import { newSystemKey, rebootKey, reinstallKey } from '../../names/step-keys.ts';
import { type HostDid, hasMissedUpdate, type RebootRecord } from '../../tables/reboots.ts';
import { rebootStory } from '../reboot-story.ts';
import {
  hasCommandStarted,
  REBOOT_HELD,
  readAfterCommand,
  readRebootedSystem,
} from '../reinstall/reinstall-story.ts';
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
  if (hasCommandStarted(name, steps)) return judgeReinstallation(name, steps);
  const request = steps.find(({ key }) => key === rebootKey(name));
  if (request === undefined) return judgeInstallation(steps.filter(({ key }) => key !== reinstallKey(name)));
  if (request.state === 'failed') return request.isUnanswered ? undefined : 'stayed-up';
  const seen = judgeBoot(steps);
  // A person may have brought up another kernel after the intended one had failed.
  const hadFailedWithUpdate = earlier?.requestedAt !== undefined && !hasMissedUpdate(earlier);
  return seen === 'booted-other-kernel' && hadFailedWithUpdate ? earlier.hostDid : seen;
}

/** The new system answers for whatever goes wrong with its second reboot, such as a missing sudo rule. */
function judgeReinstallation(name: string, steps: readonly JournalEntry[]): HostDid {
  if (readRebootedSystem(name, steps) !== undefined)
    return judgeBoot(steps) === 'vanished' ? 'vanished' : 'booted-update';
  if (steps.some(({ key, code }) => key === rebootKey(name) && code === REBOOT_HELD)) return 'awaits-reboot';
  const hasNewSystem = steps.some(({ key, state }) => key === newSystemKey(name) && state === 'done');
  const seen = hasNewSystem ? undefined : readAfterCommand(name, steps);
  if (seen === 'may-run') return 'interrupted';
  if (seen === 'same-boot') return 'never-went-down';
  return seen === 'away' ? 'vanished' : 'failed-installation';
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
