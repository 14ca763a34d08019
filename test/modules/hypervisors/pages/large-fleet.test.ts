/** The pages of a night and of the fleet with more hypervisors than they can list one by one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { KIM } from '../../../core/engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../../../core/http/support/server.ts';
import { pastNights } from '../support/past-nights.ts';

const DATE = '2026-11-24';
let site: TestServer;
let kim: ConsoleClient;

beforeAll(async () => {
  site = await openTestServer();
  for (const [table, rows] of Object.entries(pastNights(200, DATE)))
    await Promise.all(
      Object.entries(rows).map(([key, value]) => site.engine.control.setRow({ table, key, value }, KIM)),
    );
  kim = await ConsoleClient.signedIn(site.url, OPERATE);
});
afterAll(() => site.close());

it('the timeline shows failures first, then groups hypervisors by rack, and expands a rack in one click', async () => {
  const night = await kim.open(`/nights/${DATE}`);
  const rack = await night.follow('rack-2');

  expect(night.text).toMatch(
    /Timeline.*hv0017 ?Failed.*rack-1 ?7 rebooted.*rack-8 ?9 rebooted.*Not rebooted/,
  );
  expect(rack.text).toMatch(/This is the timeline of rack-2.*hv0026 ?Rebooted.*hv0050 ?Rebooted/);
  expect(rack.text).not.toContain('hv0053');
});

it('groups the map by aggregate, from where a rack can be chosen', async () => {
  const { html } = await (await kim.open('/hypervisors')).follow('By aggregate');
  expect(html.match(/(?<=href="\/hypervisors\?aggregate=)rack-\d+/g)).toHaveLength(8);

  const small = await kim.open('/hypervisors?by=aggregate&aggregate=rack-2');

  expect((await small.follow('rack-2')).text).toContain('of 25 hypervisors in rack-2');
});

it('shows the roles of a hypervisor, and says that no campaign is scheduled for it', async () => {
  expect((await kim.open('/hypervisors/hv0006')).text).toMatch(
    /What happens next ?No campaign is scheduled.*Also on this hypervisor ?Ceph OSDs/,
  );
});
