/** Resets a hypervisor that a failed reboot has left disabled. Resuming the run of that reboot then checks and enables it. */

import type { z } from 'zod';
import { PermanentError } from '../src/common/errors.ts';
import { asSentence } from '../src/common/text/sentence.ts';
import { type Context, defineJob, type StepScope } from '../src/context.ts';
import type { Report } from '../src/core/engine/job.ts';
import { resumeAction } from '../src/core/reports/run-actions.ts';
import { NOTHING_TO_DO, REFUSED } from '../src/core/steps/refused.ts';
import { resolveHypervisor } from '../src/modules/hypervisors/machine/compute-service/steps/resolve-hypervisor.ts';
import { checkReset } from '../src/modules/hypervisors/reboot/steps/recovery/check-reset.ts';
import {
  answersInTime,
  isAnswering,
  resetHost,
  waitTimeoutOf,
} from '../src/modules/hypervisors/reboot/steps/recovery/reset-host.ts';
import { describeDisabled, purposeOf } from '../src/modules/hypervisors/tables/disable-reason.ts';
import { holderOf } from '../src/modules/hypervisors/tables/holder.ts';
import { holdSource, readHolds } from '../src/modules/hypervisors/tables/read-holds.ts';
import declaration from './declarations/reset-hypervisor.ts';

type Ctx = Context<z.output<typeof declaration.options>>;

export default defineJob({
  ...declaration,

  async run(ctx) {
    const { name, run } = await ctx.step(
      'find the reboot',
      { effect: 'read', label: 'Find the failed reboot' },
      (scope) => findReboot(ctx, scope),
    );
    const { backWithinMinutes } = ctx.options;
    const resume = {
      ...resumeAction(run, 'Check and enable it once it responds'),
      command: `nightshift resume ${name}`,
    };
    const sections = [{ key: 'next', items: [{ text: '', actions: [resume] }] }];
    if (!ctx.acting) return ctx.report({ ...(await preview(ctx, name, run)), sections });

    await ctx.lease(`hypervisor ${name}`, 'it is resetting the hypervisor');
    if (!(await resetHost(ctx, name, { run, backWithinMinutes })))
      return ctx.report({ headline: `${name} is responding and does not need a reset.`, sections });
    const label = `Wait for ${name} to answer`;
    await ctx.step(
      `wait for ${name} to answer`,
      { effect: 'read', timeoutMs: waitTimeoutOf(backWithinMinutes), label, phase: 'reboot' },
      async (scope) => {
        if (!(await answersInTime(ctx, name, backWithinMinutes, scope)))
          throw new PermanentError(`${name} was reset but is still not responding; check its console`);
      },
    );
    return ctx.report({
      headline: `${name} was reset and is responding again. It is still disabled.`,
      sections,
    });
  },
});

async function findReboot(ctx: Ctx, scope: StepScope): Promise<{ name: string; run: string }> {
  const name = await resolveHypervisor(ctx, ctx.options.hypervisor);
  const { disabled } = await ctx.cloud.service(name);
  const holder = holderOf({ name, disabled }, await readHolds(holdSource(scope), [{ name, disabled }]));
  if (holder?.run === undefined || purposeOf(disabled) !== 'reboot') {
    const state = disabled === undefined ? 'enabled' : describeDisabled(disabled);
    throw new PermanentError(
      `${name} is ${state}; only a hypervisor that Nightshift has disabled for a reboot can be reset`,
    );
  }
  const { kind, run } = holder;
  if (kind !== 'nobody')
    throw new PermanentError(
      `the run that is rebooting ${name} has not finished; to see its progress, run: nightshift show ${run}`,
    );
  return { name, run };
}

async function preview(ctx: Ctx, name: string, run: string): Promise<Pick<Report, 'headline' | 'code'>> {
  const label = `Check that ${name} may be reset`;
  return ctx.step<{ headline: string; code?: string }>(
    `check ${name}`,
    { effect: 'read', label },
    async (scope) => {
      if (await isAnswering(ctx, name, scope))
        return { headline: `${name} is responding and does not need a reset.`, code: NOTHING_TO_DO };
      // An unarmed job still shows what it would do.
      const checked = await checkReset(ctx, name, { run, armed: ctx.armed || true }, scope);
      if (checked.kind === 'refused')
        return { headline: `${name} would not be reset. ${asSentence(checked.why)}`, code: REFUSED };
      return {
        headline: `${name} would be reset: it has no running servers, it is not responding, and its power is ${checked.power}.`,
      };
    },
  );
}
