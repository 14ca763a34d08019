/** Outages and retirements on a cloud that takes time to answer, so that a plan is younger than the run that has made it. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';
import { openRetirementSite } from '../../../support/campaigns/retirement-site.ts';

const API_MS = 200;

it('disables the hosts of a retirement at once, and empties them', { tags: 'quick' }, async () => {
  const site = await openRetirementSite();
  site.slowDownApi(API_MS);
  await site.retire({ by: '2h', ignoreLimits: true, outsideWindow: true });
  await site.pass(10 * MINUTE_MS);
  expect(site.disabled()).toEqual(RACK);

  await site.pass(HOUR_MS);
  expect([await site.stages(), site.on('hv3'), site.on('hv4')]).toEqual([['ready', 'ready'], [], []]);
});

it('moves the servers of an outage in their night, stops the others, and starts them again', async () => {
  const site = await openRackSite();
  site.slowDownApi(API_MS);
  await site.drain();
  await site.passUntil(on(15, '23:00'));
  expect([site.disabled(), site.running(RACK)]).toEqual([RACK, ['db-1', 'db-2']]);

  await site.passUntil(on(16, '05:05'));
  expect([await site.stages(), site.running(RACK)]).toEqual([['ready', 'ready'], []]);

  await site.passUntil(on(16, '18:30'));
  expect([await site.rows(), site.disabled(), site.running(RACK)]).toEqual([[], [], ['db-1', 'db-2']]);
});
