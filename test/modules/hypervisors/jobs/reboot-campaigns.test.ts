/** Parallel drains, stop requests and deadlines, through the real engine in virtual time. */
// @module-tag slow
import { describe, expect, it } from 'vitest';
import { STOP_REQUESTS } from '../../../../src/modules/hypervisors/tables/stop-requests.ts';
import { seededCampaign } from '../../../support/campaigns/engine-campaign.ts';
import { guestsOn, hv, once } from '../../../support/play-night.ts';
import { advisory, openTwoZones } from '../support/two-zones.ts';

const ID = 'reboot-hypervisors~20261124T223001Z';
const KIM = { by: 'kim', why: 'storage is slow' };

it.each([1, 2])(
  'finishes the hypervisors in progress, and then ends the campaign, when a stop is requested (%i at a time)',
  async (hypervisors) => {
    const site = await openTwoZones({ parallel: { hypervisors } });
    once(site.world, { what: 'booted', to: 'hv01' }, () => {
      void site.control.setRow(
        { table: STOP_REQUESTS, key: ID, value: { ...KIM, at: '2026-11-24T23:00:00Z' } },
        KIM,
      );
    });

    const { state, report } = await site.run();

    expect([state, ...site.disabled()]).toEqual(['succeeded']);
    expect(report?.lines?.at(-1)).toContain(
      `have to wait for a later run. Stopped by kim: "storage is slow"`,
    );
  },
);

describe('a parallel campaign', () => {
  const parallel = { hypervisors: 2, servers: 2 };

  it('keeps a parallel campaign within all of its rules despite injected faults', async () => {
    expect(await seededCampaign(2)).toMatchObject({ atOnce: 3, violations: [] });
  });

  it('after a failure, a parallel campaign ends the drain in progress and reboots nothing more', async () => {
    const site = await openTwoZones({ parallel, rings: [], maxFailed: 0 });
    site.world.state.faults.reboots.hv01 = 'old kernel';
    // Empty hypervisors of one kind would try the kernel one at a time.
    const hv01 = site.world.named('hv01');
    hv01.stock = { ...hv01.stock, ramMb: 2 * hv01.stock.ramMb };

    const { report } = await site.run();

    expect(report?.headline).toBe('6 hypervisors needed a reboot. 1 needs attention and 5 are held back.');
    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toHaveLength(2);
    expect(site.disabled()).toEqual(['hv01']);
  });

  it('returns every hypervisor to service when a parallel campaign is cancelled', async () => {
    const site = await openTwoZones({ parallel, hosts: ['hv01', 'hv02', 'hv04'] }, 18);
    site.world.state.faults.rules.push({ what: 'slow', seconds: 100 });
    once(site.world, { what: 'cordoned', to: 'hv04' }, () => void site.control.cancel(ID, KIM));

    const { state, report } = await site.run();

    expect([state, ...site.disabled()]).toEqual(['cancelled']);
    expect(report?.headline).toBe(
      '3 hypervisors needed a reboot. 2 were returned to service without a reboot and 1 was postponed.',
    );
  });

  it('migrates only the servers that the parallel scheduler has checked', async () => {
    const site = await openTwoZones({ parallel, hosts: ['hv01'] }, 18);
    site.world.state.faults.rules.push({ what: 'server lands', seconds: 1 });

    const { report } = await site.run();

    expect(report?.lines?.join('\n')).toMatch(
      /^Returned to service.*\n.* arrived or changed after this parallel drain was checked/m,
    );
  });

  it("does not abort migrations that are waiting in Nova's queue", async () => {
    const site = await openTwoZones({ parallel: { servers: 4 }, hosts: ['hv01'], mbPerSecond: 1000 }, 30);
    site.world.state.faults.rules.push({ what: 'slow', seconds: 250 });
    expect(guestsOn(site.world, 'hv01').length).toBeGreaterThan(2);

    const { report } = await site.run();

    expect(report?.headline).toBe('1 hypervisor needed a reboot. 1 was rebooted.');
    expect(new Set(site.world.state.migrations.slice(0, 3).map(({ createdAt }) => createdAt)).size).toBe(1);
  });
});

describe('a deadline', () => {
  it.each([{ by: '2d' }, {}])(
    'retries a hypervisor after a failed migration, whether or not the campaign has a deadline (options: %j)',
    async (deadline) => {
      const site = await openTwoZones({ hosts: ['hv01'] }, 18);
      site.world.state.faults.rules.push({ what: 'no valid host', when: { nth: 1 } });

      expect((await site.run(deadline)).report?.headline).toBe(
        '1 hypervisor needed a reboot. 1 was rebooted.',
      );
    },
  );

  it('does not disable a hypervisor again if somebody has enabled it during its drain', async () => {
    const site = await openTwoZones({ hosts: ['hv01'] }, 18);
    once(site.world, { what: 'cordoned', to: 'hv01' }, () => {
      Object.assign(hv(site.world, 'hv01'), { disabled: false, disabledReason: null });
    });

    expect((await site.run({ by: '2d' })).report?.headline).toBe(
      '1 hypervisor needed a reboot. 1 was returned to service without a reboot.',
    );
  });

  it('an invalid deadline fails a run if it is given by hand, but not if it comes from the configuration', async () => {
    const site = await openTwoZones({ limit: 1, by: '2026-01-01' }, 0, advisory('Patch soon.'));

    expect((await site.run({ by: 'EGI-SVG-2026-40' })).error).toContain(
      'states no deadline; give the date instead',
    );
    expect(site.world.log).toEqual([]);
    expect((await site.run()).notes.map(({ verdict }) => verdict).toSorted()).toEqual(['done', 'ignored']);
  });
});
