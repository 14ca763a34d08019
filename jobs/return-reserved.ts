/** Re-enables the hypervisors that a run reserved for a campaign. The daemon starts it when their reservation ends. */

import type { z } from 'zod';
import { formatCount, formatInstant, formatList } from '../src/common/format.ts';
import { type Context, defineJob } from '../src/context.ts';
import { tryStep } from '../src/core/steps/try-step.ts';
import {
  endReservation,
  readReservations,
} from '../src/modules/hypervisors/machine/compute-service/steps/reserve.ts';
import { ReleasedTo } from '../src/modules/hypervisors/names/released-to.ts';
import { Verdict } from '../src/modules/hypervisors/names/verdict.ts';
import declaration from './declarations/return-reserved.ts';

type Ctx = Context<z.output<typeof declaration.options>>;

export default defineJob({
  ...declaration,

  async run(ctx) {
    const { run, until, hypervisors } = ctx.options;
    const label = 'List the reserved hypervisors';
    const names = await ctx.step('reserved', { effect: 'read', label }, async (scope) => {
      if (scope.now() < new Date(until)) return null;
      return Object.entries(await readReservations(scope)).flatMap(([name, row]) =>
        row.run === run && (hypervisors?.includes(name) ?? true) ? name : [],
      );
    });
    if (names === null) {
      const end = formatInstant(new Date(until), ctx.zone ?? 'UTC');
      return ctx.report({
        headline: `Nothing was changed, because it is not yet ${end}. The daemon ends each reservation on time.`,
      });
    }
    const returned: string[] = [];
    const errors: Error[] = [];
    for (const name of names) {
      const result = await tryStep(() => returnToService(ctx, name));
      if (!result.ok) errors.push(result.error);
      else if (result.value) returned.push(name);
    }
    if (errors.length > 0) throw errors[0];
    ctx.report({
      headline:
        returned.length === 0
          ? 'No hypervisor was still reserved.'
          : `${formatCount(returned.length, 'hypervisor')} returned to service: ${formatList(returned)}.`,
    });
  },
});

/**
 * Returns whether the hypervisor is back in service. This waits for its lease, because a run that is about to reboot
 * the hypervisor holds it, and soon takes the hypervisor over or releases it.
 */
async function returnToService(ctx: Ctx, name: string): Promise<boolean> {
  const subject = `hypervisor ${name}`;
  await ctx.lease(subject, 'returns it to service');
  const ended = await endReservation(ctx, name, { run: ctx.options.run });
  await ctx.release(subject);
  if (ended.to === ReleasedTo.campaign) return false;
  const verdict = ended.to === ReleasedTo.service ? Verdict.returnedToService : 'left';
  const why =
    ctx.options.hypervisors === undefined
      ? 'no campaign rebooted it before the reservation ended'
      : 'the restart of its servers was called off';
  ctx.note({ subject, verdict, why: 'why' in ended ? ended.why : why });
  return ended.to === ReleasedTo.service;
}
