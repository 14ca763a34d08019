/** The daemon's watch over moved servers while no run is looking, in virtual time. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import type { FaultRule } from '../../../../src/simulation/cloud/failures.ts';
import { openHarmSite } from '../../../support/campaigns/harm-site.ts';

const SERVERS = expect.stringMatching(/\/servers\/detail$/);
const SERVICES = expect.stringMatching(/\/os-services$/);

/** Two hypervisors have been rebooted, and the campaign has ended without a loss. */
async function openAfterCampaign(faults: readonly FaultRule[], limit = 2, options = {}) {
  const site = await openHarmSite({ faults });
  expect((await site.campaign({ limit, ...options })).state).toBe('succeeded');
  const alarms = async () => (await site.mails()).filter(({ subject }) => subject.includes('went down on'));
  return { ...site, alarms };
}

it('raises the alarm within minutes if guests die after the campaign has ended', async () => {
  const site = await openAfterCampaign([{ what: 'guest dies', seconds: 3 * 3600 }]);
  await site.pass(2 * HOUR_MS);

  await site.watchFor(90 * MINUTE_MS);

  const [firstDeath] = site.events('guest died');
  const [check, ...more] = (await site.runs()).filter(({ job }) => job === 'check-moved-servers');
  expect([check?.state, more]).toEqual(['succeeded', []]);
  const breaker = await site.control.row(BREAKERS, 'reboot-hypervisors');
  expect(breaker!.since - firstDeath!.at).toBeLessThan(10 * MINUTE_MS);
  expect(await site.alarms()).toMatchObject([{ text: expect.stringContaining(firstDeath!.server) }]);
  expect(await site.openBreakers()).toEqual([expect.stringMatching(/^kernel /), 'reboot-hypervisors']);
  expect(site.disabled()).toEqual([firstDeath!.hypervisor]);
});

const ONE_LATE_DEATH: FaultRule[] = [{ what: 'guest dies', seconds: 3 * 3600, when: { nth: 1 } }];

it('stops only the update if a single guest loses its QEMU late in the trial', async () => {
  const site = await openAfterCampaign(ONE_LATE_DEATH);
  await site.pass(4 * HOUR_MS);

  await site.watchFor(10 * MINUTE_MS);

  expect([await site.openBreakers(), site.disabled()]).toEqual([[expect.stringMatching(/^kernel /)], []]);
  expect(await site.alarms()).toMatchObject([
    { text: expect.not.stringContaining('reset-breaker reboot-hypervisors') },
  ]);
});

it('leaves a single shutdown after the trial to the next report, and asks Nova about each stopped server once', async () => {
  const site = await openAfterCampaign(ONE_LATE_DEATH, 2, {
    rings: [{ hypervisors: 2 }, 'all'],
    ringDays: 0.05,
  });
  await site.pass(4 * HOUR_MS);
  const survivor = site
    .events('moved')
    .find(({ server }) => server !== site.events('guest died')[0]!.server)!;
  site.actAsOwner(survivor.server, 'stop');
  await site.pass(MINUTE_MS);

  await site.watchFor(20 * MINUTE_MS);

  expect((await site.runs()).map(({ job }) => job)).not.toContain('check-moved-servers');
  expect([await site.alarms(), await site.openBreakers()]).toEqual([[], []]);
  expect(site.requests.filter((path) => path.endsWith('/os-instance-actions'))).toHaveLength(2);
});

it('asks Nova about servers only until a week after the last reboot', async () => {
  const site = await openAfterCampaign([], 1);
  await site.pass(4 * DAY_MS);
  await site.campaign({ limit: 1 });

  await site.pass(6 * DAY_MS);
  await site.watchFor(MINUTE_MS);
  expect(site.requests.splice(0)).toContainEqual(SERVERS);

  await site.pass(DAY_MS);
  await site.watchFor(MINUTE_MS);
  expect(site.requests).not.toContainEqual(SERVERS);
});

it.for([3, 300])(
  'takes one list of services for a look at %i hypervisors, of which one is in repair',
  async (hosts) => {
    const site = await openHarmSite({ hosts, serversPerHost: 1 });
    const broken = site.world.named('hv2');
    site.actAsOwner('web-hv2-0', 'stop');
    await site.pass(5 * MINUTE_MS);
    Object.assign(broken, { disabled: true, disabledReason: 'new main board' });
    crashHost(site.world, broken, 'freezes');
    await site.pass(5 * MINUTE_MS);
    await site.watchFor(MINUTE_MS);
    site.requests.length = 0;

    await site.watchFor(15 * MINUTE_MS);

    expect([site.requests, await site.runs()]).toEqual([[SERVICES, SERVICES, SERVICES], []]);
  },
);

it('reads each moved guest once an hour without a run, on any host and for five days', async () => {
  const site = await openAfterCampaign([], 2, { rings: [{ hypervisors: 2 }, 'all'] });
  const guests = new Set(site.events('moved').map(({ server }) => server));
  const count = (part: string) => site.requests.filter((path) => path.includes(part)).length;
  await site.pass(2 * HOUR_MS);

  await site.watchFor(70 * MINUTE_MS);
  await site.pass(4 * DAY_MS);
  await site.watchFor(MINUTE_MS);
  await site.pass(DAY_MS);
  await site.watchFor(MINUTE_MS);

  expect(guests.size).toBeGreaterThan(0);
  expect([count('/diagnostics'), count('/ports')]).toEqual([3 * guests.size, 3 * guests.size]);
  expect((await site.runs()).map(({ job }) => job)).not.toContain('check-moved-servers');
});
