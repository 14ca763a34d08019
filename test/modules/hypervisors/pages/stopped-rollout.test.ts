/** The console after the first host of a round has failed, at a site whose limits grow with its fleet. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { campaignSettings } from '../../../../src/modules/hypervisors/options/campaign-options.ts';
import { patchedBy } from '../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { deadlineChart } from '../../../../src/modules/hypervisors/pages/deadlines/deadline-chart.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { jobOf, KIM } from '../../../core/engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../../../core/http/support/server.ts';

const [BEFORE, AT] = ['2026-11-24T22:30:00.000Z', '2026-11-24T23:05:00.000Z'];
const KERNEL = '6.1.0-28';

let server: TestServer;
let kim: ConsoleClient;

beforeAll(async () => {
  const job = { ...jobOf(async () => {}), options: z.object(campaignSettings) };
  server = await openTestServer({
    jobs: { 'reboot-hypervisors': job, 'reboot-hypervisor': job },
    settings:
      'jobs: { reboot-hypervisors: { options: { rings: [{ hypervisors: 1 }, all], breaker: { percent: 5 }, soakMinutes: 7 } } }',
  });
  const put = (table: string, key: string, value: Json) =>
    server.engine.control.setRow({ table, key, value }, KIM);
  const answer = {
    at: BEFORE,
    need: 'yes',
    why: 'a new kernel',
    bootId: 'b',
    running: '6.1.0-18',
    next: KERNEL,
  };
  for (const [name, kind] of Object.entries({ hv1: 'small', hv2: 'large' }))
    await put(LAST_SEEN.name, name, { at: BEFORE, up: true, aggregates: [], servers: 0, kind, answer });
  await put(REBOOTS.name, 'hv1', {
    at: AT,
    requestedAt: AT,
    verdict: 'failed',
    why: 'no KVM',
    kernel: KERNEL,
    run: 'r~1',
  });
  await put(BREAKERS.name, `kernel ${KERNEL}`, { state: 'open', since: AT, why: 'a host failed' });
  kim = await ConsoleClient.signedIn(server.url, OPERATE);
});
afterAll(() => server.close());

it('the start page has the stopped rollout, with its reason, its buttons and a link to its hosts', async () => {
  const start = await kim.open('/');

  expect(start.text).toMatch(/Rollout.*large.*Stopped ?A host failed\..*Go back….*Reset…/);
  expect((await start.follow('large')).text).toContain('0 of 1 hypervisor in the kind "large"');
});

it('a failed host shows the kernel that it was rebooted into, and not an earlier answer', async () => {
  const { text } = await kim.open('/hypervisors/hv1');

  expect(text).toContain(`Rebooted into${KERNEL}`);
  expect(text).not.toContain('Next kernel');
});

it.for([
  ['reboot-hypervisors', 'maxFailed', 2],
  ['reboot-hypervisor', 'soakMinutes', 7],
])('the form of %s shows the value of %s that is in effect', async ([job, option, value]) => {
  expect((await kim.open(`/jobs/${job}`)).html).toMatch(
    new RegExp(`name="options.${option}"[^>]*placeholder="${value}"`),
  );
});

it('the page Jobs sets apart those that Nightshift starts itself', async () => {
  expect((await kim.open('/jobs')).text).toMatch(/Reboot hypervisors.*starts itself.*Reboot hypervisor/);
});

it('the chart of a round that ends tonight does not go on to tomorrow', () => {
  const now = Date.parse(BEFORE);
  const due = [{ name: 'hv2', dueAt: now + 9 * DAY_MS, estimate: patchedBy(Date.parse(AT)) }];
  const chart = JSON.stringify(deadlineChart({ now, zone: 'UTC' }, [{ name: 'hv2', from: now }], due));

  expect(chart.match(/\d+ Nov \(forecast\)/g)).toEqual(['24 Nov (forecast)']);
});
