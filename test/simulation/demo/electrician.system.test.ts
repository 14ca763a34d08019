/** The short outage and retirement that the guides suggest for the demo. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import { startDrain } from '../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { switchPower } from '../../../src/simulation/demo/electrician.ts';
import { openRackSite } from '../../support/campaigns/rack-site.ts';
import { openRetirementSite } from '../../support/campaigns/retirement-site.ts';

it('the demo cuts the power once the rack is ready, and restores it at the end', async () => {
  const site = await openRackSite();
  const running = site.running();
  const flags = { stopServers: true, ignoreLimits: true, outsideWindow: true, go: true };
  await startDrain('rack-a', { from: '4m', until: '6m', reason: 'A test', ...flags }, site.asOperator());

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

it('the demo removes retired hosts once they are ready, which ends their retirement', async () => {
  const site = await openRetirementSite();
  await site.retire({ by: '1h', ignoreLimits: true, outsideWindow: true });

  const story: string[] = [];
  for (let turn = 0; turn < 20 && (await site.rows()).length > 0; turn += 1) {
    story.push(...switchPower(site.world, await site.rows(), site.world.now).map(({ text }) => text));
    await site.pass(5 * MINUTE_MS);
  }

  expect(story).toEqual(['The demo switches hv3 and hv4 off, and deletes the compute services.']);
  expect(site.subjects()).toEqual([
    'gen2018 is retired, and ready to be switched off',
    'The retirement of gen2018 is over',
  ]);
  expect([await site.rows(), readdirSync(join(site.stateDir, 'handback'))]).toEqual([[], []]);
});
