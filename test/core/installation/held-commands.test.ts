/** The commands of a site's TypeScript job make no first change on a claimed host. hv1 and hv2 are claimed while it sleeps. */
import '../../../src/use-modules.ts';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { codeOf } from '../../../src/common/errors.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { defineJob } from '../../../src/context.ts';
import { withSiteJobGuards } from '../../../src/core/installation/site-job-guards.ts';
import { CLAIMS } from '../../../src/modules/hypervisors/tables/claims.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { openRehearsal } from '../../support/rehearsal.ts';

function defineRestart(includeHeldHosts: boolean) {
  return defineJob({
    summary: 'Stop hv1, sleep, and work on all hosts',
    options: z.object({ host: z.string() }),
    includeHeldHosts,
    async run(ctx) {
      const run = (verb: string, name: string, options: { effect: 'read' | 'once'; cleanup?: true }) =>
        ctx
          .step(`${verb} ${name}`, options, async ({ signal }) => {
            await ctx.host(name).run(['true'], { timeoutMs: MINUTE_MS, signal });
          })
          .then(
            (): string[] => [],
            (error: unknown) => [`${verb} ${name}: ${codeOf(error)}`],
          );
      const refusals = await run('stop', 'hv1', { effect: 'once' });
      await ctx.sleep('wait', HOUR_MS);
      for (const name of ['hv1', 'hv2', 'hv3'])
        refusals.push(
          ...(await run('look', name, { effect: 'read' })),
          ...(await run('upgrade', name, { effect: 'once' })),
          ...(await run('start', name, { effect: 'once', cleanup: true })),
        );
      return refusals;
    },
  });
}

const REFUSED = ['upgrade hv2: host-held', 'start hv2: host-held'];

it.each([
  ['a schedule', 'cron', 'hv2', false, REFUSED],
  ['a person who names another host', 'cli', 'hv3', false, REFUSED],
  ['a person who names the host', 'cli', 'hv2', false, []],
  ['a schedule of a job with includeHeldHosts', 'cron', 'hv3', true, []],
] as const)(
  'finishes the host that has begun, and judges the other for %s',
  async (_, kind, host, includes, refusals) => {
    const { job } = withSiteJobGuards({
      name: 'own',
      job: defineRestart(includes),
      definition: 'sha256:test',
    });
    const site = await openRehearsal(
      { own: job },
      { fleet: fleetFile({ hypervisors: { hv1: {}, hv2: {}, hv3: {} }, servers: {} }) },
    );
    onTestFinished(() => site.close());
    const id = await site.engine.create({
      id: 'own~1',
      job: 'own',
      options: { host },
      trigger: { kind },
      acting: true,
    });
    await site.pass(MINUTE_MS);
    const { now } = site.simulator.world;
    const value = { by: 'kim', reason: 'bad memory', since: now, until: now + DAY_MS };
    for (const key of ['hv1', 'hv2'])
      await site.control.setRow({ table: CLAIMS, key, value }, { by: 'kim', why: 'repair' });

    expect((await site.goOn(id)).result).toEqual(refusals);
  },
);
