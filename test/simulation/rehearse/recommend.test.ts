/** The settings that `rehearse --recommend` tries, and what it says about them. */
import { expect, it } from 'vitest';
import { candidatesFor, recommend } from '../../../src/simulation/rehearse/recommend.ts';
import { describeRecommendation } from '../../../src/simulation/rehearse/recommendation-report.ts';
import { readSite, withCampaignOptions } from '../../../src/simulation/rehearse/site.ts';
import { FIRST_DAY, smallFleet } from '../../support/campaigns/patch-site.ts';

const parallel = (hypervisors: number) => ({
  limit: 30,
  parallel: { hypervisors, perZone: hypervisors, moveOnce: true },
});

it.each([
  ['takes at most a tenth of the fleet out of service', {}, [{}, { limit: 30 }, parallel(2), parallel(3)]],
  ["keeps the site's limits for parallel drains", { parallel: { hypervisors: 1 } }, [{}, { limit: 30 }]],
  ['has nothing else to try if the reboot limit covers the fleet', { limit: 50, parallel: {} }, [{}]],
])('the search for better campaign settings %s', (_, own, candidates) => {
  expect(candidatesFor(smallFleet({ hypervisors: 30 }), own)).toEqual(candidates);
});

it('recommends a higher reboot limit if that shortens the campaign, and does not wait for GPU servers', async () => {
  const fleet = smallFleet({ hypervisors: 3, each: 1, gpus: [1, 1] });
  const own = { limit: 1 };
  const site = withCampaignOptions(await readSite(undefined, ['reboot-hypervisors']), own);

  const found = await recommend({ fleet, site, from: FIRST_DAY, nights: 20, faults: [], seeds: [1] });

  const { sheet, lines } = describeRecommendation(found, { fleet, own });
  expect(sheet.rows.map((row) => row.slice(0, 3))).toEqual([
    ['current', 3, 2],
    ['limit, isolatedAggregates (recommended)', 1, 2],
  ]);
  expect(lines).toEqual(
    expect.arrayContaining([
      'With these options, the campaign takes 1 night instead of 3:',
      '        limit: 5',
      '        isolatedAggregates: [ gpu ]',
      '        maxWaiting: 2',
    ]),
  );
});
