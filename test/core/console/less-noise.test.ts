/** Routine takes little room in the console. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LARGE_SITE, storeLargeRound } from '../../modules/hypervisors/support/large-round.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

let site: TestServer;
let kim: ConsoleClient;
beforeAll(async () => {
  let isBroken = false;
  const poll = jobOf(async () => {
    if (isBroken) throw new Error('the mailbox is gone');
  });
  site = await openTestServer({ jobs: { ...REBOOT_JOBS, poll }, settings: LARGE_SITE });
  kim = await ConsoleClient.signedIn(site.url, OPERATE);
  for (isBroken of [false, false, true, false, false, false]) {
    const run = await site.engine.create({
      job: 'poll',
      options: {},
      trigger: { kind: 'cron' },
      acting: false,
    });
    await site.engine.workRunTree(run);
  }
});
afterAll(() => site.close());

it('gives scheduled runs in a row with the same result one line, and a failure its own', async () => {
  const { text } = await kim.open('/runs');

  expect(text).toMatch(
    /2 earlier runs had the same result.*mailbox is gone.*1 earlier run had the same result/s,
  );
  expect((await kim.open('/runs?job=poll')).text).not.toContain('had the same result');
});

it("begins a job's page with its last result and Preview", async () => {
  expect((await kim.open('/jobs/poll')).text).toMatch(/Last result.*Preview.*Name/s);
});

it('leads from "Reboot…" on a hypervisor straight to its preview', async () => {
  await storeLargeRound(site.engine, Date.now(), 1);

  await (await kim.open('/hypervisors/hv5')).press('Reboot…');

  const [id = ''] = await site.engine.runs.ids('reboot-hypervisors');
  expect(await site.engine.runs.get(id)).toMatchObject({ acting: false, options: { hosts: 'hv5' } });
});
