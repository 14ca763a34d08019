/** Decides whether a hypervisor needs a reboot now, from its answer to the last check, or from a reboot since then. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { Verdict } from '../names/verdict.ts';
import type { HostAnswer, SeenHypervisor } from './last-seen.ts';
import { type RebootNeed, SITE_UPDATE_SIGN } from './reboot-need.ts';
import type { RebootRecord } from './reboots.ts';

export interface Observations {
  readonly seen: SeenHypervisor;
  readonly reboot?: RebootRecord;
}

/** Returns the last reboot, successful or not, if the host has not been asked since. */
export function findRebootSinceAnswer({
  seen,
  reboot,
}: {
  readonly seen: Pick<SeenHypervisor, 'answer'>;
  readonly reboot?: RebootRecord | undefined;
}): RebootRecord | undefined {
  if (reboot === undefined || reboot.verdict === Verdict.returnedToService) return undefined;
  const { answer } = seen;
  // The run itself stores the answer of a host that it has left with a newer update to get.
  const isOfNewBoot =
    reboot.verdict === Verdict.rebooted &&
    answer?.need === 'yes' &&
    answer.at > (reboot.requestedAt ?? Infinity) &&
    answer.running === reboot.kernel;
  return !isOfNewBoot && (answer === undefined || reboot.at >= answer.at) ? reboot : undefined;
}

/** Returns the host's last answer, unless the host has been rebooted successfully since. */
export function findOpenNeed(observations: Observations): HostAnswer | undefined {
  return findRebootSinceAnswer(observations)?.verdict === Verdict.rebooted
    ? undefined
    : observations.seen.answer;
}

/** A successful reboot ends this time, even if the host has not answered a check since. */
export function findUnpatchedSince({ seen, reboot }: Observations): EpochMs | undefined {
  const since = seen.unpatched?.since;
  if (since === undefined || reboot?.verdict !== Verdict.rebooted) return since;
  // A resumed run can end long after its request.
  const hasEndedSinceAnswer = findRebootSinceAnswer({ seen, reboot }) !== undefined && reboot.at >= since;
  return hasEndedSinceAnswer || (reboot.requestedAt ?? reboot.at) >= since ? undefined : since;
}

/** A host that is not ready for its reboot still needs one. */
export function needsReboot(need: Pick<RebootNeed, 'need'> & { readonly unfit?: true }): boolean {
  return need.need === 'unclear' ? need.unfit === true : need.need === 'yes';
}

/** Whether a host asks for no reboot only because an update that would need one has not been installed. */
export function lacksUpdate(need: RebootNeed): boolean {
  return need.need === 'no' && need.updates?.kind === 'pending' && need.updates.roles !== undefined;
}

/** Which kernel the site's own commands install may have become known since the answer, on another hypervisor. */
export function withKnownKernel(need: RebootNeed, kernelUpdates: ReadonlyMap<string, string>): RebootNeed {
  if (need.need !== 'yes' || !need.signs?.includes(SITE_UPDATE_SIGN)) return need;
  return { ...need, kernelAfterUpdate: kernelUpdates.get(need.next) ?? need.kernelAfterUpdate };
}
