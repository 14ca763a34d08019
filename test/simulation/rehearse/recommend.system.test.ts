/** The settings that `rehearse --recommend` advises, and what it says about them. */

import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { FleetFile } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { applyAdvice } from '../../../src/simulation/rehearse/apply-advice.ts';
import { nightsWithFailures } from '../../../src/simulation/rehearse/nights-with-failures.ts';
import { recommend } from '../../../src/simulation/rehearse/recommend.ts';
import { describeRecommendation } from '../../../src/simulation/rehearse/recommendation-report.ts';
import { rehearse } from '../../../src/simulation/rehearse/rehearse.ts';
import {
  type Options,
  type RehearsedSite,
  readSite,
  withCampaignOptions,
} from '../../../src/simulation/rehearse/site.ts';
import { FIRST_DAY, smallFleet } from '../../support/campaigns/patch-site.ts';
import { fleetFile } from '../../support/fleet-file.ts';

const usual = await readSite(undefined, ['reboot-hypervisors']);

it.each([
  ['nothing to do', [], 0, 0.5, 0],
  ['no failures', [5, 5, 2], 0, 0, 3],
  ['a failure at every reboot', [6], 0, 1, 6],
  ['a failure at every reboot, of which two a night are tolerated', [6], 2, 1, 2],
  ['a long night that a failure would end', [100], 0, 0.006, 3],
  ['a long night in which failures are tolerated', [100], 2, 0.006, 1],
])('the nights of a campaign with %s', (_, perNight, maxFailed, failureRate, expected) => {
  expect(nightsWithFailures(perNight, { maxFailed, failureRate })).toBe(expected);
});

it('expects no further night for failures that later reboots outweigh', () => {
  const failures = { maxFailed: 2, failureRate: 0.006 };

  expect(nightsWithFailures([500], failures)).toBeGreaterThan(1);
  expect(nightsWithFailures([500], { ...failures, outweighingPasses: 20 })).toBe(1);
});

describe('a recommendation', () => {
  async function recommendFor(fleet: FleetFile, own: Options, base: RehearsedSite = usual) {
    const site = withCampaignOptions(base, { pollMs: 20_000, maxWaiting: 0, ...own });
    const request = { fleet, site, from: FIRST_DAY, nights: 20, faults: [], seeds: [1] };
    const progress: number[] = [];
    const found = await recommend(request, { progress: ({ done }) => progress.push(done) });
    const { sheet, lines } = describeRecommendation(found, { fleet, site });
    return { ...found, request, progress, sheet, text: lines.join('\n'), chosen: found.trials[found.best]! };
  }

  it('begins with the advice of a dry run if the settings miss the deadline', async () => {
    const site = { ...usual, deadlines: { patchWithinMs: DAY_MS, fixes: {} } };

    const { text } = await recommendFor(smallFleet({ hypervisors: 2, each: 0 }), { limit: 1 }, site);

    expect(text).toMatch(/^\sYour current settings miss your deadline.*options\.limit: 2/s);
  });

  it('raises the limit if that shortens the campaign, rehearses only that, and reports each reboot', async () => {
    const fleet = smallFleet({ hypervisors: 3, each: 1, gpus: [1, 1] });

    const { sheet, text, trials, progress } = await recommendFor(fleet, { limit: 1, rings: [] });

    expect(sheet.rows).toEqual([
      [3, 3, 2, 'current'],
      [1, 1, 2, 'allow 5 hypervisors per run, name the isolated aggregates (best)'],
    ]);
    expect(
      trials.map(({ forecast: { courses, nights, left } }) => [courses.length, nights.p50, left.p50]),
    ).toEqual([
      [0, 3, 2],
      [1, 1, 2],
    ]);
    expect([...new Set(progress)]).toEqual([1, 2, 3]);
    expect(text).toContain('should take 1 night instead of 3');
    expect(text).toMatch(/options\.limit: 5\n.*options\.isolatedAggregates: \["gpu"]/);
  });

  it('agrees with a rehearsal about a job that is armed for one aggregate, and says why the others are left', async () => {
    const fleet = fleetFile({
      hypervisors: { hv1: { aggregates: ['canary'] }, hv2: {}, hv3: {} },
      servers: {},
    });
    const armed = { aggregates: ['canary'] };
    const site = { ...usual, clientsOf: (job: string) => ({ ...usual.clientsOf(job), armed }) };

    const { chosen, best, rehearsal, request, text } = await recommendFor(fleet, {}, site);

    expect(rehearsal).toEqual(await rehearse(request));
    expect([best, chosen.estimate.nights, rehearsal.nights.p50]).toEqual([0, 1, 1]);
    expect(chosen.estimate.left.map(({ reasons }) => reasons?.[0]?.code)).toEqual(['not-armed', 'not-armed']);
    expect(rehearsal.unfinished.map(({ why }) => why)).toEqual(
      Array(2).fill(expect.stringContaining('canary')),
    );
    expect(text).toContain('leave 2 hypervisors unpatched');
    expect(text).not.toContain('Keep');
  });

  it('warns if a failed hypervisor would cost a night, and asks for the workers that the drains need', async () => {
    const fleet = smallFleet({ hypervisors: 20, each: 0 });
    const own = { limit: 20, rings: [], maxFailed: 0, parallel: { hypervisors: 4, perZone: 4, perRack: 4 } };

    const { chosen, text } = await recommendFor(fleet, own, { ...usual, concurrency: 4 });

    expect(chosen.changes).toEqual({});
    expect(text).toContain('With a higher maxFailed');
    expect(text).toContain('engine.concurrency from 4 to at least 5');
  });

  /** The large server fits nowhere until two small ones share a hypervisor. */
  const inPieces = fleetFile({
    hypervisors: { hv1: { ramMb: 65_536 }, hv2: { ramMb: 65_536 }, hv3: { ramMb: 65_536 } },
    servers: {
      large: { hypervisor: 'hv1', ramMb: 49_152 },
      a: { hypervisor: 'hv2', ramMb: 24_576 },
      b: { hypervisor: 'hv3', ramMb: 24_576 },
    },
  });

  it('adds makeRoom where the free memory is in pieces', async () => {
    const { chosen, rehearsal } = await recommendFor(inPieces, { hosts: ['hv1'] });

    expect(chosen.changes).toEqual({ makeRoom: 10 });
    expect(rehearsal.unfinished.map(({ hypervisor }) => hypervisor)).toEqual(['hv2', 'hv3']);
  });
});

it('rehearses advice about the schedule, the window and parallel drains, and keeps the other limits', () => {
  const site = applyAdvice(withCampaignOptions(usual, { parallel: { servers: 3 } }), {
    'jobs.reboot-hypervisors.schedule': '30 22 * * *',
    'jobs.reboot-hypervisors.options.parallel.hypervisors': 2,
    'windows.nightly.backBy': '07:00',
  });

  const window = { times: { open: '22:00', backBy: '07:00' } };
  const clients = site.clientsOf('reboot-hypervisors');
  expect(site.schedules).toMatchObject([
    { cron: '30 22 * * *', options: { parallel: { servers: 3, hypervisors: 2 } } },
  ]);
  expect([clients, clients.scheduleOf?.('reboot-hypervisors')]).toMatchObject([
    { window },
    { window, cron: '30 22 * * *' },
  ]);
});
