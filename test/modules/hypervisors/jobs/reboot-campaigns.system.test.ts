/** The mails about a campaign's deadline, over several simulated nights. */
import { expect, it } from 'vitest';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { advisory, openTwoZones } from '../support/two-zones.ts';

const dueOnThursday = advisory('Sites MUST patch by 2026-11-26, 00:00 UTC.');

it("covers a scheduled campaign's deadline in its one morning mail, and says once that it is done", async () => {
  const site = await openTwoZones({ limit: 2, rings: [], by: 'EGI-SVG-2026-40' }, 0, dueOnThursday);

  await site.day();
  site.settings.options.limit = 4;
  await site.day();
  await site.day();

  expect(await site.mails()).toMatchObject([
    { subject: expect.stringContaining('will miss'), text: expect.stringContaining('options.limit: 4') },
    { subject: expect.stringContaining('Reboots due Thu 26 Nov are done') },
  ]);
});

it('reports daily on the deadline of a campaign without a schedule, and compares the forecasts with the outcome', async () => {
  const times = { open: '22:30', startBy: '04:00', backBy: '06:00', days: WEEKDAYS, except: [] };
  const scheduleOf = () => ({ armed: true, window: { name: 'nightly', times, zone: 'UTC' } });
  const site = await openTwoZones({ limit: 2, rings: [], by: 'EGI-SVG-2026-40' }, 0, {
    ...dueOnThursday,
    scheduleOf,
  });

  await site.day();
  const { lines } = await site.forecast();
  site.settings.options.limit = 4;
  await site.day();

  const mails = (await site.mails()).filter(({ subject }) => subject.includes('Reboots due'));
  expect(lines[2]).toContain('allow 4 hypervisors per run');
  expect([...mails.map(({ subject }) => subject), mails.at(-1)?.text]).toMatchInlineSnapshot(`
      [
        "[nightshift] Reboots due Thu 26 Nov: 22 h 50 min late, 6 hypervisors left",
        "[nightshift] Reboots due Thu 26 Nov: 22 h 33 min late, 4 hypervisors left",
        "[nightshift] Reboots due Thu 26 Nov: met",
        "The deadline of Thu 26 Nov 2026 00:00 UTC was met.

      All hypervisors that needed a reboot were done by Wed 25 Nov 2026 22:36 UTC, 1 h 23 min early.

      0 of 2 forecasts predicted this outcome
        made on                    forecast        expected end               error
        Tue 24 Nov 2026 22:30 UTC  will be missed  Thu 26 Nov 2026 22:50 UTC  24 h 14 min too late
        Wed 25 Nov 2026 08:00 UTC  will be missed  Thu 26 Nov 2026 22:32 UTC  23 h 56 min too late

      Running kernels
        A reboot does not show that a vulnerability is fixed. For that evidence, add it to \`fixes\` in the configuration.
        kernel                        hypervisors
        6.1.0-28-amd64                          3
        5.14.0-687.24.1.el9_8.x86_64            3

      See the details:  nightshift show reboot-hypervisors~20261124T223001Z~deadline
      ",
      ]
    `);
  expect(await site.forecast()).toMatchObject({ remaining: 0, daysLeft: 0, onTime: true });
});
