/** Step type `reboot`: drains, reboots and verifies the target, like the job `reboot-hypervisor`. */
import { z } from 'zod';
import { isMapping } from '../../../common/is-mapping.ts';
import { FallibleStepKeys, stepType, YamlStepFailure } from '../../../core/yaml-jobs/steps/step-type.ts';
import { TAKEN_OVER } from '../names/reason.ts';
import { Verdict } from '../names/verdict.ts';
import { rebootSettings } from '../options/reboot-options.ts';
import { followSiteRules } from '../options/steps/follow-site-rules.ts';

const Step = z.strictObject({
  reboot: z
    .strictObject({
      ...rebootSettings,
      wait: z
        .boolean()
        .default(false)
        .describe(
          'If the hypervisor has servers that cannot be moved, disable it and wait for them instead of skipping it',
        ),
    })
    .describe('Drains and reboots the hypervisor. It takes the options of the job reboot-hypervisor'),
  ...FallibleStepKeys,
});

export const rebootStep = stepType({
  schema: Step,
  whyNotInCleanup: 'rebooting a hypervisor is disruptive',
  alone: true,
  read: ({ reboot }, written) => ({
    says: 'drain the hypervisor, reboot it if needed, check it and return it to service',
    effect: 'once',
    needsHost: true,
    asksGuards: true,
    async work({ ctx, host = '' }) {
      // Commands such as `status` load the step types, and this is a third of all files.
      const { rebootHypervisor } = await import('../reboot/steps/reboot-hypervisor.ts');
      const writtenOptions = isMapping(written) ? written : {};
      // The progress of a YAML job counts its targets, so the drain must not report its servers there.
      const ignoreProgress = () => {};
      const stepCtx = {
        ...ctx,
        options: { ...reboot, waitsInRun: true },
        writtenOptions,
        progress: ignoreProgress,
      };
      const ctxWithRules = await followSiteRules(stepCtx, {
        settings: rebootSettings,
        planningStep: `look at ${host}`,
      });
      const { error, verdict, why, code } = await rebootHypervisor({
        ctx: ctxWithRules,
        name: host,
        askedBy: 'site job',
      });
      if (error !== undefined) throw error;
      // The following steps must leave a host alone that somebody has taken over in the middle of this one.
      if (verdict === Verdict.failed || verdict === Verdict.returnedToService || code === TAKEN_OVER)
        throw new YamlStepFailure(why);
      return { verdict, why };
    },
  }),
});
