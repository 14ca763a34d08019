/** The guard of the step that reboots a controller. */

import { messageOf, PermanentError } from '../../../../../common/errors.ts';
import { mayBeSameHost } from '../../../../../common/names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { noneWithoutCloud } from '../../../../openstack/fleet/no-cloud.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { asReason } from '../../../names/reason.ts';
import { isOwnReason } from '../../../tables/disable-reason.ts';
import { hasRebooted } from '../../boot-checks/post-reboot-checks.ts';
import type { RebootGuard, RunningBoot } from '../reboot.ts';

/** A reboot that the rolling update has planned. */
export interface ControllerReboot extends RunningBoot {
  /** Checks the quorum of the controller's clusters, the window and the claims. */
  readonly whyNot: (scope: StepScope) => Promise<string | undefined>;
  /** Waits until the machine has rebooted and its clusters are healthy. Returns an error if the reboot had no effect. */
  readonly awaitBack: () => Promise<Error | undefined>;
}

/**
 * An interrupted step is repeated, which is safe because the machine accepts the request only in the boot that is to
 * end. A refusal fails the step, so that a resumed run tries again.
 */
export function guardControllerReboot(ctx: Context<unknown>, reboot: ControllerReboot): RebootGuard {
  const { name } = reboot;
  return {
    stepOptions: { effect: 'idempotent' },

    async findObstacle(scope) {
      const why = (await whyInNova(ctx, name)) ?? (await reboot.whyNot(scope));
      return asReason('not-ready', why);
    },

    async onRefusal({ why }, scope) {
      const wasInterrupted = scope.attempt > 1 && !scope.resumed;
      if (hasRebooted(reboot, await askBoot(ctx, name, scope.signal)))
        scope.skipped('the reboot has already happened');
      // The checks may have failed only because the first request is taking the machine down.
      else if (wasInterrupted) scope.skipped(joinClauses('the request was not repeated', why));
      else throw notRebootedError(name, why);
      return { asked: true };
    },
  };
}

/** Nova may place a server on an enabled hypervisor at any moment, and another run may enable one that it has disabled. */
export async function whyInNova({ cloud }: Context<unknown>, name: string): Promise<string | undefined> {
  try {
    const hypervisors = await cloud.hypervisors().catch(noneWithoutCloud);
    const inUse = hypervisors.filter(({ disabled }) => disabled === undefined || isOwnReason(disabled));
    if (!inUse.some((hypervisor) => mayBeSameHost(hypervisor.name, name))) return undefined;
    return 'it needs a reboot, but it is a hypervisor. Use reboot-hypervisors, which disables it in Nova first';
  } catch (error) {
    return joinClauses('Nova cannot be asked whether it is a hypervisor', messageOf(error));
  }
}

export function notRebootedError(name: string, why: string): Error {
  return new PermanentError(joinClauses(`${name} was not rebooted`, why));
}
