/** A report that says that more is to come is printed while its run goes on. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openSite } from '../../support/nightshift.ts';

const SOURCE = join(import.meta.dirname, '../../../src');

it('prints the early report at once, and afterwards only what is new', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());
  mkdirSync(join(site.dir, 'jobs'));
  site.write('nightshift.yaml', 'stateDir: state\njobsDir: jobs\n');
  site.write(
    'jobs/ponder.ts',
    `import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob, z } from 'nightshift';
import { moreToCome } from '${SOURCE}/core/reports/more-to-come.ts';

const plan = { key: 'plan', text: 'The plan.' };
export default defineJob({
  summary: 'Ponder',
  options: z.strictObject({}),
  async run(ctx) {
    ctx.report({ headline: 'The headline.', sections: [plan, moreToCome('Advice follows.')] });
    await ctx.step('ponder', { effect: 'read' }, async () => {
      while (!existsSync('${site.dir}/done')) await sleep(20);
    });
    ctx.report({ headline: 'The headline.', sections: [{ key: 'advice', text: 'The advice.' }, plan] });
  },
});`,
  );

  const running = site.start('run', 'ponder');
  await running.says('Advice follows.');
  site.write('done', '');
  const { exit, out } = await running.ended;

  expect(out.split('\n').filter(Boolean).slice(1)).toEqual([
    'The headline.',
    'The plan.',
    'Advice follows.',
    'The advice.',
  ]);
  expect(exit).toBe(0);
});
