/**
 * Re-enables hypervisors that a run reserved for a campaign, once the reservation ends. Started by that run or by hand.
 * It is a run of its own, so that it waits without the lease `fleet`, and cleans up even if the other run is killed.
 */

import { z } from 'zod';
import { formatCount, formatInstant, formatList } from '../src/common/format.ts';
import { DAY_MS } from '../src/common/time/duration.ts';
import { type Context, defineJob } from '../src/context.ts';
import { isCancelled, tryStep } from '../src/core/steps/try-step.ts';
import {
  endReservation,
  endReserving,
  readRemainingReservations,
} from '../src/modules/hypervisors/machine/compute-service/steps/reserve.ts';
import { ReleasedTo } from '../src/modules/hypervisors/names/released-to.ts';
import { Verdict } from '../src/modules/hypervisors/names/verdict.ts';

const Options = z.strictObject({
  run: z.string().min(1).describe('The ID of the run that reserved the hypervisors'),
  until: z.iso
    .datetime()
    .describe(
      'When the reservation of the empty hypervisors ends, in UTC. Hypervisors that no reboot campaign has started to work on by then are returned to service',
    ),
  pollMs: z
    .int()
    .positive()
    .default(2000)
    .describe('How often to check the reserved hypervisors, in milliseconds'),
});

type Ctx = Context<z.output<typeof Options>>;

const LOOK_EVERY_MS = 60_000;

export default defineJob({
  title: 'Return reserved hypervisors',
  summary: 'Enable hypervisors that were kept empty for a reboot campaign but were not rebooted',
  version: 5,
  selectsArmedTargets: true,
  options: Options,

  async run(ctx) {
    const cancellation = await awaitEnd(ctx);
    const label = 'List the reserved hypervisors';
    const names = await ctx.step('reserved', { effect: 'read', label }, async (scope) => [
      ...(await readRemainingReservations(scope, ctx.options.run)).names,
    ]);
    const returned: string[] = [];
    const errors: Error[] = [];
    for (const name of names) {
      const result = await tryStep(() => returnToService(ctx, name));
      if (!result.ok) errors.push(result.error);
      else if (result.value) returned.push(name);
    }
    if (errors.length > 0) throw errors[0];
    await endReserving(ctx, ctx.options.run);
    ctx.report({
      headline:
        returned.length === 0
          ? 'No hypervisor was still reserved.'
          : `${formatCount(returned.length, 'hypervisor')} returned to service: ${formatList(returned)}.`,
    });
    if (cancellation !== undefined) throw cancellation;
  },
});

/** Waits until the reservation ends or nothing is left to give back. If the run is cancelled, returns that error at once. */
async function awaitEnd(ctx: Ctx): Promise<Error | undefined> {
  const { run, until } = ctx.options;
  const why = `${formatInstant(new Date(until), ctx.zone ?? 'UTC')}, to enable any hypervisor that is still kept empty for a reboot`;
  const label = 'Wait for the reservations to end';
  const wait = { why, withinMs: 30 * DAY_MS, everyMs: Math.max(LOOK_EVERY_MS, ctx.options.pollMs), label };
  try {
    await ctx.waitUntil('end of the reservations', wait, async (scope) => {
      const { isOver, names } = await readRemainingReservations(scope, run);
      return scope.now() >= new Date(until) || (isOver && names.length === 0) ? true : undefined;
    });
    return undefined;
  } catch (error) {
    if (isCancelled(error)) return error;
    throw error;
  }
}

/**
 * Returns whether the hypervisor is back in service. This waits for its lease, because a run that is about to reboot
 * the hypervisor holds it, and soon takes the hypervisor over or releases it.
 */
async function returnToService(ctx: Ctx, name: string): Promise<boolean> {
  const subject = `hypervisor ${name}`;
  try {
    await ctx.lease(subject, 'returns it to service');
  } catch (error) {
    // A cancelled run cannot wait for a lease, so it leaves the hypervisor to the run that holds it.
    if (!isCancelled(error)) throw error;
    ctx.note({ subject, verdict: 'left', why: 'another run is working on it' });
    return false;
  }
  const ended = await endReservation(ctx, name, { run: ctx.options.run });
  await ctx.release(subject);
  if (ended.to === ReleasedTo.campaign) return false;
  const verdict = ended.to === ReleasedTo.service ? Verdict.returnedToService : 'left';
  ctx.note({
    subject,
    verdict,
    why: 'why' in ended ? ended.why : 'no campaign rebooted it before the reservation ended',
  });
  return ended.to === ReleasedTo.service;
}
