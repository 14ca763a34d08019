/** A planned outage whose daemon has a wrong clock, on the real daemon in simulated time. Redis and the hosts are right. */
import { expect, it } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { undrain } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';

type Site = Awaited<ReturnType<typeof openRackSite>>;

const MONTH_MS = 30 * DAY_MS;

function setClockOff({ engine, world }: Site, ms: number): void {
  engine.clock.now = () => new Date(world.now + ms);
  // Redis does not follow the simulated time.
  engine.disputingTime = async () => (ms === 0 ? undefined : world.now);
}

it('keeps an outage while the clock is a month ahead, tells owners nothing, and carries it out afterwards', async () => {
  const site = await openRackSite({ rules: { owners: {} } });
  await site.drain();
  const [rows, mails] = [await site.rows(), site.mailsToOwners()];

  setClockOff(site, MONTH_MS);
  await site.pass(20 * MINUTE_MS);
  expect([await site.rows(), site.mailsToOwners(), site.disabled()]).toEqual([rows, mails, []]);

  setClockOff(site, 0);
  await site.passUntil(on(16, '05:05'));
  expect([site.running(RACK), await site.stages()]).toEqual([[], ['ready', 'ready']]);
});

it.for([MONTH_MS, -MONTH_MS])(
  'starts stopped servers only on hosts that have booted, with a clock that is off by %d ms',
  async (ms) => {
    const site = await openRackSite();
    await site.drain();
    await site.passUntil(on(16, '04:50'));

    setClockOff(site, ms);
    await site.pass(15 * MINUTE_MS);
    expect([site.running(RACK), site.disabled()]).toEqual([[], RACK]);
    site.switchOff();
    await site.skip(on(16, '18:00') - site.world.now);
    site.switchOn(['hv3']);
    await site.pass(35 * MINUTE_MS);
    expect([site.running(RACK), site.disabled()]).toEqual([['db-1'], ['hv4']]);

    setClockOff(site, 0);
    site.switchOn(['hv4']);
    await site.pass(35 * MINUTE_MS);
    expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-1', 'db-2'], [], []]);
    expect(site.subjects().at(-1)).toBe('rack-a is back');
  },
);

it.for([MONTH_MS, -MONTH_MS])('obeys undrain with a clock that is off by %d ms', async (ms) => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '05:05'));
  setClockOff(site, ms);

  await undrain('rack-a', { why: 'no cut' }, { ...site.asOperator(), now: site.engine.clock.now() });
  await site.pass(35 * MINUTE_MS);

  expect([site.running(RACK), site.disabled(), await site.rows()]).toEqual([['db-1', 'db-2'], [], []]);
});

it('shuts the servers down once both clocks have passed the time for that', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '04:00'));
  setClockOff(site, 20 * MINUTE_MS);

  await site.pass(25 * MINUTE_MS);
  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
  await site.pass(25 * MINUTE_MS);
  expect(site.running(RACK)).toEqual([]);
});
