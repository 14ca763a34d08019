/** Marks mail addresses as undeliverable after bounces and rejections by the relay. Works even if the job is not armed. */
import type { z } from 'zod';
import { PermanentError } from '../src/common/errors.ts';
import { type Context, defineJob } from '../src/context.ts';
import { tryStep } from '../src/core/steps/try-step.ts';
import {
  addressMail,
  describeMarkingResult,
  type MarkingResult,
  mergeMarkingResults,
} from '../src/modules/patching/reports/address-report.ts';
import {
  type BouncesToRead,
  processRefusals,
  readBounces,
} from '../src/modules/patching/steps/mark-addresses.ts';
import declaration from './declarations/read-bounces.ts';

type Ctx = Context<z.output<typeof declaration.options>>;

export default defineJob({
  ...declaration,

  async run(ctx) {
    const bounces = bouncesOf(ctx);
    const results: MarkingResult[] = [await processRefusals(ctx)];
    const addResult = (result: MarkingResult) => void results.push(result);
    // Addresses that were marked before the mailbox failed are still reported.
    const read = await tryStep(async () => bounces && readBounces(ctx, bounces, addResult));
    const result = mergeMarkingResults(results);
    await notifyOperators(ctx, result);
    for (const { address, state, why, since } of result.marked)
      ctx.note({ subject: `address ${address}`, verdict: state, why, since });
    ctx.report(describeMarkingResult(result));
    if (!read.ok) throw read.error;
    return { mails: result.mails, marked: result.marked.length };
  },
});

/** The bounces to read; undefined if option `mailbox` is empty. */
function bouncesOf(ctx: Ctx): BouncesToRead | undefined {
  const name = ctx.options.mailbox;
  if (name === '') return undefined;
  if (ctx.bounces === undefined)
    throw new PermanentError(
      '`mail.bounces` is not configured, so no mailbox receives bounces. Set it to the address of your bounce mailbox, or set the option mailbox="" to process only rejections by the relay',
    );
  return { name, mailbox: ctx.mailbox(name), ours: ctx.bounces };
}

/** Mails operators once about each marked address, even if the run fails afterwards. */
async function notifyOperators(ctx: Ctx, { marked }: MarkingResult): Promise<void> {
  if (marked.length === 0 || ctx.operators.length === 0) return;
  await ctx.step('tell operators', { effect: 'read', label: 'Notify operators' }, (scope) => {
    scope.mail('marked', addressMail(ctx, marked));
    return Promise.resolve();
  });
}
