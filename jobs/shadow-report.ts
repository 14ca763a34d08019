/** Compares what unarmed campaigns would have done with what operators did. Changes nothing. */

import { compareText } from '../src/common/text/compare-text.ts';
import { defineJob } from '../src/context.ts';
import { tryStep } from '../src/core/steps/try-step.ts';
import { checkFleet } from '../src/modules/hypervisors/campaign/planning/steps/check-fleet.ts';
import { compareShadow } from '../src/modules/hypervisors/shadow/compare-shadow.ts';
import { countAgreement, countShadow } from '../src/modules/hypervisors/shadow/shadow-case.ts';
import { listBoots, SHADOW } from '../src/modules/hypervisors/shadow/shadow-night.ts';
import { describeShadow } from '../src/modules/hypervisors/shadow/shadow-report.ts';
import declaration from './declarations/shadow-report.ts';

const COMPARER = import.meta.resolve('../src/modules/hypervisors/shadow/compare-shadow.ts');

export default defineJob({
  ...declaration,

  async run(ctx) {
    const { since = '', shown } = ctx.options;
    const label = 'Read the recorded plans';
    const nights = await ctx.step('nights', { effect: 'read', label }, async ({ table }) => {
      const rows = await table(SHADOW).all();
      return [...rows.values()].filter(({ at }) => at >= since).toSorted((a, b) => compareText(a.at, b.at));
    });
    if (nights.length === 0) return ctx.report(describeShadow({ nights, cases: [] }, shown));
    const asked = await tryStep(() => checkFleet(ctx, { ...ctx.options, hosts: [] }));
    const now = asked.ok ? { at: ctx.now().toISOString(), boots: listBoots(asked.value) } : undefined;
    const cases = await ctx.step(
      'comparison',
      { effect: 'read', label: 'Compare the plans with what happened' },
      ({ compute }) => compute(COMPARER, compareShadow, nights, now),
    );
    ctx.report(
      describeShadow(
        { nights, cases, ...(!asked.ok && { whyUnreadable: asked.error.message }) },
        shown,
        ctx.zone,
      ),
    );
    const { agreed, evaluated } = countAgreement(cases);
    return { nights: nights.length, agreed, judged: evaluated, counts: countShadow(cases) };
  },
});
