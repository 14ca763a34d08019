/** The short outage that the guide suggests for the demo. */
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { startDrain } from '../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { switchPower } from '../../../src/simulation/demo/electrician.ts';
import { openRackSite } from '../../support/campaigns/rack-site.ts';

it('the demo cuts the power once the rack is ready, and restores it at the end', async () => {
  const site = await openRackSite();
  const running = site.running();
  const flags = { stopServers: true, ignoreLimits: true, outsideWindow: true, go: true };
  await startDrain(
    'rack-a',
    { from: '4m', until: '6m', reason: 'A test', ...flags },
    site.asOperator(),
    'cli',
  );

  const story: string[] = [];
  for (let minute = 0; minute < 20; minute += 1) {
    await site.pass(MINUTE_MS);
    story.push(...switchPower(site.world, await site.rows(), site.world.now).map(({ text }) => text));
  }

  // The narrator prints an event once, however long the machines take to boot.
  expect([...new Set(story)]).toEqual([
    'The demo cuts the power of rack-a.',
    'The demo restores the power of rack-a.',
  ]);
  expect(site.events('guest died')).toEqual([]);
  expect([site.running(), site.disabled(), await site.rows()]).toEqual([running, [], []]);
});
