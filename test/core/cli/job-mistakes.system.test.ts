/** A mistake in a site's TypeScript job is reported with its file and line. */
import { mkdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { openSite, type Site } from '../../support/nightshift.ts';

const JOB = `import { defineJob, PermanentError, z } from 'nightshift';
import { firstName } from './lib/first name.ts';
export default defineJob({ summary: 'Err', options: z.object({ kind: z.string() }), async run(ctx) {
  const { kind } = ctx.options;
  if (kind === 'no-key') await ctx.mail({ to: ctx.operators, subject: 'a', text: 'b' });
  if (kind === 'no-list') await ctx.mail('a', { to: 'operators', subject: 'a', text: 'b' });
  if (kind === 'in-step') await ctx.step('read', { effect: 'read' }, async () => firstName([]));
  if (kind === 'own-words') throw new Error('the list is empty');
  if (kind === 'intended') throw new PermanentError('the disk is full');
} });`;

let site: Site;
beforeAll(async () => {
  site = await openSite();
  mkdirSync(join(site.dir, 'jobs/lib'), { recursive: true });
  site.write('jobs/err.ts', JOB);
  site.write('jobs/lib/first name.ts', '\nexport const firstName = (hosts) => hosts[0].name;');
  site.write('nightshift.yaml', JSON.stringify({ stateDir: 'state', jobsDir: 'jobs' }));
});
afterAll(() => site.close());

it.each([
  ['no-key', /^ctx\.mail needs a key and a list of recipients.* \(jobs\/err\.ts:5\)$/],
  ['no-list', /^ctx\.mail needs a key and a list of recipients.* \(jobs\/err\.ts:6\)$/],
  ['in-step', /^Cannot read properties of undefined.* \(jobs\/lib\/first name\.ts:2\)$/],
  ['own-words', /^the list is empty$/],
  ['intended', /^the disk is full$/],
])(
  'a dry run fails with the place of the mistake, unless the failure is intended: %s',
  async (kind, error) => {
    const { exit, out } = await site.nightshift('--json', 'run', 'err', '-o', `kind=${kind}`);

    expect(exit).toBe(1);
    expect((JSON.parse(out) as RunRecord).error?.replace(`${realpathSync(site.dir)}/`, '')).toMatch(error);
  },
);
