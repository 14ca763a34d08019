/** A site's own job for tests: stops a service, waits for the file `go`, starts the service again, and says so by mail. */
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { defineJob } from '../../../../src/context.ts';

export default defineJob({
  summary: 'Restart a service',
  options: z.strictObject({}),

  async run(ctx) {
    if (!ctx.acting) return;
    await ctx.step('stop', { effect: 'once' }, async () => appendFileSync('service', 'stopped\n'));
    await ctx.step('install', { effect: 'idempotent', timeoutMs: 600_000 }, async ({ signal }) => {
      while (!existsSync('go')) await sleep(100, undefined, { signal });
    });
    await ctx.step('start', { effect: 'once' }, async () => appendFileSync('service', 'started\n'));
    await ctx.mail('done', { to: ['ops@example.org'], subject: 'Deployed', text: 'The service is running.' });
  },
});
