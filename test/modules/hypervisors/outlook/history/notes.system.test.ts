/** What a site's own jobs have done to a hypervisor stays in its history. */

import { expect, it } from 'vitest';
import { z } from 'zod';
import { HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { defineJob } from '../../../../../src/context.ts';
import { KILL_RUN } from '../../../../../src/core/actions/run-control.ts';
import { readHostEvents } from '../../../../../src/modules/hypervisors/outlook/history/clients/read-history.ts';
import { describeHostEvents } from '../../../../../src/modules/hypervisors/outlook/history/describe-host-event.ts';
import { toHistory } from '../../../../../src/modules/hypervisors/outlook/history/event.ts';
import { openDaemonSite } from '../../../../support/campaigns/daemon-site.ts';

const firmware = defineJob({
  summary: 'Install firmware',
  options: z.object({ version: z.number().default(0) }),
  async run(ctx) {
    const subject = 'hypervisor hv1';
    if (ctx.options.version === 0) {
      for (const minutes of [2, 1]) {
        ctx.note({ subject, verdict: 'waits', why: `for ${minutes} min` });
        await ctx.sleep(`wait ${minutes}`, MINUTE_MS);
      }
    }
    ctx.note({ subject, verdict: 'done', why: `it has firmware ${ctx.options.version}` });
  },
});

const scrub = {
  summary: 'Scrub the disks',
  targets: { from: 'hypervisors', where: { name: ['hv1'] } },
  steps: [
    { name: 'begin', ssh: ['true'] },
    { name: 'wait', wait: { ssh: ['false'], within: '1h' } },
  ],
};

async function openSite() {
  const jobs = { firmware: { armed: true }, scrub: { armed: true } };
  const site = await openDaemonSite({ hosts: 1, jobs, codedJobs: { firmware }, ownJobs: { scrub } });
  return Object.assign(site, {
    async start(job: string, options = {}, acting = true): Promise<string> {
      const id = await site.engine.create({ job, options, trigger: { kind: 'cli', by: 'kim' }, acting });
      await site.skip(HOUR_MS / 6);
      return id;
    },
    /** Oldest first. */
    async notes(): Promise<string[]> {
      const events = (await readHostEvents(site.engine, 'hv1')).filter(({ code }) => code === 'noted');
      return toHistory(describeHostEvents(events), 'UTC')!
        .map(({ text }) => text)
        .toReversed();
    },
  });
}

it('keeps the result of every run, and none of a preview', async () => {
  const site = await openSite();
  const versions = Array.from({ length: 13 }, (_, i) => i + 1);

  for (const version of versions) await site.start('firmware', { version });
  await site.start('firmware', { version: 14 }, false);

  expect(await site.notes()).toEqual(versions.map((n) => expect.stringContaining(`has firmware ${n}.`)));
});

it('has one event for what run after run reports, with the time of the first', async () => {
  const site = await openSite();

  for (const version of [1, 1, 1, 2]) await site.start('firmware', { version });

  expect(await site.notes()).toEqual([
    expect.stringMatching(/firmware 1\. The job has reported the same since Tue 12 Jan 2027 22:00/),
    expect.stringMatching(/firmware 2\.$/),
  ]);
});

it('adds nothing for the progress of a run, or for its replays', async () => {
  const site = await openSite();
  site.killAtEachStep();

  await site.start('firmware');
  await site.pass(10 * MINUTE_MS);

  expect(await site.notes()).toEqual(['Waiting for 1 min.', expect.stringMatching(/firmware 0\.$/)]);
});

it('says that a killed run was interrupted on the host', async () => {
  const site = await openSite();

  await KILL_RUN.run({ id: await site.start('scrub'), why: 'it hangs' }, site.asOperator());

  expect(await site.notes()).toEqual([expect.stringContaining('scrub was interrupted')]);
});
