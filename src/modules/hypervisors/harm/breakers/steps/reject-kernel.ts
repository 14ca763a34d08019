/** Stores a person's decision that a kernel is bad. For use inside a step. */

import { NO_REASON, quoteReason } from '../../../../../common/text/no-reason.ts';
import { BREAKERS, type Breaker } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import { ALL_REBOOTS } from '../../../names/breakers.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { kernelBreaker } from '../../../tables/reboot-breakers.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { addHostEvent } from '../../../tables/steps/record-events.ts';
import { LOST_SERVERS, WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { withoutHarmOf } from '../explained-harm.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

/** The kernel's breaker then covers all kinds, and no repair closes it. A repeated command can add a missing reason. */
export async function rejectKernel(
  scope: Scope,
  kernel: string,
  rejected: NonNullable<Breaker['rejected']>,
): Promise<void> {
  const { table } = scope;
  const now = scope.now().getTime();
  const why = quoteReason(`${rejected.by} has rejected this kernel`, rejected.reason);
  if (!(await table(BREAKERS).get(kernelBreaker(kernel)))?.rejected)
    await recordRejection(scope, kernel, rejected);
  await table(BREAKERS).update(kernelBreaker(kernel), (before) => {
    const { since = now, isStrict } = before?.state === 'open' ? before : {};
    const addsReason = before?.rejected?.reason === NO_REASON && rejected.reason !== NO_REASON;
    return before?.rejected && !addsReason ? before : { state: 'open', since, why, isStrict, rejected };
  });
  const harm = {
    reboots: await table(REBOOTS).all(),
    watched: [...(await table(WATCHED_SERVERS).all()).values()],
    lost: [...(await table(LOST_SERVERS).all()).values()],
  };
  await table(BREAKERS).update(
    ALL_REBOOTS,
    (stop) => stop && withoutHarmOf(kernel, stop, { ...harm, now, by: rejected.by }),
  );
}

/** It concerns the hypervisors that run the kernel, would boot it next, or have failed on it. */
async function recordRejection(
  scope: Scope,
  kernel: string,
  { by, reason }: NonNullable<Breaker['rejected']>,
): Promise<void> {
  const [at, reboots] = [scope.now().getTime(), await scope.table(REBOOTS).all()];
  for (const [name, { answer, boot }] of await scope.table(LAST_SEEN).all()) {
    const reboot = reboots.get(name);
    const kernels = [
      boot?.kernel ?? answer?.running,
      answer?.need === 'yes' && answer.next,
      reboot !== undefined && reboot.at > (answer?.at ?? 0) && reboot.kernel,
    ];
    if (kernels.includes(kernel))
      await addHostEvent(scope, name, `${kernel} ${at}`, {
        at,
        by,
        code: 'kernel-rejected',
        facts: { kernel, reason },
      });
  }
}
